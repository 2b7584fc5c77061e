/**
 * Converts listings to reads for the checkers. Each key in the range of a page counts as read, whether
 * present or absent, and must fit that key's history.
 */
import { rangeOfPrefix, createKeyRangePredicate } from '../../core/protocol/model/key-range.js';
import { toKeyString } from '../../core/protocol/wire/log-entry.js';
import type { RangeQuery } from '../../core/protocol/model/range-query.js';
import type { ReadResult } from './checkers/history.js';
import type { Random } from './random.js';
import { valueText } from './storage/value-text.js';
import { unpackRows, type RangeChunk } from '../../core/protocol/wire/packed-rows.js';

const prefixes = ['k', 'k', 'k1'];

export function chooseQuery(random: Random): RangeQuery {
  const prefix = Uint8Array.from(random.pick(prefixes), (character) => character.charCodeAt(0));
  return {
    range: rangeOfPrefix(prefix),
    prefix,
    delimiter: new Uint8Array(0),
    wanted: 'values',
    isReverse: random.chance(0.3),
    limit: random.pick([1, 3, 1_000]),
    bytesMax: random.pick([1, 3_000, 1_000_000]),
    consistency: random.chance(0.2) ? 'eventual' : 'linearizable',
  };
}

/** Returns the reads that a page implies. `keys` is the number of keys in use, starting at `k1`. */
export function impliedReads(
  { range, isReverse }: RangeQuery,
  page: RangeChunk,
  keys: number,
): { key: string; result: ReadResult }[] {
  const { next } = page;
  const end = isReverse ? range.end : (next ?? range.end);
  const isOnPage = createKeyRangePredicate({ start: isReverse ? (next ?? range.start) : range.start, end });
  const found = new Map(unpackRows(page).map((row) => [toKeyString(row.key), row]));
  return Array.from({ length: keys }, (_, index) => `k${index + 1}`)
    .filter(isOnPage)
    .map((key) => {
      const row = found.get(key);
      if (row === undefined) return { key, result: { type: 'missing' } };
      return { key, result: { type: 'found', version: { ...row.version }, value: valueText(row.value) } };
    });
}
