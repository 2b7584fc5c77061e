/**
 * Merges a range read from the table with the committed entries that are not applied yet. Both must be read
 * in the same event loop iteration; otherwise a key could be missing from both.
 */
import { keyspaceEnd, readKeyRange, resumeBound } from '../../protocol/model/key-range.js';
import { RangeMerge } from '../../protocol/model/range-merge.js';
import type { RangeQuery } from '../../protocol/model/range-query.js';
import { ByteBuilder } from '../../protocol/wire/byte-builder.js';
import { emptyValueBytes, findKeyChange } from '../../protocol/wire/log-entry-changes.js';
import { toKeyString } from '../../protocol/wire/log-entry.js';
import { packMarker, packRow, type RangeChunk } from '../../protocol/wire/packed-rows.js';
import type { CommittedChanges } from '../state/committed-changes.js';

export interface UnappliedPartition {
  changes: CommittedChanges;
  logTime: number | null;
}

/** Brings `table` up to date. It visits only changes in the part of the range that the result can cover. */
export function mergeUnapplied(
  table: RangeChunk,
  partitions: readonly UnappliedPartition[],
  query: RangeQuery,
): RangeChunk {
  const { start, end } = readKeyRange(query.range, table.next, query.isReverse);
  const [first, behind] = [toKeyString(start), toKeyString(end ?? keyspaceEnd)];
  const cursors: ChangeCursor[] = [];
  for (const { changes, logTime } of partitions) {
    const keys = changes.keysBetween(first, behind, query.isReverse);
    const key = keys.next().value;
    if (key !== undefined) cursors.push({ changes, logTime, keys, key });
  }
  if (cursors.length === 0) return table;
  return new RangeMerge({ ...query, delimiter: emptyValueBytes }).add([packChanges(cursors, query), table])
    .page;
}

interface ChangeCursor extends UnappliedPartition {
  key: string;
  keys: Iterator<string, undefined>;
}

/** Packs changes in key order until their puts fill a page. For a count, returns the difference to the table. */
function packChanges(
  cursors: ChangeCursor[],
  { wanted, isReverse, limit, bytesMax }: RangeQuery,
): RangeChunk {
  const output = new ByteBuilder();
  let [count, valueBytes] = [0, 0];
  for (let first = cursors[0]; first !== undefined; first = cursors[0]) {
    for (const other of cursors) if (other.key < first.key !== isReverse) first = other;
    const { key, changes, logTime } = first;
    const { entry = null, metadata, exists, isInTable } = changes.byKey.get(key) ?? {};
    const following = first.keys.next().value;
    if (following === undefined) cursors.splice(cursors.indexOf(first), 1);
    else first.key = following;
    if (wanted === 'count') count += Number(exists) - Number(isInTable);
    else if (exists === false) packMarker(output, 'deleted', key);
    else if (entry === null) packMarker(output, 'renewed', key, metadata, logTime);
    else {
      const put = findKeyChange(entry, key);
      const value = wanted === 'values' ? put.value : emptyValueBytes;
      packRow(
        output,
        put.key,
        { version: put.version, contentType: put.contentType, value, metadata },
        logTime,
      );
      count += 1;
      valueBytes += value.length;
      // The put that does not fit shows that the range continues.
      if (count > limit || (count > 1 && valueBytes > bytesMax))
        return { packed: output.built, count, next: resumeBound(put.key, isReverse) };
    }
  }
  return { packed: output.built, count, next: null };
}
