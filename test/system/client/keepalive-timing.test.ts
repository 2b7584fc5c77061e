/**
 * Tests keepalive timing: how long a lock is guaranteed to be held according to the local clocks.
 *
 * @level gate
 */
import { describe, expect, it, jest } from '@jest/globals';
import { LockLostError, withLock } from '@kvorum/client';
import { memoryStore } from '@kvorum/client/testing';
import {
  earliestTtlStart,
  timingAfterFailedRenewal,
  startKeepaliveTiming,
  remainingLockTimeMs,
  nextExpiryCheckDelayMs,
} from '../../../client/src/recipes/keepalive-timing.js';

const since = { monotonicMs: 100, wallMs: 5_000 };
const after = (monotonicMs: number, wallMs = monotonicMs) => ({
  monotonicMs: since.monotonicMs + monotonicMs,
  wallMs: since.wallMs + wallMs,
});

describe('the keepalive timing of a lock', () => {
  const timing = startKeepaliveTiming(since, 15_000);

  it('treats the lock as expired once 90% of the TTL has passed since the request was sent', () => {
    expect(remainingLockTimeMs(timing, after(0))).toBe(13_500);
    expect(remainingLockTimeMs(timing, after(13_400))).toBe(100);
    expect(remainingLockTimeMs(timing, after(14_000))).toBe(0);
  });

  it('ends before the TTL after a long wait on a server whose clock is 5% faster', () => {
    const claim = startKeepaliveTiming(earliestTtlStart(since, 20_000), 1_000);
    expect(remainingLockTimeMs(claim, after(21_000 / 1.05))).toBe(0);
  });

  it('measures elapsed time by the monotonic or the wall clock, whichever has advanced further', () => {
    expect(remainingLockTimeMs(timing, after(1_000, 13_400))).toBe(100);
    expect(remainingLockTimeMs(timing, after(13_400, -60_000))).toBe(100);
  });

  it('renews after a third of the TTL, and retries soon after a failure', () => {
    expect(timing.renewAtMs).toBe(since.monotonicMs + 5_000);
    expect(timingAfterFailedRenewal(timing, after(6_000)).renewAtMs).toBe(since.monotonicMs + 6_250);
    expect(timingAfterFailedRenewal(startKeepaliveTiming(since, 300), after(200)).renewAtMs).toBe(
      since.monotonicMs + 300,
    );
  });

  it('checks for expiry every second, or ten times per TTL if that is more often', () => {
    expect(nextExpiryCheckDelayMs(timing, after(0))).toBe(1_000);
    expect(nextExpiryCheckDelayMs(timing, after(13_400))).toBe(100);
    expect(nextExpiryCheckDelayMs(startKeepaliveTiming(since, 2_000), after(0))).toBe(200);
  });
});

it('`withLock` throws LockLostError if the host sleeps for longer than the TTL of the lock', async () => {
  const kv = memoryStore();
  const now = jest.spyOn(Date, 'now');
  try {
    const working = withLock(kv, 'lock', async ({ signal }) => {
      now.mockReturnValue(Date.now() + 60_000);
      await new Promise((resolve) => signal.addEventListener('abort', resolve));
    });
    await expect(working).rejects.toThrow(LockLostError);
  } finally {
    now.mockRestore();
  }
});
