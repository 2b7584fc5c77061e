/** What a transaction does to the deadlines of keys: sets, keeps, or meets them. */
import type { EntryChange } from '../../protocol/entry-changes.js';
import { deadlineKey, dueKey, formatDeadline, parseDeadline } from '../../protocol/expiry.js';
import type { Deadline } from '../../protocol/expiry.js';
import { holds } from '../../rules.js';
import type { Row, Version } from '../../protocol/operation.js';

type Change = Omit<EntryChange, 'version'>;

const noValue = new Uint8Array(0);

/** By the clock of the partition's log, and the version that the transaction will have. */
export interface Moment {
  logTime: number;
  version: Version;
}

function put(key: Uint8Array, value: Uint8Array, created: boolean): Change {
  return { kind: 'put', created, key, contentType: '', value };
}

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

/** The value in this version ends after `ttlMs`. */
export function expireAfter(
  key: Uint8Array,
  ttlMs: number,
  version: Version,
  hidden: Row | null,
  { logTime }: Moment,
): Change[] {
  const before = hidden === null ? null : parseDeadline(hidden.value);
  // A renewal that comes late takes no time away from a later one.
  const least = before !== null && isSameVersion(before.version, version) ? before.at : 0;
  return replaceDeadline(key, before, { at: Math.max(least, Math.ceil(logTime) + ttlMs), ttlMs, version });
}

/** The key is written, and goes on ending when it did. */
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

/** How long a key has, in milliseconds; -1 if it does not end by itself. */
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
 * What is due ends: the key, unless it was written since without a deadline, and what is hidden beside it.
 * Nothing if it was given more time.
 */
export function endIfDue(
  key: Uint8Array,
  at: number,
  current: Row | null,
  hidden: Row | null,
  moment: Moment,
): Change[] {
  const deadline = hidden === null ? null : parseDeadline(hidden.value);
  // Left over from an earlier deadline of the key.
  const wasRenewed = deadline?.at !== at && holds('more-time-is-heard');
  if (deadline === null || wasRenewed) return [remove(dueKey(at, key))];
  if (at > moment.logTime) return [];
  const ends = isSameVersion(current?.version, deadline.version);
  return [...(ends ? [remove(key)] : []), remove(deadlineKey(key)), remove(dueKey(at, key))];
}
