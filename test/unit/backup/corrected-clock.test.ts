/** Checks that scheduled backups continue after a clock that was far ahead is corrected. */
import { expect, it } from '@jest/globals';
import type { BackupProgress } from '../../../core/backup/backup-machine.js';
import { emptyRetentionCounts } from '../../../core/backup/retention.js';
import { BackupScheduler } from '../../../operator/backup/backup-scheduler.js';
import type { KvorumBackupSchedule } from '../../../operator/kubernetes/backups/backup-objects.js';
import { latestDueBackupTime } from '../../../operator/kubernetes/backups/plan-backups.js';
import { BackupStats } from '../../../operator/metrics/backup-stats.js';
import { ManualTimers } from '../../support/manual-timers.js';

const hourMs = 3_600_000;
const yearMs = 365 * 24 * hourMs;
const startMs = Date.UTC(2026, 0, 1, 3, 0);
const times = '17 3 * * *';

class SetClock extends ManualTimers {
  aheadMs = yearMs;

  override wall(): number {
    return super.wall() + this.aheadMs;
  }
}

it('the backup schedule of a single-host cluster continues after a clock correction', () => {
  const timers = new SetClock(startMs);
  let started = 0;
  const backups = {
    isIdle: true,
    start: () => ({ id: String((started += 1)) }),
    progress: () => ({ phase: 'Completed', endedAtMs: 1 }) as BackupProgress,
    list: () => undefined,
  };
  const schedule = { target: { folder: '/x' }, cron: times, keep: emptyRetentionCounts };
  new BackupScheduler(schedule, backups, timers, new BackupStats()).start();
  timers.aheadMs = 0;
  timers.advance(hourMs);
  expect(started).toBe(1);
});

it('a Kubernetes backup schedule continues after a clock correction, without duplicate backups', () => {
  const madeAt = (time: number) => ({ status: { lastScheduleTime: new Date(time).toISOString() } });
  const schedule = { cron: times, timeZone: null, suspended: false, createdAtMs: startMs - yearMs };
  const dueAt = startMs + 17 * 60_000;
  const due = (lastScheduleTime: number, wallMs: number) =>
    latestDueBackupTime(
      { ...schedule, ...madeAt(lastScheduleTime) } as unknown as KvorumBackupSchedule,
      wallMs,
    );
  expect(due(dueAt + yearMs, dueAt)).toBe(dueAt);
  expect(due(dueAt, dueAt - 1_000)).toBeNull();
  expect(due(dueAt, dueAt + 1_000)).toBeNull();
});
