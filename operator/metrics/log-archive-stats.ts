/** The state of the log archive and the age of the latest restore point, for metrics and the status. */

/**
 * Grace period before replication log archiving is reported as lagging, in milliseconds. Archiving counts as
 * lagging when the latest restorable point in time is older than the recovery point objective (RPO) plus this
 * period.
 */
export const rpoGraceMs = 15_000;

export class LogArchiveStats {
  /**
   * The latest point in time up to which the replication log has been archived, in Unix milliseconds; 0 if
   * unknown. Restoring to this time also requires a full backup, on top of which the archived log is
   * replayed.
   */
  latestCutMs = 0;
  /**
   * The earliest time to which point-in-time recovery is possible; 0 if no full backup is known on which the
   * archived log can be replayed.
   */
  fromMs = 0;
  /** The latest time that can be restored, from the log archive or from a full backup; 0 if none is known. */
  latestPointMs = 0;
  /** The recovery point objective; 0 if this controller does not archive the log. */
  objectiveMs = 0;
  /** Why the last attempt to archive the log failed; '' if it succeeded. */
  problem = '';
  /** Bytes that the log archive has written to the backup target since this process started. */
  bytes = 0;
  /**
   * Number of gaps (ranges of missing entries) that have occurred in the archived replication log since this
   * process started.
   */
  gaps = 0;
  private activeSinceMs = 0;

  /**
   * Records that this controller is archiving the replication log, with the given recovery point objective.
   */
  recordActive(wallMs: number, objectiveMs: number): void {
    if (this.activeSinceMs === 0) this.activeSinceMs = wallMs;
    this.objectiveMs = objectiveMs;
  }

  /** Records that archiving is disabled, or that another controller has taken over. */
  reset(): void {
    this.activeSinceMs = 0;
    this.objectiveMs = 0;
    this.latestCutMs = 0;
    this.fromMs = 0;
    this.latestPointMs = 0;
    this.problem = '';
  }

  /** The current point-in-time recovery window; null if none is known. */
  get restorable(): { fromMs: number; toMs: number } | null {
    const { fromMs, latestCutMs: toMs } = this;
    return fromMs === 0 || toMs < fromMs ? null : { fromMs, toMs };
  }

  /**
   * Returns how far the latest restorable point in time lags behind `wallMs`, in milliseconds. Returns 0 if
   * replication log archiving is disabled.
   *
   * If no restorable point is known yet, the lag is measured from the start of archiving or from
   * `latestCutMs` (if set), whichever is earlier.
   */
  lagMs(wallMs: number): number {
    if (this.activeSinceMs === 0) return 0;
    const bound = Math.min(this.activeSinceMs, this.latestCutMs === 0 ? Infinity : this.latestCutMs);
    return Math.max(0, wallMs - (this.latestPointMs === 0 ? bound : this.latestPointMs));
  }

  missesObjective(wallMs: number): boolean {
    return this.lagMs(wallMs) > this.objectiveMs + rpoGraceMs;
  }
}
