/** Checks that access rules are additive and that key patterns are matched bytewise. */
import { describe, expect, it } from '@jest/globals';
import * as fc from 'fast-check';
import { Permissions } from '../../../core/access/permissions.js';
import { rangeOfPrefix } from '../../../core/protocol/model/key-range.js';
import { validateKeyPattern, keyPatternRange } from '../../../platform/access/key-pattern.js';
import '../../support/property-seed.js';

const rightsOf = (...keys: string[]) =>
  new Permissions([{ verbs: ['read'], keys: keys.map(keyPatternRange) }]);
const mayRead = (rights: Permissions, key: string) =>
  rights.findMissing([{ verb: 'read', keys: Buffer.from(key) }]) === null;
const mayList = (rights: Permissions, prefix: string) =>
  rights.findMissing([{ verb: 'read', keys: rangeOfPrefix(Buffer.from(prefix)) }]) === null;

describe('permissions', () => {
  it('cover only the keys that a pattern matches', () => {
    const rights = rightsOf('shop/*', 'config');
    const read = ['shop/', 'shop/1', 'shop/../x', 'config'];
    expect(read.filter((key) => !mayRead(rights, key))).toEqual([]);
    const other = ['shop', 'shopping', 'Shop/1', 'confi', 'config/1', 'config2', 'x/shop/1'];
    expect(other.filter((key) => mayRead(rights, key))).toEqual([]);
  });

  it('allow reading a key range only if the rules together cover all of it', () => {
    const rights = rightsOf('a*', 'b*', 'd/*');
    expect(['a', 'ab', 'b', 'd/', 'd/x'].filter((prefix) => !mayList(rights, prefix))).toEqual([]);
    expect(['', 'c', 'd'].filter((prefix) => mayList(rights, prefix))).toEqual([]);
    const both = { start: Buffer.from('a'), end: Buffer.from('c') };
    expect(rights.findMissing([{ verb: 'read', keys: both }])).toBeNull();
    expect(rights.findMissing([{ verb: 'write', keys: both }])).toEqual({ verb: 'write', keys: both });
    expect(rights.findMissing([{ verb: 'read', keys: { ...both, end: null } }])).not.toBeNull();
    expect(mayList(rightsOf('*'), '')).toBe(true);
  });

  it('to read all keys do not include the cluster-wide `view` permission, and vice versa', () => {
    const view = [{ verb: 'view', keys: null }] as const;
    expect(rightsOf('*').findMissing(view)).toEqual(view[0]);
    const viewer = new Permissions([{ verbs: ['view'], keys: [] }]);
    expect([viewer.findMissing(view), mayRead(viewer, 'a')]).toEqual([null, false]);
  });

  it('agree with a reference implementation of pattern matching', async () => {
    const text = fc.string({ unit: fc.constantFrom('a', 'b', 'é', '￿', '\u0001'), maxLength: 3 });
    const pattern = fc
      .tuple(text, fc.boolean())
      .map(([key, isPrefix]) => (isPrefix || key === '' ? `${key}*` : key));
    await fc.assert(
      fc.property(fc.array(pattern, { maxLength: 5 }), text, (patterns, key) => {
        if (key === '') return;
        const fits = patterns.some((one) =>
          one.endsWith('*') ? key.startsWith(one.slice(0, -1)) : key === one,
        );
        expect(mayRead(rightsOf(...patterns), key)).toBe(fits);
      }),
      { numRuns: 2_000 },
    );
  });
});

it.each(['', 'a*b', '**', '\0', '{namespace}*', '\ud800', 'k'.repeat(1_025)])(
  'validation rejects the key pattern %j',
  (pattern) => {
    expect(validateKeyPattern(pattern)).not.toBe('');
  },
);

it.each(['*', 'a', 'a/*', '{order-7}*', '%2e%2e', '..'])(
  'validation accepts the key pattern %j',
  (pattern) => {
    expect(validateKeyPattern(pattern)).toBe('');
  },
);
