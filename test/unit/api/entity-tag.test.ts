/** Tests entity tags (RFC 9110) and the preconditions that use them. */
import { describe, expect, it } from '@jest/globals';
import * as fc from 'fast-check';
import { parseEntityTagCondition, parseWritePrecondition } from '../../../node/rest/entity-tag.js';
import { formatVersion, matchesVersionList, parseVersion } from '../../../node/service/key-versions.js';

describe('versions', () => {
  it('round-trip', async () => {
    const position = fc.integer({ min: 1, max: Number.MAX_SAFE_INTEGER });
    await fc.assert(
      fc.property(position, position, (epoch, seq) => {
        expect(parseVersion(formatVersion({ epoch, seq }))).toEqual({ epoch, seq });
      }),
    );
  });

  it.each([
    '',
    '1',
    '1-',
    '-1',
    '0-1',
    '1-0',
    '01-1',
    '1-1-1',
    '1 -1',
    '1-9007199254740993',
    '1-1\n',
    '+1-1',
  ])('have a canonical form that excludes %j', (text) => {
    expect(parseVersion(text)).toBeNull();
  });
});

describe('HTTP preconditions', () => {
  it.each([
    ['*', null],
    ['"1-2"', [[1, 2]]],
    ['"1-2","3-4"', ['1-2', '3-4']],
    [' "1-2" , , "3-4",', ['1-2', '3-4']],
    ['"", "a,b", "1-2"', ['1-2']],
    ['"foreign"', []],
  ])('parse %j', (text, expected) => {
    const versions = parseEntityTagCondition('If-Match', text).versions;
    const expectedTexts = expected?.map((item) => (typeof item === 'string' ? item : item.join('-'))) ?? null;
    expect(versions?.map(formatVersion) ?? null).toEqual(expectedTexts);
  });

  it('use strong ETag comparison for If-Match and weak comparison for If-None-Match', () => {
    expect(parseEntityTagCondition('If-Match', 'W/"1-2"').versions).toEqual([]);
    expect(parseEntityTagCondition('If-None-Match', 'W/"1-2"').versions).toEqual([{ epoch: 1, seq: 2 }]);
  });

  it.each(['', ' ', ',', '1-2', '"1-2', '"1-2" "3-4"', '"1-2""3-4"', '*, "1-2"', 'w/"1-2"', '"a b"', '""x'])(
    'reject %j',
    (text) => {
      expect(() => parseEntityTagCondition('If-Match', text)).toThrow(/If-Match/);
    },
  );

  it('are limited to 256 entity tags', () => {
    const list = (count: number) => Array.from({ length: count }, (_, index) => `"1-${index + 1}"`).join();
    expect(parseEntityTagCondition('If-Match', list(256)).versions).toHaveLength(256);
    expect(() => parseEntityTagCondition('If-Match', list(257))).toThrow(/more than 256/);
  });

  it('parse or reject arbitrary long input without hanging', async () => {
    await fc.assert(
      fc.property(fc.stringMatching(/^[ ,"W/*a1-]{0,2000}$/), (text) => {
        try {
          expect(Array.isArray(parseEntityTagCondition('If-None-Match', text).versions ?? [])).toBe(true);
        } catch (error) {
          expect(String(error)).toMatch(/If-None-Match/);
        }
      }),
    );
  });

  it('match by version, and * matches any existing key', () => {
    const current = { epoch: 1, seq: 2 };
    expect(matchesVersionList({ versions: null }, current)).toBe(true);
    expect(matchesVersionList({ versions: null }, null)).toBe(false);
    expect(matchesVersionList({ versions: [current] }, { epoch: 1, seq: 2 })).toBe(true);
    expect(matchesVersionList({ versions: [current] }, { epoch: 2, seq: 2 })).toBe(false);
    expect(matchesVersionList({ versions: [] }, current)).toBe(false);
  });

  it('cannot combine If-Match and If-None-Match in one write', () => {
    expect(parseWritePrecondition(null, null)).toEqual({ type: 'none', versions: null });
    expect(parseWritePrecondition('*', null)).toEqual({ type: 'ifMatch', versions: null });
    expect(parseWritePrecondition(null, '"1-2"')).toEqual({
      type: 'ifNoneMatch',
      versions: [{ epoch: 1, seq: 2 }],
    });
    expect(() => parseWritePrecondition('*', '*')).toThrow(/cannot be combined/);
  });
});
