/**
 * A timer that periodically calls a state machine's `tick` function. While the state machine reports that it
 * is idle, the timer uses a longer interval to save CPU time.
 */
import { msUntilNextAlignedTick } from './aligned-timer.js';

export interface TickRate {
  everyMs: number;
  /**
   * Interval between `tick` calls while the state machine is idle, in milliseconds. These calls are aligned
   * to the wall clock: with 1000, for example, they occur on each full second.
   */
  idleMs: number;
}

export class Ticker {
  private timer: NodeJS.Timeout | null = null;
  private isIdle = false;
  private dueAt = 0;
  private lagMs = 0;

  /**
   * Creates a ticker, which does not run until `start` is called.
   *
   * @param tick - The periodic callback. It returns `busy` to be called again after the regular interval, or
   *   `idle` to be called after the longer idle interval.
   */
  constructor(
    private readonly tick: () => 'busy' | 'idle',
    private readonly rate: TickRate,
  ) {}

  start(): void {
    this.wait(this.rate.everyMs);
  }

  /**
   * Switches the ticker from the long idle interval back to the regular interval. Call it when the state
   * machine gets new work that depends on timely ticks, such as a timeout.
   */
  wake(): void {
    if (!this.isIdle) return;
    this.stop();
    this.start();
  }

  stop(): void {
    this.isIdle = false;
    if (this.timer !== null) clearTimeout(this.timer);
    this.timer = null;
  }

  /** Returns the longest time by which a tick was late since the previous call, in milliseconds. */
  takeLagMs(): number {
    const { lagMs } = this;
    this.lagMs = 0;
    return lagMs;
  }

  private wait(pauseMs: number): void {
    this.dueAt = performance.now() + pauseMs;
    this.timer = setTimeout(this.run, pauseMs);
  }

  private readonly run = (): void => {
    const { everyMs, idleMs } = this.rate;
    this.lagMs = Math.max(this.lagMs, performance.now() - this.dueAt);
    // Clear the flag first, so that a tick that calls `wake` does not schedule a second timer.
    this.isIdle = false;
    this.isIdle = this.tick() === 'idle';
    this.wait(this.isIdle ? msUntilNextAlignedTick(idleMs) : everyMs);
  };
}
