/** Tests how the operator reconciles KvorumBackup and KvorumBackupSchedule objects. */
import { beforeEach, describe, expect, it } from '@jest/globals';
import type { BackupPhase, BackupProgress } from '../../../core/backup/backup-machine.js';
import type { RetentionCounts } from '../../../core/backup/retention.js';
import type { TargetSpec } from '../../../core/backup/target-spec.js';
import {
  locationOf,
  type BackupRunner,
  type BackupRequest,
  type BackupListing,
} from '../../../operator/backup/backup-runner.js';
import { BackupReconciler } from '../../../operator/kubernetes/backups/backup-reconciler.js';
import type { BackupStatus } from '../../../operator/kubernetes/backups/backup-objects.js';
import { BackupStats } from '../../../operator/metrics/backup-stats.js';
import { FakeApiServer } from '../../support/fake-api/fake-api-server.js';
import { MemoryTransport, type TransportFaults } from '../../support/fake-api/memory-transport.js';
import { EventQueue } from './virtual-time.js';

const startOfTime = Date.parse('2026-01-01T00:00:00Z');
const hourMs = 3_600_000;
const group = 'apis/kvorum.dev/v1alpha1';
const place: TargetSpec = { s3: { bucket: 'acme', prefix: '', region: '', endpoint: '' } };

/**
 * Fake backup controller. It starts every requested backup, and the test decides when and how each finishes.
 */
class BackupsAtHand {
  current: BackupProgress | null = null;
  readonly requests: BackupRequest[] = [];
  readonly listings: (RetentionCounts | null)[] = [];
  expired: string[] = [];
  listingFailure = '';
  private readonly known = new Map<string, BackupProgress>();

  start(request: BackupRequest): { id: string } {
    this.requests.push(request);
    const id = `2026-${this.requests.length}`;
    const times = { startedAtMs: startOfTime, endedAtMs: 0, markMs: null };
    this.current = { id, phase: 'Running', reason: '', partitions: 8, archived: 3, bytes: 1e6, ...times };
    this.known.set(id, this.current);
    return { id };
  }

  end(phase: BackupPhase, reason = ''): void {
    if (this.current === null) throw new Error('none is being made');
    const over = {
      ...this.current,
      phase,
      reason,
      markMs: startOfTime,
      endedAtMs: startOfTime + 1,
      archived: 8,
    };
    this.known.set(over.id, over);
    this.current = null;
  }

  progress(id: string): BackupProgress | null {
    return this.known.get(id) ?? null;
  }

  list(_target: TargetSpec, keep: RetentionCounts | null, done: (listing: BackupListing) => void): void {
    this.listings.push(keep);
    done({ type: 'listed', run: '', reason: this.listingFailure, backups: [], expired: this.expired });
  }
}

let time: EventQueue;
let api: FakeApiServer;
let backups: BackupsAtHand;
let target: TargetSpec | null;
let events: string[];
let measured: BackupStats;

beforeEach(() => {
  time = new EventQueue();
  api = new FakeApiServer(() => startOfTime + time.now());
  backups = new BackupsAtHand();
  target = place;
  events = [];
  measured = new BackupStats();
});

function startReconciler(created = backups, faults: TransportFaults = {}): BackupReconciler {
  const reconciler = new BackupReconciler({
    transport: new MemoryTransport(api, time, faults),
    timers: {
      now: () => time.now(),
      wall: () => startOfTime + time.now(),
      after(delayMs, run) {
        let isCancelled = false;
        time.after(delayMs, () => {
          if (!isCancelled) run();
        });
        return () => (isCancelled = true);
      },
    },
    ...{ namespace: 'default', cluster: 'kv', target: () => target, stats: measured },
    backups: () => created as unknown as BackupRunner,
    tests: null,
    emit: (_type, reason, text) => events.push(`${reason}: ${text}`),
    info: () => undefined,
    warn: () => undefined,
  });
  reconciler.start();
  return reconciler;
}

function create(
  kind: 'KvorumBackup' | 'KvorumBackupSchedule',
  name: string,
  spec: object,
  labels: Record<string, string> = {},
): void {
  const path = `/${group}/namespaces/default/${kind.toLowerCase()}s`;
  const body = {
    apiVersion: 'kvorum.dev/v1alpha1',
    kind,
    metadata: { name, labels },
    spec: { cluster: 'kv', ...spec },
  };
  expect(api.handle({ method: 'POST', path, query: {}, body }).status).toBe(201);
}

/** Creates a KvorumBackup that already has a status, as if a previous operator had processed it. */
function createWithStatus(name: string, status: object, schedule = ''): void {
  create('KvorumBackup', name, {}, schedule === '' ? {} : { 'kvorum.dev/schedule': schedule });
  const path = `/${group}/namespaces/default/kvorumbackups/${name}/status`;
  const contentType = 'application/merge-patch+json';
  expect(api.handle({ method: 'PATCH', path, query: {}, body: { status }, contentType }).status).toBe(200);
}

