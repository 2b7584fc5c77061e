/**
 * A cache of key versions in typed arrays. It holds hundreds of thousands of keys without an object per key,
 * so the garbage collector sees only a few arrays.
 *
 * The cache has a young and an old half. Keys are inserted into the young half; when that is full, the old
 * half is cleared and the two swap roles. Each half consists of records in insertion order and a hash index
 * with eight slots per bucket. A full bucket evicts one record. A key must therefore be in at most one half:
 * otherwise its eviction from the young half would expose a stale version in the old one.
 *
 *     record   key length u16 | epoch f64 | seq f64 (0: the key does not exist) | key
 *
 * Each leader caches under its own generation number (see `RowCacheGeneration`). Records do not store that
 * number: it is part of the hash, which differs between generations for the same key.
 */
import type { Version } from '../../protocol/model/operation.js';

const epochAt = 2;
const seqAt = 10;
const headBytes = 18;
const bucketSlots = 8;
/**
 * Number of 32-bit integers per slot of the hash index. The first is the key's hash. The second is the byte
 * offset of the key's record plus 1, so that 0 marks an empty slot.
 */
const slotWords = 2;
/**
 * Bytes of cache memory per hash bucket, covering both its index slots and the records that they point to.
 * With 24-byte keys, the record space is full when about half of the slots are used.
 */
const bytesPerBucket = 256;

export class VersionCache {
  private young: Half;
  private old: Half;

  constructor(bytesMax: number) {
    const buckets = Math.max(1, Math.floor(bytesMax / 2 / bytesPerBucket));
    this.young = new Half(buckets);
    this.old = new Half(buckets);
  }

  /**
   * Returns the cached version of a key, null if the key is known not to exist, or undefined if it is not
   * cached.
   */
  get(generation: number, key: string): Version | null | undefined {
    const hash = hashOf(generation, key);
    const found = this.young.get(hash, key);
    return found === undefined ? this.old.get(hash, key) : found;
  }

  put(generation: number, key: string, version: Version | null): void {
    const hash = hashOf(generation, key);
    if (this.young.replace(hash, key, version)) return;
    this.old.forget(hash, key);
    if (this.young.add(hash, key, version)) return;
    [this.young, this.old] = [this.old, this.young];
    this.young.clear();
    this.young.add(hash, key, version);
  }
}

class Half {
  private readonly index: Int32Array;
  private readonly bytes: Uint8Array;
  private readonly numbers: DataView;
  private end = 0;

  constructor(private readonly buckets: number) {
    this.index = new Int32Array(buckets * bucketSlots * slotWords);
    this.bytes = new Uint8Array(buckets * bytesPerBucket - this.index.byteLength);
    this.numbers = new DataView(this.bytes.buffer);
  }

  get(hash: number, key: string): Version | null | undefined {
    const at = this.recordAt(this.findSlot(hash, key));
    if (at < 0) return undefined;
    const seq = this.numbers.getFloat64(at + seqAt);
    return seq === 0 ? null : { epoch: this.numbers.getFloat64(at + epochAt), seq };
  }

  /** Updates the version of a key. Returns false if this half does not contain the key. */
  replace(hash: number, key: string, version: Version | null): boolean {
    const at = this.recordAt(this.findSlot(hash, key));
    if (at < 0) return false;
    this.setVersion(at, version);
    return true;
  }

  forget(hash: number, key: string): void {
    const slot = this.findSlot(hash, key);
    if (slot >= 0) this.index[slot + 1] = 0;
  }

  /**
   * Adds a key and its version to this half of the cache. The key must not be present yet. Returns false if
   * the remaining space is too small.
   */
  add(hash: number, key: string, version: Version | null): boolean {
    const at = this.end;
    if (at + headBytes + key.length > this.bytes.length) return false;
    this.numbers.setUint16(at, key.length);
    this.setVersion(at, version);
    const { bytes } = this;
    for (let i = 0, to = at + headBytes; i < key.length; i += 1, to += 1) bytes[to] = key.charCodeAt(i);
    this.end += headBytes + key.length;
    const slot = this.freeSlot(hash);
    this.index[slot] = hash;
    this.index[slot + 1] = at + 1;
    return true;
  }

  clear(): void {
    this.index.fill(0);
    this.end = 0;
  }

  private setVersion(at: number, version: Version | null): void {
    this.numbers.setFloat64(at + epochAt, version?.epoch ?? 0);
    this.numbers.setFloat64(at + seqAt, version?.seq ?? 0);
  }

  private recordAt(slot: number): number {
    return slot < 0 ? -1 : (this.index[slot + 1] ?? 0) - 1;
  }

  private findSlot(hash: number, key: string): number {
    const { index } = this;
    const from = this.bucketOf(hash);
    for (let slot = from; slot < from + bucketSlots * slotWords; slot += slotWords) {
      if (index[slot] === hash && this.isRecordOf(this.recordAt(slot), key)) return slot;
    }
    return -1;
  }

  private isRecordOf(at: number, key: string): boolean {
    const { bytes, numbers } = this;
    if (at < 0 || numbers.getUint16(at) !== key.length) return false;
    for (let i = 0, from = at + headBytes; i < key.length; i += 1, from += 1) {
      if (bytes[from] !== key.charCodeAt(i)) return false;
    }
    return true;
  }

  /** Returns an empty slot in the bucket or, if it is full, a slot to evict, chosen by the hash. */
  private freeSlot(hash: number): number {
    const from = this.bucketOf(hash);
    for (let slot = from; slot < from + bucketSlots * slotWords; slot += slotWords) {
      if (this.index[slot + 1] === 0) return slot;
    }
    return from + (hash & (bucketSlots - 1)) * slotWords;
  }

  private bucketOf(hash: number): number {
    return ((hash >>> 3) % this.buckets) * bucketSlots * slotWords;
  }
}

/**
 * Returns the 32-bit hash of a key, seeded with `generation`, the number of the leader that caches it. The
 * same key never has the same hash in two generations, so a leader cannot find an earlier leader's versions.
 * The hash need not resist attacks, because collisions only cause evictions.
 */
function hashOf(generation: number, key: string): number {
  let hash = Math.imul(generation, 0x85ebca6b);
  for (let i = 0; i < key.length; i += 1) {
    hash = Math.imul(hash ^ key.charCodeAt(i), 0x9e3779b1);
    hash ^= hash >>> 15;
  }
  return hash | 0;
}
