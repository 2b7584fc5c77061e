/** Schedules the runs of a reconciliation loop, so that they never overlap and no change is missed. */
import type { Timers } from '../ports.js';

export class ReconcileScheduler {
  isStarted = false;
  private isRunning = false;
  /** The shortest delay that was passed to `wake` during the current run, in milliseconds. */
  private requestedMs = Infinity;
  private timer: { dueAt: number; cancel: () => void } | null = null;

  /** @param reconcile - Performs one run, and returns the delay until the next one, in milliseconds. */
  constructor(
    private readonly timers: Timers,
    private readonly reconcile: () => Promise<number>,
  ) {}

  start(delayMs = 0): void {
    this.isStarted = true;
    this.wake(delayMs);
  }

  /** Cancels the next run. A run that is in progress continues. */
  stop(): void {
    this.isStarted = false;
    this.timer?.cancel();
    this.timer = null;
  }

  /** Requests a run within `delayMs`. If a run is in progress, the delay starts when it ends. */
  wake(delayMs: number): void {
    const dueAt = this.timers.now() + delayMs;
    if (this.isRunning) this.requestedMs = Math.min(this.requestedMs, delayMs);
    else if (this.isStarted && dueAt < (this.timer?.dueAt ?? Infinity)) {
      this.timer?.cancel();
      this.timer = { dueAt, cancel: this.timers.after(delayMs, () => void this.run()) };
    }
  }

  /** Discards the requests made so far during the current run, so that they do not shorten a backoff. */
  discardRequests(): void {
    this.requestedMs = Infinity;
  }

  private async run(): Promise<void> {
    this.timer = null;
    this.isRunning = true;
    this.discardRequests();
    const delayMs = await this.reconcile();
    this.isRunning = false;
    this.wake(Math.min(delayMs, this.requestedMs));
  }
}
