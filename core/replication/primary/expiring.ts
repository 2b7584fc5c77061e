/** Computes the changes with which a transaction sets, preserves or enforces the expiry time of a key. */
import type { EntryChange } from '../../protocol/entry-changes.js';
import { deadlineKey, dueKey, formatDeadline, parseDeadline } from '../../protocol/expiry.js';
import type { Deadline } from '../../protocol/expiry.js';
import { holds } from '../../rules.js';
import type { Row, Version } from '../../protocol/operation.js';

type Change = Omit<EntryChange, 'version'>;

const noValue = new Uint8Array(0);

/** The log time at which a transaction is evaluated, and the version that it will have. */
export interface Moment {
  logTime: number;
  version: Version;
}

function put(key: Uint8Array, value: Uint8Array, created: boolean): Change {
  return { kind: 'put', created, key, contentType: '', value };
}

/** Returns a change that deletes `key`. */
export function remove(key: Uint8Array): Change {
  return { kind: 'delete', created: false, key, contentType: '', value: noValue };
}

export function isSameVersion(a: Version | null | undefined, b: Version): boolean {
  return a?.epoch === b.epoch && a.seq === b.seq;
}

/** Returns the changes that replace a key's expiry record, `before`, and its entry in the expiry index. */
export function replaceDeadline(key: Uint8Array, before: Deadline | null, next: Deadline): Change[] {
  const own = put(deadlineKey(key), formatDeadline(next), before === null);
  if (before?.at === next.at) return [own];
  const due = put(dueKey(next.at, key), noValue, true);
  // The record of a dependent key has no time, and no entry in the index.
  const hadTime = before !== null && before.at > 0;
  return hadTime ? [own, remove(dueKey(before.at, key)), due] : [own, due];
}

/**
 * Returns the changes that make `version` of a key expire after `ttlMs`. `hidden` is its current expiry
 * record.
 */
export function expireAfter(
  key: Uint8Array,
  ttlMs: number,
  version: Version,
  hidden: Row | null,
  { logTime }: Moment,
): Change[] {
  const before = hidden === null ? null : parseDeadline(hidden.value);
  // A delayed renewal must not shorten the TTL that a later renewal has set.
  const least = before !== null && isSameVersion(before.version, version) ? before.at : 0;
  return replaceDeadline(key, before, { at: Math.max(least, Math.ceil(logTime) + ttlMs), ttlMs, version });
}

/** Returns the changes that carry a key's expiry time over to the version being written. */
export function keepDeadline(
  key: Uint8Array,
  current: Row | null,
  hidden: Row | null,
  { version }: Moment,
): Change[] {
  const before = hidden === null ? null : parseDeadline(hidden.value);
  if (before === null || !isSameVersion(current?.version, before.version)) return [];
  return replaceDeadline(key, before, { ...before, version });
}

/** Returns the remaining TTL of a key in milliseconds, or -1 if it has no TTL. */
export function msLeft(current: Row | null, hidden: Row | null, { logTime }: Moment): number {
  const deadline = hidden === null ? null : parseDeadline(hidden.value);
  const isTimed = deadline !== null && deadline.owner === undefined;
  if (!isTimed || !isSameVersion(current?.version, deadline.version)) return -1;
  return Math.max(0, Math.floor(deadline.at - logTime));
}

/** Returns the milliseconds until the expiry time that the changes of {@link expireAfter} set. */
export function msLeftAfter([deadline]: readonly Change[], { logTime }: Moment): number {
  return parseDeadline(deadline?.value ?? noValue).at - Math.ceil(logTime);
}

/**
 * Returns the changes that expire a key: its expiry record and index entry are deleted, and so is the key
 * unless it has since been overwritten without a TTL. If the TTL was renewed, only the obsolete index entry
 * is deleted.
 */
export function endIfDue(
  key: Uint8Array,
  at: number,
  current: Row | null,
  hidden: Row | null,
  moment: Moment,
): Change[] {
  const deadline = hidden === null ? null : parseDeadline(hidden.value);
  // The index entry may be left over from an earlier expiry time.
  const wasRenewed = deadline?.at !== at && holds('expiry-rechecks-ttl');
  if (deadline === null || wasRenewed) return [remove(dueKey(at, key))];
  if (at > moment.logTime) return [];
  const ends = isSameVersion(current?.version, deadline.version);
  return [...(ends ? [remove(key)] : []), remove(deadlineKey(key)), remove(dueKey(at, key))];
}
