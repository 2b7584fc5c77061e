/**
 * Schedules table checkpoints, which allow the log to be compacted. One runs every few seconds if entries
 * were applied since the last.
 */
import type { AppliedPosition, Clock, KeyValueTable } from '../ports.js';

const intervalMs = 2_000;

export class CheckpointScheduler {
  private notBefore = 0;
  private running = false;
  /** True if entries were applied since the last checkpoint started. */
  private isNeeded = false;

  constructor(
    private readonly table: KeyValueTable,
    private readonly clock: Clock,
    private readonly done: (positions: AppliedPosition[]) => void,
  ) {}

  get isIdle(): boolean {
    return !this.running && !this.isNeeded;
  }

  applied(): void {
    this.isNeeded = true;
  }

  /**
   * Starts a table checkpoint if one is due. Called on every tick.
   *
   * @param isFinishing - True while the worker is still releasing applied log entries from memory. This
   *   postpones the checkpoint. An earlier checkpoint would miss the remaining entries, and nothing would
   *   trigger another one.
   */
  tick(isFinishing: boolean, isDiskFull: boolean): void {
    // On a full disk, a checkpoint may only return the previous positions. Keep trying, because compacting
    // the log frees space.
    const isNeeded = (this.isNeeded || isDiskFull) && !isFinishing;
    if (this.running || !isNeeded || this.clock.now() < this.notBefore) return;
    this.running = true;
    this.isNeeded = false;
    this.table.checkpoint((positions) => {
      this.running = false;
      this.notBefore = this.clock.now() + intervalMs;
      this.done(positions);
    });
  }
}
