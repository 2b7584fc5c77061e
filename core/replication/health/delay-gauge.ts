/** Measures waits in such a way that an operation that never completes is noticed. */
import type { Delay } from '../../protocol/model/degradation.js';

const windowSamples = 9;

/** The latest samples of a measurement, which are initially 0. */
export class SampleWindow {
  private readonly samples = new Array<number>(windowSamples).fill(0);

  add(sample: number): void {
    this.samples.shift();
    this.samples.push(sample);
  }

  summarize(): Delay {
    const sorted = this.samples.toSorted((a, b) => a - b);
    return { medianMs: sorted[(windowSamples - 1) / 2] ?? 0, maxMs: sorted.at(-1) ?? 0 };
  }
}

/**
 * Measures the time during which operations are pending and none completes. Unlike their latency, this does not
 * grow with the length of a queue.
 */
export class DelayGauge {
  private pending = 0;
  private longestMs = 0;
  private lastMs = 0;
  /** Monotonic time of the last completion, or of the start of the current wait if that is later. */
  since = -Infinity;

  get isWaiting(): boolean {
    return this.pending > 0;
  }

  begin(now: number): void {
    if (this.pending === 0) this.since = now;
    this.pending += 1;
  }

  end(now: number): void {
    this.pending -= 1;
    this.longestMs = Math.max(this.longestMs, now - this.since);
    // A group commit ends several operations at once, and only the first of them shows the wait.
    this.lastMs = this.longestMs;
    this.since = now;
  }

  /**
   * Returns the longest wait since the previous call, in milliseconds. An unfinished wait is expected to take at
   * least as long as the one before it.
   */
  take(now: number): number {
    const delayMs = Math.max(this.longestMs, this.isWaiting ? Math.max(this.lastMs, now - this.since) : 0);
    this.longestMs = 0;
    return delayMs;
  }
}
