/**
 * Merges a range read from the table with the committed entries that are not applied yet. Both must be read
 * in the same event loop iteration; otherwise a key could be missing from both.
 */
import type { KeyRange } from '../../protocol/model/key-range.js';
import { findKeyChange, type LogEntryChange } from '../../protocol/wire/log-entry-changes.js';
import { toKeyString, type Entry } from '../../protocol/wire/log-entry.js';
import {
  sortRangeRows,
  truncateRangeChunk,
  type RangeChunk,
  type PartitionRangeRead,
  type RangeRow,
} from '../../protocol/messages/range-read.js';

/**
 * The newest and the oldest of the log entries that change one key and are committed but not yet applied to
 * the table.
 */
interface UnappliedKeyEntries {
  newest: Entry;
  oldest: Entry;
}

/** The committed but unapplied entries of a key range, by `toKeyString` of their key. */
export type UnappliedEntriesByKey = Map<string, UnappliedKeyEntries>;

const noValue = new Uint8Array(0);

/** Returns a predicate that tests whether a `toKeyString` string is in the range. */
export function createKeyRangePredicate({ start, end }: KeyRange): (key: string) => boolean {
  const first = toKeyString(start);
  const behind = end === null ? null : toKeyString(end);
  return (key) => key >= first && (behind === null || key < behind);
}

/**
 * Brings the result of a range read up to date. It combines the rows from the on-disk table with the
 * committed log entries that are not yet applied to the table.
 * @param recent - The unapplied entries of the part of the range that `table` covers.
 */
export function mergeRowsWithUnapplied(
  table: RangeChunk,
  recent: UnappliedEntriesByKey,
  read: PartitionRangeRead,
): RangeChunk {
  const { next } = table;
  if (read.wanted === 'count') return { rows: [], count: countOf(table, recent), next };
  let { rows } = table;
  if (recent.size > 0) {
    rows = rows.filter((row) => !recent.has(toKeyString(row.key)));
    for (const [key, { newest }] of recent) {
      const change = findKeyChange(newest, key);
      if (change.kind === 'put') rows.push(rowOf(change, read));
    }
    sortRangeRows(rows, read.isReverse);
  }
  return truncateRangeChunk({ rows, count: 0, next }, read.limit, read.bytesMax, read.isReverse);
}

function countOf({ count }: RangeChunk, recent: UnappliedEntriesByKey): number {
  let sum = count;
  for (const [key, { newest, oldest }] of recent) {
    if (findKeyChange(newest, key).kind === 'put') sum += 1;
    // The oldest entry records whether the key existed in the table. Deleting a missing key creates no entry.
    if (!findKeyChange(oldest, key).created) sum -= 1;
  }
  return sum;
}

function rowOf(
  { key, version, contentType, value, metadata }: LogEntryChange,
  { wanted }: PartitionRangeRead,
): RangeRow {
  return { key, version, contentType, value: wanted === 'values' ? value : noValue, metadata };
}
