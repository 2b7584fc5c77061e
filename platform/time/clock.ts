/**
 * The real clock. Everything that decides takes the time from a port; this is what the programs put behind
 * it.
 */
import { performance } from 'node:perf_hooks';

export interface Clock {
  /** Monotonic milliseconds, with a fraction. */
  now(): number;
  /** Milliseconds since 1970: may jump. */
  wall(): number;
}

export class SystemClock implements Clock {
  now(): number {
    return performance.now();
  }

  wall(): number {
    return Date.now();
  }
}

/** Timers based on `setTimeout`. */
export const systemTimers = {
  /** Calls `run` once after `delayMs`. Returns a function that cancels the call. */
  after(delayMs: number, run: () => void): () => void {
    const timer = setTimeout(run, delayMs);
    return () => clearTimeout(timer);
  },
};
