/**
 * `withLock`: work that only one does at a time. The lock is a key with a time to live, which is renewed
 * while the work goes on. A machine may sleep while it believes that it holds a lock: where that would do
 * harm, `token` goes with what is written, and whoever takes it refuses an older one.
 */
import { acquire } from './acquire.js';
import { text } from './codecs.js';
import type { Collection } from './collection.js';
import {
  ConflictError,
  KvorumError,
  LockTakenError,
  UnavailableError,
  UnknownOutcomeError,
} from './errors.js';
import { storeOf } from './json-call.js';
import { clocksNow, whileHeld } from './keeping.js';
import type { Held } from './keeping.js';
import { pause } from './time-limit.js';
import { nextChanges } from './watch.js';

export interface LockOptions {
  /** Seconds after which others get the lock if its holder has died: 15 unless said otherwise. */
  ttl?: number | undefined;
  /** How long to wait while another has it: as long as other calls last unless said otherwise. */
  waitMs?: number | undefined;
  /** Ends the waiting, and then the work, by its reason. */
  signal?: AbortSignal | undefined;
  /** What others read in the key, such as who has it. */
  holder?: string | undefined;
}

export interface Lock {
  /**
   * Aborts before another client can acquire the lock. Reading this property checks the clock, so synchronous
   * work can call `lock.signal.throwIfAborted()` between its steps.
   */
  readonly signal: AbortSignal;
  /** The version of the key: each holder's is greater than that of the one before. */
  readonly token: string;
  /** Returns the milliseconds until `signal` aborts, unless a renewal succeeds first. */
  readonly remainingMs: () => number;
}

const ttlUsual = 15;
/** After a question that failed. */
const againMs = 250;
/** A question for changes. */
const waitSecondsMax = 20;

/**
 * Resolves to what `work` does. Throws a `LockTakenError` if another has the lock for too long, and a
 * `LockLostError` if it was lost before the work was done.
 *
 *     await withLock(kv, 'jobs/nightly', async (lock) => report(lock.signal, lock.token), { ttl: 15 });
 */
export async function withLock<Result>(
  collection: Collection<unknown>,
  key: string,
  work: (lock: Lock) => Result | Promise<Result>,
  options: LockOptions = {},
): Promise<Result> {
  const { ttl = ttlUsual, signal } = options;
  const locks = collection.collection('', text);
  const held = await take(locks, key, options);
  const what = `The lock ${JSON.stringify(key)}`;
  const giveBack = (timeoutMs: number) => locks.delete(key, { ifMatch: held.token, timeoutMs });
  return whileHeld({ ...held, locks, key, what, ttlMs: ttl * 1_000, signal }, work, giveBack);
}

async function take(locks: Collection<string>, key: string, options: LockOptions): Promise<Held> {
  const { ttl = ttlUsual, signal, holder = '' } = options;
  const store = storeOf(locks);
  const { waitMs = store.transport.options.timeoutMs } = options;
  const giveUpAt = performance.now() + waitMs;
  let cursor: string | undefined;
  for (;;) {
    const since = clocksNow();
    try {
      const { version } = await acquire(
        signal,
        (inner) => locks.put(key, holder, { ttl, ifAbsent: true, signal: inner }),
        (taken, limits) => locks.delete(key, { ...limits, ifMatch: taken.version }),
      );
      return { token: version, since };
    } catch (error) {
      if (!mayPass(error)) throw error;
      const leftMs = giveUpAt - performance.now();
      if (leftMs <= 0) {
        if (!(error instanceof ConflictError)) throw error;
        throw new LockTakenError(`Another has the lock ${JSON.stringify(key)}`, error);
      }
    }
    cursor = await gone(locks, key, { cursor, giveUpAt, signal });
  }
}

/** The lock may be had later. */
function mayPass(error: unknown): boolean {
  return [ConflictError, UnavailableError, UnknownOutcomeError].some((kind) => error instanceof kind);
}

/**
 * Resolves once the key was deleted or there is no time left. The first answer is only the place from where
 * to look: the lock may have been given back before that, so it is tried once more.
 */
async function gone(
  locks: Collection<string>,
  key: string,
  {
    cursor,
    giveUpAt,
    signal,
  }: { cursor: string | undefined; giveUpAt: number; signal: AbortSignal | undefined },
): Promise<string | undefined> {
  const store = storeOf(locks);
  const watched = { key: store.prefix + key, ...(cursor === undefined ? {} : { since: cursor }) };
  const leftMs = Math.max(0, giveUpAt - performance.now());
  const limits = { signal, timeoutMs: Math.min(store.transport.options.timeoutMs, leftMs) };
  try {
    const leftSeconds = Math.ceil(leftMs / 1_000);
    const seconds = cursor === undefined ? 0 : Math.min(waitSecondsMax, leftSeconds);
    return (await nextChanges(store, watched, limits, seconds)).cursor;
  } catch (error) {
    signal?.throwIfAborted();
    if (!(error instanceof KvorumError)) throw error;
    await pause(againMs, signal);
    return undefined;
  }
}
