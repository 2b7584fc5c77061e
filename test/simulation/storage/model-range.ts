/** A minimal implementation of range reads on the model table, in byte order. */
import { rangeBoundAfterKey, compareKeys } from '../../../core/protocol/model/key-range.js';
import type { PartitionRangeRead, TableRangeResult } from '../../../core/protocol/messages/range-read.js';
import { createKeyRangePredicate } from '../../../core/replication/primary/merge-unapplied-entries.js';
import type { ModelRow } from './model-table.js';
import { createMetadata, earliestDeadline } from '../../../core/protocol/model/row-metadata.js';
import type { Deadline, DeadlineRead } from '../../../core/replication/primary/deadline-scan.js';

/** Reads a range from several partitions. An undefined partition is not in the table. */
export function readModelRange(
  partitions: readonly ({ rows: ReadonlyMap<string, ModelRow>; appliedSeq: number } | undefined)[],
  { range, wanted, isReverse, limit, bytesMax }: PartitionRangeRead,
): TableRangeResult | 'corrupt' {
  const isInRange = createKeyRangePredicate(range);
  const rows = new Map(
    partitions.flatMap((each) => [...(each?.rows ?? [])].filter(([key]) => isInRange(key))),
  );
  const appliedSeqs = partitions.map((each) => each?.appliedSeq ?? 0);
  const keys = [...rows.keys()].sort();
  if (isReverse) keys.reverse();
  const part: TableRangeResult = { rows: [], count: 0, next: null, appliedSeqs };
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
    const metadata = wanted === 'values' ? row.metadata : createMetadata(row.metadata?.expiresAt);
    part.rows.push({ key, version: { epoch, seq }, contentType, value, metadata });
  }
  return part;
}

/** Reads the deadlines of a partition's rows, like the table's index. */
export function readModelDeadlines(
  rows: Iterable<Pick<ModelRow, 'key' | 'metadata'>>,
  { after, through, limit }: DeadlineRead,
): Deadline[] {
  const compare = (a: typeof after, b: typeof after) => a.at - b.at || compareKeys(a.key, b.key);
  const later = [...rows]
    .map(({ key, metadata }) => ({
      at: earliestDeadline(metadata),
      key,
      expiresAt: metadata?.expiresAt ?? 0,
    }))
    .filter((deadline) => deadline.at < Infinity && compare(deadline, after) > 0)
    .sort(compare);
  return later.slice(0, Math.min(limit, later.filter(({ at }) => at <= through).length + 1));
}
