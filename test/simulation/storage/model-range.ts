/** A minimal implementation of range reads on the model table, in byte order. */
import { compareKeys, createKeyRangePredicate, resumeBound } from '../../../core/protocol/model/key-range.js';
import type { PartitionRangeRead, TableRangeResult } from '../../../core/protocol/messages/range-read.js';
import type { ModelRow } from './model-table.js';
import { createMetadata, earliestDeadline } from '../../../core/protocol/model/row-metadata.js';
import type { Deadline, DeadlineRead } from '../../../core/replication/primary/deadline-scan.js';
import { packRow } from '../../../core/protocol/wire/packed-rows.js';
import { ByteBuilder } from '../../../core/protocol/wire/byte-builder.js';

/** Reads a range from several partitions. An undefined partition is not in the table. */
export function readModelRange(
  partitions: readonly ({ rows: ReadonlyMap<string, ModelRow>; appliedSeq: number } | undefined)[],
  { range, wanted, isReverse, limit, bytesMax, logTimes }: PartitionRangeRead,
): TableRangeResult | 'corrupt' {
  const isInRange = createKeyRangePredicate(range);
  const rows = partitions.flatMap((each, at) =>
    [...(each?.rows ?? [])].flatMap(([key, row]) =>
      isInRange(key) ? { row, logTime: logTimes?.[at] ?? null } : [],
    ),
  );
  rows.sort((a, b) => (isReverse ? -1 : 1) * compareKeys(a.row.key, b.row.key));
  const appliedSeqs = partitions.map((each) => each?.appliedSeq ?? 0);
  const output = new ByteBuilder();
  const result = (count: number, next: Uint8Array | null) => ({
    packed: output.built,
    count,
    next,
    appliedSeqs,
  });
  if (wanted === 'count') return result(Math.min(limit, rows.length), rows[limit]?.row.key ?? null);
  let bytes = 0;
  for (const [count, { row, logTime }] of rows.entries()) {
    const last = rows[count - 1]?.row.key;
    if (last !== undefined && (count === limit || bytes >= bytesMax))
      return result(count, resumeBound(last, isReverse));
    if (row.corrupt && wanted === 'values') return 'corrupt';
    const value = wanted === 'values' ? row.value : new Uint8Array(0);
    bytes += value.length;
    const metadata = wanted === 'values' ? row.metadata : createMetadata(row.metadata?.expiresAt);
    packRow(output, row.key, { version: row, contentType: row.contentType, value, metadata }, logTime);
  }
  return result(rows.length, null);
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
