/**
 * Ensures that the log archive has a base backup, without which it restores nothing, and reports the
 * resulting recovery window. Also takes backups while no restore point can be created.
 */
import type { BackupSummary } from '../../core/backup/backup-message.js';
import type { LogArchive } from '../../core/backup/log-archive.js';
import type { LogArchiveReportOf } from '../../core/backup/log-archive-message.js';
import type { TargetSpec } from '../../core/backup/target-spec.js';
import type { LogArchiveStats } from '../metrics/log-archive-stats.js';
import type { Clock } from '../ports.js';
import type { BackupRunner } from './backup-runner.js';

export interface BaseBackupSchedulerOptions {
  clock: Clock;
  measured: LogArchiveStats;
  backups: Pick<BackupRunner, 'begin' | 'survey' | 'current'>;
  note: (message: string, fields: Record<string, string | number>) => void;
}

const surveyEveryMs = 3_600_000;
const surveyAgainMs = 30_000;
/** Bounds of the backoff between base backups, which keeps repeated gaps from causing continuous backups. */
const backoffMinMs = 30_000;
const backoffMaxMs = 1_800_000;
const deadlineMs = 6 * 3_600_000;
/**
 * Delay before the first backup during an outage. The interval then doubles, which limits load and storage.
 */
const outageBackupFirstMs = 300_000;
const outageBackupMaxMs = 86_400_000;

/** Periodically lists the target's backups and starts a base backup when the log archive needs one. */
export class BaseBackupScheduler {
  private surveyAt = -Infinity;
  /** The start of the log range for which the target was last listed. */
  private surveyedSinceMs = 0;
  private isSurveying = false;
  private isStopped = false;
  private backupAllowedAt = -Infinity;
  private backoffMs = backoffMinMs;
  /** The ID of a base backup that must be superseded, although it exists. */
  private obsoleteId: string | null = null;
  private outage: { backupAt: number; intervalMs: number; hasBackup: boolean } | null = null;

  constructor(
    private readonly archive: LogArchive,
    private readonly target: TargetSpec,
    private readonly options: BaseBackupSchedulerOptions,
  ) {}

  /**
   * Starts a listing or a backup if one is due.
   *
   * @param keepMs - The length of the recovery window.
   */
  tick(now: number, keepMs: number): void {
    const { backups, measured } = this.options;
    const { sinceMs, markedMs } = this.archive;
    if (sinceMs === 0 || measured.fromMs < sinceMs) measured.fromMs = 0;
    if (measured.fromMs > 0) measured.latestPointMs = Math.max(measured.latestPointMs, markedMs);
    // The backup in progress will be the latest base, so the target is listed when it completes.
    if (backups.current !== null) this.surveyAt = now;
    if (backups.current !== null || this.isSurveying) return;
    if (this.coverOutage(now)) return;
    if (sinceMs !== 0 && (now >= this.surveyAt || sinceMs !== this.surveyedSinceMs)) this.survey(now, keepMs);
  }

  stop(): void {
    this.isStopped = true;
  }

  /** Handles the loss of files in the target: nothing is considered restorable until it is listed again. */
  filesLost(): void {
    const { measured } = this.options;
    measured.fromMs = 0;
    measured.latestPointMs = 0;
    this.archive.baseId = '';
    this.surveyAt = -Infinity;
    this.backupAllowedAt = -Infinity;
  }

  unusable({ id, problem }: LogArchiveReportOf<'unusableBase'>): void {
    if (id !== this.archive.baseId) return;
    if (problem === 'missing') return this.filesLost();
    if (id !== this.obsoleteId) this.supersede('the encryption recipients have changed');
  }

  private supersede(reason: string): void {
    this.options.note('a new base backup is needed', { reason });
    this.obsoleteId = this.archive.baseId;
    this.surveyAt = -Infinity;
  }

  /**
   * Takes backups while no consistent cut is possible, typically because a partition has no primary. They are
   * reported as partial, and preserve the recent writes of the other partitions. Returns whether one started.
   */
  private coverOutage(now: number): boolean {
    const { refusedSince } = this.archive;
    if (refusedSince === null) {
      if (this.outage?.hasBackup === true) this.supersede('restore points are possible again');
      this.outage = null;
      return false;
    }
    const intervalMs = outageBackupFirstMs;
    const outage = (this.outage ??= { backupAt: refusedSince + intervalMs, intervalMs, hasBackup: false });
    if (now < outage.backupAt || !this.begin('no restore point can be created')) return false;
    outage.hasBackup = true;
    outage.intervalMs = Math.min(2 * outage.intervalMs, outageBackupMaxMs);
    outage.backupAt = now + outage.intervalMs;
    return true;
  }

  private survey(now: number, keepMs: number): void {
    const { backups, clock } = this.options;
    const { sinceMs } = this.archive;
    this.isSurveying = true;
    this.surveyAt = now + surveyEveryMs;
    this.surveyedSinceMs = sinceMs;
    backups.survey(this.target, null, ({ reason, backups: found }) => {
      this.isSurveying = false;
      if (this.isStopped || sinceMs !== this.archive.sinceMs) return;
      if (reason === '') this.surveyed(found, keepMs);
      else this.surveyAt = clock.now() + surveyAgainMs;
    });
  }

  private surveyed(found: readonly BackupSummary[], keepMs: number): void {
    const { measured, clock } = this.options;
    const { sinceMs, markedMs } = this.archive;
    const good = found.flatMap(({ id, outcome, markMs }) =>
      outcome === 'good' ? [{ id, atMs: markMs ?? 0 }] : [],
    );
    good.sort((a, b) => a.atMs - b.atMs);
    const bases = good.filter(({ atMs }) => atMs >= sinceMs);
    const [oldest] = bases;
    // Retention may have deleted the log that follows an older base.
    measured.fromMs = oldest === undefined ? 0 : Math.max(oldest.atMs, markedMs - keepMs);
    const newestMs = good.at(-1)?.atMs;
    const logMs = oldest === undefined ? measured.latestPointMs : markedMs;
    measured.latestPointMs = newestMs === undefined ? 0 : Math.max(newestMs, logMs);
    this.archive.baseId = bases.at(-1)?.id ?? '';
    if (oldest !== undefined && this.archive.baseId !== this.obsoleteId) return;
    const now = clock.now();
    this.surveyAt = Math.max(now + surveyAgainMs, this.backupAllowedAt);
    if (now < this.backupAllowedAt || !this.begin('the log archive needs a base backup')) return;
    const isRepeated = now - this.backupAllowedAt < backoffMaxMs;
    this.backoffMs = isRepeated ? Math.min(2 * this.backoffMs, backoffMaxMs) : backoffMinMs;
    this.backupAllowedAt = now + this.backoffMs;
  }

  private begin(reason: string): boolean {
    const { backups, note } = this.options;
    const begun = backups.begin({ target: this.target, withinMs: deadlineMs, keepUntilMs: 0 });
    if ('id' in begun) note('automatic backup started', { id: begun.id, reason });
    return 'id' in begun;
  }
}
