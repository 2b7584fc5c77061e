/** The input of the strict serializability checker: calls that read and write any number of keys atomically. */
import type { Version } from '../../../core/protocol/model/operation.js';

export interface KeyRead {
  key: string;
  /** Null if the key was absent. A condition on a version is a read without a value. */
  row: { version: Version; value?: string | undefined } | null;
}

export interface KeyWrite {
  key: string;
  /** Null for a delete. For an increment, its result, or undefined if that is not known. */
  value: string | null | undefined;
  /** The version in the response, if there was one. */
  version?: Version | undefined;
  /** The amount of an increment. */
  by?: number | undefined;
  /** The key may disappear without a delete, because it has a TTL. */
  expires?: boolean;
}

/**
 * One call, including the retries of the client. A plain read or write is a transaction on one key, and a listing is
 * one read per key. The rows of a 412 are a separate, committed record without writes that has the ID of the call.
 */
export interface TransactionRecord {
  /** Identifies the call. */
  id: string;
  /** The time before the first attempt, in milliseconds on a clock that all clients share. */
  start: number;
  /** The time after the response. It is ignored if the outcome is unknown. */
  end: number;
  outcome: 'committed' | 'aborted' | 'unknown';
  /** The state immediately before the writes, provided that the call committed: its rows and its conditions. */
  reads: KeyRead[];
  /** At most one per key. Values need not be unique, but only a unique value reveals an unknown outcome. */
  writes: KeyWrite[];
}
