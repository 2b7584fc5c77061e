/** Tracks the results of backups and whether the next one is overdue, for metrics and the status. */
import type { BackupProgress } from '../../core/backup/backup-machine.js';
import type { BackupSummary } from '../../core/backup/backup-message.js';
import { scheduleIntervalMs } from '../backup/cron-schedule.js';

/** A backup schedule that is valid and not suspended. A null `timeZone` means UTC. */
interface ActiveSchedule {
  cron: string;
  timeZone: string | null;
  createdAtMs: number;
}

/** A failed or partial backup, and the location of the target to which it was written. */
export type BackupFailure = Pick<BackupProgress, 'phase' | 'reason' | 'startedAtMs'> & { target: string };

/**
 * A backup is reported as overdue when the last successful one is older than the schedule's interval times
 * this factor. The extra 10% gives the next backup time to finish.
 */
const overdueFactor = 1.1;
const testGraceMs = 86_400_000;

export class BackupStats {
  /** Whether a backup target (a directory, volume or bucket) is configured. */
  hasTarget = false;
  /** Whether the backups in the backup target have been listed. */
  isKnown = false;
  /** Why the backups in the backup target cannot be listed; '' if they can. */
  listError = '';
  /** Number of finished backups since this process started, by result. */
  readonly ended = { success: 0, partial: 0, failed: 0 };
  /** Error message of the last backup that this process ran to the configured target; '' if it succeeded. */
  private ownFailure = '';
  /** The failures that KvorumBackup objects record, latest first. Unlike `ownFailure`, they survive a restart. */
  recordedFailures: readonly BackupFailure[] = [];
  /**
   * Whether backups have disappeared: the backup target used to contain a successful backup and now has none.
   */
  areLost = false;
  private target = '';
  private lastSuccessEndedAtMs = 0;
  /**
   * The point in time that the latest successful backup restores to, in Unix milliseconds; 0 if none is
   * known.
   */
  lastSuccessAtMs = 0;
  /** Size of the latest successful backup. */
  lastSuccessBytes = 0;
  /** The schedules that determine when a backup is overdue. */
  schedules: readonly ActiveSchedule[] = [];

  /**
   * The schedule of test restores, which check periodically that a backup can be restored. `everyMs` is the
   * interval between tests (0 if they are disabled), `sinceMs` is the time at which the current interval
   * started, and `lastMs` is the time of the last successful test (0 if none is known).
   */
  testSchedule = { everyMs: 0, sinceMs: 0, lastMs: 0 };

  /** Error message of the last backup to the configured target if it failed or was partial. Empty if it succeeded. */
  get failure(): string {
    if (this.ownFailure !== '' || !this.isKnown) return this.ownFailure;
    const latest = this.recordedFailures.find(({ target }) => target === this.target);
    return latest !== undefined && latest.startedAtMs > this.lastSuccessAtMs ? describeFailure(latest) : '';
  }

  /**
   * Returns the milliseconds by which the next successful test restore is overdue, after a grace period of
   * one day. Returns 0 if it is not overdue.
   */
  testLateMs(wallMs: number): number {
    const { everyMs, sinceMs } = this.testSchedule;
    return everyMs === 0 ? 0 : Math.max(0, wallMs - sinceMs - everyMs - testGraceMs);
  }

  /** Sets the current backup target. If it has changed, discards the statistics of the previous one. */
  useTarget(target: string): void {
    if (target === this.target) return;
    this.target = target;
    this.isKnown = false;
    this.areLost = false;
    this.listError = '';
    this.ownFailure = '';
    this.setLastSuccess(0, 0);
  }

  /**
   * Records the result of a finished backup.
   *
   * @param affectsHealth - Whether the backup was written to the configured backup target. Other backups are
   *   only counted, and do not change the reported backup health.
   */
  recordBackup({ phase, reason, markMs, bytes, endedAtMs }: BackupProgress, affectsHealth = true): void {
    if (phase === 'Completed') this.ended.success += 1;
    else if (phase === 'Partial') this.ended.partial += 1;
    else this.ended.failed += 1;
    if (!affectsHealth) return;
    this.ownFailure = phase === 'Completed' ? '' : describeFailure({ phase, reason });
    if (phase !== 'Completed') return;
    this.lastSuccessEndedAtMs = endedAtMs;
    this.areLost = false;
    this.setLastSuccess(markMs ?? 0, bytes);
  }

  /**
   * Replaces the known backups with those found by listing the backup target.
   *
   * @param startedAtMs - When the listing started. A backup that completed later may be missing from it.
   */
  recordListing(backups: readonly BackupSummary[], startedAtMs = Infinity): void {
    this.isKnown = true;
    this.listError = '';
    if (startedAtMs < this.lastSuccessEndedAtMs) return;
    const successful = backups.filter(({ outcome }) => outcome === 'good');
    const [latest] = successful.sort((a, b) => (b.markMs ?? 0) - (a.markMs ?? 0));
    this.areLost = latest === undefined && (this.areLost || this.lastSuccessAtMs > 0);
    this.setLastSuccess(latest?.markMs ?? 0, latest?.bytes ?? 0);
  }

  private setLastSuccess(markMs: number, bytes: number): void {
    this.lastSuccessAtMs = markMs;
    this.lastSuccessBytes = bytes;
  }

  /** Returns the time by which the next successful backup is expected, or null without a schedule. */
  dueMs(): number | null {
    const deadlines = this.schedules.map(({ cron, timeZone, createdAtMs }) => {
      const lastMs = Math.max(this.lastSuccessAtMs, createdAtMs);
      return lastMs + overdueFactor * scheduleIntervalMs(cron, timeZone, lastMs);
    });
    const earliest = Math.min(...deadlines);
    return Number.isFinite(earliest) ? earliest : null;
  }

  /** Returns how long the next successful backup is overdue, or 0 if it is not. */
  lateMs(wallMs: number): number {
    return Math.max(0, wallMs - (this.dueMs() ?? wallMs));
  }
}

function describeFailure({ phase, reason }: Pick<BackupProgress, 'phase' | 'reason'>): string {
  const cause = reason || 'No reason was reported.';
  return phase === 'Partial' ? `The backup is partial (${cause}).` : cause;
}
