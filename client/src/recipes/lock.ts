/** `withLock`: a distributed lock, implemented as a key whose TTL is renewed while the work runs. */
import { checkArguments } from '../arguments.js';
import { acquireOrReleaseOnAbort } from './cancellable-lock-request.js';
import { text } from '../codecs.js';
import type { Collection } from '../collection.js';
import { ConflictError, KvorumError, LockTimeoutError, isOutage } from '../errors.js';
import { asHttpCollection } from '../transport/json-request.js';
import { readClocks, runWithKeepalive, type HeldLockOrClaim } from './keepalive.js';
import { sleep } from '../transport/timeout.js';
import { pollChanges } from '../operations/watch.js';
import type { HttpCollection } from '../http-collection.js';

/** Options for {@link withLock}. */
export interface LockOptions {
  /**
   * TTL of the lock in seconds: how long it stays held after its holder dies.
   *
   * @defaultValue 15
   */
  ttl?: number | undefined;
  /**
   * Maximum time to wait for the lock, in milliseconds. Defaults to the client's timeout. May be `Infinity`.
   */
  waitMs?: number | undefined;
  /**
   * Abort signal for the call. If it aborts before the lock is acquired, the call stops waiting. If it aborts
   * while the lock is held, {@link Lock.signal} aborts with the same reason, and the lock is renewed until the
   * callback returns.
   */
  signal?: AbortSignal | undefined;
  /** Value stored in the lock's key, for example to identify the holder. Defaults to an empty string. */
  holder?: string | undefined;
}

/** A held lock, as passed to the callback of {@link withLock}. */
export interface Lock {
  /**
   * Signal that aborts when the lock is about to be lost, before another client can acquire it.
   *
   * Each read of this property checks whether the lock's time has run out. Synchronous code, which blocks
   * timers, can therefore detect the loss by calling `lock.signal.throwIfAborted()`.
   */
  readonly signal: AbortSignal;
  /**
   * Fencing token: the version of the lock's key, which increases with each holder. It has the form
   * `epoch-seq`, so compare the two numbers in that order rather than the strings.
   */
  readonly token: string;
  /**
   * Reports how long the lock is still certainly held.
   *
   * @returns The milliseconds until `signal` aborts, unless a renewal succeeds first.
   * @example
   * if (lock.remainingMs() > 1000) await step();
   */
  readonly remainingMs: () => number;
}

const defaultTtl = 15;
/** Delay after a failed request. */
const retryDelayMs = 250;
/** Maximum duration of one long poll. */
const maxPollSeconds = 20;

/**
 * Acquires a distributed lock, runs `work`, and releases the lock. The TTL is renewed while `work` runs.
 *
 * A paused process can lose the lock without noticing. To protect an external resource, send {@link
 * Lock.token} with each write and have the resource reject older tokens.
 *
 * @param collection - The collection that contains the lock's key.
 * @param key - The lock's key.
 * @param work - Runs while the lock is held. It should stop when {@link Lock.signal} aborts.
 * @param options - `ttl` in seconds (default 15), `waitMs` (default: the client's timeout), holder and abort
 *   signal.
 * @returns The result of `work`.
 * @throws {@link LockTimeoutError} if another client still holds the lock after `waitMs`.
 * @throws {@link LockLostError} if the lock was lost before `work` finished.
 * @throws Any error that `work` throws.
 * @example
 * await withLock(kv, 'jobs/nightly', (lock) => report(lock.signal, lock.token), { ttl: 15 });
 */
export async function withLock<Result>(
  collection: Collection<unknown>,
  key: string,
  work: (lock: Lock) => Result | Promise<Result>,
  options: LockOptions = {},
): Promise<Result> {
  checkArguments(arguments, {
    collection: 'Collection',
    key: 'string',
    work: 'function',
    options: { ttl: 'number', waitMs: 'non-negative number', signal: 'AbortSignal', holder: 'string' },
  });
  const { ttl = defaultTtl, signal } = options;
  const locks = collection.collection('', text);
  const held = await acquireLock(locks, key, options);
  const description = `The lock ${JSON.stringify(key)}`;
  const release = (timeoutMs: number) => locks.delete(key, { ifMatch: held.token, timeoutMs });
  const lease = { ...held, collection: locks, key, description, ttlMs: ttl * 1_000, signal };
  return runWithKeepalive(lease, work, release);
}

async function acquireLock(
  locks: Collection<string>,
  key: string,
  options: LockOptions,
): Promise<HeldLockOrClaim> {
  const { ttl = defaultTtl, signal, holder = '' } = options;
  const store = asHttpCollection(locks);
  const { waitMs = store.transport.options.timeoutMs } = options;
  const deadline = performance.now() + waitMs;
  let cursor: string | undefined;
  for (;;) {
    const since = readClocks();
    try {
      const { version } = await acquireOrReleaseOnAbort(
        signal,
        (inner) => locks.put(key, holder, { ttl, ifAbsent: true, signal: inner }),
        (taken, callOptions) => locks.delete(key, { ...callOptions, ifMatch: taken.version }),
      );
      return { token: version, since };
    } catch (error) {
      if (!(error instanceof ConflictError) && !isOutage(error)) throw error;
      const timeLeftMs = deadline - performance.now();
      if (timeLeftMs <= 0) {
        if (!(error instanceof ConflictError)) throw error;
        const message = `Timed out waiting for the lock ${JSON.stringify(key)}, which another client holds`;
        throw new LockTimeoutError(message, error);
      }
      // After an outage the lock may be free, and its key would then never change.
      if (isOutage(error)) {
        await sleep(retryDelayMs, signal);
        continue;
      }
    }
    cursor = await waitForChange(store, { key: store.prefix + key, since: cursor }, deadline, signal);
  }
}

/**
 * Waits until the lock's key changes or the long poll times out. Returns the watch cursor to pass as
 * `watched.since` in the next call, or undefined if the poll failed.
 *
 * If `watched.since` is undefined, this function only fetches the current cursor and does not wait. The lock
 * may have been released before that cursor, so the caller must try to acquire it again first.
 */
async function waitForChange(
  store: HttpCollection<unknown>,
  watched: { key: string; since: string | undefined },
  deadline: number,
  signal: AbortSignal | undefined,
): Promise<string | undefined> {
  const timeLeftMs = Math.max(0, deadline - performance.now());
  const callOptions = { signal, timeoutMs: Math.min(store.transport.options.timeoutMs, timeLeftMs) };
  try {
    const leftSeconds = Math.ceil(timeLeftMs / 1_000);
    const seconds = watched.since === undefined ? 0 : Math.min(maxPollSeconds, leftSeconds);
    return (await pollChanges(store, watched, callOptions, seconds)).cursor;
  } catch (error) {
    signal?.throwIfAborted();
    if (!(error instanceof KvorumError)) throw error;
    await sleep(retryDelayMs, signal);
    return undefined;
  }
}
