/**
 * Starts the full backups that point-in-time recovery needs. Recovery replays the archived replication log on
 * top of a full backup, so a suitable one must always exist. This module also reports the time range that can
 * be recovered. If log archiving keeps failing, it takes additional full backups to protect recent writes.
 */
import type { BackupSummary } from '../../core/backup/backup-message.js';
import type { LogArchiveCoordinator } from '../../core/backup/log-archive-coordinator.js';
import type { LogArchiveReportOf } from '../../core/backup/log-archive-message.js';
import type { TargetSpec } from '../../core/backup/target-spec.js';
import type { LogArchiveStats } from '../metrics/log-archive-stats.js';
import type { BackupRunner, BackupRunnerOptions } from './backup-runner.js';

export interface BaseBackupSchedulerOptions extends Pick<BackupRunnerOptions, 'clock' | 'log'> {
  stats: LogArchiveStats;
  backups: Pick<BackupRunner, 'start' | 'list' | 'current'>;
}

const listIntervalMs = 3_600_000;
const listRetryMs = 30_000;
/**
 * Minimum delay between automatic full backups for point-in-time recovery, in milliseconds. The archived log
 * cannot be replayed across a gap, so each gap requires a new full backup. If gaps recur, the delay doubles
 * up to `backoffMaxMs`, so that backups do not run continuously.
 */
const backoffMinMs = 30_000;
const backoffMaxMs = 1_800_000;
const deadlineMs = 6 * 3_600_000;
/**
 * Time for which the log archive must fail to create restore points before a full backup is taken instead.
 * The interval between further such backups doubles each time, which limits load and storage use.
 */
const outageBackupFirstMs = 300_000;
const outageBackupMaxMs = 86_400_000;

/**
 * Periodically lists the stored backups, and starts a full backup if there is none on which the archived log
 * can be replayed.
 */
export class BaseBackupScheduler {
  private nextListAt = -Infinity;
  /**
   * The value that `archive.sinceMs` had when the backups were last listed. `sinceMs` is the time since which
   * the archived log has no gaps. If it changes, the backups are listed again, because only a backup taken
   * after that time is usable for point-in-time recovery.
   */
  private listedSinceMs = 0;
  private isListing = false;
  private isStopped = false;
  private backupAllowedAt = -Infinity;
  private backoffMs = backoffMinMs;
  /**
   * ID of a base backup (a full backup on which the archived log is replayed) that must be replaced by a new
   * one, for example because the encryption keys changed; null if there is none.
   */
  private obsoleteId: string | null = null;
  private outage: { backupAt: number; intervalMs: number; hasBackup: boolean } | null = null;

  constructor(
    private readonly archive: LogArchiveCoordinator,
    private readonly target: TargetSpec,
    private readonly options: BaseBackupSchedulerOptions,
  ) {}

  /**
   * Lists the stored backups or starts a full backup, if either is due.
   *
   * @param keepMs - How far back point-in-time recovery must be possible, in milliseconds.
   */
  tick(now: number, keepMs: number): void {
    const { backups, stats } = this.options;
    const { sinceMs, latestRestorePointMs: latestCutMs } = this.archive;
    if (sinceMs === 0 || stats.fromMs < sinceMs) stats.fromMs = 0;
    if (stats.fromMs > 0) stats.latestPointMs = Math.max(stats.latestPointMs, latestCutMs);
    // The backup in progress will be the latest base, so the target is listed when it completes.
    if (backups.current !== null) this.nextListAt = now;
    if (backups.current !== null || this.isListing) return;
    if (this.coverOutage(now)) return;
    if (sinceMs !== 0 && (now >= this.nextListAt || sinceMs !== this.listedSinceMs)) this.list(now, keepMs);
  }

  /** Whether a full backup is known on which the log can be replayed up to the latest restore point. */
  get hasBase(): boolean {
    const { sinceMs, baseId } = this.archive;
    return sinceMs > 0 && this.options.stats.fromMs >= sinceMs && baseId !== this.obsoleteId;
  }

