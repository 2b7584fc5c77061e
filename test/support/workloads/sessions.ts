/** The session workload: keys that get a TTL once, and are then renewed, updated and read until they expire. */
import { renew } from '../../../client/src/index.js';
import {
  requestJson,
  asHttpCollection,
  buildRequestTarget,
} from '../../../client/src/transport/json-request.js';
import { rowOf, type Actor } from './actor.js';
import { prefixes } from './keys.js';

interface ExpiryPage {
  keys: { key: string; value: string; version: string; expiresIn?: number }[];
}

export async function useSession(actor: Actor): Promise<void> {
  const { random, kv } = actor;
  const key = `${prefixes.sessions}{${actor.unique()}}`;
  const ttl = random.pick([0.2, 0.5, 2]);
  if ((await actor.put(key, { ttl })).outcome !== 'applied') return;
  do {
    // The key is deleted about 100 ms after its deadline, so a late call races with the deletion.
    await actor.sleep(1_000 * ttl * (random.chance(0.5) ? random.next() : 1) + random.between(0, 150));
    const choice = random.next();
    if (choice < 0.6)
      await actor.write({ kind: 'renew', key, ttlMs: 1_000 * ttl }, () => renew(kv, key, ttl));
    else if (choice < 0.75) await actor.put(key, { ttl: 'keep' });
    else if (choice < 0.85) await update(actor, key);
    else await readExpiry(actor, key);
  } while ((await actor.get(key)) !== undefined && !actor.signal.aborted);
}

/** Changes the value of a key if it exists. `update` must keep its TTL. */
function update(actor: Actor, key: string): Promise<unknown> {
  const value = actor.unique();
  return actor.write({ kind: 'put', key, value, keepsExpiry: true }, () =>
    actor.kv.update(key, (current) => (current === undefined ? undefined : value)),
  );
}

/** Records the first page of a listing with the remaining TTLs, an option that `list` does not offer. */
export async function readExpiry(actor: Actor, prefix: string): Promise<void> {
  const start = actor.now();
  const target = buildRequestTarget('/v1/keys', { prefix, values: 'true', includeTtl: 'true' });
  const page = await requestJson<ExpiryPage>(asHttpCollection(actor.kv), {
    method: 'GET',
    target,
    field: 'keys',
  });
  for (const { key, expiresIn, ...entry } of page.keys) {
    const expiry =
      expiresIn === undefined ? { expires: false } : { expires: true, remainingMs: 1_000 * expiresIn };
    actor.history.reads.push({ key, start, end: actor.now(), row: { ...rowOf(entry), ...expiry } });
  }
}
