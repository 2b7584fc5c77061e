/**
 * How a key is tied to its owner, with which it ends, and untied. An owner stays for as long as anything is
 * tied to it: whoever wants to end it is told so, and ends the others first.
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

/** A key that was to end, and others are tied to it. */
export interface Owner {
  key: Uint8Array;
  /** Null where any would have ended. */
  version: Version | null;
  /** Null if somebody deletes it. */
  dueAt: number | null;
}

interface Held extends NotApplied {
  owners: readonly Owner[];
}

const noValue = new Uint8Array(0);

/** Nothing is applied until what is tied to them has ended. */
export function heldBy(owners: readonly Owner[]): Held {
  return { ...notApplied('unavailable', 'the keys that are tied to it have to end first'), owners };
}

/** Of an outcome of `heldBy`; null for any other. */
export function ownersIn(outcome: WriteOutcome): readonly Owner[] | null {
  return 'owners' in outcome ? (outcome as Held).owners : null;
}

export function isOwner(mark: Row | null): boolean {
  return mark !== null && holds('tied-keys-go-first');
}

/** Null if the value in this version does not end. */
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

/** Null if there is no such owner, or one of the two is tied to a third key. */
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

/** The key ends with its owner, unless it was written since without being tied to it. */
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
 * Of an owner that is due: it takes no more time. Else somebody could go on with it whose tied keys are gone
 * in part. Null if it got more time before.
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

export function isClosed(current: Row | null, hidden: Row | null): boolean {
  const deadline = deadlineOf(current, hidden);
  return deadline !== null && deadline.owner === undefined && deadline.ttlMs === 0;
}
