/** The state of a cross-partition transaction in its coordinator partition. It exists only in memory. */
import type { Version, WriteOperation } from '../../protocol/model/operation.js';
import {
  isValidAcrossPartitions,
  splitTransaction,
  type TransactionPart,
} from '../../protocol/model/transaction-parts.js';
import type { AttemptId } from '../../protocol/model/transaction-records.js';
import {
  maxResultValueBytes,
  transactionPartitionsMax,
  transactionReadSet,
  tryDecodeTransaction,
  type Transaction,
} from '../../protocol/model/transaction.js';
import type { WorkerId } from '../../ring/ring-record.js';
import type { WriteCallback } from '../state/replica-effect.js';
import type { LockTicket } from './lock-table.js';
import type { CombinedResult } from './part-results.js';
import { smallVoteBytesMax } from './participant.js';
import type { Primary } from './transaction-runtime.js';

/** A transaction, divided between the coordinator partition and the participants. */
interface TransactionPlan {
  transaction: Transaction;
  own: TransactionPart;
  /** The parts of the participants, in lock order. */
  others: TransactionPart[];
  isReadOnly: boolean;
}

/** A client's request. It can take several attempts, one after the other. */
export interface TransactionRequest extends TransactionPlan {
  primary: Primary;
  /** The client's write, with `transaction` narrowed to the part of the coordinator partition. */
  operation: WriteOperation;
  /** Must be called from an effect. */
  done: WriteCallback;
  giveUpAt: number;
  /** True if participants are prepared one by one and wait for locks, and false if all are prepared in parallel. */
  waits: boolean;
  allowsLargeVotes: boolean;
}

/**
 * The stages of an attempt. It can be aborted in every stage except `committing`.
 *
 *   preparing ──▶ locking ──┬─▶ committing                  the decision is in the log
 *                           └─▶ confirming ──▶ validating   nothing to write; only read-only ones validate
 */
type Stage = 'preparing' | 'locking' | 'committing' | 'confirming' | 'validating' | 'ended';

export interface Attempt {
  id: AttemptId;
  request: TransactionRequest;
  stage: Stage;
  /** The worker to which each participant's prepare was sent, by partition. */
  workers: Map<number, WorkerId>;
  /** The participants whose vote or validation is outstanding. */
  awaited: Set<number>;
  votes: { partition: number; token: Version; hasChanges: boolean }[];
  result: CombinedResult;
  /** The locks on the keys of the coordinator partition, held only while its part is being loaded. */
  ticket: LockTicket | null;
  reservedBytes: number;
}

/** Divides a transaction that was routed to `partition`. Returns null if it is malformed. */
export function planTransaction(
  operation: WriteOperation,
  partition: number,
  partitionCount: number,
): TransactionPlan | null {
  const transaction = tryDecodeTransaction(operation);
  if (transaction === null || !isValidAcrossPartitions(transaction)) return null;
  const parts = splitTransaction(transaction, partitionCount);
  const own = parts.find((part) => part.partition === partition);
  if (own === undefined || parts.length > transactionPartitionsMax) return null;
  const others = parts.filter((part) => part !== own);
  return { transaction, own, others, isReadOnly: transaction.operations.length === 0 };
}

/**
 * Limits the memory for the values in the votes that one worker collects, and thereby the data that participants
 * can queue for it. A request of a few kilobytes can otherwise read 8 MiB from each of 127 partitions.
 */
export class VoteMemoryBudget {
  private bytes = 0;

  /** Reserves memory for one attempt. Returns the number of bytes to release later, or null if there is none. */
  reserve({ others, allowsLargeVotes }: TransactionRequest): number | null {
    const readers = others.filter(({ transaction }) => transactionReadSet(transaction).length > 0);
    // Large votes arrive one at a time, and the rows of conditions and of reads are each kept up to the limit.
    const bytes = allowsLargeVotes ? 2 * maxResultValueBytes : readers.length * smallVoteBytesMax;
    // Attempts of up to 1 MiB can use a quarter of the budget that larger ones cannot.
    const bytesMax = (bytes > 16 * smallVoteBytesMax ? 6 : 8) * maxResultValueBytes;
    if (bytes > 0 && this.bytes + bytes > bytesMax) return null;
    this.bytes += bytes;
    return bytes;
  }

  release(bytes: number): void {
    this.bytes -= bytes;
  }
}
