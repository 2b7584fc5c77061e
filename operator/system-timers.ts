/** Implements `Timers` with the system clocks and `setTimeout`. */
import type { Timers } from './ports.js';
import { SystemClock, systemTimers } from '../platform/time/clock.js';

export class SystemTimers extends SystemClock implements Timers {
  after(delayMs: number, run: () => void): () => void {
    return systemTimers.after(delayMs, run);
  }
}
