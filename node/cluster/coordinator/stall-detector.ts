/**
 * Detects that this process has just resumed after being frozen for a long time, for example by a signal or a
 * lack of memory or CPU.
 *
 * Writes that arrived during the freeze are still in the socket buffers, and are unsafe to apply. Their
 * clients have timed out and may have retried on another worker. The idempotency keys of those retries may
 * have expired since. The old write would then not be recognized as a duplicate, and could overwrite a newer
 * value.
 */
import type { Limits } from '../../../core/limits.js';

/**
 * How long incoming requests are treated as possibly outdated after this process resumes from a long freeze,
 * in milliseconds. This is assumed to be enough time to read all requests that piled up in the socket
 * buffers.
 */
const catchUpMs = 1_000;
/**
 * Longest tolerated freeze of this process, as a fraction of the time for which idempotency keys are
 * retained.
 *
 * After a longer freeze, a buffered write could outlast its idempotency key and be applied twice. The
 * fraction is small because the client's own retries may already have used up most of the retention time.
 */
const thresholdShare = 1 / 6;

export class StallDetector {
  private readonly thresholdMs: number;
  private resumedAt = -Infinity;

  constructor(
    { idempotencyTtlMs, idempotencyMinTtlMs }: Limits,
    private tickedAt: number,
  ) {
    this.thresholdMs = thresholdShare * Math.min(idempotencyTtlMs, idempotencyMinTtlMs);
  }

  /** Records that the process is running. Called on every tick. */
  tick(now: number): void {
    if (now - this.tickedAt > this.thresholdMs) this.resumedAt = now;
    this.tickedAt = now;
  }

  /**
   * Returns whether this process has just resumed from a long freeze. An overdue `tick` also counts as
   * evidence of a freeze, because buffered requests can be handled before the timer that calls `tick` fires.
   */
  hasJustResumed(now: number): boolean {
    return now - this.tickedAt > this.thresholdMs || now - this.resumedAt < catchUpMs;
  }
}
