/** A minimal implementation of range reads on the model table, in byte order. */
import { rangeBoundAfterKey } from '../../../core/protocol/model/key-range.js';
import type { PartitionRangeRead, TableRangeResult } from '../../../core/protocol/messages/range-read.js';
import { createKeyRangePredicate } from '../../../core/replication/primary/merge-unapplied-entries.js';
import type { ModelRow } from './model-table.js';

export function readModelRange(
  rows: ReadonlyMap<string, ModelRow>,
  appliedSeq: number,
  { range, wanted, isReverse, limit, bytesMax }: PartitionRangeRead,
): TableRangeResult | 'corrupt' {
  const isInRange = createKeyRangePredicate(range);
  const keys = [...rows.keys()].filter(isInRange).sort();
  if (isReverse) keys.reverse();
  const part: TableRangeResult = { rows: [], count: 0, next: null, appliedSeq };
  let bytes = 0;
  for (const name of keys) {
    const row = rows.get(name);
    if (row === undefined) continue;
    if (wanted === 'count') {
      if (part.count === limit) return { ...part, next: row.key };
      part.count += 1;
      continue;
    }
    const last = part.rows.at(-1)?.key;
    if (last !== undefined && (part.rows.length === limit || bytes >= bytesMax))
      return { ...part, next: isReverse ? last : rangeBoundAfterKey(last) };
    if (row.corrupt && wanted === 'values') return 'corrupt';
    const value = wanted === 'values' ? row.value.slice() : new Uint8Array(0);
    bytes += value.length;
    const { key, epoch, seq, contentType } = row;
    part.rows.push({ key, version: { epoch, seq }, contentType, value });
  }
  return part;
}
