/** Merges the range results of several partitions or workers into one ordered list. */
import { toKeyString } from '../../../../core/protocol/wire/log-entry.js';
import {
  resumeBoundAfterRow,
  type RangeChunk,
  type RangeRow,
} from '../../../../core/protocol/messages/range-read.js';
import {
  sortKeyedRows,
  type RowWithSortKey,
} from '../../../../core/replication/primary/merge-unapplied-entries.js';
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
  const sorted = isAlone ? only.rows : sortKeyedRows(rowsUpTo(parts, next, isReverse), isReverse);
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
  let found: { position: Uint8Array; text: string } | null = null;
  for (const { next } of parts) {
    if (next === null) continue;
    const text = toKeyString(next);
    if (found === null || (takesSmallest ? text < found.text : text > found.text))
      found = { position: next, text };
  }
  return found?.position ?? null;
}

/** Collects the rows of all partial results that come before the key `next` in read order. */
function rowsUpTo(
  parts: readonly PartitionRangeResult[],
  next: Uint8Array | null,
  isReverse: boolean,
): RowWithSortKey[] {
  const position = next === null ? null : toKeyString(next);
  const found: RowWithSortKey[] = [];
  for (const { rows } of parts) {
    for (const row of rows) {
      const text = toKeyString(row.key);
      if (position !== null && (isReverse ? text < position : text >= position)) break;
      found.push({ row, text });
    }
  }
  return found;
}

/**
 * Returns false if a row of a sorted listing repeats the common prefix of the row before it. In a listing
 * with a delimiter, several partitions can report the same common prefix, but it must be listed only once.
 */
function isFirstOccurrence(row: RangeRow, at: number, rows: readonly RangeRow[]): boolean {
  const before = rows[at - 1];
  if (row.version !== null || before?.version !== null) return true;
  return toKeyString(row.key) !== toKeyString(before.key);
}
