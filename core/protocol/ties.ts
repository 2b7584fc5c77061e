/**
 * Keys that end with another one, their owner. Both have one `{tag}`, so they lie in one partition. The
 * deadline of such a key names the owner (`expiry.ts`), and beside the owner lie, hidden:
 *
 *   \0w OWNER \0      -> empty: its mark, written anew with every key that is tied to it
 *   \0w OWNER \0 KEY  -> empty
 */
import { deadlineKey } from './expiry.js';
import type { KeyRange } from './key-range.js';

const byOwner = 0x77;
const noKey = new Uint8Array(0);

export function tieKey(owner: Uint8Array, key: Uint8Array): Uint8Array {
  const name = new Uint8Array(3 + owner.length + key.length);
  name[1] = byOwner;
  name.set(owner, 2);
  name.set(key, 3 + owner.length);
  return name;
}

/** It is there as long as anything is tied to the owner. */
export function markKey(owner: Uint8Array): Uint8Array {
  return tieKey(owner, noKey);
}

/** The mark of an owner, and behind it all ties. */
export function tiesOf(owner: Uint8Array): { start: Uint8Array; end: Uint8Array } {
  const end = markKey(owner);
  end[end.length - 1] = 1;
  return { start: markKey(owner), end };
}

/** The key that a `tieKey` of this owner stands for. */
export function tiedKey(name: Uint8Array, owner: Uint8Array): Uint8Array {
  return name.slice(3 + owner.length);
}

/** All that are hidden beside any owner. */
export const allTies: KeyRange = { start: Uint8Array.of(0, byOwner), end: Uint8Array.of(0, byOwner + 1) };

/** What has to be known to tie a key to its owner, beside the key and its deadline. */
export function keysOfTie(key: Uint8Array, owner: Uint8Array): Uint8Array[] {
  return [owner, deadlineKey(owner), markKey(owner), markKey(key)];
}
