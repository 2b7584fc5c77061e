/** Tests scheduled backups of a single-host cluster. */
import { expect, it } from '@jest/globals';
import type { BackupSummary } from '../../../core/backup/backup-message.js';
import type { BackupPhase, BackupProgress } from '../../../core/backup/backup-machine.js';
import { parseRetentionCounts, type RetentionCounts } from '../../../core/backup/retention.js';
import { BackupScheduler } from '../../../operator/backup/backup-scheduler.js';
import { BackupStats } from '../../../operator/metrics/backup-stats.js';
import { ManualTimers } from '../../support/manual-timers.js';

const startMs = Date.UTC(2026, 0, 1, 3, 0);
const minuteMs = 60_000;
const madeAt = (startedAtMs: number) => ({ outcome: 'good', startedAtMs }) as BackupSummary;

it('the backup scheduler starts backups on schedule, and deletes old backups only after a new one succeeds', () => {
  const timers = new ManualTimers(startMs);
  const startedAt: number[] = [];
  const listings: (RetentionCounts | null)[] = [];
  let phase: BackupPhase = 'Running';
  const backups = {
    isIdle: true,
    start() {
      startedAt.push(Math.floor(timers.now() / minuteMs));
      phase = 'Running';
      return { id: String(startedAt.length) };
    },
    progress: () => ({ phase, endedAtMs: phase === 'Running' ? 0 : 1 }) as BackupProgress,
    list(_target: unknown, keep: RetentionCounts | null, done: (listing: never) => void) {
      listings.push(keep);
      const before = [madeAt(startMs - 43 * minuteMs)];
      done({ type: 'listed', run: '', reason: '', backups: before, expired: [] } as never);
    },
  };
  const measured = new BackupStats();
  const keep = parseRetentionCounts('last=2');
  const schedule = { target: { folder: '/x' }, cron: '17 * * * *', keep };
  new BackupScheduler(schedule, backups, timers, measured).start();
  timers.advance(16 * minuteMs);
  expect(startedAt).toEqual([]);
  expect(listings).toEqual([null]);
  timers.advance(2 * minuteMs);
  expect(startedAt).toEqual([17]);
  phase = 'Failed';
  timers.advance(minuteMs);
  expect(listings).toEqual([null, null]);
  timers.advance(60 * minuteMs);
  expect(startedAt).toEqual([17, 77]);
  expect(measured.lateMs(timers.wall())).toBeGreaterThan(0);
  phase = 'Completed';
  timers.advance(minuteMs);
  expect(listings).toEqual([null, null, keep]);
  measured.recordBackup({ phase, markMs: timers.wall(), bytes: 1 } as BackupProgress);
  expect(measured.lateMs(timers.wall() + minuteMs)).toBe(0);
});

it.each([
  ['the last scheduled backup was missed', [madeAt(startMs - 2 * 86_400_000)], 1],
  ['there is no backup yet', [], 1],
  ['the latest backup is up to date', [madeAt(startMs - 3_600_000)], 0],
])(
  'the backup scheduler starts a catch-up backup at startup only if needed: %s',
  (_title, backups, expected) => {
    const timers = new ManualTimers(startMs);
    let started = 0;
    const created = {
      isIdle: true,
      start: () => ({ id: String((started += 1)) }),
      progress: () => ({ phase: 'Completed', endedAtMs: 1 }) as BackupProgress,
      list: (_target: unknown, _keep: RetentionCounts | null, done: (listing: never) => void) =>
        done({ type: 'listed', run: '', reason: '', backups, expired: [] } as never),
    };
    const schedule = { target: { folder: '/x' }, cron: '0 2 * * *', keep: parseRetentionCounts('last=2') };
    new BackupScheduler(schedule, created, timers, new BackupStats()).start();
    timers.advance(10 * minuteMs);
    expect(started).toBe(expected);
  },
);

it.each([
  ['a listing is still in progress when the backup completes', [20 * minuteMs, 0], ['', ''], 1],
  ['the first attempt fails', [0, 0, 0], ['', 'AccessDenied', ''], 2],
])(
  'the backup scheduler applies retention after a successful backup when %s',
  (_title, delaysMs, failures, attempts) => {
    const timers = new ManualTimers(startMs);
    const listings: (RetentionCounts | null)[] = [];
    const backups = {
      isIdle: true,
      start: () => ({ id: '1' }),
      progress: () => ({ phase: 'Completed', endedAtMs: 1 }) as BackupProgress,
      list(_target: unknown, keep: RetentionCounts | null, done: (listing: never) => void) {
        const index = listings.push(keep) - 1;
        const listing = {
          reason: failures[index] ?? '',
          backups: [madeAt(timers.wall() + (delaysMs[index] ?? 0))],
        };
        timers.after(delaysMs[index] ?? 0, () => done(listing as never));
      },
    };
    const keep = parseRetentionCounts('last=2');
    const schedule = { target: { folder: '/x' }, cron: '17 * * * *', keep };
    new BackupScheduler(schedule, backups, timers, new BackupStats()).start();
    timers.advance(30 * minuteMs);
    expect(listings).toEqual([null, ...Array<RetentionCounts>(attempts).fill(keep)]);
  },
);
