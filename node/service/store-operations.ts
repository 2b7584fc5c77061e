/** Translates writes into store operations, and the store's outcomes into results. */
import type { Limits } from '../../core/limits.js';
import type {
  NotAppliedOutcome,
  Version,
  WriteOperation,
  WriteOutcome,
} from '../../core/protocol/model/operation.js';
import {
  resultsOfType,
  type TransactionOperation,
  type OperationOf,
} from '../../core/protocol/model/transaction-operations.js';
import {
  toTransactionWrite,
  maxRequestOverheadBytes,
  decodeTransactionResult,
  transactionPartitionsMax,
  type Transaction,
  type TransactionResult,
} from '../../core/protocol/model/transaction.js';
import type { Caller, OperationContext } from './operation.js';
import type { Condition, Expiry, Put, Write } from './write.js';
import { notAppliedError } from './json-fields.js';
import { coordinatorKey, splitTransaction } from '../../core/protocol/model/transaction-parts.js';
import type { RingRecord } from '../../core/ring/ring-record.js';

/** A request that the store could not complete. */
export type StoreFailure = NotAppliedOutcome | Extract<WriteOutcome, { type: 'unknown' }>;

export type AppliedWrite = Extract<WriteOutcome, { type: 'applied' }> & {
  /** The remaining TTL in milliseconds, if the key has one and it is known. */
  expiresInMs?: number;
  /** The remaining duration of a renewed job claim, in milliseconds. */
  claimExpiresInMs?: number;
};

export interface PreconditionFailed {
  type: 'preconditionFailed';
  /** The key's current version, or null if the key is absent. */
  current: Version | null;
  /**
   * Set if the write failed for another reason than its explicit condition:
   *
   * - `nothingToKeep`: the write preserves the current expiry, but the key does not exist.
   * - `nothingToRenew`: the key has no TTL or job claim to renew.
   */
  cause?: 'nothingToKeep' | 'nothingToRenew';
}

/**
 * The result of a put or delete, whether it ran as a plain log entry or as a transaction. `absent` means that
 * there was no key to delete.
 */
export type WriteResult = AppliedWrite | PreconditionFailed | { type: 'absent' } | StoreFailure;

const noValue = new Uint8Array(0);

/**
 * Converts a validated put or delete to the operation that is sent to the primary. A put that keeps its TTL
 * or delays a job becomes a transaction. Any other write becomes a plain put or delete.
 * @param idempotencyKey - Empty if the write has none.
 * @param wallMs - The current time in Unix milliseconds, from which absolute times are converted to
 *   durations. A key whose expiry time has already passed is written and expires immediately, so callers
 *   should skip it.
 */
export function toStoreOperation(
  write: Write,
  idempotencyKey: string,
  limits: Limits,
  wallMs = 0,
): WriteOperation {
  const { type, key, condition: precondition } = write;
  if (type === 'delete') return { type, key, value: noValue, contentType: '', precondition, idempotencyKey };
  const { value, contentType, expiry } = write;
  const ttlMs = expiry === null ? undefined : ttlOf(expiry, wallMs);
  if (ttlMs !== 'keep' && write.notBeforeMs === undefined)
    return { type, key, value, contentType, precondition, idempotencyKey, ttlMs };
  return buildSingleKeyTransaction(
    key,
    precondition,
    [buildPutOperation(write, wallMs)],
    idempotencyKey,
    limits,
  );
}

/**
 * Builds a transaction that runs `operations` if `key` meets `condition`. Its result reports the key's
 * previous version, without the value.
 */
export function buildSingleKeyTransaction(
  key: Uint8Array,
  condition: Condition,
  operations: TransactionOperation[],
  idempotencyKey: string,
  limits: Limits,
): WriteOperation {
  const transaction = { conditions: toTransactionConditions(key, condition), operations, reads: [key] };
  const operation = encodeTransactionWrite(transaction, idempotencyKey, limits);
  operation.headOnly = true;
  return operation;
}

/** Converts a put to an operation of a transaction. See {@link toStoreOperation} for `wallMs`. */
export function buildPutOperation(put: Put, wallMs: number): OperationOf<'put'> {
  const { type, key, value, contentType, expiry, notBeforeMs = wallMs } = put;
  const delayMs = Math.max(0, Math.ceil(notBeforeMs - wallMs));
  return { type, key, contentType, value, ttlMs: expiry && ttlOf(expiry, wallMs), delayMs };
}

function ttlOf(expiry: Expiry, wallMs: number): number | 'keep' {
  if (expiry.type === 'keep') return 'keep';
  return expiry.type === 'ttl' ? expiry.ttlMs : Math.max(1, Math.ceil(expiry.wallMs - wallMs));
}

/**
 * Converts the condition of a write into transaction conditions. It must have passed
 * `checkTransactionalCondition`.
 */
export function toTransactionConditions(key: Uint8Array, condition: Condition): Transaction['conditions'] {
  const { type, versions } = condition;
  if (type === 'none') return [];
  return (versions ?? [null]).map((version) => ({ key, version, exists: type === 'ifMatch' }));
}

/**
 * Encodes a transaction as a write operation that can be sent to a primary. The transaction's first key
 * determines the partition.
 *
 * @throws {@link KvorumError} `body-too-large` if the transaction does not fit into a log entry.
 */
