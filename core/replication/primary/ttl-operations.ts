/** Computes the changes with which a transaction sets, preserves or enforces the expiry time of a key. */
import type { LogEntryChange } from '../../protocol/wire/log-entry-changes.js';
import {
  expiryRecordKey,
  expiryIndexKey,
  formatExpiryRecord,
  parseExpiryRecord,
  type ExpiryRecord,
} from '../../protocol/model/expiry.js';
import { isRuleEnabled } from '../../safety-rules.js';
import type { Row, Version } from '../../protocol/model/operation.js';

/** A change whose version is not assigned yet. */
export type Change = Omit<LogEntryChange, 'version'>;

export const emptyValueBytes = new Uint8Array(0);

/**
 * The timestamp and version that apply to all changes of a transaction. `logTime` is read from the
 * partition's clock, in milliseconds. `version` is the version that the written keys will have.
 */
export interface TransactionContext {
  logTime: number;
  version: Version;
}

/** The state against which one operation of a transaction is evaluated. */
export interface KeyState {
  /** Returns the row of a key as of the latest log entry, or null if the key does not exist. */
  of(key: Uint8Array): Row | null;
  readonly evaluation: TransactionContext;
}

/** Returns a change that writes an internal bookkeeping key, such as an expiry record. */
export function buildPutChange(key: Uint8Array, value: Uint8Array, created: boolean): Change {
  return { kind: 'put', created, key, contentType: '', value };
}

/** Returns a change that deletes `key`. */
export function buildDeleteChange(key: Uint8Array): Change {
  return { kind: 'delete', created: false, key, contentType: '', value: emptyValueBytes };
}

export function isSameVersion(a: Version | null | undefined, b: Version): boolean {
  return a?.epoch === b.epoch && a.seq === b.seq;
}

/**
 * Returns the expiry record stored for the key `name`, or null if there is none. The record may be left over
 * from an earlier version of the key.
 */
export function getStoredExpiryRecord(name: Uint8Array, state: KeyState): ExpiryRecord | null {
  const row = state.of(expiryRecordKey(name));
  return row === null ? null : parseExpiryRecord(row.value);
}

/**
 * Returns the internal record that stores when a key expires. Returns null if there is no record, or if it
 * belongs to an older version of the key.
 *
 * @param name - The name under which the record is stored. Defaults to the key. The claim on a queue job uses
 *   a different name.
 */
export function getCurrentExpiryRecord(key: Uint8Array, state: KeyState, name = key): ExpiryRecord | null {
  const current = state.of(key);
  const expiry = getStoredExpiryRecord(name, state);
  return expiry !== null && isSameVersion(current?.version, expiry.version) ? expiry : null;
}

/**
 * Returns the changes that set a key's expiry time. They replace its expiry record `before` with `next`, and
 * update the index that orders keys by expiry time.
 */
export function replaceExpiry(key: Uint8Array, before: ExpiryRecord | null, next: ExpiryRecord): Change[] {
  const own = buildPutChange(expiryRecordKey(key), formatExpiryRecord(next), before === null);
  if (before?.at === next.at) return [own];
  const due = buildPutChange(expiryIndexKey(next.at, key), emptyValueBytes, true);
  return before === null ? [own, due] : [own, buildDeleteChange(expiryIndexKey(before.at, key)), due];
}

/** Returns the changes that make `version` of a key expire after `ttlMs`. */
export function buildTtlChanges(key: Uint8Array, ttlMs: number, version: Version, state: KeyState): Change[] {
  const { logTime } = state.evaluation;
  const before = getStoredExpiryRecord(key, state);
  // A delayed renewal must not shorten the TTL that a later renewal has set.
  const least = before !== null && isSameVersion(before.version, version) ? before.at : 0;
  return replaceExpiry(key, before, { at: Math.max(least, Math.ceil(logTime) + ttlMs), ttlMs, version });
}

/** Returns the changes that carry a key's expiry time over to the version being written. */
export function preserveExpiry(key: Uint8Array, state: KeyState): Change[] {
  const before = getCurrentExpiryRecord(key, state);
  return before === null ? [] : replaceExpiry(key, before, { ...before, version: state.evaluation.version });
}

/** Returns the remaining TTL of a key in milliseconds, or -1 if it has no TTL. */
export function remainingTtlMs(key: Uint8Array, state: KeyState): number {
  const expiry = getCurrentExpiryRecord(key, state);
  if (expiry === null) return -1;
  return Math.max(0, Math.floor(expiry.at - state.evaluation.logTime));
}

/**
 * Returns the remaining TTL in milliseconds that a key will have once the given changes are applied. The
 * changes must come from {@link buildTtlChanges}.
 */
export function remainingTtlMsFromChanges(
  [expiry]: readonly Change[],
  { logTime }: TransactionContext,
): number {
  return parseExpiryRecord(expiry?.value ?? emptyValueBytes).at - Math.ceil(logTime);
}

/**
 * Returns the changes that delete a key whose TTL has run out, together with its TTL metadata. If the key has
 * since been renewed or overwritten, only the obsolete metadata is deleted.
 *
 * @param at - The expiry time that was found in the expiry index, in milliseconds on the partition's clock.
 */
export function expireKeyIfDue(key: Uint8Array, at: number, state: KeyState): Change[] {
  const expiry = getStoredExpiryRecord(key, state);
  // The index entry may be left over from an earlier expiry time.
  const wasRenewed = expiry?.at !== at && isRuleEnabled('expiry-rechecks-ttl');
  if (expiry === null || wasRenewed) return [buildDeleteChange(expiryIndexKey(at, key))];
  if (at > state.evaluation.logTime) return [];
  const records = [buildDeleteChange(expiryRecordKey(key)), buildDeleteChange(expiryIndexKey(at, key))];
  return isSameVersion(state.of(key)?.version, expiry.version)
    ? [buildDeleteChange(key), ...records]
    : records;
}
