/**
 * Merges a range read from the table with the committed entries that are not applied yet. Both must be read
 * in the same event loop iteration; otherwise a key could be missing from both.
 */
import type { KeyRange } from '../../protocol/model/key-range.js';
import { findKeyChange, type LogEntryChange } from '../../protocol/wire/log-entry-changes.js';
import { toKeyString, type Entry } from '../../protocol/wire/log-entry.js';
import {
  truncateRangeChunk,
  type RangeChunk,
  type PartitionRangeRead,
  type RangeRow,
  type TableRangeResult,
} from '../../protocol/messages/range-read.js';

/**
 * The newest and the oldest of the log entries that change one key and are committed but not yet applied to
 * the table.
 */
export interface UnappliedKeyEntries {
  newest: Entry;
  oldest: Entry;
}

/** The committed but unapplied entries of a key range, by `toKeyString` of their key. */
export type UnappliedEntriesByKey = ReadonlyMap<string, UnappliedKeyEntries>;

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
 * @param recent - The unapplied entries, indexed by key string. All keys must be in the requested range.
 */
export function mergeRowsWithUnapplied(
  table: TableRangeResult,
  recent: UnappliedEntriesByKey,
  read: PartitionRangeRead,
): RangeChunk {
  const isRead = isReadPart(table, read);
  if (read.wanted === 'count') return { rows: [], count: countOf(table, recent, isRead), next: table.next };
  const found =
    recent.size === 0 ? table.rows : table.rows.filter((row) => !recent.has(toKeyString(row.key)));
  let isSorted = true;
  for (const [key, { newest }] of recent) {
    const change = isRead(key) ? findKeyChange(newest, key) : null;
    if (change === null || change.kind === 'delete') continue;
    found.push(rowOf(change, read));
    isSorted = false;
  }
  const rows = isSorted ? found : sortRows(found, read.isReverse);
  return truncateRangeChunk({ rows, count: 0, next: table.next }, read.limit, read.bytesMax, read.isReverse);
}

/**
 * Returns a predicate that tests whether a key is in the part of the range that the current page of table
 * rows covers. Keys outside that part belong to the next page.
 */
function isReadPart({ next }: TableRangeResult, { isReverse }: PartitionRangeRead): (key: string) => boolean {
  if (next === null) return () => true;
  const place = toKeyString(next);
  return (key) => (isReverse ? key >= place : key < place);
}

function countOf(
  { count }: TableRangeResult,
  recent: UnappliedEntriesByKey,
  isRead: (key: string) => boolean,
): number {
  let sum = count;
  for (const [key, { newest, oldest }] of recent) {
    if (!isRead(key)) continue;
    if (findKeyChange(newest, key).kind === 'put') sum += 1;
    // The oldest entry records whether the key existed in the table. Deleting a missing key creates no entry.
    if (!findKeyChange(oldest, key).created) sum -= 1;
  }
  return sum;
}

function rowOf(
  { key, version, contentType, value }: LogEntryChange,
  { wanted }: PartitionRangeRead,
): RangeRow {
  return { key, version, contentType, value: wanted === 'values' ? value : noValue };
}

/** A row together with its key as a string, which is precomputed to speed up sorting. */
export interface RowWithSortKey {
  row: RangeRow;
  text: string;
}

function sortRows(rows: readonly RangeRow[], isReverse: boolean): RangeRow[] {
  const keyed = rows.map((row) => ({ row, text: toKeyString(row.key) }));
  return sortKeyedRows(keyed, isReverse);
}

export function sortKeyedRows(named: RowWithSortKey[], isReverse: boolean): RangeRow[] {
  const sign = isReverse ? -1 : 1;
  named.sort((a, b) => (a.text < b.text ? -sign : a.text > b.text ? sign : 0));
  return named.map(({ row }) => row);
}