  stop(): void {
    this.isStopped = true;
  }

  /**
   * Handles the discovery that files are missing from the backup target. Reports that no point-in-time
   * recovery is possible for now, and schedules a new listing of the backups to find out which ones remain.
   */
  handleFileLoss(): void {
    const { stats } = this.options;
    stats.fromMs = 0;
    stats.latestPointMs = 0;
    this.archive.baseId = '';
    this.nextListAt = -Infinity;
    this.backupAllowedAt = -Infinity;
  }

  handleUnusableBase({ id, problem }: LogArchiveReportOf<'unusableBase'>): void {
    if (id !== this.archive.baseId) return;
    if (problem === 'missing') return this.handleFileLoss();
    if (id !== this.obsoleteId) this.supersede('the encryption recipients have changed');
  }

  private supersede(reason: string): void {
    this.options.log('a new base backup is needed', { reason });
    this.obsoleteId = this.archive.baseId;
    this.nextListAt = -Infinity;
  }

  /**
   * Starts a fallback full backup if log archiving has been failing for long enough, and returns whether it
   * started one. Archiving typically fails because one partition has no primary. The backup is then only
   * partial, but it protects the recent writes of all other partitions.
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
    if (now < outage.backupAt || !this.startBackup('no restore point can be created')) return false;
    outage.hasBackup = true;
    outage.intervalMs = Math.min(2 * outage.intervalMs, outageBackupMaxMs);
    outage.backupAt = now + outage.intervalMs;
    return true;
  }

  private list(now: number, keepMs: number): void {
    const { backups, clock } = this.options;
    const { sinceMs } = this.archive;
    this.isListing = true;
    this.nextListAt = now + listIntervalMs;
    this.listedSinceMs = sinceMs;
    backups.list(this.target, null, ({ reason, backups: found }) => {
      this.isListing = false;
      if (this.isStopped || sinceMs !== this.archive.sinceMs) return;
      if (reason === '') this.handleListing(found, keepMs);
      else this.nextListAt = clock.now() + listRetryMs;
    });
  }

  private handleListing(found: readonly BackupSummary[], keepMs: number): void {
    const { stats, clock } = this.options;
    const { sinceMs, latestRestorePointMs: latestCutMs } = this.archive;
    const successful = found.flatMap(({ id, outcome, markMs }) =>
      outcome === 'good' ? [{ id, atMs: markMs ?? 0 }] : [],
    );
    successful.sort((a, b) => a.atMs - b.atMs);
    const bases = successful.filter(({ atMs }) => atMs >= sinceMs);
    const [oldest] = bases;
    // Retention may have deleted the log that follows an older base.
    stats.fromMs = oldest === undefined ? 0 : Math.max(oldest.atMs, latestCutMs - keepMs);
    const latestMs = successful.at(-1)?.atMs;
    const logMs = oldest === undefined ? stats.latestPointMs : latestCutMs;
    stats.latestPointMs = latestMs === undefined ? 0 : Math.max(latestMs, logMs);
    this.archive.baseId = bases.at(-1)?.id ?? '';
    if (oldest !== undefined && this.archive.baseId !== this.obsoleteId) return;
    const now = clock.now();
    this.nextListAt = Math.max(now + listRetryMs, this.backupAllowedAt);
    if (now < this.backupAllowedAt || !this.startBackup('the log archive needs a base backup')) return;
    const isRepeated = now - this.backupAllowedAt < backoffMaxMs;
    this.backoffMs = isRepeated ? Math.min(2 * this.backoffMs, backoffMaxMs) : backoffMinMs;
    this.backupAllowedAt = now + this.backoffMs;
  }

  private startBackup(reason: string): boolean {
    const { backups, log } = this.options;
    const started = backups.start({ target: this.target, timeoutMs: deadlineMs, keepUntilMs: 0 });
    if ('id' in started) log('automatic backup started', { id: started.id, reason });
    return 'id' in started;
  }
}
