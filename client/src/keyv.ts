/** `@kvorum/client/keyv`: a storage adapter for Keyv 5 and 6. */
import { checkArguments } from './arguments.js';
import { text } from './codecs.js';
import type { Collection } from './collection.js';
import { invalidRequestError } from './errors.js';
import { batch, type BatchOperation } from './operations/batch.js';
import { deleteKeys } from './operations/delete-keys.js';
import { maxTtlSeconds } from './operations/export-format.js';
import { list } from './operations/list.js';

/**
 * A Keyv storage adapter. It stores each entry as the key `NAMESPACE/KEY` of a collection. Keyv assigns the
 * namespace to the adapter, so create one adapter per Keyv instance.
 *
 * @example
 * const cache = new Keyv({ store: new KeyvKvorum(connect().collection('cache/')) });
 * await cache.set('greeting', 'hello', 60_000);
 */
export class KeyvKvorum {
  private assignedNamespace: string | undefined;
  private isShared = false;
  /** Enables `iterator()` in Keyv 5, which offers it only for a fixed list of dialects. */
  readonly opts: { dialect: string } = { dialect: 'etcd' };

  /** @param collection - The collection that contains the namespaces. Its codec is not used. */
  constructor(private readonly collection: Collection<unknown>) {
    checkArguments(arguments, { collection: 'Collection' });
  }

  /** The namespace of the entries. Keyv sets it. After a change, ambiguous calls throw an `InvalidRequestError`. */
  get namespace(): string | undefined {
    return this.assignedNamespace;
  }

  set namespace(name: string | undefined) {
    this.isShared ||= name !== (this.assignedNamespace ?? name);
    this.assignedNamespace = name;
  }

  /** Returns the serialized value of a key, or undefined if the key does not exist. */
  async get(key: string): Promise<string | undefined> {
    return (await this.entries(key).get(key))?.value;
  }

  /** Returns the serialized values of several keys, in order. */
  async getMany(keys: string[]): Promise<(string | undefined)[]> {
    const reads = keys.map((key) => ({ op: 'get', key }) as const);
    const results = await batch(this.entries(keys[0]), reads);
    return results.map((result) => (result.type === 'done' ? result.value : undefined));
  }

  /** Returns whether a key exists. */
  async has(key: string): Promise<boolean> {
    return (await this.get(key)) !== undefined;
  }

  /** Returns whether each of several keys exists, in order. */
  async hasMany(keys: string[]): Promise<boolean[]> {
    return (await this.getMany(keys)).map((value) => value !== undefined);
  }

  /** Stores a serialized value. `ttl` is in milliseconds; without it, the key does not expire. */
  async set(key: string, value: string, ttl?: number): Promise<boolean> {
    const write = toWrite(key, value, ttl);
    if (write.op === 'put') await this.entries(key).put(key, value, { ttl: write.ttl });
    else await this.delete(key);
    return true;
  }

  /** Stores several serialized values, not atomically. */
  async setMany(entries: { key: string; value: string; ttl?: number }[]): Promise<boolean[]> {
    const writes = entries.map(({ key, value, ttl }) => toWrite(key, value, ttl));
    return (await batch(this.entries(writes[0]?.key), writes)).map(() => true);
  }

  /** Deletes a key, and returns whether it existed. */
  async delete(key: string): Promise<boolean> {
    return (await this.entries(key).delete(key)) !== undefined;
  }

  /** Deletes several keys, not atomically, and returns whether all of them existed. */
  async deleteMany(keys: string[]): Promise<boolean> {
    const deletions = keys.map((key) => ({ op: 'delete', key }) as const);
    return (await batch(this.entries(keys[0]), deletions)).every(({ type }) => type === 'done');
  }

  /** Deletes all keys of the namespace. */
  async clear(): Promise<void> {
    await deleteKeys(this.entries(), { all: true });
  }

  /** Yields the keys and serialized values of the namespace, in byte order of the keys. */
  async *iterator(namespace = ''): AsyncGenerator<[string, string], void, undefined> {
    for await (const { key, value } of list(this.entries(`${namespace}:`))) yield [key, value];
  }

  /** Returns the collection of the namespace. Escaping keeps the namespace `a/b` out of the namespace `a`. */
  private entries(key = ''): Collection<string> {
    // Only the key prefix of Keyv 5 identifies the calling instance. Keyv's test suite shares an adapter that way.
    if (this.isShared && !key.startsWith(`${this.namespace}:`))
      throw invalidRequestError('Nothing was applied: the adapter is shared; create one per Keyv instance');
    return this.collection.collection(`${encodeURIComponent(this.namespace ?? '')}/`, text);
  }
}

/** Converts an entry to a put, or to a deletion if it has already expired. */
function toWrite(key: string, value: unknown, ttlMs = 0): BatchOperation<string> {
  if (typeof value !== 'string') throw invalidRequestError('Keyv must serialize values to strings');
  if (ttlMs < 0) return { op: 'delete', key };
  const ttl = Math.ceil(ttlMs) / 1_000;
  // Keyv also stores the expiry time in the value, so it enforces a TTL above the cluster's maximum itself.
  return ttl > 0 && ttl <= maxTtlSeconds ? { op: 'put', key, value, ttl } : { op: 'put', key, value };
}
