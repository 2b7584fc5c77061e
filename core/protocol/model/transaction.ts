/**
 * Wire format of transactions: atomic groups of conditions, operations and reads. The request is sent as the
 * value of a write, and becomes one log entry if its keys are in one partition. Its result contains the rows
 * that it read and the numbers that it computed.
 */
import { toKeyString } from '../wire/log-entry.js';
import { expiryRecordKey } from './expiry.js';
import { jobAttemptCountKey } from './job-records.js';
import { jobClaimRecordKey, deadLetterToJobKey } from './queue.js';
import {
  entryBytesCodec,
  keyCodec,
  optionalVersionCodec,
  shortTextCodec,
  partitionNumberCodec,
} from '../wire/message-fields.js';
import {
  boolean,
  decode,
  encode,
  list,
  optional,
  struct,
  timeCodec,
  WireError,
  stringEnum,
  type Codec,
  type CodecValue,
} from '../wire/wire.js';
import type { WriteOutcome } from './operation.js';

/** Maximum number of conditions, of operations and of reads in one transaction. */
export const transactionItemsMax = 1_000;
/** Maximum number of partitions that the keys of one transaction may belong to. */
export const transactionPartitionsMax = 128;
/**
 * Number of bytes by which a transaction request may exceed the maximum value size. It leaves room for the
 * key and for operations such as setting a TTL.
 */
export const maxRequestOverheadBytes = 8 * 1024;
/** Maximum total size of the values in a result, which must fit in one message. */
export const maxResultValueBytes = 8 * 1024 * 1024;

/** One step of a transaction. */
export interface TransactionOperation {
  /**
   * The operation to perform. TTL operations:
   *
   * - `expire` makes the key expire after `by` milliseconds. On a key that the transaction has not written,
   *   it is a renewal, which fails unless the key has a TTL or a claim.
   * - `end` deletes the key if its expiry time is still `by` and has passed.
   * - `keep` preserves the expiry time of a key that an earlier operation wrote. It fails if the key was
   *   absent.
   * - `left` only returns the remaining TTL.
   * - `limit` sets a TTL of `by` milliseconds if an earlier operation created the key.
   *
   * Queue operations (see `replication/primary/queue-operations.ts`). The key of the first two is the queue's name:
   *
   * - `append` adds a job that is delayed by `by` milliseconds.
   * - `claim` delivers a job for `by` milliseconds. The value is the retry policy.
   * - `release` ends a claim that expired at `by`, or any claim if `by` is 0. With a non-empty value, the
   *   delivery does not count as an attempt.
   * - `defer` ends a claim and delays the job by `by` milliseconds, or by its backoff if the value is not
   *   empty.
   * - `redrive` moves a dead-lettered job back to its queue.
   *
   * `checkpointClock` ignores its key and changes no data. It adds a log entry, which records the log time.
   */
  type: CodecValue<typeof operationTypeCodec>;
  key: Uint8Array;
  contentType: string;
  value: Uint8Array;
  /**
   * The numeric argument of the operation. For an increment, it is the amount to add, and `min` and `max` are
   * inclusive bounds on the sum. For other operations, see `type`.
   */
  by: number;
  min: number | null;
  max: number | null;
}

const operationTypeCodec = stringEnum([
  ...(['put', 'delete', 'increment', 'expire', 'end', 'keep', 'left'] as const),
  ...(['append', 'claim', 'release', 'defer', 'limit'] as const),
  'checkpointClock',
  'redrive',
]);
const boundCodec = optional(timeCodec);
/** Codec for an operation. It is written by hand, because `struct` is several times slower. */
const operation: Codec<TransactionOperation> = {
  write(writer, { type, key, contentType, value, by, min, max }) {
    operationTypeCodec.write(writer, type);
    keyCodec.write(writer, key);
    shortTextCodec.write(writer, contentType);
    entryBytesCodec.write(writer, value);
    timeCodec.write(writer, by);
    boundCodec.write(writer, min);
    boundCodec.write(writer, max);
  },
  read: (reader) => ({
    type: operationTypeCodec.read(reader),
    key: keyCodec.read(reader),
    contentType: shortTextCodec.read(reader),
    value: entryBytesCodec.read(reader),
    by: timeCodec.read(reader),
    min: boundCodec.read(reader),
    max: boundCodec.read(reader),
  }),
};

const requestCodec = struct({
  /**
   * Preconditions of the transaction. Each requires that `key` exists, or that it does not, according to
   * `exists`. If `version` is set, only that version counts as existing.
   */
  conditions: list(
    struct({ key: keyCodec, version: optionalVersionCodec, exists: boolean }),
    transactionItemsMax,
  ),
  operations: list(operation, transactionItemsMax),
  reads: list(keyCodec, transactionItemsMax),
});
export type Transaction = CodecValue<typeof requestCodec>;

export const transactionRowCodec = struct({
  key: keyCodec,
  version: optionalVersionCodec,
  contentType: shortTextCodec,
  value: entryBytesCodec,
});
export type TransactionRow = CodecValue<typeof transactionRowCodec>;

