/**
 * Key ranges in byte order. Data keys never contain a zero byte, so a key followed by a zero byte denotes the
 * position immediately after that key.
 */
import { toKeyString } from '../wire/log-entry.js';

/** A half-open key range: `start` is inclusive and `end` is exclusive. A null `end` means no upper bound. */
export interface KeyRange {
  start: Uint8Array;
  end: Uint8Array | null;
}

/** Returns the exclusive upper bound of the keys with this prefix, or null if there is none. */
export function prefixUpperBound(prefix: Uint8Array): Uint8Array | null {
  let length = prefix.length;
  while (length > 0 && prefix[length - 1] === 0xff) length -= 1;
  if (length === 0) return null;
  // Copy explicitly, because `slice` does not copy a `Buffer`.
  const end = new Uint8Array(prefix.subarray(0, length));
  end[length - 1] = (end[length - 1] ?? 0) + 1;
  return end;
}

/** Lower bound of all data keys. Keys that start with a zero byte are internal. */
export const minDataKey = Uint8Array.of(1);

/** Returns the range of keys with a prefix. An empty prefix selects all data keys. */
export function rangeOfPrefix(prefix: Uint8Array): KeyRange {
  return { start: prefix.length === 0 ? minDataKey : prefix, end: prefixUpperBound(prefix) };
}

/** Returns the smallest range bound that sorts after `key`: the key followed by a zero byte. */
export function rangeBoundAfterKey(key: Uint8Array): Uint8Array {
  const after = new Uint8Array(key.length + 1);
  after.set(key);
  return after;
}

/** Returns the bound at which a read resumes after it has returned `key`. */
export function resumeBound(key: Uint8Array, isReverse: boolean): Uint8Array {
  return isReverse ? key : rangeBoundAfterKey(key);
}

/** Upper bound of all keys. Keys are UTF-8, which never contains the byte 0xff. */
export const keyspaceEnd = Uint8Array.of(0xff);

/** Returns the part of a range that remains after it has been read up to `next`. */
export function unreadKeyRange({ start, end }: KeyRange, next: Uint8Array, isReverse: boolean): KeyRange {
  return isReverse ? { start, end: next } : { start: next, end };
}

/** Returns the part of a range that a read has covered when it stops at `next`. Null means all of it. */
export function readKeyRange(range: KeyRange, next: Uint8Array | null, isReverse: boolean): KeyRange {
  return next === null ? range : unreadKeyRange(range, next, !isReverse);
}

/** Compares two keys or bounds in byte order. The result is negative if `a` sorts first, and 0 if they are equal. */
export function compareKeys(a: Uint8Array, b: Uint8Array): number {
  const length = a.length < b.length ? a.length : b.length;
  for (let at = 0; at < length; at += 1) if (a[at] !== b[at]) return (a[at] ?? 0) - (b[at] ?? 0);
  return a.length - b.length;
}

/** Returns a prefix that all keys in a range share. It is not necessarily the longest one. */
export function commonPrefix({ start, end }: KeyRange): Uint8Array {
  if (end === null) return start.subarray(0, 0);
  let length = 0;
  while (length < start.length && length < end.length && start[length] === end[length]) length += 1;
  return start.subarray(0, length);
}

/** Returns a predicate that tests whether a `toKeyString` string is in the range. */
export function createKeyRangePredicate({ start, end }: KeyRange): (key: string) => boolean {
  const first = toKeyString(start);
  const behind = end === null ? null : toKeyString(end);
  return (key) => key >= first && (behind === null || key < behind);
}

/** Returns the index of the first of the sorted `keys` that is not less than `key`. */
export function lowerBound(keys: readonly string[], key: string): number {
  let [from, to] = [0, keys.length];
  while (from < to) {
    const middle = (from + to) >>> 1;
    if ((keys[middle] ?? '') < key) from = middle + 1;
    else to = middle;
  }
  return from;
}
