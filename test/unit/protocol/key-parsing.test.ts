/** Tests that the searches in keys, whose input clients choose, are correct and take linear time. */
import { runInNewContext } from 'node:vm';
import { describe, expect, it } from '@jest/globals';
import * as fc from 'fast-check';
import { parseJobKey } from '../../../core/protocol/model/queue.js';
import { buildRangeQuery, groupLength } from '../../../core/protocol/model/range-query.js';

function textOf(parts: string[], maxLength: number) {
  return fc.string({ unit: fc.constantFrom(...parts), maxLength, size: 'max' });
}

describe('parseJobKey', () => {
  it('splits a key at the first position from which the rest is a job ID', async () => {
    const jobId = /(?:0\d|10)\d{14}(?:[.~][\w~-]+)?$/;
    const parts = ['0000000000000001', '1000000000000000', '0', '1', '2', '.', '~', '-', 'a', '/', '\n'];
    const property = fc.property(textOf(parts, 7), (rest) => {
      const key = `{q}${rest}`;
      const at = key.search(jobId);
      expect(parseJobKey(key)).toEqual(at < 0 ? null : { queue: key.slice(0, at), id: key.slice(at) });
    });
    await fc.assert(property, { numRuns: 10_000 });
  });

  it('parses a key with many numbers, for which a quadratic search would need hours', () => {
    const key = `{q}${'0000000000000000~'.repeat(1_000_000)}!`;
    // Jest cannot interrupt synchronous code.
    expect(runInNewContext('parse()', { parse: () => parseJobKey(key) }, { timeout: 30_000 })).toBeNull();
  });
});

describe('groupLength', () => {
  function queryOf(prefix: string, delimiter: string) {
    const flat = buildRangeQuery({ start: new Uint8Array(0), end: null }, 1, 'keys');
    return { ...flat, prefix: Buffer.from(prefix), delimiter: Buffer.from(delimiter) };
  }

  it('finds the first delimiter after the prefix, and only within the key', async () => {
    const text = (maxLength: number) => textOf(['a', 'b'], maxLength);
    const property = fc.property(text(3), text(3), text(20), text(7), (padding, prefix, rest, delimiter) => {
      const key = prefix + rest;
      const at = delimiter === '' ? -1 : key.indexOf(delimiter, prefix.length);
      const [bytes, from] = [Buffer.from(padding + key + padding), padding.length];
      expect(groupLength(queryOf(prefix, delimiter), bytes, from, from + key.length)).toBe(
        at < 0 ? 0 : at + delimiter.length,
      );
    });
    await fc.assert(property, { numRuns: 10_000 });
  });

  it('reads the key only once if the delimiter almost matches at every position', () => {
    let reads = 0;
    const key = new Proxy(Buffer.alloc(1_000, 'a'), {
      get(target, index) {
        reads += 1;
        return target[Number(index)];
      },
    });
    expect(groupLength(queryOf('', `${'a'.repeat(254)}b`), key, 0, 1_000)).toBe(0);
    expect(reads).toBeLessThanOrEqual(1_000);
  });
});
