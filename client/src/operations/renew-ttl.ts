/** `renew`: TTL renewal for keys and job claims. */
import { callOptionTypes, checkArguments } from '../arguments.js';
import type { Collection, WriteResult } from '../collection.js';
import { asHttpCollection } from '../transport/json-request.js';
import type { CallOptions } from '../transport/transport.js';

/** Options for {@link renew}. */
export interface RenewOptions extends CallOptions {
  /** Renews only if the key still has this version. A renewal does not change the version. */
  ifMatch?: string | undefined;
}

/**
 * Extends the TTL of a key or the claim of a job, without changing its value or version. A longer remaining
 * time is never shortened.
 *
 * @param collection - The collection that contains the key.
 * @param key - The key to renew.
 * @param seconds - The minimum remaining time after the renewal.
 * @param options - Set `ifMatch` to renew only a specific version.
 * @returns The key and its version.
 * @throws {@link ConflictError} if the key is absent, has neither a TTL nor a claim, or does not match
 *   `ifMatch`.
 * @example
 * await renew(kv, 'session/9', 1800);
 */
export async function renew(
  collection: Collection<unknown>,
  key: string,
  seconds: number,
  options: RenewOptions = {},
): Promise<WriteResult> {
  checkArguments(arguments, {
    collection: 'Collection',
    key: 'string',
    seconds: 'number',
    options: { ...callOptionTypes, ifMatch: 'string' },
  });
  const { ifMatch, ...callOptions } = options;
  const store = asHttpCollection(collection);
  const { version = '' } = await store.sendForKey({
    ...callOptions,
    method: 'POST',
    target: `${store.keyTarget(key)}&renew=${seconds}`,
    headers: { 'If-Match': ifMatch === undefined ? '*' : `"${ifMatch}"` },
    hasVersionCondition: ifMatch !== undefined,
  });
  return { key, version };
}
