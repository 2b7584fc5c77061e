/**
 * Delays reads and writes while a cross-partition transaction has locked their keys. A delayed request is
 * submitted again from the start, because any rows that were looked up for it would be stale.
 *
 * Reads that allow stale data never wait. They see the committed state from before the transaction.
 */
import type {
  PartitionEpoch,
  PartitionRangeRead,
  RangeReadCallback,
} from '../../core/protocol/messages/range-read.js';
import { readKeyRange } from '../../core/protocol/model/key-range.js';
import type {
  NotAppliedOutcome,
  ReadOperation,
  WriteOperation,
  ReadCallback,
  WriteCallback,
} from '../../core/protocol/model/operation.js';
import {
  locksOfRangeRead,
  locksOfRead,
  locksOfWrite,
  type LockSet,
} from '../../core/replication/transactions/lock-set.js';
import type { TransactionProtocol } from '../../core/replication/transactions/transaction-protocol.js';
import type { LocalReplicas } from '../ports.js';
import type { KeyLookup } from './key-lookup.js';
import type { RequestPacer } from './request-pacer.js';

/** Queues a request in the lock table of a partition. Exactly one of the callbacks is called. */
type WaitForLocks = (
  partition: number,
  locks: LockSet,
  retry: (release: () => void) => void,
  refuse: (outcome: NotAppliedOutcome) => void,
) => void;

/** Each method returns true if it has taken over the request, and false if the caller may execute it now. */
export class LockGate {
  constructor(
    private readonly transactions: Pick<TransactionProtocol, 'locksOf'>,
    private readonly local: Pick<LocalReplicas, 'read' | 'write' | 'readRange'>,
    private readonly lookup: Pick<KeyLookup, 'queueHeads'>,
    private readonly pacer: Pick<RequestPacer, 'pace' | 'afterWait'>,
    private readonly waitForLocks: WaitForLocks,
  ) {}

  delaysWrite(
    partition: number,
    epoch: number,
    operation: WriteOperation,
    done: WriteCallback,
    arrivedAt: number,
  ): boolean {
    const table = this.transactions.locksOf(partition);
    if (table === null || operation.isCrossPartition === true) return false;
    const locks = locksOfWrite(operation, arrivedAt, this.lookup.queueHeads(partition, operation));
    if (!table.blocks({ locks, takes: false })) return false;
    this.wait(partition, locks, () => this.local.write(partition, epoch, operation, done, arrivedAt), done);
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
    arrivedAt: number,
  ): boolean {
    if (read.consistency === 'eventual') return false;
    const locks = locksOfRangeRead(readKeyRange(read.range, next, read.isReverse), arrivedAt);
    const locked = partitions
      .map(({ partition }) => partition)
      .find((partition) => this.transactions.locksOf(partition)?.blocks({ locks, takes: false }));
    if (locked === undefined) return false;
    const retry = () => this.local.readRange(partitions, read, done, arrivedAt);
    const refuse = (outcome: NotAppliedOutcome) => done({ ...outcome, partitions: [locked] });
    // A release wakes all waiting listings at once.
    this.wait(locked, locks, () => this.pacer.pace(locked, 'complex', retry, refuse), refuse);
    return true;
  }

  /** Queues a request. It keeps its priority over later transactions even if the pacer delays its retry. */
  private wait(
    partition: number,
    locks: LockSet,
    retry: () => void,
    refuse: (outcome: NotAppliedOutcome) => void,
  ): void {
    const proceed = (release: () => void) => {
      retry();
      this.pacer.afterWait(refuse, release);
    };
    this.waitForLocks(partition, locks, proceed, refuse);
  }
}
