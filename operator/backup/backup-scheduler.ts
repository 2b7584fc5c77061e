/**
 * Runs scheduled backups when Kvorum runs without Kubernetes, and applies the retention policy after each
 * successful one.
 *
 * The scheduler stores no state. It determines whether a backup is due from the backups that exist in the
 * backup target. If there are none, or if one was missed while the host was off, a backup starts immediately.
 */
import type { BackupProgress } from '../../core/backup/backup-machine.js';
import type { RetentionCounts } from '../../core/backup/retention.js';
import type { TargetSpec } from '../../core/backup/target-spec.js';
import type { BackupStats } from '../metrics/backup-stats.js';
import type { Timers } from '../ports.js';
import type { BackupRunner, BackupListing } from './backup-runner.js';
import { scheduleIntervalMs, nextScheduledTime } from './cron-schedule.js';

export interface BackupSchedule {
  target: TargetSpec;
  /** Cron expression, evaluated in UTC. */
  cron: string;
  keep: RetentionCounts;
}

const pollMs = 5_000;
/** Retry interval for listing the backup target, which may be temporarily unavailable. */
const listRetryMs = 10_000;

export class BackupScheduler {
  /** The latest list of backups in the backup target; null until the first listing completes. */
  stored: BackupListing | null = null;
  private dueAt: number | null;
  private runningId = '';
  private nextListAt = -Infinity;
  private isListing = false;
  private isCaughtUp = false;
  /** Whether the retention policy still has to be applied after the last successful backup. */
  private isRetentionDue = false;

  constructor(
    private readonly schedule: BackupSchedule,
    private readonly backups: Pick<BackupRunner, 'start' | 'progress' | 'list' | 'isIdle'>,
    private readonly timers: Timers,
    stats: BackupStats,
  ) {
    const wall = timers.wall();
    stats.schedules = [{ cron: schedule.cron, timeZone: null, createdAtMs: wall }];
    this.dueAt = nextScheduledTime(schedule.cron, null, wall);
  }

  start(): void {
    this.poll();
    this.timers.after(pollMs, () => this.start());
  }

  private poll(): void {
    const wall = this.timers.wall();
    if (this.runningId !== '') this.checkFinished(this.backups.progress(this.runningId));
    // If the clock was ahead and has been corrected, the due time computed earlier may be years away.
    const next = nextScheduledTime(this.schedule.cron, null, wall);
    if (next !== null && next < (this.dueAt ?? Infinity)) this.dueAt = next;
    if (this.dueAt !== null && wall >= this.dueAt && this.runningId === '') this.startBackup(wall);
    const isUnknown = this.stored?.reason !== '';
    if ((isUnknown || this.isRetentionDue) && this.timers.now() >= this.nextListAt) this.list();
  }

  private startBackup(wall: number): void {
    const { target, cron } = this.schedule;
    // Backups do not overlap, so this one must finish before the next is due.
    const timeoutMs = Math.min(scheduleIntervalMs(cron, null, wall), 86_400_000);
    const started = this.backups.start({ target, timeoutMs, keepUntilMs: 0 });
    // A rejected backup is retried at the next poll.
    if ('refused' in started) return;
    this.runningId = started.id;
    this.dueAt = nextScheduledTime(cron, null, wall);
  }

  private checkFinished(progress: BackupProgress | null): void {
    if (progress?.endedAtMs === 0) return;
    this.runningId = '';
    if (progress?.phase === 'Completed') this.isRetentionDue = true;
    this.list();
  }

  private list(): void {
    if (this.isListing) return;
    const keep = this.isRetentionDue ? this.schedule.keep : null;
    this.isRetentionDue = false;
    this.isListing = true;
    this.nextListAt = this.timers.now() + listRetryMs;
    this.backups.list(this.schedule.target, keep, (listing) => {
      this.isListing = false;
      this.stored = listing;
      if (listing.reason === '') this.catchUp(listing);
      else if (keep !== null) this.isRetentionDue = true;
    });
  }

  private catchUp({ backups }: BackupListing): void {
    if (this.isCaughtUp) return;
    this.isCaughtUp = true;
    const wall = this.timers.wall();
    const successful = backups.filter(
      ({ outcome, startedAtMs }) => outcome === 'good' && startedAtMs <= wall,
    );
    const latestMs = Math.max(0, ...successful.map(({ startedAtMs }) => startedAtMs));
    const missed = nextScheduledTime(this.schedule.cron, null, latestMs);
    if (missed !== null && missed <= wall && this.runningId === '') this.dueAt = missed;
  }
}
