/**
 * Storage layout of keys with a TTL. Each such key has two internal keys: an expiry record, which holds the
 * expiry time in the partition's log time, and an entry in an index that is ordered by expiry time. Only
 * internal keys start with a zero byte. A key expires only through a log entry, so no replica hides a key
 * based on its own clock.
 *
 *   \0k KEY                       -> "DEADLINE TTL EPOCH-SEQ [EXTRA]"
 *                                    Applies only to that version of the key. EXTRA is present for a
 *                                    job's claim or attempt count (see `job-records.ts`).
 *   \0t DEADLINE (16 digits) KEY  -> empty
 */
import { toKeyString } from '../wire/log-entry.js';
import type { Version } from './operation.js';

/** Maximum length of a key with a TTL, in bytes. It leaves space for the prefixes of its internal keys. */
export const expiringKeyBytesMax = 1_000;

const digits = 16;
const byKey = 0x6b;
const byDeadline = 0x74;

/**
 * A decoded expiry record, which stores when a key expires. It applies only while the key has this `version`.
 */
export interface ExpiryRecord {
  /**
   * Time at which the key expires, in milliseconds on the partition's clock (the clock that timestamps its
   * log entries).
   */
  at: number;
  ttlMs: number;
  version: Version;
  /** The additional fields of a job record, separated by spaces. */
  extra?: string;
}

/** Returns whether a key is internal bookkeeping, such as an expiry record, as opposed to user data. */
export function isInternalKey(key: string): boolean {
  return key.charCodeAt(0) === 0;
}

/**
 * Extracts the user's key from an internal bookkeeping key, such as the key of an expiry record. The user's
 * key determines the partition of both. If `name` is not an internal key, it is returned unchanged.
 */
export function internalKeyToDataKey(name: Uint8Array): Uint8Array {
  if (name[0] !== 0) return name;
  return internalKeyToDataKey(name.subarray(name[1] === byDeadline ? 2 + digits : 2));
}

/** Returns an internal key: a zero byte, the `kind` byte, the ASCII `text` and `key`. */
export function buildInternalKey(kind: number, text: string, key: Uint8Array): Uint8Array {
  const name = new Uint8Array(2 + text.length + key.length);
  name[1] = kind;
  for (let at = 0; at < text.length; at += 1) name[2 + at] = text.charCodeAt(at);
  name.set(key, 2 + text.length);
  return name;
}

/** Returns the internal key of the expiry record of `key`. */
export function expiryRecordKey(key: Uint8Array): Uint8Array {
  return buildInternalKey(byKey, '', key);
}

/** Returns whether `name` is the internal key of an expiry record. */
export function isExpiryRecordKey(name: Uint8Array): boolean {
  return name[0] === 0 && name[1] === byKey;
}

/** Returns the internal key of the expiry index entry for `key` at log time `at`. */
export function expiryIndexKey(at: number, key: Uint8Array): Uint8Array {
  return buildInternalKey(byDeadline, String(at).padStart(digits, '0'), key);
}

/**
 * A dummy key for log entries whose only purpose is to record the current time. Every log entry must contain
 * at least one change, so such an entry deletes this key. The key never exists, so the deletion has no
 * effect.
 */
export const clockTickPlaceholderKey = expiryIndexKey(0, new Uint8Array(0));

/** Returns whether `name` is the internal key of an entry in the expiry index. */
export function isExpiryIndexKey(name: Uint8Array): boolean {
  return name[0] === 0 && name[1] === byDeadline;
}

/** Splits an expiry index key (see `expiryIndexKey`) into the expiry time and the key that expires. */
export function parseExpiryIndexKey(name: Uint8Array): { at: number; key: Uint8Array } {
  return { at: Number(toKeyString(name.subarray(2, 2 + digits))), key: name.slice(2 + digits) };
}

export function formatExpiryRecord({ at, ttlMs, version, extra }: ExpiryRecord): Uint8Array {
  const suffix = extra === undefined ? '' : ` ${extra}`;
  const text = `${at} ${ttlMs} ${version.epoch}-${version.seq}${suffix}`;
  const bytes = new Uint8Array(text.length);
  for (let at = 0; at < text.length; at += 1) bytes[at] = text.charCodeAt(at);
  return bytes;
}

export function parseExpiryRecord(value: Uint8Array): ExpiryRecord {
  const text = toKeyString(value);
  const [at = 0, ttlMs = 0, epoch = 0, seq = 0] = text.split(/[ -]/, 4).map(Number);
  const expiry = { at, ttlMs, version: { epoch, seq } };
  const extraAt = text.indexOf(' ', text.indexOf('-'));
  return extraAt < 0 ? expiry : { ...expiry, extra: text.slice(extraAt + 1) };
}
