/** Range queries from clients and their results. */
import type { RangeChunk } from '../wire/packed-rows.js';
import type { KeyRange } from './key-range.js';
import type { Consistency, NotAppliedOutcome } from './operation.js';

export interface RangeQuery {
  range: KeyRange;
  /** Keys and versions, also the values, or only the number of keys. */
  wanted: 'keys' | 'values' | 'count';
  isReverse: boolean;
  /** Maximum number of rows. */
  limit: number;
  /** Maximum total size of the values, in bytes. At least one row is returned regardless. */
  bytesMax: number;
  consistency: Consistency;
  /** The prefix that all listed keys share. */
  prefix: Uint8Array;
  /** Keys that contain it after `prefix` are grouped into one row, like a directory. Empty for a flat listing. */
  delimiter: Uint8Array;
  /**
   * Called with the total size of the rows that the coordinator holds, whenever a worker responds. If it returns
   * false, the page ends early, or is rejected if it has no rows yet.
   */
  reserve?: (heldBytes: number) => boolean;
}

export interface RangePage extends RangeChunk {
  type: 'found';
  /** The key after which the next page starts; null on the last page. */
  after: Uint8Array | null;
}

export type RangeResult = RangePage | NotAppliedOutcome;

/**
 * Returns the length of the common prefix under which a key is listed, or 0 if it is listed itself. With the
 * delimiter `/`, the key `a/b` is listed as `a/`. The key is the part of `bytes` between `from` and `to`.
 *
 * Clients choose both the key and the delimiter, so the search must take linear time. It uses the algorithm of
 * Knuth, Morris and Pratt, "Fast Pattern Matching in Strings" (1977).
 */
export function groupLength(
  { prefix, delimiter }: RangeQuery,
  bytes: Uint8Array,
  from = 0,
  to = bytes.length,
): number {
  const { length } = delimiter;
  if (length === 0 || from + prefix.length + length > to) return 0;
  // For each prefix of the delimiter, the length of the longest shorter prefix that is also its suffix.
  const borders = [0];
  const extend = (matched: number, byte: number | undefined) => {
    while (matched > 0 && byte !== delimiter[matched]) matched = borders[matched - 1] ?? 0;
    return byte === delimiter[matched] ? matched + 1 : 0;
  };
  for (let at = 1; at < length; at += 1) borders.push(extend(borders[at - 1] ?? 0, delimiter[at]));
  for (let at = from + prefix.length, matched = 0; at < to; at += 1) {
    matched = extend(matched, bytes[at]);
    if (matched === length) return at + 1 - from;
  }
  return 0;
}

/** Maximum total size of the values in one page of a listing, in bytes. */
export const pageBytesMax = 8 * 1024 * 1024;

const noBytes = new Uint8Array(0);

/**
 * Builds a query that lists the keys in `range` in ascending order, with linearizable consistency. Keys are
 * not grouped by a delimiter.
 */
export function buildRangeQuery(range: KeyRange, limit: number, wanted: RangeQuery['wanted']): RangeQuery {
  const flat = { isReverse: false, delimiter: noBytes, prefix: noBytes };
  return { ...flat, consistency: 'linearizable', range, limit, wanted, bytesMax: pageBytesMax };
}
