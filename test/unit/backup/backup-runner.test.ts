/**
 * Tests the commands that the controller sends to list and prune backups, and which backups affect the
 * reported health.
 */
import { expect, it } from '@jest/globals';
import { backupCommandCodec, type BackupCommand } from '../../../core/backup/backup-message.js';
import { parseRetentionCounts } from '../../../core/backup/retention.js';
import type { ControllerStatusInput } from '../../../core/control/status/controller-status-input.js';
import { decode, encode } from '../../../core/protocol/wire/wire.js';
import { BackupRunner } from '../../../operator/backup/backup-runner.js';
import { BackupStats } from '../../../operator/metrics/backup-stats.js';
import { ManualTimers } from '../../support/manual-timers.js';
import { buildSelectionInput, buildRingAcross } from './fake-backup-workers.js';

const ids = ['a', 'b', 'c'];
const target = { folder: '/backups' };

function start(keepMs: number) {
  const clock = new ManualTimers(Date.UTC(2026, 0, 1));
  const input = buildSelectionInput(buildRingAcross(ids, 3), ids);
  const measured = new BackupStats();
  const sent: (BackupCommand & { worker: string })[] = [];
  const backups = new BackupRunner({
    ...{ clusterId: 'c', deploymentId: '', release: '0', clock, stats: measured },
    view: () => ({ ...input, view: {}, life: 'life', halted: '' }) as unknown as ControllerStatusInput,
    takeCut: () => undefined,
    send: (worker, order) =>
      sent.push({ worker, ...decode(backupCommandCodec, encode(backupCommandCodec, order)) }),
    log: () => undefined,
  });
  backups.configure({ target, keepMs });
  return { backups, clock, input, measured, sent };
}

it('the controller sends the whole retention policy to the worker that lists the backups', () => {
  const { backups, sent } = start(1_000);
  const keep = { ...parseRetentionCounts('last=1'), groups: [{ ids: ['2026-01-01T00-00-00Z'], keep: null }] };
  backups.list(target, keep, () => undefined);
  expect(sent).toMatchObject([{ worker: 'a', type: 'pruneAndList', keep, logMs: 1_000 }]);
});

it.each([
  ['/elsewhere', false],
  ['/backups/', true],
])('a backup to %s affects the health of the configured target: %s', (directory, affects) => {
  const { backups, measured } = start(1_000);
  backups.start({ target: { folder: directory }, timeoutMs: 1_000, keepUntilMs: 0 });
  backups.stop();
  expect(measured.ended.failed).toBe(1);
  expect(measured.failure !== '').toBe(affects);
});

it('the controller lists the backup target periodically if log archiving is disabled', () => {
  const { backups, clock, sent } = start(0);
  backups.list(target, null, () => undefined);
  clock.advance(600_000);
  backups.tick();
  backups.tick();
  expect(sent.filter(({ type }) => type === 'pruneAndList')).toHaveLength(2);
});

it('the controller lists the backups through another worker after a failure', () => {
  const { backups, sent } = start(1_000);
  const workers = ['no route', '', ''].map((reason) => {
    backups.list(target, null, () => undefined);
    const { worker = '', run = '' } = sent.at(-1) ?? {};
    backups.handleReport(worker, { type: 'listed', run, reason, backups: [], expired: [] });
    return worker;
  });
  expect(workers).toEqual(['a', 'b', 'b']);
});
