/**
 * Storage layout of dependent keys, which are deleted together with their owner key. Both keys have the same
 * hash tag, so they are in the same partition. The expiry record of a dependent key references its owner (see
 * `expiry.ts`), and the owner has these internal keys:
 *
 *   \0w OWNER \0      -> empty: the dependents marker, rewritten whenever a dependent is added
 *   \0w OWNER \0 KEY  -> empty: one per dependent key
 */
import { expiryRecordKey } from './expiry.js';
import type { KeyRange } from './key-range.js';

const byOwner = 0x77;
const noKey = new Uint8Array(0);

/** Returns the internal key that records `key` as a dependent of `owner`. */
export function dependentRecordKey(owner: Uint8Array, key: Uint8Array): Uint8Array {
  const name = new Uint8Array(3 + owner.length + key.length);
  name[1] = byOwner;
  name.set(owner, 2);
  name.set(key, 3 + owner.length);
  return name;
}

/**
 * Returns the internal key that marks `owner` as having dependent keys, which are deleted together with it.
 * The marker exists as long as there are any.
 */
export function dependentsMarkerKey(owner: Uint8Array): Uint8Array {
  return dependentRecordKey(owner, noKey);
}

/**
 * Returns the range of internal keys that track the dependents of `owner` (the keys that are deleted together
 * with it). The range has one marker key, followed by one key per dependent.
 */
export function dependentRecordRange(owner: Uint8Array): { start: Uint8Array; end: Uint8Array } {
  const end = dependentsMarkerKey(owner);
  end[end.length - 1] = 1;
  return { start: dependentsMarkerKey(owner), end };
}

/** Extracts the dependent key from `name`, an internal key that `dependentRecordKey` built for `owner`. */
export function parseDependentKey(name: Uint8Array, owner: Uint8Array): Uint8Array {
  return name.slice(3 + owner.length);
}

/** Returns whether `name` is a dependents marker or the record of a dependent key. */
export function isDependentRecordKey(name: Uint8Array): boolean {
  return name[0] === 0 && name[1] === byOwner;
}

/**
 * The key range that contains all internal records for cascading deletes. These records list the keys that
 * are deleted together with each owner key.
 */
export const allDependentRecordsRange: KeyRange = {
  start: Uint8Array.of(0, byOwner),
  end: Uint8Array.of(0, byOwner + 1),
};

/**
 * Returns the keys that a transaction must read before it makes `key` a dependent of `owner` (so that
 * deleting `owner` also deletes `key`). The caller must also read `key` and its expiry record, which are not
 * in the list.
 */
export function keysToAttachDependent(key: Uint8Array, owner: Uint8Array): Uint8Array[] {
  return [owner, expiryRecordKey(owner), dependentsMarkerKey(owner), dependentsMarkerKey(key)];
}
