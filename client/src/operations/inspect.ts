/** Metadata for tools: a key's content type, TTL and placement, and the caller's permissions. */
import { callOptionTypes, checkArguments } from '../arguments.js';
import type { Collection, Entry } from '../collection.js';
import { requestJson, asHttpCollection, getJson } from '../transport/json-request.js';
import type { CallOptions } from '../transport/transport.js';

/** Options for {@link inspect}. */
export interface InspectOptions extends CallOptions {
  /** Reads this earlier version instead of the current one. Earlier versions have no `expiresIn`. */
  version?: string | undefined;
}

/** An entry with its content type and remaining TTL, as returned by {@link inspect}. */
export interface InspectedEntry<Value> extends Entry<Value> {
  contentType: string;
  /** The remaining TTL in seconds; undefined if the key does not expire. */
  expiresIn: number | undefined;
}

/** The partition and replicas of a key, as returned by {@link explain}. */
export interface Placement {
  partition: number;
  /** The ID of the worker that is the primary. */
  primary: string;
  voters: { id: string; reachable: boolean }[];
  /** True if the key would stay writable after the loss of another replica. */
  toleratesReplicaLoss: boolean;
}

/** The authenticated identity of a client and its permissions, as returned by {@link whoami}. */
export interface Identity {
  subject: string;
  /**
   * The client's access rules. Each rule permits the operations in `verbs` on the keys in `keys`. An element
   * of `keys` that ends with `*` matches all keys with that prefix.
   */
  rules: { keys: string[]; verbs: ('read' | 'write' | 'delete' | 'view')[] }[];
}

/**
 * Reads a key together with its content type and remaining TTL. The read is linearizable.
 *
 * @param collection - The collection that contains the key.
 * @param key - The key to read.
 * @param options - An earlier `version` to read, abort signal and timeout.
 * @returns The entry, or undefined if the key does not exist.
 * @throws {@link InvalidValueError} if the codec cannot decode the value.
 * @throws {@link InvalidRequestError} with the code `history-compacted` if `version` has been compacted.
 * @example
 * console.log((await inspect(kv, 'session/9'))?.expiresIn);
 */
export async function inspect<Value>(
  collection: Collection<Value>,
  key: string,
  options: InspectOptions = {},
): Promise<InspectedEntry<Value> | undefined> {
  checkArguments(arguments, {
    collection: 'Collection',
    key: 'string',
    options: { ...callOptionTypes, version: 'string' },
  });
  const { version: pastVersion, ...callOptions } = options;
  const store = asHttpCollection(collection);
  const query =
    pastVersion === undefined ? '&includeTtl=true' : `&version=${encodeURIComponent(pastVersion)}`;
  const call = { ...callOptions, method: 'GET', target: store.keyTarget(key) + query } as const;
  const response = await (pastVersion === undefined ? store.sendForKey(call) : store.send(call));
  if (response.status === 404) return undefined;
  const { version = '', contentType = 'application/octet-stream', expiresIn } = response;
  return { key, value: await store.decodeValue(response.body, key), version, contentType, expiresIn };
}

/**
 * Looks up the partition and replicas of a key.
 *
 * @param collection - The collection that contains the key.
 * @param key - The key, which does not have to exist.
 * @param callOptions - Abort signal and timeout.
 * @returns The key's partition, its primary, and the reachability of its voters.
 * @throws {@link KvorumError} if the request fails.
 * @example
 * const { partition, primary } = await explain(kv, 'greeting');
 */
export async function explain(
  collection: Collection<unknown>,
  key: string,
  callOptions: CallOptions = {},
): Promise<Placement> {
  checkArguments(arguments, { collection: 'Collection', key: 'string', options: callOptionTypes });
  const store = asHttpCollection(collection);
  return getJson(store, '/v1/explain', { key: store.prefix + key }, 'partition', callOptions);
}

/**
 * Returns the identity and permissions of the client's token.
 *
 * @param collection - Any collection of the client.
 * @param callOptions - Abort signal and timeout.
 * @returns The authenticated subject and the access rules that apply to it.
 * @throws {@link AccessError} if the cluster requires a token and does not accept this one.
 * @example
 * const { subject, rules } = await whoami(kv);
 */
export async function whoami(
  collection: Collection<unknown>,
  callOptions: CallOptions = {},
): Promise<Identity> {
  checkArguments(arguments, { collection: 'Collection', options: callOptionTypes });
  const store = asHttpCollection(collection);
  return requestJson(store, { ...callOptions, method: 'GET', target: '/v1/whoami', field: 'subject' });
}
