/** The state of a cross-partition transaction in its coordinator partition. It exists only in memory. */
import { isValidAcrossPartitions, returnedKeys } from '../../operations/registry.js';
import type { Version, WriteOperation, WriteCallback } from '../../protocol/model/operation.js';
import { splitTransaction, type TransactionPart } from '../../protocol/model/transaction-parts.js';
import type { AttemptId } from '../../protocol/model/transaction-records.js';
import {
  transactionPartitionsMax,
  tryDecodeTransaction,
  type Transaction,
  maxResultValueBytes,
} from '../../protocol/model/transaction.js';
import type { WorkerId } from '../../ring/ring-record.js';
import type { LockTicket } from './lock-table.js';
import type { CombinedResult } from './part-results.js';
import type { Primary } from './transaction-runtime.js';
import type { Reservation } from '../../memory/memory-budget.js';
import { partResultBytes, type PartResult } from '../../protocol/messages/transaction-message.js';
import { smallVoteBytesMax } from './participant.js';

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
  /** The memory for the votes that have been requested. */
  memory: Reservation;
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
 * Returns the time at which an undecided attempt is aborted. Half of `waitMs` is divided among the participants,
 * and the shares of those that have not received a prepare yet cannot be spent on waiting.
 *
 * Otherwise, in a long queue, each attempt would get its lock just before it times out, and none would commit.
 */
export function abortTimeOf({ request, stage, workers }: Attempt, waitMs: number): number {
  const { giveUpAt, others } = request;
  const remaining = stage === 'preparing' ? others.length - workers.size : 0;
  return remaining === 0 ? giveUpAt : giveUpAt - ((waitMs / 2) * remaining) / others.length;
}

/** Extends the memory of an attempt by the largest possible votes of `parts`. Returns false if they do not fit. */
export function reserveVotes({ memory, request }: Attempt, parts: readonly TransactionPart[]): boolean {
  // The rows of the conditions and those of the reads are limited separately.
  if (request.allowsLargeVotes) return memory.growTo(2 * maxResultValueBytes);
  return memory.grow(parts.filter(returnsValues).length * smallVoteBytesMax);
}

/** Returns the memory that was reserved for a vote and that it does not use. */
export function trimVote({ memory, request }: Attempt, part: TransactionPart, result: PartResult): void {
  if (!request.allowsLargeVotes && returnsValues(part))
    memory.resize(memory.bytes + Math.min(0, partResultBytes(result) - smallVoteBytesMax));
}

function returnsValues({ transaction }: TransactionPart): boolean {
  return returnedKeys(transaction).length > 0;
}
