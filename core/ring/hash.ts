/**
 * Maps keys to partitions. The partition is given by the top bits of a 64-bit hash of the key.
 *
 * The hash determines where data is stored, so it can never change for an existing cluster. It is the first
 * half of MurmurHash3_x86_128 (Austin Appleby, SMHasher), which needs only 32-bit arithmetic and is therefore
 * fast in JavaScript. It spreads keys evenly, but does not resist deliberately colliding keys.
 */
import { assert } from '../assert.js';

/** Maximum number of partitions in a ring. */
export const partitionCountMax = 65_536;

/** A 64-bit hash, as two unsigned 32-bit halves. */
export interface Hash64 {
  readonly high: number;
  readonly low: number;
}

/**
 * Local reference to `Math.imul`, which avoids a slow global lookup on every use in the VM context of the
 * tests.
 */
const { imul } = Math;

const openingBrace = 0x7b;
const closingBrace = 0x7d;

const c1 = 0x239b961b;
const c2 = 0xab0e9789;
const c3 = 0x38b34ae5;
const c4 = 0xa1e38b93;

/**
 * Returns the hash of a key. If the key has a hash tag, only the tag is hashed, which lets an application
 * keep keys in one partition. As in Redis Cluster, the tag is the text between the first `{` and the next
 * `}`, unless that is empty.
 */
export function hashKey(key: Uint8Array): Hash64 {
  const opening = indexOf(key, openingBrace, 0);
  if (opening === -1) return hashBytes(key, 0, key.length);
  const closing = indexOf(key, closingBrace, opening + 1);
  if (closing <= opening + 1) return hashBytes(key, 0, key.length);
  return hashBytes(key, opening + 1, closing);
}

/** Returns the key's hash tag as a string with one character per byte, or null if it has none. */
export function hashTagOf(key: Uint8Array): string | null {
  if (!hasHashTag(key)) return null;
  const opening = indexOf(key, openingBrace, 0);
  let tag = '';
  for (let at = opening + 1; key[at] !== closingBrace; at += 1) tag += String.fromCharCode(key[at] ?? 0);
  return tag;
}

/** Returns whether a key or prefix has a complete hash tag, which fixes the partition whatever follows it. */
export function hasHashTag(keyOrPrefix: Uint8Array): boolean {
  const opening = indexOf(keyOrPrefix, openingBrace, 0);
  return opening !== -1 && indexOf(keyOrPrefix, closingBrace, opening + 1) > opening + 1;
}

/**
 * Finds a byte in an array with a plain loop, which is faster than the built-in `indexOf` for short arrays.
 */
function indexOf(bytes: Uint8Array, byte: number, from: number): number {
  for (let at = from; at < bytes.length; at += 1) if (bytes[at] === byte) return at;
  return -1;
}

/**
 * Returns the partition of `key`. `partitionCount` must be a power of two up to {@link partitionCountMax}.
 */
export function partitionOf(key: Uint8Array, partitionCount: number): number {
  assert(isPartitionCount(partitionCount), 'the partition count must be a power of two up to 65536');
  // Scale down the top 16 bits. For a power of two this equals taking the top bits, and it also works for 1.
  return ((hashKey(key).high >>> 16) * partitionCount) >>> 16;
}

/** Returns whether `count` is a valid number of partitions. */
export function isPartitionCount(count: number): boolean {
  return Number.isInteger(count) && count >= 1 && count <= partitionCountMax && (count & (count - 1)) === 0;
}

/** Returns the first 64 bits of MurmurHash3_x86_128 of `bytes[start..end)`, without regard to hash tags. */
export function hashBytes(bytes: Uint8Array, start = 0, end = bytes.length, seed = 0): Hash64 {
  let [h1, h2, h3, h4] = [seed | 0, seed | 0, seed | 0, seed | 0];
  let position = start;
  for (; position + 16 <= end; position += 16) {
    h1 = (imul(rotate(h1 ^ scramble(word(bytes, position), c1, 15, c2), 19) + h2, 5) + 0x561ccd1b) | 0;
    h2 = (imul(rotate(h2 ^ scramble(word(bytes, position + 4), c2, 16, c3), 17) + h3, 5) + 0x0bcaa747) | 0;
    h3 = (imul(rotate(h3 ^ scramble(word(bytes, position + 8), c3, 17, c4), 15) + h4, 5) + 0x96cd1c35) | 0;
    h4 = (imul(rotate(h4 ^ scramble(word(bytes, position + 12), c4, 18, c1), 13) + h1, 5) + 0x32ac3b17) | 0;
  }
  // The final partial block is padded with zeros, and an all-zero word leaves the state unchanged.
  if (position < end) h1 ^= scramble(lastWord(bytes, position, end), c1, 15, c2);
  if (position + 4 < end) h2 ^= scramble(lastWord(bytes, position + 4, end), c2, 16, c3);
  if (position + 8 < end) h3 ^= scramble(lastWord(bytes, position + 8, end), c3, 17, c4);
  if (position + 12 < end) h4 ^= scramble(lastWord(bytes, position + 12, end), c4, 18, c1);

  const length = end - start;
  h2 ^= length;
  h3 ^= length;
  h4 ^= length;
  h1 = ((h1 ^ length) + h2 + h3 + h4) | 0;
  const f1 = avalanche(h1);
  const f2 = avalanche(h2 + h1);
  const high = f1 + f2 + avalanche(h3 + h1) + avalanche(h4 + h1);
  return { high: high >>> 0, low: (f2 + high) >>> 0 };
}

function scramble(value: number, first: number, bits: number, second: number): number {
  return imul(rotate(imul(value, first), bits), second);
}

function rotate(value: number, bits: number): number {
  return (value << bits) | (value >>> (32 - bits));
}

/** MurmurHash3's `fmix32` finalizer, after which every output bit depends on every input bit. */
function avalanche(value: number): number {
  let mixed = value;
  mixed = imul(mixed ^ (mixed >>> 16), 0x85ebca6b);
  mixed = imul(mixed ^ (mixed >>> 13), 0xc2b2ae35);
  return mixed ^ (mixed >>> 16);
}

/** Reads a little-endian 32-bit word. The caller must ensure that it is within bounds. */
function word(bytes: Uint8Array, position: number): number {
  return (
    byteAt(bytes, position) |
    (byteAt(bytes, position + 1) << 8) |
    (byteAt(bytes, position + 2) << 16) |
    (byteAt(bytes, position + 3) << 24)
  );
}

function lastWord(bytes: Uint8Array, position: number, end: number): number {
  if (position + 4 <= end) return word(bytes, position);
  let value = 0;
  for (let index = end - 1; index >= position; index -= 1) value = (value << 8) | byteAt(bytes, index);
  return value;
}

function byteAt(bytes: Uint8Array, position: number): number {
  return bytes[position] ?? 0;
}