const statusOf = (name: string) =>
  api.find(`${group}/kvorumbackups`, name)?.status as BackupStatus | undefined;
const names = () => api.all(`${group}/kvorumbackups`).map(({ metadata }) => metadata.name);

async function reached(holds: () => boolean, withinMs = 20_000): Promise<void> {
  if ((await time.runUntil(holds, withinMs)) < 0)
    throw new Error(JSON.stringify(api.all(`${group}/kvorumbackups`)));
}

describe('KvorumBackup', () => {
  it('starts a backup and reports its progress and result', async () => {
    create('KvorumBackup', 'one', { timeout: '2h', retainUntil: '2027-03-01T00:00:00Z' });
    startReconciler();
    await reached(() => statusOf('one')?.phase === 'Running');
    expect(backups.requests).toEqual([
      { target: place, timeoutMs: 2 * hourMs, keepUntilMs: Date.parse('2027-03-01T00:00:00Z') },
    ]);
    expect(statusOf('one')).toMatchObject({ progress: '3/8', size: '1.0 MB' });
    backups.end('Completed');
    await reached(() => statusOf('one')?.phase === 'Completed');
    expect(statusOf('one')).toMatchObject({ recoveryPoint: '2026-01-01T00:00:00Z', progress: '8/8' });
    expect(statusOf('one')?.conditions?.map(({ type, status }) => `${type} ${status}`)).toEqual([
      'Complete True',
      'Verified True',
    ]);
    await reached(() => events.length > 1);
    expect(events).toEqual([
      'BackupStarted: Started backup one',
      'BackupCompleted: Completed backup one (1.0 MB)',
    ]);
  });

  it('lists a corrected target immediately, although the listing of the wrong one has just failed', async () => {
    backups.listingFailure = 'NoSuchBucket';
    startReconciler();
    await reached(() => backups.listings.length === 1);
    target = { folder: '/corrected' };
    await reached(() => backups.listings.length === 2, 3_000);
    expect(backups.listings).toHaveLength(2);
  });

  it('waits for the previous backup, and starts even if that one fails', async () => {
    create('KvorumBackup', 'a', {});
    create('KvorumBackup', 'b', {});
    startReconciler();
    await reached(() => statusOf('a')?.phase === 'Running');
    await reached(() => false, 5_000).catch(() => undefined);
    expect(statusOf('b')).toEqual({ phase: 'Pending', message: 'Waiting for another backup to finish.' });
    backups.end('Failed', 'AccessDenied');
    await reached(() => statusOf('b')?.phase === 'Running');
    expect(statusOf('a')).toMatchObject({ phase: 'Failed', message: 'AccessDenied' });
    expect(events).toContain('BackupFailed: a: AccessDenied');
  });

  it('is marked as failed if the operator fails over while it is running, and does not block the next backup', async () => {
    create('KvorumBackup', 'a', {});
    const first = startReconciler();
    await reached(() => statusOf('a')?.phase === 'Running');
    first.stop();
    create('KvorumBackup', 'b', {});
    startReconciler(new BackupsAtHand());
    await reached(() => statusOf('a')?.phase === 'Failed' && statusOf('b')?.phase === 'Running');
  });

  describe.each([
    ['Running', 'The backup was interrupted by an operator restart or failover.'],
    ['Failed', 'access denied'],
    ['Partial', 'The backup is partial (access denied).'],
  ] as const)('that is %s when its operator stops', (phase, failure) => {
    beforeEach(async () => {
      create('KvorumBackup', 'a', {});
      const first = startReconciler();
      await reached(() => statusOf('a')?.phase === 'Running');
      if (phase !== 'Running') backups.end(phase, 'access denied');
      await reached(() => statusOf('a')?.phase === phase);
      first.stop();
      measured = new BackupStats();
      measured.useTarget(locationOf(place));
      startReconciler(new BackupsAtHand());
      await time.run(10_000);
    });

    it('counts as the last failure until a later backup succeeds', () => {
      // The target may contain a later backup.
      expect(measured.failure).toBe('');
      measured.recordListing([]);
      measured.lastSuccessAtMs = startOfTime - 1_000;
      expect(measured.failure).toBe(failure);
      measured.lastSuccessAtMs = startOfTime + 1_000;
      expect(measured.failure).toBe('');
    });

    it('does not count as a failure of another target', () => {
      measured.useTarget(locationOf({ folder: 'other' }));
      measured.recordListing([]);
      expect(measured.failure).toBe('');
    });
  });

  it.each([
    ['Completed', 'Completed'],
    ['Verifying', 'Failed'],
  ])(
    'that a previous operator left in the phase %s is neither run again nor deleted, and ends as %s',
    async (phase, final) => {
      create('KvorumBackupSchedule', 'nightly', { schedule: '0 3 * * *', retention: { daily: 2 } });
      createWithStatus('old', { phase, id: '2025-1' }, 'nightly');
      startReconciler();
      await time.run(60_000);
      expect(statusOf('old')?.phase).toBe(final);
      expect(backups.requests).toEqual([]);
      // Retention is applied only if there is a successful backup.
      expect(backups.listings).toMatchObject([phase === 'Completed' ? { daily: 2 } : null]);
    },
  );

  it('is no longer tracked in memory after it is deleted', async () => {
    create('KvorumBackup', 'one', {});
    const tracked = Reflect.get(startReconciler(), 'notified') as Set<string>;
    await reached(() => statusOf('one')?.phase === 'Running');
    backups.end('Completed');
    await time.run(10_000);
    expect(tracked.size).toBe(1);
    api.handle({ method: 'DELETE', path: `/${group}/namespaces/default/kvorumbackups/one`, query: {} });
    await time.run(10_000);
    expect(tracked.size).toBe(0);
  });

  it('is not run again when Velero restores the object without its status', async () => {
    create('KvorumBackup', 'old', {}, { 'velero.io/restore-name': 'after-the-fire' });
    create('KvorumBackup', 'today', {});
    startReconciler();
    await reached(() => statusOf('today')?.phase === 'Running');
    expect(statusOf('old')).toMatchObject({ phase: 'Failed', message: expect.stringContaining('Velero') });
    expect(backups.requests).toHaveLength(1);
  });

  it('fails with an explanation when the cluster has no backup target', async () => {
    target = null;
    create('KvorumBackup', 'a', {});
    startReconciler();
    await reached(() => statusOf('a')?.phase === 'Failed');
    expect(statusOf('a')?.message).toContain('spec.backup.target');
  });
});

