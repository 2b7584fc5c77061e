/**
 * Computes how long a lock or a job claim is certainly held, and when to renew it.
 */

/** Readings of the monotonic and wall clocks. The former can stop during suspend, and the latter can jump. */
export interface ClockReading {
  monotonicMs: number;
  wallMs: number;
}

/** Keepalive timing of a held lock or claim. */
export interface KeepaliveTiming {
  ttlMs: number;
  /** Earliest time at which the current TTL can have started: when its request was sent. */
  since: ClockReading;
  /** Time of the next renewal, on the monotonic clock. */
  renewAtMs: number;
}

const renewalsPerTtl = 3;
/** Fraction of the TTL that is relied on. The remainder is a margin for clock drift and late timers. */
const trustedTtlFraction = 0.9;
/** Maximum delay before retrying a failed renewal. */
const retryDelayMs = 250;
const checksPerTtl = 10;
const maxCheckIntervalMs = 1_000;

/** Returns the time between the moment a holder considers its lock lost and the earliest possible expiry. */
export function safetyMarginMs(ttlMs: number): number {
  return (1 - trustedTtlFraction) * ttlMs;
}

export function startKeepaliveTiming(since: ClockReading, ttlMs: number): KeepaliveTiming {
  return { ttlMs, since, renewAtMs: since.monotonicMs + ttlMs / renewalsPerTtl };
}

export function timingAfterFailure(timing: KeepaliveTiming, { monotonicMs }: ClockReading): KeepaliveTiming {
  return { ...timing, renewAtMs: monotonicMs + Math.min(retryDelayMs, timing.ttlMs / renewalsPerTtl) };
}

/** Returns how long the lock is still certainly held, by the more pessimistic clock. At 0 it may be lost. */
export function remainingHoldMs({ ttlMs, since }: KeepaliveTiming, now: ClockReading): number {
  const elapsedMs = Math.max(now.monotonicMs - since.monotonicMs, now.wallMs - since.wallMs);
  return Math.max(0, trustedTtlFraction * ttlMs - elapsedMs);
}

/**
 * Returns the interval for checking the remaining time. Polling is needed because timers do not detect a
 * suspend.
 */
export function checkIntervalMs(ttlMs: number): number {
  return Math.min(maxCheckIntervalMs, ttlMs / checksPerTtl);
}

/** Returns the delay until the next check, or 0 if the lock may be lost. */
export function nextCheckDelayMs(timing: KeepaliveTiming, now: ClockReading): number {
  return Math.min(checkIntervalMs(timing.ttlMs), remainingHoldMs(timing, now));
}