const resultFieldsCodec = struct({
  /**
   * `done` if the transaction succeeded. Any other value is the reason why it was rejected without changing
   * anything, such as `condition` for a failed precondition.
   */
  outcome: stringEnum(['done', 'condition', 'notNumber', 'outOfBounds', 'tooLarge']),
  /**
   * The numeric results of the operations, in their order:
   *
   * - An increment adds the counter's new value.
   * - `keep` and `left` add the remaining TTL in milliseconds, or -1 if the key has none.
   * - The renewal of a job claim adds the remaining milliseconds of the claim.
   * - The renewal of a TTL adds -1 and then the remaining milliseconds.
   */
  numbers: list(timeCodec, 2 * transactionItemsMax),
  /**
   * The rows that were read or, if a condition failed, the rows of the conditions. A null version means that
   * the key does not exist.
   */
  rows: list(transactionRowCodec, transactionItemsMax),
});
const commitCodec = struct({
  attempt: shortTextCodec,
  /**
   * The other partitions that the transaction has changed. `version` is that of the keys written there, or null
   * if it is unknown. It is always null in a stored result, which is written before the participants apply.
   */
  participants: list(
    struct({ partition: partitionNumberCodec, version: optionalVersionCodec }),
    transactionPartitionsMax,
  ),
});

export interface TransactionResult extends CodecValue<typeof resultFieldsCodec> {
  /** Present only if a cross-partition transaction was committed. */
  commit?: CodecValue<typeof commitCodec>;
}

const optionalCommitCodec = optional(commitCodec);
const resultCodec: Codec<TransactionResult> = {
  write(writer, result) {
    resultFieldsCodec.write(writer, result);
    optionalCommitCodec.write(writer, result.commit ?? null);
  },
  read(reader) {
    const result: TransactionResult = resultFieldsCodec.read(reader);
    const commit = optionalCommitCodec.read(reader);
    if (commit !== null) result.commit = commit;
    return result;
  },
};

export const encodeTransaction = (request: Transaction): Uint8Array => encode(requestCodec, request);
export const encodeTransactionResult = (result: TransactionResult): Uint8Array => encode(resultCodec, result);
/** The outcome of a transaction whose values are too large to load or to return. */
export const tooLargeOutcome: WriteOutcome = {
  type: 'unchanged',
  result: encodeTransactionResult({ outcome: 'tooLarge', numbers: [], rows: [] }),
};

/** Decodes a transaction request. Throws a `WireError` if it is malformed. */
export const decodeTransaction = (bytes: Uint8Array): Transaction => decode(requestCodec, bytes);
/**
 * Returns the transaction in a write's value, or null if it is malformed. The result is cached on the
 * operation.
 */
export function tryDecodeTransaction(operation: {
  value: Uint8Array;
  transaction?: Transaction;
}): Transaction | null {
  try {
    operation.transaction ??= decodeTransaction(operation.value);
    return operation.transaction;
  } catch (error) {
    if (error instanceof WireError) return null;
    throw error;
  }
}

/** Decodes a transaction result. Throws a `WireError` if it is malformed. */
export const decodeTransactionResult = (bytes: Uint8Array): TransactionResult => decode(resultCodec, bytes);

/**
 * Returns the distinct keys that a transaction reads or changes, including the internal keys of TTLs and
 * claims, by their `toKeyString`.
 */
export function transactionKeys({ conditions, operations, reads }: Transaction): Map<string, Uint8Array> {
  const keys = new Map<string, Uint8Array>();
  const add = (each: Uint8Array) => keys.set(toKeyString(each), each);
  for (const item of conditions) add(item.key);
  for (const item of operations) {
    if (item.type === 'append' || item.type === 'claim' || item.type === 'checkpointClock') continue;
    add(item.key);
    if (item.type !== 'put' && item.type !== 'delete') add(expiryRecordKey(item.key));
    if (mayBeClaimed(item, operations)) add(jobClaimRecordKey(item.key));
    keysReadByJobOperation(item).forEach(add);
  }
  for (const each of reads) add(each);
  return keys;
}

/** Returns the keys of a transaction's conditions, operations and reads, with duplicates. */
export function namedKeys({ conditions, operations, reads }: Transaction): Uint8Array[] {
  return [...conditions, ...operations].map(({ key }) => key).concat(reads);
}

/** Returns the keys whose current state determines the outcome or the result of a transaction. */
export function transactionReadSet({ conditions, operations, reads }: Transaction): Uint8Array[] {
  const updates = operations.filter(({ type }) => type === 'increment' || type === 'keep');
  return [...conditions, ...updates].map(({ key }) => key).concat(reads);
}

/**
 * Returns the keys that a job queue operation must read in addition to the job's own key.
 * - `release` and `defer` read the job's attempt count.
 * - `redrive` moves a dead-lettered job back to its original key, so it reads that key and its expiry record.
 */
export function keysReadByJobOperation({ type, key }: TransactionOperation): Uint8Array[] {
  if (type === 'release' || type === 'defer') return [jobAttemptCountKey(key)];
  const original = type === 'redrive' ? deadLetterToJobKey(key) : null;
  return original === null ? [] : [original, expiryRecordKey(original)];
}

/**
 * Returns whether a transaction operation may modify a consumer's claim on a job, so that the stored claim
 * must be read first. `release` and `defer` end a claim. `expire` can renew a claim, but only if it is the
 * transaction's only operation.
 */
function mayBeClaimed({ type }: TransactionOperation, operations: readonly TransactionOperation[]): boolean {
  return type === 'release' || type === 'defer' || (type === 'expire' && operations.length === 1);
}

/** Default values for the fields that a {@link TransactionOperation} of a given type does not use. */
export const transactionOpDefaults = {
  contentType: '',
  value: new Uint8Array(0),
  by: 0,
  min: null,
  max: null,
};
