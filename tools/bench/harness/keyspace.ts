/**
 * Generates key-value workloads and tracks the last acknowledged write of each key, so that a sample can be
 * read back and verified. Each key has a single writer, so its latest value is known.
 */
import { randomBytes } from 'node:crypto';
import type { Connection, Endpoint } from '../systems/system.js';
import type { Load } from './closed-loop.js';
import { randomIndex, times } from './indexing.js';
import { retry } from './timing.js';

const keyBytes = 24;
/** Stamp of a key with an unacknowledged write. Either the old or the new value may be stored. */
const unknown = 0xffffffff;

interface PreloadOptions {
  clients: number;
  /** Whether to write in key order. The default is scattered order. */
  inKeyOrder?: boolean;
  /** Called after each 10% of the keys with the number of keys written so far. */
  onProgress?: (written: number) => void;
}

export class Keyspace {
  /** Sequence number of the last acknowledged write of each key, or 0 if the key was never written. */
  private readonly stamps: Uint32Array;
  private readonly template: Buffer;
  private readonly stride: number;
  private nextStamp = 1;

  /** @param valueBytes - Size of each value, at least 8. */
  constructor(
    readonly keys: number,
    readonly valueBytes = 256,
  ) {
    this.stamps = new Uint32Array(keys);
    this.template = randomBytes(valueBytes);
    this.stride = coprimeStride(keys);
  }

  key(index: number): string {
    const prefix = `${this.valueBytes}/`;
    return prefix + String(index).padStart(keyBytes - prefix.length, '0');
  }

  /** Maps `position` to a key index. Positions 0 to `keys - 1` visit every key once, in scattered order. */
  scattered(position: number): number {
    return (position * this.stride) % this.keys;
  }

  /** Returns a function that writes a new value to the key with the given index. */
  writer(connection: Connection): (index: number) => Promise<void> {
    const value = Buffer.from(this.template);
    return async (index) => {
      const stamp = this.nextStamp++;
      this.stamps[index] = unknown;
      await connection.put(this.key(index), stampValue(value, index, stamp));
      this.stamps[index] = stamp;
    };
  }

  /** Returns a load on random keys. `readFraction` of its operations are reads, which require `preload`. */
  load(endpoint: Endpoint, clients: number, readFraction = 0): Load<Connection> {
    return {
      clients,
      connect: (client) => endpoint.connect(client),
      prepare: (connection, client) => {
        const write = this.writer(connection);
        const ownKeys = Math.ceil((this.keys - client) / clients);
        return () =>
          Math.random() < readFraction
            ? this.read(connection, randomIndex(this.keys))
            : write(randomIndex(ownKeys) * clients + client);
      },
    };
  }

  /** Writes every key once. Retries failed writes, because servers shed load when they are overloaded. */
  async preload(endpoint: Endpoint, options: PreloadOptions): Promise<void> {
    const { clients, inKeyOrder = false, onProgress } = options;
    let [next, written, reported] = [0, 0, 0];
    const runClient = async (client: number) => {
      const connection = await endpoint.connect(client);
      const write = this.writer(connection);
      while (next < this.keys) {
        const index = inKeyOrder ? next++ : this.scattered(next++);
        await retry(() => write(index));
        written += 1;
        if (written * 10 < (reported + 1) * this.keys) continue;
        reported += 1;
        onProgress?.(written);
      }
      connection.close();
    };
    await Promise.all(times(clients, runClient));
  }

  /**
   * Reads back up to `size` written keys through a new connection and compares them byte for byte. No writes
   * may be in flight.
   *
   * @returns The number of keys compared.
   * @throws On the first mismatch.
   */
  async verify(endpoint: Endpoint, size: number, client = 1): Promise<number> {
    const connection = await endpoint.connect(client);
    const step = Math.max(1, Math.floor(this.keys / size));
    let compared = 0;
    try {
      for (let index = 0; index < this.keys && compared < size; index += step) {
        const stamp = this.stamps[index] ?? 0;
        if (stamp === 0 || stamp === unknown) continue;
        const actual = await connection.get(this.key(index));
        if (actual?.equals(stampValue(Buffer.from(this.template), index, stamp)) !== true)
          throw new Error(`key ${this.key(index)} does not have the value of its last acknowledged write`);
        compared += 1;
      }
    } finally {
      connection.close();
    }
    return compared;
  }

  private async read(connection: Connection, index: number): Promise<void> {
    const value = await connection.get(this.key(index));
    if (value?.length !== this.valueBytes)
      throw new Error(`key ${this.key(index)} is missing or its value has the wrong size`);
  }
}

/** Returns a stride near 0.618 × `keys` (golden ratio) that is coprime to `keys`, so it visits every key. */
export function coprimeStride(keys: number): number {
  const gcd = (a: number, b: number): number => (b === 0 ? a : gcd(b, a % b));
  let stride = Math.max(1, Math.round(keys * 0.618));
  while (gcd(stride, keys) !== 1) stride += 1;
  return stride;
}

function stampValue(value: Buffer, index: number, stamp: number): Buffer {
  value.writeUInt32LE(index, 0);
  value.writeUInt32LE(stamp, 4);
  return value;
}
