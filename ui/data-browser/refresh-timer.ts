/** Schedules the reloads that follow watch events, at a rate that limits the load on the cluster. */

const minDelayMs = 250;
/** Refresh delay as a multiple of the last load time, which limits loading to about 10% of the time. */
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
