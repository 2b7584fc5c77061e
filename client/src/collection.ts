/**
 * The `Collection` interface: basic single-key operations. Other features are standalone functions that take
 * a collection.
 */
import type { Codec } from './codecs.js';
import type { CallOptions } from './transport/transport.js';

/** A key with its decoded value and version. `key` is relative to the collection's prefix. */
export interface Entry<Value> {
  key: string;
  value: Value;
  /**
   * Changes with every write of the key and is never reused. Pass it as `ifMatch` for a conditional write.
   */
  version: string;
}

/** The result of a write: the key, relative to the collection's prefix, and its version. */
export interface WriteResult {
  key: string;
  version: string;
}

/** Options for {@link Collection.get}. */
export interface GetOptions extends CallOptions {
  /**
   * Read consistency. With `eventual`, any replica may respond. The value is typically a fraction of a second
   * stale, and the read succeeds even while the primary is unavailable.
   *
   * @defaultValue `linearizable`, except in a {@link Collection.session}
   */
  consistency?: 'linearizable' | 'eventual' | undefined;
  /** Lets any replica serve the read, provided that the replica has reached at least this version. */
  minVersion?: string | undefined;
  /**
   * An earlier version of the key to read instead of the current one. If the cluster no longer retains that
   * version, the read throws an error with the code `history-compacted`.
   */
  version?: string | undefined;
}

/** Conditions and expiry options for writing a key. They are accepted by `put`, batches and transactions. */
export interface WriteOptions {
  /** Writes only if the key does not exist. */
  ifAbsent?: boolean | undefined;
  /** Writes only if the key has this version, or with `*`, if the key exists. */
  ifMatch?: string;
  /**
   * The key's TTL in seconds; fractions are allowed.
   *
   * Pass `keep` to leave the key's current expiry time unchanged. With `keep`, the write
   * throws a `ConflictError` if the key does not exist.
   *
   * Without `ttl`, the key never expires.
   */
  ttl?: number | 'keep' | undefined;
}

/** Options for {@link Collection.put}. */
export interface PutOptions extends CallOptions, WriteOptions {}

/**
 * Options that change when a key expires. They are accepted by operations such as `update`, which otherwise
 * leave the key's expiry unchanged.
 */
export interface ExpiryOptions {
  /** A new TTL in seconds. */
  ttl?: number | undefined;
}

/** Options for {@link Collection.update}. */
export interface UpdateOptions extends CallOptions, ExpiryOptions {}

/** Options for {@link Collection.delete}. `ifMatch` makes the deletion conditional on a version. */
export type DeleteOptions = Omit<PutOptions, 'ifAbsent' | 'ttl'>;

/**
 * A set of keys with a common prefix and a codec for their values. Obtain one from {@link connect}.
 *
 * Calls retry transient failures automatically until their timeout, and a retried write is applied at most
 * once. Any call can throw {@link AccessError}, {@link InvalidRequestError} or {@link UnavailableError}, and
 * any write can throw {@link UnknownOutcomeError}.
 */
export interface Collection<Value> {
  /**
   * Reads a key. The read is linearizable by default.
   *
   * @param key - The key, relative to the collection's prefix.
   * @param options - Read consistency, an earlier `version`, abort signal and timeout.
   * @returns The entry, or undefined if the key does not exist.
   * @throws {@link InvalidValueError} if the codec cannot decode the value.
   * @throws {@link UnavailableError} if the cluster cannot serve the read within the timeout.
   * @example
   * const greeting = await kv.get('greeting'); // { key, value: 'hello', version: '486597520-17' }
   */
  get(key: string, options?: GetOptions): Promise<Entry<Value> | undefined>;

  /**
   * Writes a value. Resolves once a quorum of replicas, by default two of three, has stored it durably.
   *
   * @param key - The key, relative to the collection's prefix. The full key is at most 1,024 bytes of UTF-8.
   * @param value - The value, which is encoded with the collection's codec.
   * @param options - Conditions, `ttl` in seconds, abort signal and timeout. By default the write is
   *   unconditional and the key does not expire.
   * @returns The key and its new version.
   * @throws {@link ConflictError} if a condition is not met.
   * @throws {@link InvalidValueError} if the codec cannot encode the value.
   * @throws {@link UnknownOutcomeError} if the write may or may not have been applied.
   * @example
   * await kv.put('leader', 'ada', { ifAbsent: true });
   * await kv.put('session/9', 'ada', { ttl: 1800 }); // expires after 30 minutes
   */
  put(key: string, value: Value, options?: PutOptions): Promise<WriteResult>;

  /**
   * Deletes a key.
   *
   * @param key - The key, relative to the collection's prefix.
   * @param options - Set `ifMatch` to delete only a specific version.
   * @returns The key and the version of the deletion, or undefined if the key did not exist.
   * @throws {@link ConflictError} if `ifMatch` is set and the key is absent or has a different version.
   * @throws {@link UnknownOutcomeError} if the deletion may or may not have been applied.
   * @example
   * await kv.delete('greeting');
   */
  delete(key: string, options?: DeleteOptions): Promise<WriteResult | undefined>;

  /**
   * Atomically reads, modifies and writes a key using compare-and-swap. If another client writes the key in
   * between, the update is retried, so `change` can run several times and should have no side effects.
   *
   * An existing key keeps its TTL, and a new key is permanent, unless `options` specifies an expiry.
   *
   * @param key - The key, relative to the collection's prefix.
   * @param change - Receives the current value, or undefined if the key does not exist. Returns the new
   *   value, or undefined to write nothing.
   * @param options - A new `ttl` in seconds, abort signal, and the timeout for all attempts
   *   together.
   * @returns The entry after the update, or undefined if the key is absent.
   * @throws {@link ConflictError} if conflicts persist until the timeout.
   * @throws {@link UnknownOutcomeError} if the write may or may not have been applied.
   * @example
   * await users.update('42', (user) => user && { ...user, visits: user.visits + 1 });
   */
  update(
    key: string,
    change: (value: Value | undefined) => Value | undefined | Promise<Value | undefined>,
    options?: UpdateOptions,
  ): Promise<Entry<Value> | undefined>;

  /**
   * Returns a view of the keys with a prefix, using the same codec. Sends no request.
   *
   * @param prefix - Appended to this collection's prefix. Keys in the new collection are relative to it.
   * @returns A collection that shares this one's connection and session.
   * @example
   * await kv.collection('sessions/').put('9', 'ada'); // writes the key 'sessions/9'
   */
  collection(prefix: string): Collection<Value>;
  /**
   * Returns a view of the keys with a prefix, using a different codec. Sends no request.
   *
   * @param prefix - Appended to this collection's prefix. Keys in the new collection are relative to it.
   * @param codec - Encodes and decodes the values.
   * @returns A collection that shares this one's connection and session.
   * @example
   * const users = kv.collection('users/', json<{ name: string }>());
   */
  collection<Other>(prefix: string, codec: Codec<Other>): Collection<Other>;

  /**
   * Starts a session with read-your-writes and monotonic reads per key. Any replica may serve its `get`
   * calls, so they are cheaper and can succeed while a primary is down, but they may miss other clients'
   * recent writes. After a call that can involve several keys, such as a listing, a batch or a queue operation,
   * the next `get` of each key goes to the primary.
   *
   * @returns A collection of the same keys that never reads an older version than it has written or seen.
   * @example
   * const session = kv.session();
   * await session.put('theme', 'dark');
   * await session.get('theme'); // 'dark' or a later value
   */
  session(): Collection<Value>;
}
