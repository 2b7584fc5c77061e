/** Computes the changes with which a transaction sets, preserves or enforces the expiry time of a key. */
import {
  buildDeleteChange,
  buildPutChange,
  emptyValueBytes,
  type Change,
} from '../protocol/wire/log-entry-changes.js';
import {
  expiryRecordKey,
  expiryIndexKey,
  formatExpiryRecord,
  parseExpiryRecord,
  clockTickPlaceholderKey,
  type ExpiryRecord,
} from '../protocol/model/expiry.js';
import { isRuleEnabled } from '../safety-rules.js';
import { isSameVersion, type Version } from '../protocol/model/operation.js';
import { KeyView, readValue, type KeyRead, type OperationDefinition } from './definition.js';

/** Returns the remaining TTL of a key. */
export const readTtl: OperationDefinition<'readTtl'> = {
  readSet: readExpiry,
  locks: ({ key }) => ({ shared: [key] }),
  isAllowedWhenFull: true,
  evaluate: ({ type, key }, view) => ({
    changes: [],
    result: { type, expiresInMs: remainingTtlMs(key, view) },
  }),
};

/** Deletes a key if its expiry time is still `expiresAt` and has passed. */
export const deleteExpired: OperationDefinition<'deleteExpired'> = {
  readSet: readExpiry,
  locks: ({ key }) => (isRuleEnabled('expiry-waits-for-locks') ? { exclusive: [key] } : {}),
  isAllowedWhenFull: true,
  evaluate: ({ type, key, expiresAt }, view) => ({
    changes: expireKeyIfDue(key, expiresAt, view),
    result: { type },
  }),
};

/** Changes no data, but adds a log entry, which records the log time. */
export const checkpointClock: OperationDefinition<'checkpointClock'> = {
  readSet: () => [],
  locks: () => ({}),
  evaluate: ({ type }) => ({ changes: [buildDeleteChange(clockTickPlaceholderKey)], result: { type } }),
};

/** Returns the reads that determine when a key expires. */
export function readExpiry({ key }: { key: Uint8Array }): KeyRead[] {
  return [{ key, need: 'metadata' }, readValue(expiryRecordKey(key))];
}

/**
 * Returns the expiry record stored for the key `name`, or null if there is none. The record may be left over
 * from an earlier version of the key.
 */
export function getStoredExpiryRecord(name: Uint8Array, view: KeyView): ExpiryRecord | null {
  const row = view.get(expiryRecordKey(name));
  return row === null ? null : parseExpiryRecord(row.value);
}

/**
 * Returns the internal record that stores when a key expires. Returns null if there is no record, or if it
 * belongs to an older version of the key.
 *
 * @param name - The name under which the record is stored. Defaults to the key. The claim on a queue job uses
 *   a different name.
 */
export function getCurrentExpiryRecord(key: Uint8Array, view: KeyView, name = key): ExpiryRecord | null {
  const current = view.get(key);
  const expiry = getStoredExpiryRecord(name, view);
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
export function buildTtlChanges(key: Uint8Array, ttlMs: number, version: Version, view: KeyView): Change[] {
  const { logTime } = view;
  const before = getStoredExpiryRecord(key, view);
  // A delayed renewal must not shorten the TTL that a later renewal has set.
  const least = before !== null && isSameVersion(before.version, version) ? before.at : 0;
  return replaceExpiry(key, before, { at: Math.max(least, Math.ceil(logTime) + ttlMs), ttlMs, version });
}

/** Returns the changes that carry a key's expiry time over to the version being written. */
export function preserveExpiry(key: Uint8Array, view: KeyView): Change[] {
  const before = getCurrentExpiryRecord(key, view);
  return before === null ? [] : replaceExpiry(key, before, { ...before, version: view.version });
}

/** Returns the remaining TTL of a key in milliseconds, or null if it has no TTL. */
export function remainingTtlMs(key: Uint8Array, view: KeyView): number | null {
  const expiry = getCurrentExpiryRecord(key, view);
  if (expiry === null) return null;
  return Math.max(0, Math.floor(expiry.at - view.logTime));
}

/**
 * Returns the remaining TTL in milliseconds that a key will have once the given changes are applied. The
 * changes must come from {@link buildTtlChanges}.
 */
export function remainingTtlMsFromChanges([expiry]: readonly Change[], { logTime }: KeyView): number {
  return parseExpiryRecord(expiry?.value ?? emptyValueBytes).at - Math.ceil(logTime);
}

/**
 * Returns the changes that delete a key whose TTL has run out, together with its TTL metadata. If the key has
 * since been renewed or overwritten, only the obsolete metadata is deleted.
 *
 * @param at - The expiry time that was found in the expiry index, in milliseconds on the partition's clock.
 */
function expireKeyIfDue(key: Uint8Array, at: number, view: KeyView): Change[] {
  const expiry = getStoredExpiryRecord(key, view);
  // The index entry may be left over from an earlier expiry time.
  const wasRenewed = expiry?.at !== at && isRuleEnabled('expiry-rechecks-ttl');
  if (expiry === null || wasRenewed) return [buildDeleteChange(expiryIndexKey(at, key))];
  if (at > view.logTime) return [];
  const records = [buildDeleteChange(expiryRecordKey(key)), buildDeleteChange(expiryIndexKey(at, key))];
  return isSameVersion(view.get(key)?.version, expiry.version)
    ? [buildDeleteChange(key), ...records]
    : records;
}
