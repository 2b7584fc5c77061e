/**
 * Keepalive for locks and job claims. Renews the TTL while a callback runs, and aborts its signal before the
 * TTL can expire.
 */
import type { Collection } from '../collection.js';
import { ConflictError, LockLostError } from '../errors.js';
import {
  timingAfterFailure,
  startKeepaliveTiming,
  remainingHoldMs,
  nextCheckDelayMs,
  type ClockReading,
  type KeepaliveTiming,
} from './keepalive-timing.js';
import type { Lock } from './lock.js';
import { renew } from '../operations/renewal.js';
import { sleep } from '../transport/timeout.js';

export interface HeldResource {
  token: string;
  /** Earliest time at which the TTL can have started: when its request was sent. */
  since: ClockReading;
}

interface Kept extends HeldResource {
  locks: Collection<unknown>;
  key: string;
  /** Description of the lock or claim, for error messages. */
  what: string;
  ttlMs: number;
  /** Aborts the work with this signal's reason. */
  signal: AbortSignal | undefined;
}

interface Keeping extends Kept {
  ending: AbortController;
  isDone: AbortSignal;
  /** Replaced after each renewal. */
  holding: KeepaliveTiming;
}

export function readClocks(): ClockReading {
  return { steadyMs: performance.now(), wallMs: Date.now() };
}

/**
 * Runs `work` while renewing the TTL. Afterwards, even on failure, calls `giveBack` with the remaining
 * milliseconds if the lock is still held.
 */
export async function runWithKeepalive<Result>(
  kept: Kept,
  work: (lock: Lock) => Result | Promise<Result>,
  giveBack: (leftMs: number) => Promise<unknown>,
): Promise<Result> {
  const { signal, token } = kept;
  const holding = await initialHolding(kept);
  const ending = new AbortController();
  const pass = () => ending.abort(signal?.reason);
  signal?.addEventListener('abort', pass);
  if (signal?.aborted === true) pass();
  const isDone = new AbortController();
  const state = { ...kept, ending, isDone: isDone.signal, holding };
  const keeping = keep(state, giveBack);
  const lock = {
    // Synchronous work blocks the timers, so each access checks the clock.
    get signal() {
      if (!isDone.signal.aborted && remainingHoldMs(state.holding, readClocks()) === 0) lose(state);
      return ending.signal;
    },
    token,
    remainingMs: () => remainingHoldMs(state.holding, readClocks()),
  };
  try {
    lock.signal.throwIfAborted();
    const result = await work(lock);
    lock.signal.throwIfAborted();
    return result;
  } finally {
    isDone.abort();
    signal?.removeEventListener('abort', pass);
    await keeping;
  }
}

/**
 * Returns the holding with which the work starts. The TTL counts from the first attempt of the acquisition, so
 * retries can use it up although the last attempt has only just succeeded. It is then renewed first.
 */
async function initialHolding({ locks, key, token, since, ttlMs, signal }: Kept): Promise<KeepaliveTiming> {
  const [holding, now] = [startKeepaliveTiming(since, ttlMs), readClocks()];
  if (remainingHoldMs(holding, now) > ttlMs / 3) return holding;
  return renew(locks, key, ttlMs / 1_000, { ifMatch: token, signal, timeoutMs: ttlMs }).then(
    () => startKeepaliveTiming(now, ttlMs),
    () => holding,
  );
}

function lose({ ending, what }: Keeping, cause?: unknown): void {
  ending.abort(new LockLostError(`${what} is lost`, { code: 'lock-lost', applied: 'nothing', cause }));
}

/** Renews the TTL until the work is done, then calls `giveBack`. Never throws. */
async function keep(state: Keeping, giveBack: (leftMs: number) => Promise<unknown>): Promise<void> {
  const { locks, key, ttlMs, ending, isDone, token } = state;
  const left = () => remainingHoldMs(state.holding, readClocks());
  let timer: ReturnType<typeof setTimeout> | undefined;
  const look = () => {
    const waitMs = nextCheckDelayMs(state.holding, readClocks());
    if (waitMs > 0) timer = setTimeout(look, waitMs);
    else lose(state);
  };
  look();
  while (!ending.signal.aborted && (await lasts(state.holding.renewAtMs - performance.now(), isDone))) {
    const sentAt = readClocks();
    try {
      await renew(locks, key, ttlMs / 1_000, { ifMatch: token, signal: isDone, timeoutMs: left() });
      state.holding = startKeepaliveTiming(sentAt, ttlMs);
    } catch (error) {
      if (error instanceof ConflictError) lose(state, error);
      state.holding = timingAfterFailure(state.holding, readClocks());
    }
  }
  // The work may keep running for a while after its signal was aborted.
  if (!isDone.aborted) await new Promise((resolve) => isDone.addEventListener('abort', resolve));
  clearTimeout(timer);
  // If the release fails, the TTL expires the key.
  if (left() > 0) await giveBack(left()).catch(() => undefined);
}

/** Waits for `ms` and returns true, or returns false as soon as the work is done. */
function lasts(ms: number, isDone: AbortSignal): Promise<boolean> {
  return sleep(ms, isDone).then(
    () => true,
    () => false,
  );
}
