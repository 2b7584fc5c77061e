/**
 * Keepalive for locks and job claims. Renews the TTL while a callback runs, and aborts its signal before the
 * TTL can expire.
 */
import type { Collection } from '../collection.js';
import { ConflictError, LockLostError } from '../errors.js';
import {
  timingAfterFailedRenewal,
  startKeepaliveTiming,
  remainingLockTimeMs,
  nextExpiryCheckDelayMs,
  type ClockReading,
  type KeepaliveTiming,
} from './keepalive-timing.js';
import type { Lock } from './lock.js';
import { renew } from '../operations/renew-ttl.js';
import { sleep } from '../transport/timeout.js';

export interface HeldLockOrClaim {
  token: string;
  /** The earliest time at which the TTL of the lock or claim can have started on the server. */
  since: ClockReading;
}

interface Lease extends HeldLockOrClaim {
  collection: Collection<unknown>;
  key: string;
  /** Description of the lock or claim, for error messages. */
  description: string;
  ttlMs: number;
  /**
   * The caller's abort signal. When it aborts, the signal passed to the callback that runs under the lock
   * also aborts, with the same reason.
   */
  signal: AbortSignal | undefined;
}

interface KeepaliveState extends Lease {
  workAbort: AbortController;
  isDone: AbortSignal;
  /** When the current TTL started and when to renew it. It is replaced after each renewal. */
  timing: KeepaliveTiming;
}

export function readClocks(): ClockReading {
  return { monotonicMs: performance.now(), wallMs: Date.now() };
}

/**
 * Runs `work` while renewing the TTL of a lock or job claim. When `work` returns or throws, calls `release`
 * if the lock or claim is still held. `release` receives the remaining time in milliseconds.
 */
export async function runWithKeepalive<Result>(
  lease: Lease,
  work: (lock: Lock) => Result | Promise<Result>,
  release: (timeLeftMs: number) => Promise<unknown>,
): Promise<Result> {
  const { signal, token } = lease;
  const timing = await initialTiming(lease);
  const workAbort = new AbortController();
  const forwardAbort = () => workAbort.abort(signal?.reason);
  signal?.addEventListener('abort', forwardAbort);
  if (signal?.aborted === true) forwardAbort();
  const isDone = new AbortController();
  const state = { ...lease, workAbort, isDone: isDone.signal, timing };
  const renewals = renewUntilDone(state, release);
  const lock = {
    // Synchronous work blocks the timers, so each access checks the clock.
    get signal() {
      if (!isDone.signal.aborted && remainingLockTimeMs(state.timing, readClocks()) === 0) markLost(state);
      return workAbort.signal;
    },
    token,
    remainingMs: () => remainingLockTimeMs(state.timing, readClocks()),
  };
  try {
    lock.signal.throwIfAborted();
    const result = await work(lock);
    lock.signal.throwIfAborted();
    return result;
  } finally {
    isDone.abort();
    signal?.removeEventListener('abort', forwardAbort);
    await renewals;
  }
}

/**
 * Returns the renewal schedule for a lock or job claim that was just acquired.
 *
 * The client measures the TTL from its first attempt to acquire the lock. If that request needed retries,
 * little of the TTL may be left. When a third or less is left, this function first tries to renew the TTL.
 */
async function initialTiming(lease: Lease): Promise<KeepaliveTiming> {
  const { collection, key, token, since, ttlMs, signal } = lease;
  const [timing, now] = [startKeepaliveTiming(since, ttlMs), readClocks()];
  if (remainingLockTimeMs(timing, now) > ttlMs / 3) return timing;
  return renew(collection, key, ttlMs / 1_000, { ifMatch: token, signal, timeoutMs: ttlMs }).then(
    () => startKeepaliveTiming(now, ttlMs),
    () => timing,
  );
}

function markLost({ workAbort, description }: KeepaliveState, cause?: unknown): void {
  const message = `${description} was lost`;
  workAbort.abort(new LockLostError(message, { code: 'lock-lost', applied: 'nothing', cause }));
}

/**
 * Periodically renews the TTL of a lock or job claim until `state.isDone` signals that the caller's callback
 * has finished. Then calls `release` if the lock or claim is still held. Never throws.
 */
async function renewUntilDone(
  state: KeepaliveState,
  release: (timeLeftMs: number) => Promise<unknown>,
): Promise<void> {
  const { collection, key, ttlMs, workAbort, isDone, token } = state;
  const remainingMs = () => remainingLockTimeMs(state.timing, readClocks());
  let timer: ReturnType<typeof setTimeout> | undefined;
  const checkExpiry = () => {
    const waitMs = nextExpiryCheckDelayMs(state.timing, readClocks());
    if (waitMs > 0) timer = setTimeout(checkExpiry, waitMs);
    else markLost(state);
  };
  checkExpiry();
  while (!workAbort.signal.aborted) {
    await sleep(state.timing.renewAtMs - performance.now(), isDone).catch(() => undefined);
    if (isDone.aborted) break;
    const sentAt = readClocks();
    try {
      const timeoutMs = remainingMs();
      await renew(collection, key, ttlMs / 1_000, { ifMatch: token, signal: isDone, timeoutMs });
      state.timing = startKeepaliveTiming(sentAt, ttlMs);
    } catch (error) {
      if (error instanceof ConflictError) markLost(state, error);
      state.timing = timingAfterFailedRenewal(state.timing, readClocks());
    }
  }
  // The work may keep running for a while after its signal was aborted.
  if (!isDone.aborted) await new Promise((resolve) => isDone.addEventListener('abort', resolve));
  clearTimeout(timer);
  // If the release fails, the TTL expires the key.
  if (remainingMs() > 0) await release(remainingMs()).catch(() => undefined);
}