describe('KvorumBackupSchedule', () => {
  it('creates one backup when due, and deletes the objects of expired backups', async () => {
    create('KvorumBackupSchedule', 'hourly', { schedule: '17 * * * *', retention: { hourly: 2 } });
    startReconciler();
    await reached(() => names().length === 1, hourMs);
    expect(names()).toEqual(['hourly-202601010017']);
    const [created] = api.all(`${group}/kvorumbackups`);
    expect(created?.metadata.labels).toMatchObject({ 'velero.io/exclude-from-backup': 'true' });
    await reached(() => statusOf('hourly-202601010017')?.phase === 'Running');
    backups.end('Completed');
    backups.expired = ['2026-1'];
    await reached(() => backups.listings.length === 2);
    expect(backups.listings.at(-1)).toMatchObject({ hourly: 2, daily: 0 });
    await reached(() => names().length === 0);
    await reached(() => names().length === 1, 2 * hourMs);
    expect(names()).toEqual(['hourly-202601010117']);
  });

  it('combines the retention policies of all schedules and prunes old backups once after each backup', async () => {
    create('KvorumBackupSchedule', 'hourly', { schedule: '1 * * * *', retention: { hourly: 24 } });
    create('KvorumBackupSchedule', 'monthly', {
      schedule: '0 3 1 * *',
      suspend: true,
      retention: { monthly: 12 },
    });
    create('KvorumBackupSchedule', 'invalid', { schedule: 'never', retention: { weekly: 3 } });
    startReconciler();
    await reached(() => statusOf('hourly-202601010001')?.phase === 'Running', hourMs);
    backups.end('Completed');
    await time.run(60_000);
    expect(backups.listings).toMatchObject([null, { hourly: 24, weekly: 3, monthly: 12 }]);
    expect(measured.dueMs()).toBe(startOfTime + 1.1 * hourMs);
  });

  it('waits for an up-to-date list of schedules before it prunes backups after the operator regains leadership', async () => {
    create('KvorumBackupSchedule', 'nightly', { schedule: '0 3 * * *', retention: { daily: 2 } });
    create('KvorumBackup', 'first', {});
    let canList = true;
    const reconciler = startReconciler(backups, { forbidden: ({ method }) => method === 'GET' && !canList });
    await reached(() => statusOf('first')?.phase === 'Running');
    backups.end('Completed');
    await reached(() => backups.listings.length === 2);
    reconciler.stop();
    create('KvorumBackupSchedule', 'monthly', { schedule: '0 3 1 * *', retention: { monthly: 12 } });
    canList = false;
    reconciler.start();
    await time.run(10_000);
    canList = true;
    await reached(() => backups.listings.length > 2);
    expect(backups.listings.slice(2)).toMatchObject([{ daily: 2, monthly: 12 }]);
  });

  it('keeps the five latest failed backups of each schedule', async () => {
    createWithStatus('monthly-1', { phase: 'Failed' }, 'monthly');
    for (let hour = 1; hour <= 6; hour += 1) {
      await time.run(hourMs);
      createWithStatus(`hourly-${hour}`, { phase: 'Failed' }, 'hourly');
    }
    startReconciler();
    await time.run(10_000);
    expect(names().sort()).toEqual(['hourly-2', 'hourly-3', 'hourly-4', 'hourly-5', 'hourly-6', 'monthly-1']);
  });

  it.each([
    ['backups fail', place],
    ['there is no target', null],
  ])('keeps only the five latest failed backups when %s', async (_title, configured) => {
    target = configured;
    create('KvorumBackupSchedule', 'often', { schedule: '* * * * *' });
    startReconciler();
    for (let minute = 1; minute <= 7; minute += 1) {
      const name = `often-20260101000${minute}`;
      await reached(() => statusOf(name)?.phase !== undefined, 120_000);
      if (target !== null) backups.end('Failed', 'AccessDenied');
      await reached(() => statusOf(name)?.phase === 'Failed');
    }
    await time.run(10_000);
    expect(names().sort()).toEqual([3, 4, 5, 6, 7].map((minute) => `often-20260101000${minute}`));
  });

  it.each([
    ['0 3 * * 1-5', '2026-01-02T03:00:00Z', '2026-01-05T10:12:00Z'],
    ['0 9-17 * * *', '2026-01-01T17:00:00Z', '2026-01-02T10:36:00Z'],
  ])('with the schedule %s is not overdue before its next run', async (schedule, last, due) => {
    create('KvorumBackupSchedule', 'uneven', { schedule });
    measured.lastSuccessAtMs = Date.parse(last);
    await time.run(Date.parse(last) + 2 * hourMs - startOfTime);
    startReconciler();
    await time.run(10_000);
    expect(new Date(measured.dueMs() ?? 0)).toEqual(new Date(due));
  });

  it('stays overdue when a gap in the schedule is ahead', async () => {
    create('KvorumBackupSchedule', 'uneven', { schedule: '0 9-17 * * *' });
    measured.lastSuccessAtMs = Date.parse('2026-01-01T09:00:00Z');
    await time.run(16.5 * hourMs);
    startReconciler();
    await time.run(10_000);
    expect(new Date(measured.dueMs() ?? 0)).toEqual(new Date('2026-01-01T10:06:00Z'));
  });

  it('retries a failed retention pass', async () => {
    create('KvorumBackupSchedule', 'nightly', { schedule: '0 3 * * *', retention: { daily: 2 } });
    backups.listingFailure = 'AccessDenied';
    startReconciler();
    await reached(() => backups.listings.length === 1);
    backups.listingFailure = '';
    await time.run(600_000);
    expect(backups.listings).toHaveLength(2);
  });

  it.each(['0 3 30 2 *', '0 0 3 * * * 2025'])('reports that the schedule %s never runs', async (schedule) => {
    create('KvorumBackupSchedule', 'never', { schedule });
    startReconciler();
    await time.run(10_000);
    const status = api.find(`${group}/kvorumbackupschedules`, 'never')?.status;
    expect(status).toMatchObject({ message: 'schedule: the expression matches no future date' });
    expect(names()).toEqual([]);
  });

  it('queues at most one backup behind a slow one', async () => {
    create('KvorumBackupSchedule', 'often', { schedule: '*/5 * * * *' });
    startReconciler();
    await time.run(0.55 * hourMs);
    expect(names()).toEqual(['often-202601010005', 'often-202601010010']);
    for (const name of names()) {
      await reached(() => statusOf(name)?.phase === 'Running');
      backups.end('Completed');
    }
    await reached(() => names().length > 2, hourMs);
    expect(names().slice(2)).toEqual(['often-202601010035']);
  });

  it('creates one backup for all runs that it missed in the last hour', async () => {
    create('KvorumBackupSchedule', 'often', { schedule: '*/5 * * * *' });
    await time.run(2.01 * hourMs);
    startReconciler();
    await time.run(60_000);
    expect(names()).toEqual(['often-202601010200']);
  });

  it('runs in its configured time zone, and creates only one backup after several missed runs', async () => {
    create('KvorumBackupSchedule', 'nightly', { schedule: '0 3 * * *', timeZone: 'Europe/Berlin' });
    await time.run(49.5 * hourMs);
    startReconciler();
    await reached(() => names().length === 1, hourMs);
    // In winter, 03:00 in Berlin is 02:00 UTC.
    expect(names()).toEqual(['nightly-202601030200']);
  });
});
