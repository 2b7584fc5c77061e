/**
 * Estimates the time remaining for a task from its recent rate of progress. There is no estimate before the
 * first progress or while the task is stalled.
 */

interface Sample {
  at: number;
  left: number;
}

/** Length of the window over which the rate is measured, in milliseconds. */
const windowMs = 30_000;
const settleMs = 1_500;
const samplesMax = 64;

export class ProgressEstimate {
  private samples: Sample[] = [];

  /**
   * Records that `left` units of work remain. Returns the estimated remaining time in milliseconds, or null
   * if there is no estimate. `now` must come from a monotonic clock.
   */
  remainingMs(now: number, left: number): number | null {
    const newest = this.samples.at(-1);
    // If the remaining work has grown, this is a new task whose rate is unknown.
    if (left === 0 || (newest !== undefined && left > newest.left)) this.samples = [];
    if (left === 0) return null;
    if (newest === undefined || now - newest.at >= windowMs / samplesMax || left !== newest.left) {
      this.samples.push({ at: now, left });
    }
    const overdue = this.samples.findIndex((sample) => now - sample.at <= windowMs);
    this.samples = this.samples.slice(Math.max(0, overdue)).slice(-samplesMax);
    const [first] = this.samples;
    if (first === undefined || now - first.at < settleMs || first.left <= left) return null;
    return Math.round((left * (now - first.at)) / (first.left - left));
  }
}
