/** Maps a key to its partition with the same hash function that the workers use. */
import { partitionOf } from '../../core/ring/hash.js';

export const keyBytesMax = 1_024;

export type KeyLocation =
  | { type: 'none' }
  | { type: 'refused'; reason: string }
  /**
   * The key belongs to `partition`. `tag` is the key's hash tag: the part of the key that is hashed to choose
   * the partition. It is null if the whole key is hashed.
   */
  | { type: 'found'; partition: number; tag: string | null };

export function locateKey(key: string, partitionCount: number): KeyLocation {
  if (key === '') return { type: 'none' };
  if (partitionCount === 0) return { type: 'refused', reason: 'The ring is not initialized yet.' };
  if (key.includes('\0')) return { type: 'refused', reason: 'A key cannot contain a NUL byte.' };
  const bytes = new TextEncoder().encode(key);
  if (bytes.length > keyBytesMax) {
    return { type: 'refused', reason: `The key is ${bytes.length} bytes long; the limit is ${keyBytesMax}.` };
  }
  return { type: 'found', partition: partitionOf(bytes, partitionCount), tag: tagOf(key) };
}

function tagOf(key: string): string | null {
  const opening = key.indexOf('{');
  const closing = key.indexOf('}', opening + 1);
  return opening >= 0 && closing > opening + 1 ? key.slice(opening + 1, closing) : null;
}
