/**
 * Range reads on several partitions of one worker. Each partition follows the same rules as a single-key read:
 * the primary serves committed state under a read lease or after a quorum confirmation, and any replica can
 * serve an eventually consistent read.
 */
import { assert } from '../../assert.js';
import type {
  PartitionEpoch,
  PartitionRangeRead,
  TableRangeResult,
  RangeReadCallback,
} from '../../protocol/messages/range-read.js';
import type { NotAppliedOutcome } from '../../protocol/model/operation.js';
import { isRuleEnabled } from '../../safety-rules.js';
import type { ReplicaContext } from '../state/replica-context.js';
import type { Replica } from '../state/replica.js';
import { mergeUnapplied, type UnappliedPartition } from './merge-unapplied-entries.js';
import { highestReadableSeq, type ReadHandler } from './reads.js';
import { checkCanServePartition } from './request-admission.js';

export class RangeReader {
  constructor(
    private readonly context: ReplicaContext,
    private readonly reads: ReadHandler,
  ) {}

  /**
   * Merges `table` with the unapplied entries of `partitions`, and passes the rows to `done` once every
   * partition may serve them. If any partition may not, the whole read is rejected, because the table can
   * contain its stale rows.
   */
  read(
    partitions: readonly PartitionEpoch[],
    read: PartitionRangeRead,
    table: TableRangeResult,
    done: RangeReadCallback,
  ): void {
    const { context, reads } = this;
    const unapplied: UnappliedPartition[] = [];
    const include = ({ log }: Replica, at: number, throughSeq: number) => {
      if (throughSeq <= log.appliedSeq) return;
      const changes = log.committedChanges(throughSeq, table.appliedSeqs[at]);
      unapplied.push({ changes, logTime: read.logTimes?.[at] ?? null });
    };
    const rejected: number[] = [];
    let rejection: NotAppliedOutcome | null = null;
    const reject = (partition: number, refusal: NotAppliedOutcome) => {
      rejected.push(partition);
      rejection ??= refusal;
    };
    // Counts the unconfirmed primaries, and this call itself.
    let pending = 1;
    const settle = () => {
      pending -= 1;
      if (pending === 0) done(rejection === null ? found : { ...rejection, partitions: rejected });
    };
    for (const [at, { partition, epoch }] of partitions.entries()) {
      const replica = context.replicas.get(partition);
      if (replica !== undefined && read.consistency === 'eventual' && reads.answersAsReplica(replica)) {
        include(replica, at, replica.log.durableCommitSeq);
        continue;
      }
      const refusal = checkCanServePartition(replica, epoch);
      if (refusal !== null) {
        reject(partition, refusal);
        continue;
      }
      assert(replica !== undefined && replica.leader !== null, 'a serving primary must have a leader');
      if (isRuleEnabled('list-includes-unapplied')) include(replica, at, highestReadableSeq(replica));
      if (reads.confirmByLease(replica, replica.leader)) continue;
      pending += 1;
      reads.confirm(replica, replica.leader, null, (failure) => {
        if (failure !== null) reject(partition, failure);
        settle();
      });
    }
    const { packed, count, next } = mergeUnapplied(table, unapplied, read);
    const found = { type: 'found', packed, count, next } as const;
    context.respond(settle);
  }
}
