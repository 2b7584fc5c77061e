/**
 * Generates a workload's keys and tracks the last acknowledged write of each, so that a sample can be read
 * back and verified. Each key has a single writer, so its latest value is known.
 */
import type { Connection } from '../wire/connection.js';

const keyBytes = 24;
/** Stamp of a key with an unacknowledged write. Either the old or the new value may be stored. */
const unknown = 0xffffffff;

export class Keyspace {
  private readonly stamps: Uint32Array;
  private readonly filling: Buffer;
  private nextStamp = 1;
  private readonly stride: number;

  constructor(
    readonly keys: number,
    readonly valueBytes: number,
  ) {
    this.stamps = new Uint32Array(keys);
    this.stride = strideOver(keys);
    this.filling = Buffer.alloc(valueBytes);
    for (let at = 0; at < valueBytes; at += 1) this.filling[at] = Math.floor(Math.random() * 256);
  }

  key(index: number): string {
    const prefix = `${this.valueBytes}/`;
    return prefix + String(index).padStart(keyBytes - prefix.length, '0');
  }

  /** Returns the index of a random key that only `client` writes. */
  randomOwnKey(client: number, clients: number): number {
    const own = Math.ceil((this.keys - client) / clients);
    return Math.floor(Math.random() * own) * clients + client;
  }

  randomKey(): number {
    return Math.floor(Math.random() * this.keys);
  }

  /** Maps `place` to a key index. Positions 0 to `keys - 1` visit every key once, in scattered order. */
  scattered(place: number): number {
    return (place * this.stride) % this.keys;
  }

  /** Allocates a value buffer for `write` to modify. Each client needs its own. */
  newValue(): Buffer {
    return Buffer.from(this.filling);
  }

  async write(connection: Connection, index: number, value: Buffer): Promise<void> {
    const stamp = this.nextStamp;
    this.nextStamp += 1;
    this.stamps[index] = unknown;
    stampValue(value, index, stamp);
    await connection.put(this.key(index), value);
    this.stamps[index] = stamp;
  }

  /**
   * Reads back up to `size` written keys and compares them byte for byte. No writes may be in flight.
   *
   * @returns The number of keys compared.
   * @throws On the first mismatch.
   */
  async checkSample(connection: Connection, size: number): Promise<number> {
    let compared = 0;
    const step = Math.max(1, Math.floor(this.keys / size));
    for (let at = 0; at < this.keys && compared < size; at += step) {
      const stamp = this.stamps[at] ?? 0;
      if (stamp === 0 || stamp === unknown) continue;
      const wanted = this.newValue();
      stampValue(wanted, at, stamp);
      const found = await connection.get(this.key(at));
      if (found === null || !wanted.equals(found)) {
        throw new Error(
          `${this.key(at)} was acknowledged and is ${found === null ? 'absent' : 'another value'}`,
        );
      }
      compared += 1;
    }
    return compared;
  }
}

/** Returns a stride near 0.618 × `keys` (golden ratio) that is coprime to `keys`, so it visits every key. */
function strideOver(keys: number): number {
  const commonDivisor = (a: number, b: number): number => (b === 0 ? a : commonDivisor(b, a % b));
  let stride = Math.max(1, Math.round(keys * 0.618));
  while (commonDivisor(stride, keys) !== 1) stride += 1;
  return stride;
}

function stampValue(value: Buffer, index: number, stamp: number): void {
  value.writeUInt32LE(index, 0);
  value.writeUInt32LE(stamp, 4);
}
