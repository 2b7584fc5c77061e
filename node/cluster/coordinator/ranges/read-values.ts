/**
 * Reads the values of listed keys, up to the response size limit. A key that has since been deleted is
 * omitted, and one that has been overwritten is returned in its new version. Either state existed at some
 * point during the request.
 */
import { partitionOf } from '../../../../core/ring/hash.js';
import { dataKeyOf } from '../../../../core/protocol/model/expiry.js';
import type { NotApplied, ReadOutcome } from '../../../../core/protocol/model/operation.js';
import {
  resumePositionAfter,
  type RangeRequest,
  type RangeRow,
} from '../../../../core/protocol/messages/range-read.js';
import type { LocalReplicas } from '../../../ports.js';
import type { EventLoopBudget } from '../../event-loop-budget.js';
import type { PartitionRangeResult } from './merge-results.js';

/** Approximate CPU cost of one read, in microseconds. */
const readCost = 10;

export interface RejectedPartition {
  partition: number;
  refusal: NotApplied;
}

type Done = (part: PartitionRangeResult, refused: RejectedPartition[]) => void;

export function readValues(
  { local, turns }: { local: LocalReplicas; turns: EventLoopBudget },
  { partitions, consistency, bytesMax, isReverse }: RangeRequest,
  { rows, next }: PartitionRangeResult,
  done: Done,
): void {
  const partitionCount = local.ring()?.partitionCount ?? 1;
  const epochs = new Map(partitions.map(({ partition, epoch }) => [partition, epoch]));
  const refusals = new Map<number, NotApplied>();
  const found: { row: RangeRow; partition: number }[] = [];
  let bytes = 0;
  const finish = (place: Uint8Array | null) => {
    // Omit all rows of a partition that rejected a read, because the caller retries that partition from the
    // start.
    const told = found.filter(({ partition }) => !refusals.has(partition)).map(({ row }) => row);
    const refused = [...refusals].map(([partition, refusal]) => ({ partition, refusal }));
    done({ rows: told, next: place }, refused);
  };
  const take = (row: RangeRow, partition: number, outcome: ReadOutcome) => {
    if (outcome.type === 'notApplied') refusals.set(partition, outcome);
    if (outcome.type !== 'found') return;
    const { version, contentType, value } = outcome.row;
    found.push({ row: { key: row.key, version, contentType, value }, partition });
    bytes += value.length;
  };
  const readFrom = (first: number): void => {
    for (let at = first; ; at += 1) {
      const row = rows[at];
      if (row === undefined) return finish(next);
      const before = rows[at - 1];
      if (bytes >= bytesMax && before !== undefined) return finish(resumePositionAfter(before, isReverse));
      if (turns.isSpent) return turns.wait(() => readFrom(at));
      if (row.version === null) {
        found.push({ row, partition: -1 });
        continue;
      }
      const partition = partitionOf(dataKeyOf(row.key), partitionCount);
      const step = { isAnswered: false, isLate: false };
      const operation = { key: row.key, consistency, atLeast: null, headOnly: false };
      local.read(partition, epochs.get(partition) ?? 0, operation, (outcome) => {
        take(row, partition, outcome);
        step.isAnswered = true;
        if (step.isLate) readFrom(at + 1);
      });
      turns.spend(readCost);
      step.isLate = true;
      if (!step.isAnswered) return;
    }
  };
  readFrom(0);
}
