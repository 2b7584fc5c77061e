/** Schedules the reloads that follow watch events, at a rate that limits the load on the cluster. */

const minDelayMs = 250;
/**
 * The data browser waits this many times the duration of the last load before it reloads. It therefore spends
 * at most about 10% of the time loading.
 */
const delayFactor = 10;

export class RefreshTimer {
  /** How long the last load took, in milliseconds. */
  loadMs = 0;
  private timer = 0;

  /** Calls `refresh` after the delay, unless a refresh is already scheduled. */
  schedule(refresh: () => Promise<void>): void {
    const run = () => {
      this.timer = 0;
      void refresh();
    };
    this.timer ||= window.setTimeout(run, Math.max(minDelayMs, this.loadMs * delayFactor));
  }

  cancel(): void {
    clearTimeout(this.timer);
    this.timer = 0;
  }
}
