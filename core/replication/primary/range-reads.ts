/**
 * Range reads on several partitions of one worker. Each partition follows the same rules as a single-key read:
 * the primary serves committed state under a read lease or after a quorum confirmation, and any replica can
 * serve an eventually consistent read.
 */
import { assert } from '../../assert.js';
import { keysChangedByEntry } from '../../protocol/wire/log-entry-changes.js';
import type {
  PartitionEpoch,
  PartitionRangeRead,
  TableRangeResult,
  RangeRow,
  RangeReadCallback,
} from '../../protocol/messages/range-read.js';
import { readKeyRange } from '../../protocol/model/key-range.js';
import type { NotAppliedOutcome } from '../../protocol/model/operation.js';
import { isRuleEnabled } from '../../safety-rules.js';
import type { ReplicaContext } from '../state/replica-context.js';
import { withRenewal, latestEntryIn, type LeaderState } from '../state/leader.js';
import type { Replica } from '../state/replica.js';
import {
  mergeRowsWithUnapplied,
  createKeyRangePredicate,
  type UnappliedEntriesByKey,
} from './merge-unapplied-entries.js';
import { highestReadableSeq, type ReadHandler } from './reads.js';
import { checkCanServePartition } from './request-admission.js';
import { toKeyString } from '../../protocol/wire/log-entry.js';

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
    const recent = new UnappliedInRange(read, table);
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
      const appliedSeq = table.appliedSeqs[at] ?? 0;
      if (replica !== undefined && read.consistency === 'eventual' && reads.answersAsReplica(replica)) {
        recent.addFromLog(replica, appliedSeq);
        continue;
      }
      const refusal = checkCanServePartition(replica, epoch);
      if (refusal !== null) {
        reject(partition, refusal);
        continue;
      }
      assert(replica !== undefined && replica.leader !== null, 'a serving primary must have a leader');
      if (isRuleEnabled('list-includes-unapplied'))
        recent.addFromPrimary(replica, replica.leader, appliedSeq);
      if (reads.confirmByLease(replica, replica.leader)) continue;
      pending += 1;
      reads.confirm(replica, replica.leader, null, (failure) => {
        if (failure !== null) reject(partition, failure);
        settle();
      });
    }
    const merged = mergeRowsWithUnapplied(table, recent.entries, read);
    const found = { type: 'found', ...merged, rows: recent.withRenewals(merged.rows) } as const;
    context.respond(settle);
  }
}

/** Collects the committed but unapplied entries for the keys that a read of the table has covered. */
class UnappliedInRange {
  readonly entries: UnappliedEntriesByKey = new Map();
  private readonly isInRange;
  /** The primaries that have unapplied renewals. */
  private readonly renewing: { leader: LeaderState; throughSeq: number }[] = [];

  constructor({ range, isReverse }: PartitionRangeRead, { next }: TableRangeResult) {
    this.isInRange = createKeyRangePredicate(readKeyRange(range, next, isReverse));
  }

  /** Adds the entries after `appliedSeq` from the primary's index of unapplied entries. */
  addFromPrimary(replica: Replica, leader: LeaderState, appliedSeq: number): void {
    const throughSeq = highestReadableSeq(replica);
    if (leader.renewals.size > 0) this.renewing.push({ leader, throughSeq });
    if (leader.unapplied.size === 0) return;
    const { log } = replica;
    for (const key of leader.unapplied.keys()) {
      if (!this.isInRange(key)) continue;
      const newest = latestEntryIn(leader.unapplied, key, throughSeq);
      // The table may have applied entries that the index still lists.
      if (newest === null || newest.seq <= appliedSeq) continue;
      let oldest = newest;
      while (oldest.previous !== null && oldest.previous.seq > appliedSeq) oldest = oldest.previous;
      this.entries.set(key, { newest: log.unappliedAt(newest.seq), oldest: log.unappliedAt(oldest.seq) });
    }
  }

  /** Applies the committed renewals of the added primaries to `rows`. */
  withRenewals(rows: RangeRow[]): RangeRow[] {
    if (this.renewing.length === 0) return rows;
    return rows.map((row) => {
      if (row.metadata === undefined) return row;
      const key = toKeyString(row.key);
      const primary = this.renewing.find(({ leader }) => leader.renewals.has(key));
      return primary === undefined ? row : withRenewal(primary.leader, key, row, primary.throughSeq);
    });
  }

  /** Adds the entries after `appliedSeq` by scanning the log tail, which works on any replica. */
  addFromLog({ log }: Replica, appliedSeq: number): void {
    const { entries } = this;
    for (let seq = appliedSeq + 1; seq <= log.durableCommitSeq; seq += 1) {
      const entry = log.unappliedAt(seq);
      for (const key of keysChangedByEntry(entry))
        if (this.isInRange(key))
          entries.set(key, { newest: entry, oldest: entries.get(key)?.oldest ?? entry });
    }
  }
}
