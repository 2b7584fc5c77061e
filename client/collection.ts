/** What can be done with keys. One request is a method here; what takes many is a function of its own. */
import type { Codec } from './codecs.js';
import type { CallOptions } from './transport.js';

export interface Entry<Value> {
  key: string;
  value: Value;
  /** Changes with every write of the key, and never comes back. */
  version: string;
}

export interface Receipt {
  key: string;
  version: string;
}

export interface GetOptions extends CallOptions {
  /** `eventual`: any replica may answer, a fraction of a second behind, and also without its primary. */
  consistency?: 'linearizable' | 'eventual' | undefined;
  /** Any replica may answer that has come as far as this version. */
  atLeast?: string | undefined;
  /** What the key had in this version. Throws an error with the code `history-gone` if that is long ago. */
  version?: string | undefined;
}

/** The conditions and expiry options of a put, also within a batch or a transaction. */
export interface WriteOptions {
  /** Writes only if the key does not exist. */
  ifAbsent?: boolean | undefined;
  /** Writes only if the key has this version. */
  ifMatch?: string;
  /**
   * The TTL in seconds; fractions are allowed. `keep` preserves the current expiry time or owner, and fails
   * with a `ConflictError` if the key does not exist. Without `ttl` and `with`, the key becomes permanent.
   */
  ttl?: number | 'keep' | undefined;
  /** The owner: another key with the same `{tag}`. This key is deleted when the owner expires or is deleted. */
  with?: string | undefined;
}

export interface PutOptions extends CallOptions, WriteOptions {}

/** Replaces the expiry of a key whose expiry is otherwise preserved. */
export interface ExpiryOptions {
  /** A new TTL in seconds. */
  ttl?: number | undefined;
  /** A new owner; see {@link WriteOptions.with}. */
  with?: string | undefined;
}

export interface UpdateOptions extends CallOptions, ExpiryOptions {}

export type DeleteOptions = Omit<PutOptions, 'ifAbsent' | 'ttl' | 'with'>;

/** Keys that begin alike, with values of one kind. */
export interface Collection<Value> {
  /**
   * The newest value, or undefined if there is none.
   *
   *     const greeting = await kv.get('greeting');      // { key, value: 'hello', version: '486597520-17' }
   */
  get(key: string, options?: GetOptions): Promise<Entry<Value> | undefined>;

  /**
   * Stores a value. Resolves once two disks have it. Throws a `ConflictError` if the condition does not hold.
   *
   *     await kv.put('lock', 'mine', { ifAbsent: true });
   *     await kv.put('session/9', 'ada', { ttl: 1800 });
   */
  put(key: string, value: Value, options?: PutOptions): Promise<Receipt>;

  /** Resolves to undefined if there was nothing. */
  delete(key: string, options?: DeleteOptions): Promise<Receipt | undefined>;

  /**
   * Reads a value and writes the result of `change`, unless another client wrote the key in between. In that
   * case it retries, so `change` can run several times. Nothing is written if `change` returns undefined.
   *
   * An existing key keeps its TTL or owner, and a new key is permanent, unless `options` specifies an expiry.
   *
   * @returns The entry after the update, or undefined if the key is absent.
   * @example
   *     await users.update('42', (user) => user && { ...user, visits: user.visits + 1 });
   */
  update(
    key: string,
    change: (value: Value | undefined) => Value | undefined | Promise<Value | undefined>,
    options?: UpdateOptions,
  ): Promise<Entry<Value> | undefined>;

  /**
   * The keys that begin with `prefix`, which is left out from then on.
   *
   *     const users = kv.collection('users/', json(User));
   */
  collection(prefix: string): Collection<Value>;
  collection<Other>(prefix: string, codec: Codec<Other>): Collection<Other>;

  /**
   * The same keys, read from any replica, but never with less than this session has written or seen. Cheaper,
   * and goes on where a primary is away.
   */
  session(): Collection<Value>;
}
