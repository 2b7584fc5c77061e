/**
 * Storage layout of cross-partition transactions (see `docs/internals/transactions.md`). Their durable state
 * consists of two kinds of internal rows, so replication, snapshots and backups carry it like any other data:
 *
 *   \0i ATTEMPT -> an intent, in each participant: its locks and the changes that a commit will apply
 *   \0x ATTEMPT -> a commit record, in the coordinator partition: the intents that are committed
 *
 * A restore must copy both unchanged. The epochs in attempt IDs and tokens only identify rows.
 */
import { changeCodec, type LogEntryChange } from '../wire/log-entry-changes.js';
import { toKeyString, keyStringToBytes } from '../wire/log-entry.js';
import { keyCodec, partitionNumberCodec, versionCodec } from '../wire/message-fields.js';
import { decode, encode, list, struct, timeCodec, type Codec } from '../wire/wire.js';
import type { KeyRange } from './key-range.js';
import type { Version } from './operation.js';
import { transactionItemsMax, transactionPartitionsMax } from './transaction.js';

/**
 * Identifies one attempt to execute a transaction, as `PARTITION-EPOCH-COUNTER`. The partition is the
 * coordinator partition, and the epoch is that of the primary that started the attempt.
 */
export type AttemptId = string;

/** The prepared part of a transaction in one participant. */
export interface Intent {
  /**
   * The position of the log entry that wrote the intent. It distinguishes the intent that voted from a later
   * one that a duplicated message created.
   */
  token: Version;
  /** The partition's log time when the intent was written, in milliseconds. */
  preparedAt: number;
  sharedKeys: Uint8Array[];
  exclusiveKeys: Uint8Array[];
  /** The changes that a commit applies. */
  changes: Omit<LogEntryChange, 'version'>[];
}

/** The decision to commit an attempt. It lists the participants whose intents have changes. */
export type CommitRecord = { partition: number; token: Version }[];

const intentKind = 0x69;
const commitRecordKind = 0x78;

/** Conditions, operations, generated job keys, and reads can each add a lock. */
const lockedKeysCodec = list(keyCodec, 4 * transactionItemsMax);
const intentCodec: Codec<Intent> = struct({
  token: versionCodec,
  preparedAt: timeCodec,
  sharedKeys: lockedKeysCodec,
  exclusiveKeys: lockedKeysCodec,
  changes: list(changeCodec, transactionItemsMax),
});
const commitRecordCodec: Codec<CommitRecord> = list(
  struct({ partition: partitionNumberCodec, token: versionCodec }),
  transactionPartitionsMax,
);

/** The key range of all intents in a partition. */
export const intentRange = rangeOfKind(intentKind);
/** The key range of all commit records in a partition. */
export const commitRecordRange = rangeOfKind(commitRecordKind);

function rangeOfKind(kind: number): KeyRange {
  return { start: Uint8Array.of(0, kind), end: Uint8Array.of(0, kind + 1) };
}

export function formatAttemptId(partition: number, epoch: number, counter: number): AttemptId {
  return `${partition}-${epoch}-${counter}`;
}

export function isAttemptId(text: string): boolean {
  return /^\d{1,5}-\d{1,16}-\d{1,16}$/.test(text);
}

/** Returns the partition that decides an attempt and stores its commit record. */
export function coordinatorPartitionOf(attempt: AttemptId): number {
  return Number.parseInt(attempt, 10);
}

export function intentKey(attempt: AttemptId): Uint8Array {
  return keyStringToBytes(String.fromCharCode(0, intentKind) + attempt);
}

export function commitRecordKey(attempt: AttemptId): Uint8Array {
  return keyStringToBytes(String.fromCharCode(0, commitRecordKind) + attempt);
}

export function isIntentKey(key: Uint8Array): boolean {
  return key[0] === 0 && key[1] === intentKind;
}

export function isCommitRecordKey(key: Uint8Array): boolean {
  return key[0] === 0 && key[1] === commitRecordKind;
}

/** Extracts the attempt ID from the key of an intent or a commit record. */
export function attemptIdOfKey(key: Uint8Array): AttemptId {
  return toKeyString(key.subarray(2));
}

export const encodeIntent = (intent: Intent): Uint8Array => encode(intentCodec, intent);
export const encodeCommitRecord = (record: CommitRecord): Uint8Array => encode(commitRecordCodec, record);

/** Decodes an intent, which shares memory with `value`. Throws a `WireError` if it is malformed. */
export const decodeIntent = (value: Uint8Array): Intent => decode(intentCodec, value);

/** Decodes a commit record. Throws a `WireError` if it is malformed. */
export const decodeCommitRecord = (value: Uint8Array): CommitRecord => decode(commitRecordCodec, value);

/** Returns the token of the intent that a record commits in `partition`, or null if it commits none there. */
export function committedIntentToken(record: CommitRecord, partition: number): Version | null {
  return record.find((participant) => participant.partition === partition)?.token ?? null;
}

/** Returns whether `token`, from a commit record, identifies this intent. */
export function hasToken(intent: Pick<Intent, 'token'>, token: Version | null): boolean {
  return intent.token.epoch === token?.epoch && intent.token.seq === token.seq;
}
