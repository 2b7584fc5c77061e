/** The lock and lease workloads, and the recording of work that is done under a lock or a job claim. */
import { expiryCheckIntervalMs } from '../../../client/src/recipes/keepalive-timing.js';
import { lease, withLock } from '../../../client/src/index.js';
import type { Actor } from './actor.js';
import { parseVersion, type Hold } from './history.js';
import { prefixes } from './keys.js';

/** Allows for a timer on a slow clock. */
const timerTolerance = 1.1;

/** Acquires the lock, works for up to twice its TTL and releases it. */
export async function useLock(actor: Actor): Promise<void> {
  const key = `${prefixes.locks}1`;
  const ttl = actor.random.pick([0.3, 1, 3]);
  const options = { ttl, signal: actor.signal, holder: actor.name };
  const hold = await withLock(actor.kv, key, (lock) => workUnder(actor, { ...lock, key, ttl }), options);
  if (hold !== undefined) hold.confirmed = true;
}

/** Competes for a key with a lease, and keeps it and a second key alive for up to twice the TTL. */
export async function useLease(actor: Actor): Promise<void> {
  const key = `${prefixes.locks}leased`;
  const ttl = actor.random.pick([1, 3]);
  const held = lease(actor.kv, { ttl });
  try {
    const { version } = await held.put(key, actor.unique(), { ifAbsent: true });
    await held.put(`${key}/${actor.name}`, actor.unique());
    await workUnder(actor, { key, token: version, ttl, signal: held.signal });
  } finally {
    await held.revoke();
  }
}

/**
 * Works for a random time, or until the signal aborts, and records that period.
 *
 * @returns The recorded period, or undefined if the signal had already aborted.
 */
export async function workUnder(
  actor: Actor,
  { key, token, ttl, signal }: { key: string; token: string; ttl: number; signal: AbortSignal },
): Promise<Hold | undefined> {
  if (signal.aborted) return undefined;
  const noticeMs = timerTolerance * expiryCheckIntervalMs(1_000 * ttl);
  const hold = {
    key,
    holder: actor.name,
    token: parseVersion(token),
    noticeMs,
    start: actor.now(),
    end: Infinity,
  };
  actor.history.holds.push(hold);
  await actor.sleep(actor.random.between(0, 1_000 * ttl * actor.random.pick([0.2, 2])), signal);
  hold.end = actor.now();
  return hold;
}