export function encodeTransactionWrite(
  transaction: Transaction,
  idempotencyKey: string,
  limits: Limits,
): WriteOperation {
  const operation = toTransactionWrite(transaction, idempotencyKey);
  const bytesMax = limits.maxValueBytes + maxRequestOverheadBytes;
  if (operation.value.length <= bytesMax) return operation;
  const problem = `the encoded transaction has ${operation.value.length} bytes, the limit is ${bytesMax}`;
  const cause = 'the key of a write counts again for each of its conditions';
  throw notAppliedError('body-too-large', `${problem}; ${cause}`);
}

/**
 * Encodes a transaction whose keys may be in any partitions, as a write for its coordinator partition.
 *
 * @throws {@link KvorumError} `too-many-partitions` or `body-too-large`.
 */
export function encodeCrossPartitionWrite(
  transaction: Transaction,
  idempotencyKey: string,
  limits: Limits,
  ring: Pick<RingRecord, 'partitionCount'>,
): WriteOperation {
  const parts = splitTransaction(transaction, ring.partitionCount);
  if (parts.length > transactionPartitionsMax) {
    const problem = `the keys are in ${parts.length} partitions, the limit is ${transactionPartitionsMax}`;
    throw notAppliedError(
      'too-many-partitions',
      `${problem}; use fewer keys, or give related keys the same {tag}`,
    );
  }
  const operation = encodeTransactionWrite(transaction, idempotencyKey, limits);
  operation.key = coordinatorKey(parts) ?? operation.key;
  operation.isCrossPartition = true;
  return operation;
}

/**
 * Returns a read-only transaction that yields the remaining TTL of `key` and the rows of the keys in `reads`.
 */
export function buildTtlReadTransaction(key: Uint8Array, reads: Uint8Array[]): Transaction {
  return { conditions: [], operations: [{ type: 'readTtl', key }], reads };
}

/** Decodes the result of a transaction. Returns null if the outcome has none. */
export function decodeTransactionOutcome(outcome: WriteOutcome): TransactionResult | null {
  const packed = outcome.type === 'applied' || outcome.type === 'unchanged' ? outcome.result : undefined;
  return packed === undefined || packed.length === 0 ? null : decodeTransactionResult(packed);
}

/**
 * Converts the primary's response to a put or delete into the result for the client. For a put with a TTL,
 * the result includes the remaining TTL.
 */
export function toWriteResult(write: Write, outcome: WriteOutcome): WriteResult {
  const expiry = write.type === 'put' ? write.expiry : null;
  if (outcome.type === 'unchanged') return failedPut(expiry, decodeTransactionOutcome(outcome));
  if (outcome.type !== 'applied' || expiry === null) return outcome;
  const [put] = resultsOfType('put', decodeTransactionOutcome(outcome)?.results);
  const { version, partition, replayed, acks } = outcome;
  const created = put?.created ?? outcome.created;
  const applied: AppliedWrite = { type: 'applied', version, partition, created, replayed, acks };
  if (expiry.type === 'ttl') applied.expiresInMs = expiry.ttlMs;
  // The time that remained for the first attempt would be misleading in a retry.
  else if (!replayed) applied.expiresInMs = put?.expiresInMs ?? undefined;
  return applied;
}

function failedPut(expiry: Expiry | null, result: TransactionResult | null): PreconditionFailed {
  const type = 'preconditionFailed';
  const current = result?.rows[0]?.version ?? null;
  if (expiry?.type === 'keep' && current === null) return { type, current, cause: 'nothingToKeep' };
  return { type, current };
}

/** A transaction that the primary evaluated and did not apply. */
export interface RejectedTransaction {
  type: 'rejected';
  cause: Exclude<TransactionResult['outcome'], 'done'>;
  /** The current state of the keys that caused the rejection. Null if their values are too large. */
  rows: TransactionResult['rows'] | null;
}

export type TransactionFailure = RejectedTransaction | StoreFailure;

/** A transaction whose conditions were met. `unchanged`: it had nothing to write. */
export type CommittedTransaction = (AppliedWrite | { type: 'unchanged' }) &
  Pick<TransactionResult, 'results' | 'rows' | 'commit'>;
export type TransactionCommitOrFailure = CommittedTransaction | TransactionFailure;

/**
 * The error result to use when the primary's response to a transaction lacks a required field, such as the
 * key of an enqueued job. It tells the client that the outcome is unknown.
 */
export const incompleteResultFailure: StoreFailure = {
  type: 'unknown',
  reason: 'the primary returned no result',
};

/** Decodes the outcome of a transaction. */
export function classifyTransactionOutcome(outcome: WriteOutcome): TransactionCommitOrFailure {
  if (outcome.type === 'notApplied' || outcome.type === 'unknown') return outcome;
  const {
    outcome: cause = 'done',
    results = [],
    rows = [],
    commit,
  } = decodeTransactionOutcome(outcome) ?? {};
  if (cause !== 'done') return { type: 'rejected', cause, rows: cause === 'tooLarge' ? null : rows };
  return outcome.type === 'applied'
    ? { ...outcome, results, rows, commit }
    : { type: 'unchanged', results, rows };
}

/**
 * Executes a transaction on behalf of a single-key or queue command. Unless it has reads, the primary returns
 * only the versions of the keys that caused a rejection, because their values can be large.
 *
 * @throws {@link KvorumError} if the transaction is too large.
 */
export function runTransaction(
  transaction: Transaction,
  idempotencyKey: string,
  caller: Caller,
  context: OperationContext,
  done: (evaluation: TransactionCommitOrFailure) => void,
): void {
  const operation = encodeTransactionWrite(transaction, idempotencyKey, context.limits);
  operation.headOnly = transaction.reads.length === 0;
  context.write(caller, operation, (outcome) => done(classifyTransactionOutcome(outcome)));
}
