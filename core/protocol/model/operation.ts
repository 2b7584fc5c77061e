/**
 * Single-key operations and their outcomes. These types are independent of the transport; the HTTP API maps
 * onto them.
 */

import type { Transaction } from './transaction.js';
import type { RowMetadata } from './row-metadata.js';

/** The version of a value: the log position of the entry that wrote it. Its ETag is `"epoch-seq"`. */
export interface Version {
  epoch: number;
  seq: number;
}

export function isSameVersion(a: Version | null | undefined, b: Version): boolean {
  return a?.epoch === b.epoch && a.seq === b.seq;
}

/**
 * A write precondition. `ifMatch` is met if the key exists in one of `versions`, or in any version if
 * `versions` is null. `ifNoneMatch` is met if the key does not exist or, unless `versions` is null, is in
 * none of them. For `none`, `versions` is null.
 */
export interface Precondition {
  type: 'none' | 'ifMatch' | 'ifNoneMatch';
  versions: Version[] | null;
}

/** A put, delete or transaction, as it is sent to the primary. */
export interface WriteOperation {
  /** For `transaction`, the request is encoded in `value` (see `transaction.ts`). */
  type: 'put' | 'delete' | 'transaction';
  /** The key, as 1 to 1,024 bytes of UTF-8. */
  key: Uint8Array;
  /** The value to write. Empty for a delete. */
  value: Uint8Array;
  /** The value's content type, as at most 255 printable ASCII characters. '' if the client specified none. */
  contentType: string;
  precondition: Precondition;
  /** The client's idempotency key, as at most 255 printable ASCII characters. '' if there is none. */
  idempotencyKey: string;
  /** The TTL of a put, in whole milliseconds above 0. Without it, the key is permanent. */
  ttlMs?: number;
  /** W3C `traceparent` of the calling span, if any. It does not affect the outcome. */
  trace?: string;
  /** Cached `toKeyString` of the key, set on the first lookup. */
  keyText?: string;
  /** The decoded `value` of a transaction. */
  transaction?: Transaction;
  /**
   * If true, the reads in a transaction return only versions, without values or content types. This keeps the
   * stored result small.
   *
   * A request that differs from an earlier one only in this flag still counts as a retry of it.
   */
  headOnly?: boolean;
  /**
   * True for a transaction whose keys may be in several partitions. `key` is then a key of its coordinator
   * partition.
   */
  isCrossPartition?: boolean;
  /**
   * If true, the outcome is stored under the idempotency key even if a condition fails or there is no key to
   * delete. A retry then cannot take effect after a later write. Not supported across partitions.
   */
  recordsNoOp?: boolean;
  /** Whether the client has few requests in progress. If so, the coordinator retries when a primary is overloaded. */
  isFromLightClient?: boolean;
}

/**
 * The times at which a write was accepted, sent to the replicas and committed, in milliseconds on the
 * primary's monotonic clock.
 */
export interface WriteTimestamps {
  acceptedAt: number;
  submittedAt: number;
  quorumAt: number;
}

export type WriteOutcome =
  /**
   * The write succeeded and is stored durably on a quorum of replicas. `created` is true if the key did not
   * exist before. `replayed` is true if the request was a retry and this is the stored outcome of the
   * original write.
   */
  | {
      type: 'applied';
      version: Version;
      partition: number;
      created: boolean;
      replayed: boolean;
      /** Number of replicas known to have stored the entry durably at the time of the response. */
      acks: number;
      /**
       * Timestamps of the write's phases, for tracing. Set only on the primary, and only if timing is
       * enabled.
       */
      times?: WriteTimestamps;
      /**
       * The encoded result, if the write is a transaction. An idempotent retry returns the stored result of
       * the original request, or an empty array if that result was too large to store.
       */
      result?: Uint8Array;
    }
  | { type: 'preconditionFailed'; current: Version | null }
  /** A delete of a key that does not exist. */
  | { type: 'absent' }
  /**
   * The outcome of a transaction that wrote nothing, because it was read-only or was rejected. `result` is
   * the encoded transaction result, with the rows that were read or the reason for the rejection.
   */
  | { type: 'unchanged'; result: Uint8Array }
  | NotAppliedOutcome
  | { type: 'unknown'; reason: string };

/** The request was definitely not applied and never will be. It is safe to retry. */
export interface NotAppliedOutcome {
  type: 'notApplied';
  reason: NotAppliedReason;
  detail: string;
}

/** Builds the outcome of a request that was definitely not applied. */
export function notAppliedOutcome(reason: NotAppliedReason, detail: string): NotAppliedOutcome {
  return { type: 'notApplied', reason, detail };
}

/**
 * Reasons why a request was not applied.
 *
 * - `moved`: this worker is not, or is no longer, the primary.
 * - `noQuorum`: too few voters respond.
 * - `moving`: writes are paused for a primary handover or a consistent cut.
 * - `overloaded`: a queue is full.
 * - `full`: there is not enough disk space.
 * - `idempotencyConflict`: the idempotency key was used for a different request.
 * - `unavailable`: the request cannot be served for another reason, given in `detail`.
 * - `blocked`: the request waited too long for a cross-partition transaction, or is one that took too long.
 */
export const notAppliedReasons = [
  'moved',
  'noQuorum',
  'moving',
  'overloaded',
  'full',
  'idempotencyConflict',
  'unavailable',
  'blocked',
] as const;
export type NotAppliedReason = (typeof notAppliedReasons)[number];

export interface Row {
  version: Version;
  contentType: string;
  value: Uint8Array;
  /** The size of a large value that a `headOnly` read has not loaded. `value` is then empty. */
  omittedBytes?: number;
  /** Current only in a linearizable read on the primary. It is not forwarded to other workers. */
  metadata?: RowMetadata;
}

export type Consistency = 'linearizable' | 'eventual';

export interface ReadOperation {
  key: Uint8Array;
  consistency: Consistency;
  /** If set, any replica that has committed this version may serve the read. */
  minVersion: Version | null;
  /** True if the value is not needed (HEAD). */
  headOnly: boolean;
  /** If true, a large value that cannot be loaded immediately yields {@link omittedValueOutcome}. */
  isMultiplexed?: boolean;
  /** Cached `toKeyString` of the key, set on the first lookup. */
  keyText?: string;
  /** See {@link WriteOperation.isFromLightClient}. */
  isFromLightClient?: boolean;
}

/** Asks the client to repeat a multiplexed read as a separate request, which the bulk scheduler can pace. */
export const omittedValueOutcome = notAppliedOutcome(
  'overloaded',
  'Values are too large to multiplex: send this request alone.',
);

export type Operation = ReadOperation | WriteOperation;

export type ReadOutcome =
  /**
   * The key exists. `valueBytes` is the size of its value in bytes. It is set even for a `headOnly` read, in
   * which `row` may omit the value.
   */
  | { type: 'found'; row: Row; valueBytes: number; partition: number; staleMs: number | null }
  | { type: 'missing'; partition: number; staleMs: number | null }
  | NotAppliedOutcome;

export type WriteCallback = (outcome: WriteOutcome) => void;
export type ReadCallback = (outcome: ReadOutcome) => void;
