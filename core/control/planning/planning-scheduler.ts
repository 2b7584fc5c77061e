/**
 * Decides when the next planning pass is due: immediately after an event that may have left a partition
 * without a primary, on the next tick after a worker reports a change, and otherwise periodically.
 */

/**
 * Interval between runs of the controller's planner while the cluster is stable, as a multiple of the
 * heartbeat interval.
 */
const quietHeartbeats = 4;

export class PlanningScheduler {
  isUrgent = true;
  private isWanted = false;
  private plannedAt = -Infinity;
  /** Whether the cluster is stable, meaning that the planner is not waiting for any timeout to elapse. */
  isQuiet = false;

  constructor(private readonly heartbeatIntervalMs: number) {}

  planImmediately(): void {
    this.isUrgent = true;
  }

  planWithNextTick(): void {
    this.isWanted = true;
  }

  get isIdle(): boolean {
    return this.isQuiet && !this.isUrgent && !this.isWanted;
  }

  isDue(now: number): boolean {
    const everyMs = (this.isQuiet ? quietHeartbeats : 1) * this.heartbeatIntervalMs;
    return this.isUrgent || this.isWanted || now - this.plannedAt >= everyMs;
  }

  begin(now: number): void {
    this.isUrgent = false;
    this.isWanted = false;
    this.plannedAt = now;
  }
}
