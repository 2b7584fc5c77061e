/** Tests the Jobs that the operator creates for the test restores of a backup schedule. */
import { beforeEach, describe, expect, it } from '@jest/globals';
import { parseBackup, parseSchedule } from '../../../operator/kubernetes/backups/backup-objects.js';
import type { Job } from '../../../operator/kubernetes/backups/test-restore-job.js';
import { TestRestoreReconciler } from '../../../operator/kubernetes/backups/test-restore-reconciler.js';
import { parseKvorumCluster } from '../../../operator/kubernetes/objects/cluster-spec.js';
import { BackupStats } from '../../../operator/metrics/backup-stats.js';
import { FakeApiServer } from '../../support/fake-api/fake-api-server.js';
import { MemoryTransport } from '../../support/fake-api/memory-transport.js';
import { EventQueue } from './virtual-time.js';

const startOfTime = Date.parse('2026-01-01T00:00:00Z');
const dayMs = 86_400_000;
const group = 'apis/kvorum.dev/v1alpha1';
const jobs = 'apis/batch/v1/jobs';
const spec = {
  ...{ workers: 6, replicationFactor: 3, storage: { size: '10Gi' }, image: 'kvorum:1' },
  backup: { target: { s3: { bucket: 'acme', region: 'eu' } }, credentials: { secretName: 'keys' } },
};

let time: EventQueue;
let api: FakeApiServer;
let events: string[];
let measured: BackupStats;

beforeEach(() => {
  time = new EventQueue();
  api = new FakeApiServer(() => startOfTime + time.now());
  events = [];
  measured = new BackupStats();
  create(`${group}/namespaces/default/kvorumbackupschedules`, 'nightly', {
    spec: { cluster: 'kv', schedule: '17 3 * * *', testRestore: { interval: '7d' } },
  });
});

function create(path: string, name: string, object: object): void {
  const body = { kind: 'Any', ...object, metadata: { name, ...(object as { metadata?: object }).metadata } };
  expect(api.handle({ method: 'POST', path: `/${path}`, query: {}, body }).status).toBe(201);
}

function createBackup(name: string, status: object): void {
  create(`${group}/namespaces/default/kvorumbackups`, name, { spec: { cluster: 'kv' } });
  const path = `/${group}/namespaces/default/kvorumbackups/${name}/status`;
  const contentType = 'application/merge-patch+json';
  api.handle({ method: 'PATCH', path, query: {}, body: { status }, contentType });
}

/** Reconciles once per simulated minute for `durationMs`. */
async function keep(tests: TestRestoreReconciler, durationMs: number): Promise<void> {
  for (let passed = 0; passed < durationMs; passed += 60_000) {
    const schedules = api.all(`${group}/kvorumbackupschedules`).map((one) => parseSchedule(one));
    const backups = api.all(`${group}/kvorumbackups`).map((one) => parseBackup(one));
    let isDone = false;
    void tests.reconcileOnce(schedules, backups).then(() => (isDone = true));
    await time.runUntil(() => isDone, 10_000);
    await time.run(60_000);
  }
}

function started(): TestRestoreReconciler {
  const cluster = parseKvorumCluster({ metadata: { name: 'kv', namespace: 'default' }, spec } as object, '');
  return new TestRestoreReconciler({
    transport: new MemoryTransport(api, time, {}),
    timers: { now: () => time.now(), wall: () => startOfTime + time.now(), after: () => () => undefined },
    ...{ namespace: 'default', cluster: () => cluster, stats: measured },
    emit: (_type, reason, text) => events.push(`${reason}: ${text}`),
    warn: (message, fields) => events.push(`${message} ${JSON.stringify(fields)}`),
  });
}

/** Completes the Job as the Job controller and its pod would. A null report leaves no termination message. */
function end(report: object | null): void {
  const [job] = api.all(jobs);
  if (job === undefined) throw new Error('there is no Job');
  const pod = `${job.metadata.name}-x`;
  create('api/v1/namespaces/default/pods', pod, { metadata: { labels: { 'job-name': job.metadata.name } } });
  const [created] = api.all('api/v1/pods');
  const message = report === null ? undefined : JSON.stringify(report);
  if (created !== undefined)
    api.update(created, (copy) => {
      copy.status = { containerStatuses: [{ name: 'test', state: { terminated: { message } } }] };
    });
  api.update(job, (copy) => {
    copy.status = {
      conditions: [
        {
          type: 'Complete',
          status: 'True',
          reason: 'Completed',
          message: '',
          lastTransitionTime: '2026-01-01T00:00:00Z',
        },
      ],
    };
  });
}

function schedule() {
  const found = api.find(`${group}/kvorumbackupschedules`, 'nightly');
  if (found === undefined) throw new Error('there is no schedule');
  return found;
}

function useDecryptionKey(secretName: string): void {
  const testRestore = { interval: '7d', decryptionKey: { secretName } };
  api.update(schedule(), (copy) => (copy.spec = { ...(copy.spec as object), testRestore }));
}

const backupStatus = (name: string) =>
  api.find(`${group}/kvorumbackups`, name)?.status as { conditions?: { type: string; status: string }[] };

