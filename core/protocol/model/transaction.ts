/**
 * Wire format of transactions: atomic groups of conditions, operations and reads. The request is sent as the
 * value of a write, and becomes one log entry if its keys are in one partition. Its result contains the rows
 * that it read and the result of each operation.
 */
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
  WireError,
  stringEnum,
  type Codec,
  type CodecValue,
} from '../wire/wire.js';
import type { WriteOperation, WriteOutcome } from './operation.js';
import { operationCodec, operationRejections, operationResultCodec } from './transaction-operations.js';

/** Maximum number of conditions, of operations and of reads in one transaction. */
export const transactionItemsMax = 1_000;
/** Maximum number of partitions that the keys of one transaction may belong to. */
export const transactionPartitionsMax = 128;
/**
 * Number of bytes by which a transaction request may exceed the maximum value size. It leaves room for the
 * key, its conditions and the other fields of the operation.
 */
export const maxRequestOverheadBytes = 8 * 1024;
/** Maximum total size of the values in a result, which must fit in one message. */
export const maxResultValueBytes = 8 * 1024 * 1024;

const requestCodec = struct({
  /**
   * Preconditions of the transaction. Each requires that `key` exists, or that it does not, according to
   * `exists`. If `version` is set, only that version counts as existing.
   */
  conditions: list(
    struct({ key: keyCodec, version: optionalVersionCodec, exists: boolean }),
    transactionItemsMax,
  ),
  operations: list(operationCodec, transactionItemsMax),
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
  outcome: stringEnum(['done', ...operationRejections, 'tooLarge']),
  /**
   * The result of each operation; empty if the transaction was rejected. A retry receives null in place of a
   * result that was too large to store.
   */
  results: list(optional(operationResultCodec), transactionItemsMax),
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

/** Returns the outcome of a transaction that wrote nothing. */
export function unchangedOutcome(result: TransactionResult): Extract<WriteOutcome, { type: 'unchanged' }> {
  return { type: 'unchanged', result: encodeTransactionResult(result) };
}

/** The outcome of a transaction whose values are too large to load or to return. */
export const tooLargeOutcome = unchangedOutcome({ outcome: 'tooLarge', results: [], rows: [] });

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

/** Returns the keys of a transaction's conditions, operations and reads, with duplicates. */
export function namedKeys({ conditions, operations, reads }: Transaction): Uint8Array[] {
  return [...conditions, ...operations].map(({ key }) => key).concat(reads);
}

/** Encodes a transaction as a write operation. The transaction's first key determines the partition. */
export function toTransactionWrite(transaction: Transaction, idempotencyKey = ''): WriteOperation {
  const { conditions, operations, reads } = transaction;
  const key = operations[0]?.key ?? conditions[0]?.key ?? reads[0] ?? new Uint8Array(0);
  const value = encodeTransaction(transaction);
  const precondition = { type: 'none', versions: null } as const;
  return { type: 'transaction', key, value, contentType: '', precondition, idempotencyKey };
}
