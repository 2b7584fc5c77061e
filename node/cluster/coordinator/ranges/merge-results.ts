/** Merges the range results of several partitions or workers into one ordered list. */
import { compareKeys } from '../../../../core/protocol/model/key-range.js';
import {
  resumeBoundAfterRow,
  sortRangeRows,
  type RangeChunk,
  type RangeRow,
} from '../../../../core/protocol/messages/range-read.js';
import { isRuleEnabled } from '../../../../core/safety-rules.js';

export type PartitionRangeResult = Pick<RangeChunk, 'rows' | 'next'>;

/**
 * Merges the sorted rows that several partitions or workers returned for a key listing, and returns at most
 * `limit` rows.
 *
 * A source may have more rows than it returned. The merged list stops before the first key that such a source
 * has not read yet. Continuing past that key could skip rows of that source.
 */
export function mergeRangeResults(
  parts: readonly PartitionRangeResult[],
  limit: number,
  isReverse: boolean,
): PartitionRangeResult {
  const next = boundaryOf(parts, isReverse);
  const [only] = parts;
  const isAlone = parts.length === 1 && only !== undefined;
  const sorted = isAlone ? only.rows : sortRangeRows(rowsUpTo(parts, next, isReverse), isReverse);
  const rows = sorted.filter(isFirstOccurrence);
  const last = rows[limit - 1];
  if (rows.length <= limit || last === undefined) return { rows, next };
  return { rows: rows.slice(0, limit), next: resumeBoundAfterRow(last, isReverse) };
}

/**
 * Returns the key at which a merged key listing must stop so that it skips no rows. Each unfinished result in
 * `parts` has a `next` key at which its unread rows begin. This function returns the smallest of those keys
 * (the largest if `isReverse`), or null if all results are finished.
 */
function boundaryOf(parts: readonly PartitionRangeResult[], isReverse: boolean): Uint8Array | null {
  const takesSmallest = isReverse !== isRuleEnabled('partial-results-bound-page');
  let found: Uint8Array | null = null;
  for (const { next } of parts)
    if (next !== null && (found === null || compareKeys(next, found) < 0 === takesSmallest)) found = next;
  return found;
}

/** Collects the rows of all partial results that come before the key `next` in read order. */
function rowsUpTo(
  parts: readonly PartitionRangeResult[],
  next: Uint8Array | null,
  isReverse: boolean,
): RangeRow[] {
  const isBefore = ({ key }: RangeRow) => next === null || compareKeys(key, next) < 0 !== isReverse;
  const runs = parts.map(({ rows }) => rows.slice(0, rows.findLastIndex(isBefore) + 1));
  return ([] as RangeRow[]).concat(...runs);
}

/**
 * Returns false if a row of a sorted listing repeats the common prefix of the row before it. In a listing
 * with a delimiter, several partitions can report the same common prefix, but it must be listed only once.
 */
function isFirstOccurrence(row: RangeRow, at: number, rows: readonly RangeRow[]): boolean {
  const before = rows[at - 1];
  if (row.version !== null || before?.version !== null) return true;
  return compareKeys(row.key, before.key) !== 0;
}