describe('the scheduled test restore that verifies backups', () => {
  it('restores the latest successful backup, reports the result, and repeats after a week', async () => {
    createBackup('old', { phase: 'Completed', id: '2026-01' });
    createBackup('new', {
      phase: 'Completed',
      id: '2026-02',
      conditions: [
        {
          type: 'Complete',
          status: 'True',
          reason: 'Completed',
          message: '',
          lastTransitionTime: '2026-01-01T00:00:00Z',
        },
      ],
    });
    createBackup('bad', { phase: 'Partial', id: '2026-03' });
    const tests = started();
    await keep(tests, 60_000);
    const [job] = api.all(jobs) as unknown as Job[];
    const pod = job?.spec?.template?.spec;
    // No backup is named, so the Job selects the latest point and replays the log.
    expect(pod?.containers?.[0]?.args?.slice(0, 3)).toEqual(['--from', 's3://acme?region=eu', '--scratch']);
    expect(pod?.containers?.[0]?.env).toEqual(
      expect.arrayContaining([{ name: 'KVORUM_SOURCE_CLUSTER', value: 'default/kv' }]),
    );
    // Space for one replica of all data: 60 GiB of volumes at a replication factor of 3.
    const volume = pod?.volumes?.find(({ name }) => name === 'scratch');
    expect(volume?.ephemeral?.volumeClaimTemplate?.spec?.resources?.requests?.storage).toBe(
      String(20 * 2 ** 30),
    );
    end({ backup: '2026-02', keys: 12, seconds: 30, reason: '' });
    await keep(tests, 120_000);
    expect(backupStatus('new').conditions?.map(({ type, status }) => `${type} ${status}`)).toEqual([
      'Complete True',
      'TestRestored True',
    ]);
    expect(events.at(-1)).toBe('TestRestored: new: restored and verified 12 keys in 30 s');
    expect(api.all(jobs)).toEqual([]);
    await time.run(6 * dayMs);
    await keep(tests, 120_000);
    expect(api.all(jobs)).toEqual([]);
    // A new operator continues from the persisted status.
    await time.run(dayMs);
    await keep(started(), 120_000);
    expect(api.all(jobs)).toHaveLength(1);
    expect(measured.testLateMs(startOfTime + time.now())).toBe(0);
  });

  it.each([
    ['has exited', { terminated: { exitCode: 0 } }, 'Succeeded'],
    ['keeps running', { running: {} }, 'Running'],
  ])('reports the result if an injected sidecar %s', async (_title, state, phase) => {
    createBackup('one', { phase: 'Completed', id: '2026-01' });
    const tests = started();
    await keep(tests, 60_000);
    if (phase === 'Succeeded') end(null);
    const message = JSON.stringify({ backup: '2026-01', keys: 12, seconds: 30, reason: '' });
    const containerStatuses = [
      { name: 'istio-proxy', state },
      { name: 'test', state: { terminated: { exitCode: 0, message } } },
    ];
    const metadata = { labels: { 'job-name': 'nightly-test-restore' } };
    create('api/v1/namespaces/default/pods', 'meshed', { metadata, status: { phase, containerStatuses } });
    await keep(tests, 120_000);
    expect(events.at(-1)).toBe('TestRestored: one: restored and verified 12 keys in 30 s');
    expect(api.all(jobs)).toEqual([]);
  });

  it('reports why its Job or pod cannot start, and replaces the Job when the settings are corrected', async () => {
    createBackup('one', { phase: 'Completed', id: '2026-01' });
    const tests = started();
    const problem = () => tests.problemOf(parseSchedule(schedule()));
    for (const rejected of ['jobs', 'pods']) {
      api.admit = (resource) => (resource === rejected ? `exceeded quota: ${rejected}` : '');
      await keep(tests, 120_000);
      expect(problem()).toContain(`cannot be created: 403 exceeded quota: ${rejected}`);
    }
    api.admit = () => '';
    const status = {
      phase: 'Pending',
      conditions: [{ type: 'PodScheduled', status: 'False', message: 'Insufficient memory' }],
    };
    const metadata = { labels: { 'job-name': 'nightly-test-restore' } };
    create('api/v1/namespaces/default/pods', 'pending', { metadata, status });
    await keep(tests, 60_000);
    expect(problem()).toBe('The test restore cannot start: it cannot be scheduled: Insufficient memory');
    useDecryptionKey('corrected');
    await keep(tests, 120_000);
    expect(JSON.stringify(api.all(jobs))).toContain('"secretName":"corrected"');
    expect(problem()).toBe('');
  });

  it('is retried immediately after a failure if its settings change, even by another operator', async () => {
    createBackup('one', { phase: 'Completed', id: '2026-01' });
    await keep(started(), 60_000);
    end({ reason: 'no key matches' });
    await keep(started(), 180_000);
    expect(api.all(jobs)).toEqual([]);
    useDecryptionKey('corrected');
    await keep(started(), 60_000);
    expect(api.all(jobs)).toHaveLength(1);
  });

  it('is retried the day after it fails, and is reported as overdue if it keeps failing', async () => {
    createBackup('one', { phase: 'Completed', id: '2026-01' });
    const tests = started();
    for (const report of [{ reason: 'p003 is missing' }, null]) {
      await keep(tests, 120_000);
      end(report);
      await keep(tests, 120_000);
      expect(api.all(jobs)).toEqual([]);
      for (const pod of api.all('api/v1/pods')) api.erase(pod);
      await time.run(dayMs);
    }
    expect(backupStatus('one').conditions).toMatchObject([{ type: 'TestRestored', status: 'False' }]);
    const failures = events.filter((text) => text.startsWith('TestRestoreFailed'));
    expect(failures).toEqual([
      'TestRestoreFailed: one: p003 is missing',
      expect.stringContaining('reported no result') as unknown,
    ]);
    expect(measured.testLateMs(startOfTime + time.now())).toBe(0);
    expect(measured.testLateMs(startOfTime + 8.5 * dayMs)).toBeGreaterThan(0);
  });
});
