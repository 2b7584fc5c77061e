/**
 * Delays reads and writes while a cross-partition transaction has locked their keys. A delayed request is
 * submitted again from the start, because any rows that were looked up for it would be stale.
 *
 * Reads that allow stale data never wait. They see the committed state from before the transaction.
 */
import type {
  PartitionEpoch,
  PartitionRangeRead,
  RangeReadOutcome,
} from '../../core/protocol/messages/range-read.js';
import { readKeyRange } from '../../core/protocol/model/key-range.js';
import type {
  NotAppliedOutcome,
  ReadOperation,
  WriteOperation,
} from '../../core/protocol/model/operation.js';
import type { RangeReadCallback } from '../../core/replication/primary/range-reads.js';
import type { ReadCallback, WriteCallback } from '../../core/replication/state/replica-effect.js';
import {
  locksOfRangeRead,
  locksOfRead,
  locksOfWrite,
  type LockSet,
} from '../../core/replication/transactions/lock-set.js';
import type { TransactionProtocol } from '../../core/replication/transactions/transaction-protocol.js';
import { mergeRangeResults } from '../cluster/coordinator/ranges/merge-results.js';
import type { LocalReplicas } from '../ports.js';

/** Queues a request in the lock table of a partition. Exactly one of the callbacks is called. */
type WaitForLocks = (
  partition: number,
  locks: LockSet,
  retry: () => void,
  refuse: (outcome: NotAppliedOutcome) => void,
) => void;

/** Each method returns true if it has taken over the request, and false if the caller may execute it now. */
export class LockGate {
  constructor(
    private readonly transactions: Pick<TransactionProtocol, 'locksOf'>,
    private readonly local: Pick<LocalReplicas, 'read' | 'write' | 'readRange'>,
    private readonly wait: WaitForLocks,
  ) {}

  delaysWrite(partition: number, epoch: number, operation: WriteOperation, done: WriteCallback): boolean {
    const table = this.transactions.locksOf(partition);
    if (table === null || operation.isCrossPartition === true) return false;
    const locks = locksOfWrite(operation);
    if (!table.blocks({ locks, takes: false })) return false;
    this.wait(partition, locks, () => this.local.write(partition, epoch, operation, done), done);
    return true;
  }

  delaysRead(partition: number, epoch: number, operation: ReadOperation, done: ReadCallback): boolean {
    const table = this.transactions.locksOf(partition);
    if (table === null || operation.consistency === 'eventual' || operation.minVersion !== null) return false;
    const locks = locksOfRead(operation.key);
    if (!table.blocks({ locks, takes: false })) return false;
    this.wait(partition, locks, () => this.local.read(partition, epoch, operation, done), done);
    return true;
  }

  /** @param next - The key at which the read of the table has stopped. Locks beyond it do not matter. */
  delaysRangeRead(
    partitions: readonly PartitionEpoch[],
    read: PartitionRangeRead,
    next: Uint8Array | null,
    done: RangeReadCallback,
  ): boolean {
    if (read.consistency === 'eventual') return false;
    const locks = locksOfRangeRead(readKeyRange(read.range, next, read.isReverse));
    const isLocked = ({ partition }: PartitionEpoch) =>
      this.transactions.locksOf(partition)?.blocks({ locks, takes: false }) === true;
    const locked = partitions.filter(isLocked);
    if (locked[0] === undefined) return false;
    if (partitions.length === 1) {
      const { partition } = locked[0];
      const retry = () => this.local.readRange(partitions, read, done);
      this.wait(partition, locks, retry, (outcome) => done({ ...outcome, partitions: [partition] }));
    } else {
      // Under load, all partitions may never be unlocked at the same time, so each one waits separately.
      const groups = [...locked.map((each) => [each]), partitions.filter((each) => !isLocked(each))];
      this.readSeparately(
        groups.filter(({ length }) => length > 0),
        read,
        done,
      );
    }
    return true;
  }

  /** Reads groups of partitions and merges their rows. Only reads of keys have more than one partition. */
  private readSeparately(
    groups: PartitionEpoch[][],
    read: PartitionRangeRead,
    done: RangeReadCallback,
  ): void {
    const outcomes: RangeReadOutcome[] = [];
    const collect = (outcome: RangeReadOutcome): void => {
      if (outcomes.push(outcome) < groups.length) return;
      const rejections = outcomes.filter((each) => each.type === 'notApplied');
      if (rejections[0] !== undefined)
        return done({ ...rejections[0], partitions: rejections.flatMap(({ partitions }) => partitions) });
      const chunks = outcomes.filter((each) => each.type === 'found');
      done({ type: 'found', count: 0, ...mergeRangeResults(chunks, read.limit, read.isReverse) });
    };
    for (const group of groups) this.local.readRange(group, read, collect);
  }
}
