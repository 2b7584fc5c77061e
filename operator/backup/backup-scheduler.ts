/**
 * Scheduled backups for a local cluster. Starts each backup when it is due, and applies the retention policy
 * after a successful one. The list of backups is read from the target and not persisted locally. As a result,
 * a backup missed while the host was off runs at startup, and the very first backup runs immediately.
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
  times: string;
  keep: RetentionCounts;
}

const lookMs = 5_000;
/** Retry interval for listing the target, which may be temporarily unavailable. */
const surveyAgainMs = 10_000;

export class BackupScheduler {
  /** The latest listing of the target; null until the first one completes. */
  stored: BackupListing | null = null;
  private dueAt: number | null;
  private begun = '';
  private surveyAt = -Infinity;
  private isLooking = false;
  private isCaughtUp = false;
  /** Set after a successful backup, until a listing has applied the retention policy. */
  private isRetentionDue = false;

  constructor(
    private readonly schedule: BackupSchedule,
    private readonly backups: Pick<BackupRunner, 'begin' | 'progress' | 'survey' | 'isIdle'>,
    private readonly timers: Timers,
    measured: BackupStats,
  ) {
    const wall = timers.wall();
    measured.scheduled(scheduleIntervalMs(schedule.times, null, wall), wall);
    this.dueAt = nextScheduledTime(schedule.times, null, wall);
  }

  start(): void {
    this.look();
    this.timers.after(lookMs, () => this.start());
  }

  private look(): void {
    const wall = this.timers.wall();
    if (this.begun !== '') this.ended(this.backups.progress(this.begun));
    // If the clock was ahead and has been corrected, the due time computed earlier may be years away.
    const next = nextScheduledTime(this.schedule.times, null, wall);
    if (next !== null && next < (this.dueAt ?? Infinity)) this.dueAt = next;
    if (this.dueAt !== null && wall >= this.dueAt && this.begun === '') this.begin(wall);
    const isUnknown = this.stored?.reason !== '';
    if ((isUnknown || this.isRetentionDue) && this.timers.now() >= this.surveyAt) this.survey();
  }

  private begin(wall: number): void {
    const { target, times } = this.schedule;
    // Backups do not overlap, so this one must finish before the next is due.
    const withinMs = Math.min(scheduleIntervalMs(times, null, wall), 86_400_000);
    const begun = this.backups.begin({ target, withinMs, keepUntilMs: 0 });
    // A rejected backup is retried at the next poll.
    if ('refused' in begun) return;
    this.begun = begun.id;
    this.dueAt = nextScheduledTime(times, null, wall);
  }

  private ended(progress: BackupProgress | null): void {
    if (progress?.endedAtMs === 0) return;
    this.begun = '';
    if (progress?.phase === 'Completed') this.isRetentionDue = true;
    this.survey();
  }

  private survey(): void {
    if (this.isLooking) return;
    const keep = this.isRetentionDue ? this.schedule.keep : null;
    this.isRetentionDue = false;
    this.isLooking = true;
    this.surveyAt = this.timers.now() + surveyAgainMs;
    this.backups.survey(this.schedule.target, keep, (survey) => {
      this.isLooking = false;
      this.stored = survey;
      if (survey.reason === '') this.catchUp(survey);
      else if (keep !== null) this.isRetentionDue = true;
    });
  }

  private catchUp({ backups }: BackupListing): void {
    if (this.isCaughtUp) return;
    this.isCaughtUp = true;
    const wall = this.timers.wall();
    const good = backups.filter(({ outcome, begunAtMs }) => outcome === 'good' && begunAtMs <= wall);
    const newest = Math.max(0, ...good.map(({ begunAtMs }) => begunAtMs));
    const missed = nextScheduledTime(this.schedule.times, null, newest);
    if (missed !== null && missed <= wall && this.begun === '') this.dueAt = missed;
  }
}
