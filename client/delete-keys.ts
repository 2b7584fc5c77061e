/** `deleteKeys`: all keys that begin alike. */
import type { Collection } from './collection.js';
import { ask, storeOf, targetOf } from './json-call.js';
import type { CallOptions } from './transport.js';

/** The limits of time are those of each request, which deletes for about five seconds. */
export interface DeleteKeysOptions extends CallOptions {
  /** Only keys that begin so. */
  prefix?: string | undefined;
  /** Needed where no prefix is left, of the collection or of the call: every key of the store is deleted. */
  all?: boolean | undefined;
}

/**
 * Deletes all keys with a prefix, and returns how many it deleted. Dependent keys with another prefix are deleted
 * with their owner, but not counted. A key that is written concurrently may remain. If the call fails, some keys
 * may have been deleted; call it again.
 *
 *     await deleteKeys(kv, { prefix: 'tmp/' });
 */
export async function deleteKeys(
  collection: Collection<unknown>,
  { prefix = '', all = false, signal, timeoutMs }: DeleteKeysOptions = {},
): Promise<number> {
  const store = storeOf(collection);
  const whole = store.prefix + prefix;
  const target = targetOf('/v1/keys', { prefix: whole, all: all && whole === '' ? 'true' : undefined });
  for (let deleted = 0; ;) {
    const call = { method: 'DELETE', target, field: 'deleted', signal, timeoutMs } as const;
    const answer = await ask<{ deleted: number; complete: boolean }>(store, call);
    deleted += answer.deleted;
    if (answer.complete) return deleted;
  }
}
