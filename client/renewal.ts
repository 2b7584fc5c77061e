/** `renew`: more time for a key that ends by itself. */
import type { Collection, Receipt } from './collection.js';
import { storeOf } from './json-call.js';
import type { CallOptions } from './transport.js';

export interface RenewOptions extends CallOptions {
  /** Only if the key still has this version, which a renewal does not change. */
  ifMatch?: string | undefined;
}

/**
 * Extends the TTL of a key or the claim of a job, without changing its value or version. A longer remaining
 * time is never shortened.
 *
 * @param seconds - The minimum remaining time after the renewal.
 * @throws `ConflictError` if the key is absent, has neither a TTL nor a claim, or does not match `ifMatch`.
 * @example
 * await renew(kv, 'session/9', 1800);
 */
export async function renew(
  collection: Collection<unknown>,
  key: string,
  seconds: number,
  { ifMatch, ...limits }: RenewOptions = {},
): Promise<Receipt> {
  const store = storeOf(collection);
  const { version = '' } = await store.send({
    ...limits,
    method: 'POST',
    target: `${store.targetOf(key)}&renew=${seconds}`,
    headers: { 'If-Match': ifMatch === undefined ? '*' : `"${ifMatch}"` },
    namesVersion: ifMatch !== undefined,
  });
  return { key, version };
}
