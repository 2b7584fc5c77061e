/** Tests the backup health status that is shown to users. */
import { expect, it } from '@jest/globals';
import type { BackupSummary } from '../../../core/backup/backup-message.js';
import type { BackupProgress } from '../../../core/backup/backup-machine.js';
import { backupHealth } from '../../../operator/backup/backup-health.js';
import { BackupStats } from '../../../operator/metrics/backup-stats.js';
import { LogArchiveStats } from '../../../operator/metrics/log-archive-stats.js';

const dayMs = 86_400_000;
const startMs = Date.UTC(2026, 0, 1);
const noLog = new LogArchiveStats();

function ended(phase: BackupProgress['phase'], markMs: number, reason = ''): BackupProgress {
  return { phase, reason, markMs, endedAtMs: markMs, bytes: 7 } as BackupProgress;
}

it('the backup health status tracks the state of daily backups through success, failure and delay', () => {
  const measured = new BackupStats();
  const at = (days: number) => backupHealth({ backups: measured, log: noLog }, startMs + days * dayMs);
  expect(at(0)).toMatchObject({ state: 'none', message: 'Backups are disabled' });
  measured.hasTarget = true;
  expect(at(0)).toMatchObject({ state: 'unknown' });
  measured.listError = 'AccessDenied';
  expect(at(0)).toMatchObject({
    state: 'failed',
    message: expect.stringContaining('AccessDenied') as unknown,
  });
  measured.schedules = [{ cron: '0 0 * * *', timeZone: null, createdAtMs: startMs }];
  measured.recordListing([]);
  expect(at(1)).toMatchObject({ state: 'none', message: 'Waiting for the first scheduled backup' });
  expect(at(1.2)).toMatchObject({
    state: 'late',
    message: 'There is no successful backup; the next was due at 2026-01-02T02:24:00Z',
  });
  measured.recordBackup(ended('Completed', startMs + dayMs));
  expect(at(2)).toMatchObject({
    ...{ state: 'good', message: 'The latest successful backup is from 2026-01-02T00:00:00Z' },
    ...{ lastSuccessAtMs: startMs + dayMs, lastSuccessBytes: 7, recoveryWindow: null },
  });
  measured.recordBackup(ended('Failed', 0, 'AccessDenied.'));
  expect(at(2)).toMatchObject({
    state: 'failed',
    message:
      'The last backup failed: AccessDenied. The latest successful backup is from 2026-01-02T00:00:00Z',
  });
  measured.recordBackup(ended('Partial', 0, 'partition 1 has no primary'));
  expect(at(2)).toMatchObject({ state: 'failed', message: expect.stringContaining('partial') as unknown });
  measured.recordBackup(ended('Completed', startMs + dayMs));
  expect(at(2).state).toBe('good');
  expect(at(2.2).state).toBe('late');
});

it('the backup health status reports the existing backups and the recovery window after a restart', () => {
  const measured = new BackupStats();
  measured.hasTarget = true;
  const summary = { outcome: 'good', markMs: startMs, bytes: 9 } as BackupSummary;
  measured.recordListing([summary, { ...summary, outcome: 'partial', markMs: startMs + dayMs }]);
  const log = Object.assign(new LogArchiveStats(), { fromMs: startMs - dayMs, latestCutMs: startMs });
  expect(backupHealth({ backups: measured, log }, startMs + dayMs)).toMatchObject({
    state: 'good',
    message:
      'The latest successful backup is from 2026-01-01T00:00:00Z; any time from 2025-12-31T00:00:00Z onward can be restored',
  });
});

it('the backup health status becomes "failed" if the last backup is missing from a later listing of the backup target', () => {
  const backups = new BackupStats();
  backups.hasTarget = true;
  const health = () => backupHealth({ backups, log: noLog }, startMs);
  backups.recordBackup(ended('Completed', startMs));
  backups.recordListing([], startMs - 1);
  expect(health().state).toBe('good');
  backups.listError = 'AccessDenied';
  expect(health().state).toBe('failed');
  backups.recordListing([], startMs + 1);
  expect(health()).toMatchObject({
    state: 'failed',
    lastSuccessAtMs: 0,
    message: expect.stringContaining('disappeared') as unknown,
  });
  backups.recordBackup(ended('Completed', startMs + 2));
  expect(health().state).toBe('good');
  backups.useTarget('another');
  expect(health()).toMatchObject({ state: 'unknown', lastSuccessAtMs: 0 });
});

it('the backup health status is overdue when the latest restore point is older than the recovery point objective', () => {
  const backups = new BackupStats();
  backups.recordBackup(ended('Completed', startMs));
  const log = Object.assign(new LogArchiveStats(), { latestPointMs: startMs, problem: 'AccessDenied.' });
  log.recordActive(startMs, 60_000);
  expect(backupHealth({ backups, log }, startMs + 60_000).state).toBe('good');
  expect(backupHealth({ backups, log }, startMs + 106_000)).toMatchObject({
    state: 'late',
    message:
      'The latest restore point (2026-01-01T00:00:00Z) is older than the recovery point objective of 60 s: AccessDenied',
  });
});
