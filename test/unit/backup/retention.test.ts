import { afterEach, describe, expect, it } from '@jest/globals';
import {
  retentionPeriodIndex,
  isBackupDeletionDue,
  deletionGracePeriodMs,
  emptyRetentionCounts,
  logRetentionCutoffMs,
  parseRetentionCounts,
  planLogDeletion,
  planRetention,
  type RetentionCounts,
  type RetentionCandidate,
} from '../../../core/backup/retention.js';
import { restorePointFileName } from '../../../core/backup/target-layout.js';
import { disableRule, enableAllRules } from '../../../core/safety-rules.js';
import * as fc from 'fast-check';

afterEach(() => enableAllRules());

const dayMs = 86_400_000;
const start = Date.UTC(2026, 0, 1, 3, 17);

const backup = (day: number, outcome: 'good' | 'partial' = 'good', keepUntilMs = 0): RetentionCandidate => {
  return { id: `day-${day}`, outcome, startedAtMs: start + day * dayMs, keepUntilMs };
};

const someBackups = fc.uniqueArray(
  fc.record({
    id: fc.uuid(),
    outcome: fc.constantFrom('good' as const, 'good' as const, 'partial' as const),
    startedAtMs: fc.integer({ min: start, max: start + 800 * dayMs }),
    keepUntilMs: fc.constant(0),
  }),
  { selector: ({ startedAtMs }) => startedAtMs, maxLength: 60 },
);
const count = fc.integer({ min: 0, max: 5 });
const someKeep: fc.Arbitrary<RetentionCounts> = fc.record({
  ...{ last: count, hourly: count, daily: count },
  ...{ weekly: count, monthly: count, yearly: count },
});
const now = start + 900 * dayMs;

function left(backups: readonly RetentionCandidate[], keep: RetentionCounts): RetentionCandidate[] {
  const gone = new Set(planRetention(backups, keep, now));
  return backups.filter(({ id }) => !gone.has(id));
}

const newestGood = (backups: readonly RetentionCandidate[]) =>
  backups.filter(({ outcome }) => outcome === 'good').sort((a, b) => b.startedAtMs - a.startedAtMs)[0];

