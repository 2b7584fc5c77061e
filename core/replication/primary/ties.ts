/**
 * Computes the changes that attach a dependent key to its owner and that delete it with the owner. An owner
 * cannot be deleted or expire while it has dependents: the request is rejected, and the caller must delete
 * the dependents first.
 */
import type { EntryChange } from '../../protocol/entry-changes.js';
import { keyText } from '../../protocol/entry.js';
import { deadlineKey, dueKey, formatDeadline, parseDeadline } from '../../protocol/expiry.js';
import type { Deadline } from '../../protocol/expiry.js';
import type { NotApplied, Row, Version, WriteOutcome } from '../../protocol/operation.js';
import { markKey, tieKey } from '../../protocol/ties.js';
import { holds } from '../../rules.js';
import { notApplied } from './admission.js';
import { isSameVersion } from './expiring.js';
import type { Moment } from './expiring.js';

type Change = Omit<EntryChange, 'version'>;
type Rows = (name: Uint8Array) => Row | null;

/** A key that could not be deleted or expired because it has dependents. */
export interface Owner {
  key: Uint8Array;
  /** The version to delete, or null if any version would have been deleted. */
  version: Version | null;
  /** The expiry time, or null for an explicit delete. */
  dueAt: number | null;
}

interface Held extends NotApplied {
  owners: readonly Owner[];
}

const noValue = new Uint8Array(0);

/** Builds the outcome of a write that cannot be applied until the dependents of `owners` are deleted. */
export function heldBy(owners: readonly Owner[]): Held {
  return { ...notApplied('unavailable', 'the keys that are tied to it have to end first'), owners };
}

/** Returns the owners in an outcome built by `heldBy`, or null for any other outcome. */
export function ownersIn(outcome: WriteOutcome): readonly Owner[] | null {
  return 'owners' in outcome ? (outcome as Held).owners : null;
}

/** Returns whether a key has dependents, given its dependents marker. */
export function isOwner(mark: Row | null): boolean {
  return mark !== null && holds('dependents-deleted-first');
}

/** Returns the expiry record of the key's current version, or null if it has none. */
function deadlineOf(current: Row | null, hidden: Row | null): Deadline | null {
  const deadline = hidden === null ? null : parseDeadline(hidden.value);
  return deadline !== null && isSameVersion(current?.version, deadline.version) ? deadline : null;
}

/** Returns whether `key` currently depends on one of `owners`. */
export function dependsOnAny(key: Uint8Array, owners: readonly Owner[], of: Rows): boolean {
  const owner = deadlineOf(of(key), of(deadlineKey(key)))?.owner;
  return owner !== undefined && owners.some((each) => keyText(each.key) === owner);
}

function write(key: Uint8Array, value: Uint8Array, before: Row | null): Change {
  return { kind: 'put', created: before === null, key, contentType: '', value };
}

function remove(key: Uint8Array): Change {
  return { kind: 'delete', created: false, key, contentType: '', value: noValue };
}

/**
 * Returns the changes that make `key` a dependent of `owner`. Returns null if the owner does not exist, has
 * expired or is itself a dependent, or if `key` has dependents.
 */
export function tie(
  key: Uint8Array,
  owner: Uint8Array,
  of: Rows,
  { version, logTime }: Moment,
): Change[] | null {
  const row = of(owner);
  const lease = deadlineOf(row, of(deadlineKey(owner)));
  const isOver = lease !== null && (lease.owner !== undefined || lease.at <= logTime);
  if (row === null || isOver || of(markKey(key)) !== null) return null;
  const hidden = of(deadlineKey(key));
  const before = hidden === null ? null : parseDeadline(hidden.value);
  const deadline = formatDeadline({ at: 0, ttlMs: 0, version, owner: keyText(owner) });
  return [
    write(deadlineKey(key), deadline, hidden),
    write(tieKey(owner, key), noValue, null),
    write(markKey(owner), noValue, of(markKey(owner))),
    ...(before === null || before.owner !== undefined ? [] : [remove(dueKey(before.at, key))]),
  ];
}

/**
 * Returns the changes that delete a dependent key with its owner. The key is preserved if it has since been
 * overwritten without that owner.
 */
export function endTied(
  key: Uint8Array,
  owner: Uint8Array,
  current: Row | null,
  hidden: Row | null,
): Change[] {
  const deadline = hidden === null ? null : parseDeadline(hidden.value);
  if (deadline?.owner !== keyText(owner)) return [remove(tieKey(owner, key))];
  const ends = isSameVersion(current?.version, deadline.version);
  return [...(ends ? [remove(key)] : []), remove(deadlineKey(key)), remove(tieKey(owner, key))];
}

/**
 * Returns the changes that make an expired owner non-renewable. Otherwise a client could renew an owner whose
 * dependents are partly deleted. Returns null if the owner has already been renewed or is not due.
 */
export function close(
  key: Uint8Array,
  at: number,
  current: Row | null,
  hidden: Row | null,
  { logTime }: Moment,
): Change[] | null {
  const deadline = deadlineOf(current, hidden);
  if (deadline?.at !== at || at > logTime) return null;
  return deadline.ttlMs === 0
    ? []
    : [write(deadlineKey(key), formatDeadline({ ...deadline, ttlMs: 0 }), hidden)];
}

/** Returns whether {@link close} has made a key non-renewable. */
export function isClosed(current: Row | null, hidden: Row | null): boolean {
  const deadline = deadlineOf(current, hidden);
  return deadline !== null && deadline.owner === undefined && deadline.ttlMs === 0;
}
