/** `deleteKeys`: deletes all keys with a prefix. */
import type { Collection } from '../collection.js';
import { requestJson, asHttpCollection, buildRequestTarget } from '../transport/json-request.js';
import type { CallOptions } from '../transport/transport.js';

/**
 * Options for {@link deleteKeys}. The deletion is split into requests of up to about five seconds each, and
 * `timeoutMs` applies to each request.
 */
export interface DeleteKeysOptions extends CallOptions {
  /** Deletes only keys with this prefix. Defaults to the entire collection. */
  prefix?: string | undefined;
  /**
   * Confirms deleting every key in the cluster. Required if both `prefix` and the collection's prefix are
   * empty.
   */
  all?: boolean | undefined;
}

/**
 * Deletes all keys with a prefix. The operation is not atomic, and a key that is written concurrently may
 * remain.
 *
 * @param collection - The collection that contains the keys.
 * @param options - The `prefix`, abort signal and timeout per request.
 * @returns The number of deleted keys.
 * @throws {@link InvalidRequestError} if the combined prefix is empty and `all` is not set.
 * @throws {@link KvorumError} if a request fails. Some keys may have been deleted, and the call can be
 *   repeated.
 * @example
 * const deleted = await deleteKeys(kv, { prefix: 'tmp/' });
 */
export async function deleteKeys(
  collection: Collection<unknown>,
  { prefix = '', all = false, signal, timeoutMs }: DeleteKeysOptions = {},
): Promise<number> {
  const store = asHttpCollection(collection);
  const fullPrefix = store.prefix + prefix;
  const query = { prefix: fullPrefix, all: all && fullPrefix === '' ? 'true' : undefined };
  const target = buildRequestTarget('/v1/keys', query);
  for (let deleted = 0; ;) {
    const call = { method: 'DELETE', target, field: 'deleted', signal, timeoutMs } as const;
    const result = await requestJson<{ deleted: number; complete: boolean }>(store, call);
    deleted += result.deleted;
    if (result.complete) return deleted;
  }
}
