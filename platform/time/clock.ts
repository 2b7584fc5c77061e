/**
 * The clock interface and its system implementation. Decision logic reads the time only through this
 * interface.
 */
import { performance } from 'node:perf_hooks';

export interface Clock {
  /** Returns the monotonic time in fractional milliseconds. */
  now(): number;
  /** Returns the wall-clock time in milliseconds since the Unix epoch. It can jump. */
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
