/**
 * Ticks a state machine at a fixed interval, and at a longer one while it reports that it is idle, because
 * each wakeup costs an idle process CPU time.
 */
import { msUntilNextAlignedTick } from './aligned-timer.js';

export interface TickRate {
  everyMs: number;
  /**
   * The tick interval while the state machine is idle, in milliseconds. These ticks occur at multiples of the
   * interval on the wall clock.
   */
  idleMs: number;
}

export class Ticker {
  private timer: NodeJS.Timeout | null = null;
  private isIdle = false;

  /** @param tick - Returns `busy` if the state machine has pending time-dependent work. */
  constructor(
    private readonly tick: () => 'busy' | 'idle',
    private readonly rate: TickRate,
  ) {}

  start(): void {
    this.wait(this.rate.everyMs);
  }

  /** Returns to the regular interval. Call it when an event gives the state machine time-dependent work. */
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

  private wait(pauseMs: number): void {
    this.timer = setTimeout(this.run, pauseMs);
  }

  private readonly run = (): void => {
    const { everyMs, idleMs } = this.rate;
    // Clear the flag first, so that a tick that calls `wake` does not schedule a second timer.
    this.isIdle = false;
    this.isIdle = this.tick() === 'idle';
    this.wait(this.isIdle ? msUntilNextAlignedTick(idleMs) : everyMs);
  };
}
