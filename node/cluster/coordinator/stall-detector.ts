/**
 * Detects that this process has just resumed from a long pause, caused by a signal or by a lack of memory or
 * CPU. Requests that clients sent during the pause are still in its socket buffers. Those clients have timed
 * out and may have retried elsewhere, so long ago that the idempotency records have expired. Applying such a
 * write now would overwrite a newer value.
 */
import type { Limits } from '../../../core/limits.js';

/** Time within which all requests buffered during a pause are assumed to have been read, in milliseconds. */
const catchUpMs = 1_000;
/**
 * Threshold above which a pause of this process counts as a stall, as a fraction of the retention time of
 * idempotency keys. It is small because client retries can use up most of the retention time.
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
   * Returns whether this process has just resumed from a long pause. It works even before the first `tick`
   * after the pause, because requests can be handled before that timer fires.
   */
  hasJustResumed(now: number): boolean {
    return now - this.tickedAt > this.thresholdMs || now - this.resumedAt < catchUpMs;
  }
}
