/** What a client can ask of one key, and every answer it can get. Transport-free: HTTP maps onto these. */

import type { Ability } from './run-id.js';
import type { Transaction } from './transaction.js';

/** The position of the entry that wrote a value; the ETag `"epoch-seq"`. */
export interface Version {
  epoch: number;
  seq: number;
}

/**
 * `ifMatch` holds if the key exists in one of these versions (in any, if null); `ifNoneMatch` if it is absent
 * or in none of them (absent, if null). `versions` is null for `none`.
 */
export interface Precondition {
  type: 'none' | 'ifMatch' | 'ifNoneMatch';
  versions: Version[] | null;
}

export interface WriteOperation {
  /** `transaction`: what is asked for is packed into the value (`transaction.ts`). */
  type: 'put' | 'delete' | 'transaction';
  /** UTF-8, 1 to 1,024 bytes. */
  key: Uint8Array;
  /** Empty for a delete. */
  value: Uint8Array;
  /** Printable ASCII, at most 255 characters; '' if the client named none. */
  contentType: string;
  precondition: Precondition;
  /** Printable ASCII, at most 255 characters; '' if none. */
  idempotencyKey: string;
  /** W3C traceparent of the span that caused it, if it has one; decides nothing. */
  trace?: string;
  /** The key as the primary's maps name it, once one was asked. */
  keyText?: string;
  /** What the value of a transaction says. */
  transaction?: Transaction;
  /** In its partition keys may be tied to others: asked where something ends. */
  mayHaveTies?: boolean;
  /**
   * Makes the reads of a transaction version-only: returned rows have no value or content type, so the log
   * entry and the idempotency record do not grow with the value. It is not part of the request's fingerprint,
   * and a primary without the `tx` capability returns the values anyway.
   */
  headOnly?: boolean;
  /** A capability that the primary needs for this write. The write is never forwarded to one without it. */
  capability?: Ability;
}

/** When a write passed its stations on the primary, in monotonic milliseconds there. */
export interface WriteTimes {
  acceptedAt: number;
  handedOutAt: number;
  quorumAt: number;
}

export type WriteOutcome =
  /**
   * Durable on a commit quorum. `created`: the key was absent before. `replayed`: answered from an
   * idempotency key.
   */
  | {
      type: 'applied';
      version: Version;
      partition: number;
      created: boolean;
      replayed: boolean;
      /** Replicas known to hold the entry durably when the answer was given. */
      acks: number;
      /** On the primary itself, if times are kept. */
      times?: WriteTimes;
      /** Of a transaction, packed; empty if it was too large to be kept for a repetition. */
      result?: Uint8Array;
    }
  | { type: 'preconditionFailed'; current: Version | null }
  /** A DELETE that found nothing. */
  | { type: 'absent' }
  /** A transaction that changed nothing: why, or what it read. */
  | { type: 'unchanged'; result: Uint8Array }
  | NotApplied
  | { type: 'unknown'; reason: string };

/** Certainly not applied, now or later; safe to try again. */
export interface NotApplied {
  type: 'notApplied';
  reason: NotAppliedReason;
  detail: string;
}

/**
 * `moved`: this worker is not (or no longer) the primary. `noQuorum`: too few voters answer. `moving`: held
 * back for a planned move. `overloaded`: a queue is full. `full`: the primary's disk is full.
 * `idempotencyConflict`: the key was used for a different request.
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
  /** Any replica may answer that holds what was committed up to here. */
  atLeast: Version | null;
  /** The value itself is not needed (HEAD). */
  headOnly: boolean;
  /** The key as the primary's maps name it, once one was asked. */
  keyText?: string;
}

export type Operation = ReadOperation | WriteOperation;

export type ReadOutcome =
  /** `valueBytes`: of the value, which need not be in the row if only the head was asked for. */
  | { type: 'found'; row: Row; valueBytes: number; partition: number; staleMs: number | null }
  | { type: 'missing'; partition: number; staleMs: number | null }
  | NotApplied;
