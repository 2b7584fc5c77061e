/**
 * Keepalive for locks, job claims and leases. Renews a TTL periodically, and aborts a signal before the TTL can
 * expire.
 */
import type { Collection } from '../collection.js';
import { ConflictError, LockLostError } from '../errors.js';
import {
  timingAfterFailedRenewal,
  startKeepaliveTiming,
  remainingLockTimeMs,
  renewalTimeoutMs,
  nextExpiryCheckDelayMs,
  expiryCheckIntervalMs,
  type ClockReading,
  type KeepaliveTiming,
} from './keepalive-timing.js';
import type { Lock } from './lock.js';
import { renew } from '../operations/renew-ttl.js';
import { sleep } from '../transport/timeout.js';
import type { CallOptions } from '../transport/transport.js';

export interface HeldLockOrClaim {
  token: string;
  /** The earliest time at which the TTL of the lock or claim can have started on the server. */
  since: ClockReading;
}

interface HeldKey extends HeldLockOrClaim {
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

/** The keys that {@link renewUntilDone} keeps alive. */
interface KeepaliveTarget {
  /** Returns when the TTL that ends first started, and when the next renewal is due. */
  timing(): KeepaliveTiming;
  /** Attempts the renewals that are due, and updates the timing. Never throws. */
  renew(callOptions: CallOptions): Promise<void>;
  /** Called when a TTL is about to expire. It must abort `signal`. */
  markLost(): void;
  /** Ends the renewals. */
  signal: AbortSignal;
}

export function readClocks(): ClockReading {
  return { monotonicMs: performance.now(), wallMs: Date.now() };
}

/**
 * Runs `work` while renewing the TTL of a lock or job claim. When `work` returns or throws, calls `release`
 * if the lock or claim is still held. `release` receives the remaining time in milliseconds.
 */
export async function runWithKeepalive<Result>(
  held: HeldKey,
  work: (lock: Lock) => Result | Promise<Result>,
  release: (timeLeftMs: number) => Promise<unknown>,
): Promise<Result> {
  const { collection, key, description, ttlMs, signal, token } = held;
  let timing = await initialTiming(held);
  const workAbort = new AbortController();
  const forwardAbort = () => workAbort.abort(signal?.reason);
  signal?.addEventListener('abort', forwardAbort);
  if (signal?.aborted === true) forwardAbort();
  const isDone = new AbortController();
  const remainingMs = () => remainingLockTimeMs(timing, readClocks());
  // The caller's abort does not end the renewals, because `work` may need time to stop.
  const lost = new AbortController();
  const markLost = (cause?: unknown) => {
    lost.abort();
    workAbort.abort(lostError(`${description} was lost`, cause));
  };
  const renewKey = async (callOptions: CallOptions) => {
    const sentAt = readClocks();
    try {
      await renew(collection, key, ttlMs / 1_000, { ...callOptions, ifMatch: token });
      timing = startKeepaliveTiming(sentAt, ttlMs);
    } catch (error) {
      if (error instanceof ConflictError) markLost(error);
      timing = timingAfterFailedRenewal(timing, readClocks());
    }
  };
  const target = { timing: () => timing, renew: renewKey, markLost, signal: lost.signal };
  const renewals = renewUntilDone(target, isDone.signal);
  const lock = {
    // Synchronous work blocks the timers, so each access checks the clock.
    get signal() {
      if (!isDone.signal.aborted && remainingMs() === 0) markLost();
      return workAbort.signal;
    },
    token,
    remainingMs,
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
    // If the release fails, the TTL expires the key.
    if (remainingMs() > 0) await release(remainingMs()).catch(() => undefined);
  }
}

/**
 * Returns the renewal schedule for a lock, job claim or leased key that was just acquired.
 *
 * The client measures the TTL from its first attempt to acquire the lock. If that request needed retries,
 * little of the TTL may be left. When a third or less is left, this function first tries to renew the TTL.
 */
export async function initialTiming(held: Omit<HeldKey, 'description'>): Promise<KeepaliveTiming> {
  const { collection, key, token, since, ttlMs, signal } = held;
  const [timing, now] = [startKeepaliveTiming(since, ttlMs), readClocks()];
  if (remainingLockTimeMs(timing, now) > ttlMs / 3) return timing;
  return renew(collection, key, ttlMs / 1_000, { ifMatch: token, signal, timeoutMs: ttlMs }).then(
    () => startKeepaliveTiming(now, ttlMs),
    () => timing,
  );
}

/** Creates the abort reason of a lock, job claim or lease that was lost. */
export function lostError(message: string, cause: unknown): LockLostError {
  return new LockLostError(message, { code: 'lock-lost', applied: 'nothing', cause });
}

/**
 * Renews `target` periodically, and reports its loss before a TTL can expire. `isDone` cancels the timers and
 * the renewal in progress. Never throws.
 */
export async function renewUntilDone(target: KeepaliveTarget, isDone: AbortSignal): Promise<void> {
  let timer: ReturnType<typeof setTimeout> | undefined;
  const checkExpiry = () => {
    const waitMs = nextExpiryCheckDelayMs(target.timing(), readClocks());
    if (waitMs > 0) timer = setTimeout(checkExpiry, waitMs);
    else target.markLost();
  };
  checkExpiry();
  while (!target.signal.aborted) {
    await sleepUntilDue(target, isDone).catch(() => undefined);
    if (isDone.aborted) break;
    await target.renew({ signal: isDone, timeoutMs: renewalTimeoutMs(target.timing(), readClocks()) });
  }
  clearTimeout(timer);
}

/** Waits for the next renewal. It waits in steps, because a key that joins a lease can be due earlier. */
async function sleepUntilDue(target: KeepaliveTarget, signal: AbortSignal): Promise<void> {
  for (;;) {
    const { renewAtMs, ttlMs } = target.timing();
    const [waitMs, stepMs] = [renewAtMs - performance.now(), expiryCheckIntervalMs(ttlMs)];
    if (waitMs <= stepMs) return sleep(Math.max(0, waitMs), signal);
    await sleep(stepMs, signal);
  }
}
