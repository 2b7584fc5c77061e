/** Merges the range results of several partitions or workers into one ordered list. */
import { toKeyString } from '../../../../core/protocol/wire/entry.js';
import {
  resumePositionAfter,
  type RangeChunk,
  type RangeRow,
} from '../../../../core/protocol/messages/range-read.js';
import { isInKeyOrder, type KeyedRow } from '../../../../core/replication/primary/range-merge.js';
import { isRuleEnabled } from '../../../../core/safety-rules.js';

export type PartitionRangeResult = Pick<RangeChunk, 'rows' | 'next'>;

/**
 * Returns the first `limit` rows of all parts. The result ends no later than the earliest point at which a
 * part was truncated, because that part may have unread rows beyond it.
 */
export function mergeRangeResults(
  parts: readonly PartitionRangeResult[],
  limit: number,
  isReverse: boolean,
): PartitionRangeResult {
  const next = boundaryOf(parts, isReverse);
  const [only] = parts;
  const isAlone = parts.length === 1 && only !== undefined;
  const sorted = isAlone ? only.rows : isInKeyOrder(rowsUpTo(parts, next, isReverse), isReverse);
  const rows = sorted.filter(isFirstOccurrence);
  const last = rows[limit - 1];
  if (rows.length <= limit || last === undefined) return { rows, next };
  return { rows: rows.slice(0, limit), next: resumePositionAfter(last, isReverse) };
}

/** Returns the earliest position, in read order, at which a part was truncated, or null if none was. */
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

/**
 * Collects the rows that precede `next`. Each part is ordered, so its scan stops at the first row beyond that
 * position.
 */
function rowsUpTo(
  parts: readonly PartitionRangeResult[],
  next: Uint8Array | null,
  isReverse: boolean,
): KeyedRow[] {
  const position = next === null ? null : toKeyString(next);
  const found: KeyedRow[] = [];
  for (const { rows } of parts) {
    for (const row of rows) {
      const text = toKeyString(row.key);
      if (position !== null && (isReverse ? text < position : text >= position)) break;
      found.push({ row, text });
    }
  }
  return found;
}

/** Returns false for a repeated common prefix. Its keys span many partitions, but it is listed only once. */
function isFirstOccurrence(row: RangeRow, at: number, rows: readonly RangeRow[]): boolean {
  const before = rows[at - 1];
  if (row.version !== null || before?.version !== null) return true;
  return toKeyString(row.key) !== toKeyString(before.key);
}
