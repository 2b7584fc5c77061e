/** Tests how a worker restores keys from a backup into the running cluster on a controller's command. */
import { afterEach, expect, it } from '@jest/globals';
import type { KeyRestoreReport, KeyRestoreTask } from '../../../core/backup/key-restore-message.js';
import { defaultLimits } from '../../../core/limits.js';
import { KeyRestoreSupervisor } from '../../../node/backup/restore/key-restore-supervisor.js';
import { KeyReaderError, type RestoredRowBatch } from '../../../backup/restore-keys.js';
import type { BackupKeyReadRequest } from '../../../backup/read/backup-key-batch-reader.js';
import { MemoryStore } from '../../integration/api/memory-store.js';

const order: KeyRestoreTask = {
  type: 'work',
  run: 'r',
  wanted: JSON.stringify({ target: { folder: '/backups' }, store: 'kv', backup: '' }),
  atMs: 7,
  prefix: Buffer.from('users/é'),
  existing: 'keep',
  isDryRun: false,
  from: 3,
};

let host: KeyRestoreSupervisor;
afterEach(() => host.controllerDisconnected('c'));

/** Starts a host whose reader returns `parts` and then rejects with `failure`, if one is given. */
function start(parts: RestoredRowBatch[], failure?: KeyReaderError) {
  const store = new MemoryStore();
  const tasks: BackupKeyReadRequest[] = [];
  let ends = 0;
  const reports: KeyRestoreReport[] = [];
  const over = new Promise<KeyRestoreReport>((resolve) => {
    host = new KeyRestoreSupervisor({
      ...{ store: () => store, limits: defaultLimits, workDirectory: '/tmp' },
      report: (_controller, report) => {
        reports.push(report);
        if (report.state !== 'working') resolve(report);
      },
      startReader: () => ({
        begin: (task) => {
          tasks.push(task);
          return Promise.resolve({
            id: '2026',
            clusterId: 'kv',
            instantMs: 5,
            directory: '',
            hasLog: false,
            partitions: 8,
          });
        },
        next: () => {
          const part = parts.shift() ?? null;
          return part === null && failure !== undefined ? Promise.reject(failure) : Promise.resolve(part);
        },
        end: () => void (ends += 1),
      }),
    });
  });
  return { store, tasks, over, reports, ends: () => ends };
}

it('a key restore writes absent keys and reports the number of keys per outcome', async () => {
  const rows = ['a', 'b'].map((key) => ({ key, value: '1' }));
  const { store, tasks, over, ends } = start([
    { rows, completedPartitions: 4, expired: 1 },
    { rows: [], completedPartitions: 8, expired: 2 },
  ]);
  store.rows.set('a', { version: { epoch: 1, seq: 1 }, contentType: '', value: Buffer.from('2') });
  host.handleCommand('c', order);
  expect(await over).toMatchObject({
    ...{ state: 'done', id: '2026', instantMs: 5, partitions: 8, done: 8 },
    counts: { created: 1, replaced: 0, equal: 0, kept: 1, ended: 3 },
    ...{ changed: [Buffer.from('b')], kept: [Buffer.from('a')] },
  });
  expect([store.rows.size, ends() > 0]).toEqual([2, true]);
  expect(tasks).toMatchObject([{ store: 'kv', atMs: 7, prefix: 'users/é', skipPartitions: 3 }]);
});

it('a key restore distinguishes transient from permanent failures', async () => {
  const away = start([], new KeyReaderError('the bucket is unreachable', true));
  host.handleCommand('c', order);
  expect(await away.over).toMatchObject({ state: 'waiting', reason: 'the bucket is unreachable', done: 3 });
  const wrong = start([], new KeyReaderError('there is no backup', false));
  host.handleCommand('c', order);
  expect(await wrong.over).toMatchObject({ state: 'failed', reason: 'there is no backup' });
});

it('a key restore stops when the controller disconnects', async () => {
  const rows = [{ key: 'a', value: '1' }];
  const { store, ends, reports } = start(
    Array.from({ length: 50 }, () => ({ rows, completedPartitions: 4, expired: 0 })),
  );
  store.held = [];
  host.handleCommand('c', order);
  await new Promise((resolve) => setImmediate(resolve));
  host.controllerDisconnected('c');
  store.release();
  // The store and the reader are in memory, so all remaining work finishes within this event loop iteration.
  await new Promise((resolve) => setImmediate(resolve));
  expect(ends()).toBeGreaterThan(0);
  expect(reports).toEqual([]);
});

it.each([
  [
    '--max-value-bytes',
    { key: 'users/'.padEnd(1_000, 'k'), value: 'v'.repeat(defaultLimits.maxValueBytes + 1) },
  ],
  ['--max-key-bytes', { key: 'users/'.padEnd(defaultLimits.maxKeyBytes + 1, 'k'), value: '1' }],
])(
  'a key restore fails at a row that exceeds %s, and names the setting and the key',
  async (setting, row) => {
    const { over } = start([
      { rows: [{ key: 'a', value: '1' }], completedPartitions: 4, expired: 0 },
      { rows: [row], completedPartitions: 8, expired: 0 },
    ]);
    host.handleCommand('c', order);
    const { state, counts, reason } = await over;
    expect([state, counts.created]).toEqual(['failed', 1]);
    expect(reason).toContain(setting);
    expect(reason).toContain('users/kkk');
    expect(reason).not.toContain('Nothing was applied');
  },
);