describe('backup retention', () => {
  it('keeps daily, weekly and monthly backups according to the policy', () => {
    const all = Array.from({ length: 200 }, (_, day) => backup(day));
    const kept = left(all, parseRetentionCounts('daily=7,weekly=4,monthly=6')).map(({ id }) => id);
    expect(kept).toEqual(
      [58, 89, 119, 150, 178, 180, 185, 192, 193, 194, 195, 196, 197, 198, 199].map((day) => `day-${day}`),
    );
  });

  it('never deletes the latest successful backup, regardless of the policy', async () => {
    await fc.assert(
      fc.property(someBackups, someKeep, (backups, keep) => {
        expect(newestGood(left(backups, keep))).toEqual(newestGood(backups));
      }),
    );
    disableRule('latest-backup-retained');
    expect(left([backup(1)], emptyRetentionCounts)).toEqual([]);
  });

  it('does not count partial backups toward the number of backups to keep', async () => {
    await fc.assert(
      fc.property(someBackups, someKeep, (backups, keep) => {
        const good = backups.filter(({ outcome }) => outcome === 'good');
        expect(left(backups, keep).filter(({ outcome }) => outcome === 'good')).toEqual(left(good, keep));
      }),
    );
    disableRule('retention-counts-successful');
    const pushedOut = left([backup(1), backup(2), backup(3, 'partial')], {
      ...emptyRetentionCounts,
      last: 2,
    });
    expect(pushedOut.map(({ id }) => id)).not.toContain('day-1');
  });

  it('is idempotent', async () => {
    await fc.assert(
      fc.property(someBackups, someKeep, (backups, keep) => {
        const once = left(backups, keep);
        expect(left(once, keep)).toEqual(once);
      }),
    );
  });

  it('keeps a partial backup until a newer successful one exists', () => {
    const kept = left([backup(1, 'partial'), backup(2), backup(3, 'partial')], emptyRetentionCounts);
    expect(kept.map(({ id }) => id)).toEqual(['day-2', 'day-3']);
  });

  it('keeps backups dated in the future without letting them displace current ones', () => {
    const ahead = [backup(1_000), backup(1_001)];
    const keep = { ...emptyRetentionCounts, last: 1, daily: 1 };
    expect(left([backup(1), backup(2), ...ahead], keep)).toEqual([backup(2), ...ahead]);
    disableRule('retention-counts-past');
    expect(left([backup(1), backup(2), ...ahead], keep)).toEqual([backup(1_001)]);
  });

  it('keeps a backup until its explicit retention date', () => {
    const requested = backup(1, 'good', now + 1);
    expect(left([requested, backup(2, 'good', now - 1), backup(3)], emptyRetentionCounts)).toEqual([
      requested,
      backup(3),
    ]);
  });

  it('keeps a base backup for the entire log retention period', async () => {
    const someDays = fc.integer({ min: 1, max: 400 });
    const checkAll = () =>
      fc.assert(
        fc.property(someBackups, someKeep, someDays, (backups, keep, days) => {
          const logMs = days * dayMs;
          const gone = new Set(planRetention(backups, keep, now, logMs));
          const stay = backups.filter(({ id }) => !gone.has(id));
          const fromMs = logRetentionCutoffMs(stay, logMs, { endMs: now, ranges: [] });
          const isBase = ({ outcome, startedAtMs }: RetentionCandidate) =>
            outcome === 'good' && startedAtMs <= now - logMs;
          // Every point in the window that was restorable before must still be restorable.
          if (!backups.some(isBase)) return;
          expect(stay.some((found) => isBase(found) && found.startedAtMs >= fromMs)).toBe(true);
        }),
      );
    await checkAll();
    disableRule('base-backup-retained');
    await expect(checkAll()).rejects.toThrow(/Property failed/);
  });

  it('keeps all archived log entries since the last backup that precedes the retention period', () => {
    const archive = { endMs: start + 10 * dayMs, ranges: [] };
    expect(logRetentionCutoffMs([backup(1), backup(5), backup(9)], 3 * dayMs, archive)).toBe(
      start + 5 * dayMs,
    );
    // The first backup may still be in progress.
    expect(logRetentionCutoffMs([], 3 * dayMs, archive)).toBe(start + 7 * dayMs);
  });

  it('keeps old log archive files that a retained restore point may still need', () => {
    const restorePoint = (day: number) => {
      const changedAtMs = start + day * dayMs;
      return { name: restorePointFileName(day, new Date(changedAtMs).toISOString(), 'a'), changedAtMs };
    };
    const segment = (day: number) => ({ name: `segment-${day}`, changedAtMs: start + day * dayMs });
    const files = [...[1, 2, 3, 4, 20].map(restorePoint), ...[0.5, 1.5, 2.5, 3.5, 4.5].map(segment)];
    const restorePoints = [1, 2, 3].map((day) => restorePoint(day).name);
    expect(planLogDeletion(files, start + 19 * dayMs)).toEqual([
      ...restorePoints,
      'segment-0.5',
      'segment-1.5',
    ]);
    expect(planLogDeletion(files, start + dayMs + deletionGracePeriodMs)).toEqual([]);
  });

  it('keeps the first base backup after a gap in the log archive', () => {
    const all = [backup(1), backup(2), backup(3), backup(4)];
    const endMs = start + 4 * dayMs;
    const ranges = [
      { toMs: start + 2.5 * dayMs, baseIds: new Set(['day-1', 'day-2']) },
      { toMs: endMs, baseIds: new Set(['day-3', 'day-4']) },
    ];
    expect(planRetention(all, emptyRetentionCounts, endMs, 7 * dayMs, { endMs, ranges })).toEqual(['day-2']);
  });

  it('waits two days after deleting the manifest of a backup before deleting its data files', () => {
    const input = { hasManifest: false, expiredAtMs: 100, newestAtMs: 50 };
    expect(isBackupDeletionDue(input, 100 + deletionGracePeriodMs - 1)).toBe(false);
    expect(isBackupDeletionDue(input, 100 + deletionGracePeriodMs)).toBe(true);
    expect(isBackupDeletionDue({ ...input, expiredAtMs: null }, 50 + deletionGracePeriodMs)).toBe(true);
    expect(isBackupDeletionDue({ ...input, hasManifest: true }, 100 + 9 * deletionGracePeriodMs)).toBe(false);
    disableRule('files-outlive-manifest');
    expect(isBackupDeletionDue(input, 101)).toBe(true);
  });
});

it('weekly, monthly and yearly backup retention periods follow the UTC calendar', async () => {
  await fc.assert(
    fc.property(fc.integer({ min: 0, max: 4e12 }), (time) => {
      const date = new Date(time);
      const month = 12 * date.getUTCFullYear() + date.getUTCMonth();
      expect(retentionPeriodIndex(time, 'monthly')).toBe(month);
      expect(retentionPeriodIndex(time, 'yearly')).toBe(date.getUTCFullYear());
      const monday = new Date(time - ((date.getUTCDay() + 6) % 7) * dayMs);
      expect(retentionPeriodIndex(time, 'weekly')).toBe(retentionPeriodIndex(monday.getTime(), 'weekly'));
      expect(retentionPeriodIndex(monday.getTime() - dayMs, 'weekly')).toBe(
        retentionPeriodIndex(time, 'weekly') - 1,
      );
    }),
  );
});
