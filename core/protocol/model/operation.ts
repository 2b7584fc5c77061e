/**
 * Single-key operations and their outcomes. These types are independent of the transport; the HTTP API maps
 * onto them.
 */

import type { Capability } from './boot-id.js';
import type { Transaction } from './transaction.js';

/** The version of a value: the log position of the entry that wrote it. Its ETag is `"epoch-seq"`. */
export interface Version {
  epoch: number;
  seq: number;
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
  /** W3C `traceparent` of the calling span, if any. It does not affect the outcome. */
  trace?: string;
  /** Cached `toKeyString` of the key, set on the first lookup. */
  keyText?: string;
  /** The decoded `value` of a transaction. */
  transaction?: Transaction;
  /** True if the partition may contain dependent keys. Checked when a key is deleted or expires. */
  mayHaveDependents?: boolean;
  /**
   * If true, the reads of a transaction return only versions, without values or content types. This keeps the
   * log entry and the idempotency record small.
   *
   * A primary of release 0.2.0 (without the `tx` capability) returns the values anyway. The flag is ignored
   * when a retry is compared with the original request.
   */
  headOnly?: boolean;
  /** A capability that the primary needs for this write. The write is never forwarded to one without it. */
  capability?: Capability;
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
   * The write is durable on a commit quorum. `created` means that the key did not exist before, and
   * `replayed` that the outcome comes from an idempotency record.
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
      /** The encoded result of a transaction. On a retry, it is empty if it was too large to store. */
      result?: Uint8Array;
    }
  | { type: 'preconditionFailed'; current: Version | null }
  /** A delete of a key that does not exist. */
  | { type: 'absent' }
  /** A transaction that changed nothing. The result contains the reason or the rows that it read. */
  | { type: 'unchanged'; result: Uint8Array }
  | NotAppliedOutcome
  | { type: 'unknown'; reason: string };

/** The request was definitely not applied and never will be. It is safe to retry. */
export interface NotAppliedOutcome {
  type: 'notApplied';
  reason: NotAppliedReason;
  detail: string;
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
 */
export const notAppliedReasons = [
  'moved',
  'noQuorum',
  'moving',
  'overloaded',
  'full',
  'idempotencyConflict',
  'unavailable',
] as const;
export type NotAppliedReason = (typeof notAppliedReasons)[number];

export interface Row {
  version: Version;
  contentType: string;
  value: Uint8Array;
}

export type Consistency = 'linearizable' | 'eventual';

export interface ReadOperation {
  key: Uint8Array;
  consistency: Consistency;
  /** If set, any replica that has committed this version may serve the read. */
  minVersion: Version | null;
  /** True if the value is not needed (HEAD). */
  headOnly: boolean;
  /** Cached `toKeyString` of the key, set on the first lookup. */
  keyText?: string;
}

export type Operation = ReadOperation | WriteOperation;

export type ReadOutcome =
  /** `valueBytes` is the size of the value, which `row` may omit for a `headOnly` read. */
  | { type: 'found'; row: Row; valueBytes: number; partition: number; staleMs: number | null }
  | { type: 'missing'; partition: number; staleMs: number | null }
  | NotAppliedOutcome;
