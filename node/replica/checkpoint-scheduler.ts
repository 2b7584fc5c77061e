/**
 * Schedules checkpoints, which sync the key-value table to disk. Log entries can be removed from the
 * replication log only after a checkpoint has made their changes durable in the table. A checkpoint runs
 * every few seconds, provided that entries were applied since the previous one.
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
   * Starts a checkpoint (a sync of the key-value table to disk) if one is due. Call it periodically.
   *
   * @param isFinishing - True while the worker is still releasing applied log entries from memory. The
   *   checkpoint is postponed until that is done, so that it covers those entries too. Otherwise they would
   *   have to wait until a later write triggers another checkpoint.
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
