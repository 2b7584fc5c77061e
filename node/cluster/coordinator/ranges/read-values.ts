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
  rejection: NotApplied;
}

type Done = (part: PartitionRangeResult, refused: RejectedPartition[]) => void;

export function readValues(
  { local, budget }: { local: LocalReplicas; budget: EventLoopBudget },
  { partitions, consistency, bytesMax, isReverse }: RangeRequest,
  { rows, next }: PartitionRangeResult,
  done: Done,
): void {
  const partitionCount = local.ring()?.partitionCount ?? 1;
  const epochs = new Map(partitions.map(({ partition, epoch }) => [partition, epoch]));
  const rejections = new Map<number, NotApplied>();
  const found: { row: RangeRow; partition: number }[] = [];
  let bytes = 0;
  const finish = (position: Uint8Array | null) => {
    // Omit all rows of a partition that rejected a read, because the caller retries that partition from the
    // start.
    const accepted = found.filter(({ partition }) => !rejections.has(partition)).map(({ row }) => row);
    const refused = [...rejections].map(([partition, rejection]) => ({ partition, rejection }));
    done({ rows: accepted, next: position }, refused);
  };
  const addOutcome = (row: RangeRow, partition: number, outcome: ReadOutcome) => {
    if (outcome.type === 'notApplied') rejections.set(partition, outcome);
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
      if (budget.isSpent) return budget.wait(() => readFrom(at));
      if (row.version === null) {
        found.push({ row, partition: -1 });
        continue;
      }
      const partition = partitionOf(dataKeyOf(row.key), partitionCount);
      const step = { hasResult: false, isLate: false };
      const operation = { key: row.key, consistency, minVersion: null, headOnly: false };
      local.read(partition, epochs.get(partition) ?? 0, operation, (outcome) => {
        addOutcome(row, partition, outcome);
        step.hasResult = true;
        if (step.isLate) readFrom(at + 1);
      });
      budget.spend(readCost);
      step.isLate = true;
      if (!step.hasResult) return;
    }
  };
  readFrom(0);
}
