/**
 * Computes how long a lock, a job claim or a lease is certainly held, and when to renew it.
 */

/**
 * One moment in time, as read from both the monotonic clock and the wall clock. Both are needed to measure
 * elapsed time safely: the monotonic clock can stop while the host is suspended, and the wall clock can jump.
 */
export interface ClockReading {
  monotonicMs: number;
  wallMs: number;
}

/** Keepalive timing of a held lock or claim. */
export interface KeepaliveTiming {
  ttlMs: number;
  /**
   * Time at which the client sent the last request that successfully acquired or renewed the lock. The client
   * measures the TTL from this time, because the server cannot have started the TTL earlier.
   */
  since: ClockReading;
  /** Time of the next renewal, on the monotonic clock. */
  renewAtMs: number;
}

const renewalsPerTtl = 3;
/**
 * Fraction of a lock's TTL after which the client treats the lock as lost, unless it was renewed. The rest of
 * the TTL is a safety margin for clock drift and late timers.
 */
const trustedTtlFraction = 0.9;
/** Maximum delay before retrying a failed renewal. */
export const retryDelayMs = 250;
/** Minimum timeout of a renewal that leaves time for another one. */
const minRenewalTimeoutMs = 1_000;
const checksPerTtl = 10;
const maxCheckIntervalMs = 1_000;

/**
 * Returns the safety margin for a lock's TTL, in milliseconds. If renewals fail, the client treats the lock
 * as lost this long before the lock can expire on the server.
 */
export function expirySafetyMarginMs(ttlMs: number): number {
  return (1 - trustedTtlFraction) * ttlMs;
}

/**
 * Returns the earliest time at which the TTL of a blocking request can have started. The server's clock measures
 * `waitedMs`, so it needs the same margin for drift as the TTL.
 */
export function earliestTtlStart(sentAt: ClockReading, waitedMs: number): ClockReading {
  const trustedMs = trustedTtlFraction * waitedMs;
  return { monotonicMs: sentAt.monotonicMs + trustedMs, wallMs: sentAt.wallMs + trustedMs };
}

export function startKeepaliveTiming(since: ClockReading, ttlMs: number): KeepaliveTiming {
  return { ttlMs, since, renewAtMs: since.monotonicMs + ttlMs / renewalsPerTtl };
}

export function timingAfterFailedRenewal(
  timing: KeepaliveTiming,
  { monotonicMs }: ClockReading,
): KeepaliveTiming {
  return { ...timing, renewAtMs: monotonicMs + Math.min(retryDelayMs, timing.ttlMs / renewalsPerTtl) };
}

/**
 * Returns the milliseconds for which the lock is still guaranteed to be held; 0 means that it may be lost.
 * Elapsed time is measured on both the monotonic and the wall clock, and the larger value is used.
 */
export function remainingLockTimeMs({ ttlMs, since }: KeepaliveTiming, now: ClockReading): number {
  const elapsedMs = Math.max(now.monotonicMs - since.monotonicMs, now.wallMs - since.wallMs);
  return Math.max(0, trustedTtlFraction * ttlMs - elapsedMs);
}

/**
 * Returns the timeout of a renewal, in milliseconds. It leaves time for another renewal on a new connection,
 * because a probe through a load balancer does not show whether the worker behind a connection has stalled.
 */
export function renewalTimeoutMs(timing: KeepaliveTiming, now: ClockReading): number {
  const remainingMs = remainingLockTimeMs(timing, now);
  return remainingMs / 2 < minRenewalTimeoutMs ? remainingMs : remainingMs / 2;
}

/**
 * Returns how often to check whether a lock may have expired, in milliseconds. A single timer is not enough,
 * because timers do not count the time during which the host is suspended.
 */
export function expiryCheckIntervalMs(ttlMs: number): number {
  return Math.min(maxCheckIntervalMs, ttlMs / checksPerTtl);
}

/**
 * Returns how long to wait before checking again whether a lock has expired, in milliseconds. Returns 0 if
 * the lock may already have expired.
 */
export function nextExpiryCheckDelayMs(timing: KeepaliveTiming, now: ClockReading): number {
  return Math.min(expiryCheckIntervalMs(timing.ttlMs), remainingLockTimeMs(timing, now));
}

/** Combines the timings of several keys into one, which has the earliest start and the earliest renewal. */
export function earliestTiming(a: KeepaliveTiming, b: KeepaliveTiming): KeepaliveTiming {
  const monotonicMs = Math.min(a.since.monotonicMs, b.since.monotonicMs);
  const wallMs = Math.min(a.since.wallMs, b.since.wallMs);
  return { ttlMs: a.ttlMs, since: { monotonicMs, wallMs }, renewAtMs: Math.min(a.renewAtMs, b.renewAtMs) };
}

/**
 * Returns whether a renewal is due within half a renewal interval. Renewing such keys early lets keys that were
 * written at different times share a batch.
 */
export function isRenewalDueSoon({ renewAtMs, ttlMs }: KeepaliveTiming, now: ClockReading): boolean {
  return renewAtMs - now.monotonicMs <= ttlMs / renewalsPerTtl / 2;
}
