/**
 * Peer messages of cross-partition transactions (see `docs/internals/transactions.md`).
 * Any of them may be lost, duplicated or reordered.
 */
import { operationRejections, operationResultCodec } from '../model/transaction-operations.js';
import { isAttemptId, type AttemptId } from '../model/transaction-records.js';
import { transactionItemsMax, transactionRowCodec } from '../model/transaction.js';
import {
  detailTextCodec,
  entryBytesCodec,
  notAppliedReasonCodec,
  optionalVersionCodec,
  partitionNumberCodec,
  shortTextCodec,
  versionCodec,
} from '../wire/message-fields.js';
import {
  boolean,
  list,
  optional,
  stringEnum,
  struct,
  u16,
  WireError,
  type Codec,
  type CodecValue,
} from '../wire/wire.js';

const attemptIdCodec: Codec<AttemptId> = {
  write: (writer, attempt) => shortTextCodec.write(writer, attempt),
  read(reader) {
    const attempt = shortTextCodec.read(reader);
    if (!isAttemptId(attempt)) throw new WireError('a message has an invalid transaction attempt ID');
    return attempt;
  },
};

/** The fields of every message. `partition` is the participant; the attempt ID names the coordinator partition. */
const subject = { attempt: attemptIdCodec, partition: partitionNumberCodec };
const rowsCodec = list(transactionRowCodec, transactionItemsMax);

const partResultCodec = struct({
  conditionsAreMet: boolean,
  /** The rows of the conditions, in case a condition fails in any part. Null if they are too large. */
  conditionRows: optional(rowsCodec),
  /** The first operation that failed, by its index in the part, and the rows to return for it. */
  failure: optional(
    struct({
      index: u16,
      outcome: stringEnum(operationRejections),
      rows: list(transactionRowCodec, 1),
    }),
  ),
  hasChanges: boolean,
  results: list(operationResultCodec, transactionItemsMax),
  /** The rows of the reads. Null if they are too large. */
  readRows: optional(rowsCodec),
});

/** The result of evaluating the part of a transaction that belongs to one partition. */
export type PartResult = CodecValue<typeof partResultCodec>;

export const transactionMessageCodecs = {
  /** Asks a participant to lock and evaluate `part`, an encoded transaction. */
  txnPrepare: struct({
    ...subject,
    /** If false, the participant refuses instead of waiting for a lock. */
    waits: boolean,
    /** True if the whole transaction has no operations. The locks are then held in memory only. */
    isReadOnly: boolean,
    /** True if the coordinator has reserved memory for a vote of any size. */
    allowsLargeVote: boolean,
    wantsConditionRows: boolean,
    part: entryBytesCodec,
  }),
  /** Reports that a participant holds its locks under `token`. */
  txnVote: struct({ ...subject, token: versionCodec, result: partResultCodec }),
  /**
   * Reports that a participant will not vote.
   *
   * - `busy`: a key is locked, and the prepare may not wait.
   * - `large`: the vote would need `allowsLargeVote`.
   * - `tooLarge`: the values are too large to be loaded at all.
   * - `notApplied`: see `reason` and `detail`.
   */
  txnRefusal: struct({
    ...subject,
    cause: stringEnum(['busy', 'large', 'tooLarge', 'notApplied']),
    reason: notAppliedReasonCodec,
    detail: detailTextCodec,
  }),
  /** Commits the intent that has `token`, and aborts anything else that the participant has of the attempt. */
  txnResolve: struct({ ...subject, token: optionalVersionCodec, wantsAck: boolean }),
  /** Acknowledges a committed resolve. `version` is that of the written keys, or null if it is forgotten. */
  txnResolved: struct({ ...subject, version: optionalVersionCodec }),
  /** Asks the coordinator partition for the outcome of an attempt. */
  txnInquiry: struct(subject),
  /** Releases the locks of a read-only transaction, and asks whether they were held under `token` until now. */
  txnValidate: struct({ ...subject, token: versionCodec }),
  txnValidated: struct({ ...subject, isValid: boolean }),
};

type Codecs = typeof transactionMessageCodecs;
export type TransactionMessageOf<T extends keyof Codecs> = { type: T } & CodecValue<Codecs[T]>;
export type TransactionMessage = { [T in keyof Codecs]: TransactionMessageOf<T> }[keyof Codecs];

export function isTransactionMessage(message: { type: string }): message is TransactionMessage {
  return Object.hasOwn(transactionMessageCodecs, message.type);
}

/** Returns the total size of the values in a part's result, in bytes. */
export function partResultBytes({ conditionRows, failure, readRows }: PartResult): number {
  return valueBytesOf(conditionRows) + valueBytesOf(failure?.rows ?? null) + valueBytesOf(readRows);
}

/** Returns the total size of the values of `rows`, in bytes. */
export function valueBytesOf(rows: readonly { value: Uint8Array }[] | null): number {
  return rows?.reduce((sum, { value }) => sum + value.length, 0) ?? 0;
}
