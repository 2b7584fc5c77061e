/**
 * Several operations that happen together or not at all, on keys of one partition. The request travels as the
 * value of a write and becomes one entry of the log. What it found, and the numbers that it made, are its
 * result.
 */
import { keyText } from './entry.js';
import { deadlineKey } from './expiry.js';
import { attemptsKey } from './job-records.js';
import { claimKey, originalJobKey } from './queue.js';
import { keysOfTie } from './ties.js';
import { entryBytes, key, optionalVersion, shortText } from './message-fields.js';
import { boolean, decode, encode, list, optional, struct, time, WireError, word } from './wire.js';
import type { Decoded } from './wire.js';

/** The data format that transactions require. */
export const transactionFormat = 2;
/** Of each kind: a request of a thousand operations is a large one. */
export const transactionItemsMax = 1_000;
/** What a request may have beside one value of the largest size: who ends or appends that, names its key. */
export const besideValueBytesMax = 8 * 1024;
/** Of the values that one gives back: they travel in one message. */
export const resultValuesMax = 8 * 1024 * 1024;

const operation = struct({
  /**
   * `expire`: the key ends after `by` milliseconds. `end`: it ends, if it was due at `by` and still is.
   * `close`: if it is due, it takes no more time. `keep`: what was written before this ends when the key
   * would have. `left`: only tells how long it has. `tie`: what was written before this ends with the key
   * that the value names. `endTied`: it does. `limit`: if what was written before this made the key, it ends
   * after `by` milliseconds.
   *
   * Queue operations (see `replication/primary/jobs.ts`). The key of the first two is the queue's name:
   *
   * - `append` adds a job that is delayed by `by` milliseconds.
   * - `claim` delivers a job for `by` milliseconds. The value is the retry policy.
   * - `release` ends a claim that expired at `by`, or any claim if `by` is 0. With a non-empty value, the
   *   delivery does not count as an attempt.
   * - `defer` ends a claim and delays the job by `by` milliseconds, or by its backoff if the value is not empty.
   * - `redrive` moves a dead-lettered job back to its queue.
   *
   * Release 0.2.0 ignores these values. Delayed appends, several appends to one queue and `redrive` require
   * the `tx` capability.
   *
   * `expire` on a key that the transaction has not written is a renewal. It fails unless the key has a TTL or
   * a claim. `keep` fails if the key was absent.
   *
   * `checkpointClock` ignores its key and changes no data. It adds a log entry, which records the log time.
   */
  type: word([
    ...(['put', 'delete', 'increment', 'expire', 'end', 'keep', 'left'] as const),
    ...(['tie', 'endTied', 'close', 'append', 'claim', 'release', 'defer', 'limit'] as const),
    'checkpointClock',
    'redrive',
  ]),
  key,
  contentType: shortText,
  value: entryBytes,
  /** What an increment adds, and the bounds that its outcome has to keep. */
  by: time,
  min: optional(time),
  max: optional(time),
});

const requestCodec = struct({
  /**
   * `exists` states whether the key must exist in `version`, or in any version if that is null. A version with
   * `exists: false` requires the `tx` capability.
   */
  conditions: list(struct({ key, version: optionalVersion, exists: boolean }), transactionItemsMax),
  operations: list(operation, transactionItemsMax),
  reads: list(key, transactionItemsMax),
});
export type Transaction = Decoded<typeof requestCodec>;
export type TransactionOperation = Transaction['operations'][number];

const row = struct({ key, version: optionalVersion, contentType: shortText, value: entryBytes });
export type TransactionRow = Decoded<typeof row>;

const resultCodec = struct({
  /** `done`, or why nothing was applied. */
  outcome: word(['done', 'condition', 'notNumber', 'outOfBounds', 'tooLarge', 'noOwner']),
  /**
   * In the order of the operations: the new value of each increment, and the remaining milliseconds (or -1)
   * for `keep` and `left`. A renewal adds the remaining milliseconds of a claim; for a TTL, and only with
   * `headOnly`, it adds -1 followed by the remaining milliseconds.
   */
  numbers: list(time, transactionItemsMax),
  /** Those that were read; where a condition did not hold, those that it names. Without a version: absent. */
  rows: list(row, transactionItemsMax),
});
export type TransactionResult = Decoded<typeof resultCodec>;

export const encodeTransaction = (request: Transaction): Uint8Array => encode(requestCodec, request);
export const encodeResult = (result: TransactionResult): Uint8Array => encode(resultCodec, result);
/** Throws `WireError`. */
export const decodeTransaction = (bytes: Uint8Array): Transaction => decode(requestCodec, bytes);
/** Read once for each operation; null if it cannot be read. */
export function transactionOf(operation: {
  value: Uint8Array;
  transaction?: Transaction;
}): Transaction | null {
  try {
    // Its memory may be that of a frame.
    operation.transaction ??= decodeTransaction(operation.value.slice());
    return operation.transaction;
  } catch (error) {
    if (error instanceof WireError) return null;
    throw error;
  }
}

/** Throws `WireError`. */
export const decodeResult = (bytes: Uint8Array): TransactionResult => decode(resultCodec, bytes);

/** All keys that it looks at or changes, each once, and what is hidden beside those that may end. */
export function keysOf({ conditions, operations, reads }: Transaction): Uint8Array[] {
  const keys = new Map<string, Uint8Array>();
  const add = (each: Uint8Array) => keys.set(keyText(each), each);
  for (const item of conditions) add(item.key);
  for (const item of operations) {
    if (item.type === 'append' || item.type === 'claim' || item.type === 'checkpointClock') continue;
    add(item.key);
    if (item.type !== 'put' && item.type !== 'delete') add(deadlineKey(item.key));
    if (mayBeClaimed(item, operations)) add(claimKey(item.key));
    keysOfJobOperation(item).forEach(add);
    if (item.type === 'tie') keysOfTie(item.key, item.value).forEach(add);
  }
  for (const each of reads) add(each);
  return [...keys.values()];
}

/** Returns the keys whose current state determines the outcome or the result of a transaction. */
export function observedKeys({ conditions, operations, reads }: Transaction): Uint8Array[] {
  const updates = operations.filter(({ type }) => type === 'increment' || type === 'keep');
  return [...conditions, ...updates].map(({ key }) => key).concat(reads);
}

/**
 * The `numbers` of a `noOwner` result that rejects a transaction because it deletes an owner and observes one
 * of its dependent keys. It is not an outcome of its own, because a 0.2.0 coordinator could not decode that.
 */
export const observesDependentMarker = 1;

/** Returns the keys that an operation on a job reads, other than the job, its TTL and its claim. */
export function keysOfJobOperation({ type, key }: TransactionOperation): Uint8Array[] {
  if (type === 'release' || type === 'defer') return [attemptsKey(key)];
  const original = type === 'redrive' ? originalJobKey(key) : null;
  return original === null ? [] : [original, deadlineKey(original)];
}

/** Of a key that is written as well, nobody holds the new version yet. */
function mayBeClaimed({ type }: TransactionOperation, operations: readonly TransactionOperation[]): boolean {
  return type === 'release' || type === 'defer' || (type === 'expire' && operations.length === 1);
}
