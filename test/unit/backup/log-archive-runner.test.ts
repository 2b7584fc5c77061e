/** Tests the controller's log archive: its need for a base backup, and the lag that it reports. */
import { expect, it } from '@jest/globals';
import type { BackupSummary } from '../../../core/backup/backup-message.js';
import type { BackupProgress } from '../../../core/backup/backup-machine.js';
import type { LogArchiveCommand } from '../../../core/backup/log-archive-message.js';
import type { ControllerStatusInput } from '../../../core/control/status/controller-status-input.js';
import { LogArchiveRunner, type LogArchiveSpec } from '../../../operator/backup/log-archive-runner.js';
import type { BackupListing } from '../../../operator/backup/backup-runner.js';
import { writeFinalRestorePoint } from '../../../operator/backup/final-restore-point.js';
import { LogArchiveStats } from '../../../operator/metrics/log-archive-stats.js';
import { ManualTimers } from '../../support/manual-timers.js';
import { buildSelectionInput, buildRingAcross } from './fake-backup-workers.js';
import { ArchivedLogs, FakeLogArchiveWorker } from './fake-log-archive-workers.js';

const ids = ['a', 'b', 'c', 'd'];
const record = buildRingAcross(ids, 4);
const startMs = Date.UTC(2026, 0, 1);
const spec: LogArchiveSpec = { target: { folder: '/x' }, everyMs: 60_000, keepMs: 7 * 86_400_000 };

class Scenario {
  readonly timers = new ManualTimers(startMs);
  readonly logs = new ArchivedLogs(4);
  readonly workers = new Map(ids.map((id) => [id, new FakeLogArchiveWorker(this.logs)]));
  readonly measured = new LogArchiveStats();
  readonly commands: LogArchiveCommand['type'][] = [];
  readonly stored: Partial<BackupSummary>[] = [];
  readonly input = buildSelectionInput(record, ids);
  run = '';
  running: BackupProgress | null = null;
  started = 0;
  /** Whether a started backup runs until `completeBackup`. Otherwise it exits immediately. */
  keepsRunning = false;
  readonly log: LogArchiveRunner;

  constructor() {
    const { timers, logs, measured, workers, input } = this;
    for (const worker of input.workers.all()) {
      for (const replica of worker.replicas.values()) replica.lastSeq = 1e9;
    }
    const seen = {
      ...input,
      view: {},
      life: 'life',
      branch: 0,
      halted: '',
    } as unknown as ControllerStatusInput;
    const running = () => this.running;
    const backups = {
      get current() {
        return running();
      },
      configure: () => undefined,
      start: () => {
        this.started += 1;
        if (this.keepsRunning) this.running = { id: 'one' } as BackupProgress;
        return { id: 'one' };
      },
      list: (_target: unknown, _keep: unknown, done: (listing: BackupListing) => void) =>
        done({ type: 'listed', run: '', reason: '', backups: this.stored, expired: [] } as never),
    };
    this.log = new LogArchiveRunner({
      ...{
        id: 'controller',
        clusterId: 'c',
        deploymentId: '',
        release: '0',
        clock: timers,
        stats: measured,
        backups,
      },
      view: () => seen,
      takeCut: (done) => done(logs.takeCut(timers.wall())),
      send: (worker, order) => {
        this.commands.push(order.type);
        this.run = order.run;
        workers.get(worker)?.take(order);
      },
      log: () => undefined,
    });
  }

  /** Archives the log until it has a base backup. */
  withBase(): this {
    this.log.configure(spec);
    this.advance(10);
    this.completeBackup('first');
    return this;
  }

  completeBackup(id: string): void {
    this.running = { id } as BackupProgress;
    this.advance(1);
    this.running = null;
    this.stored.push({ id, outcome: 'good', markMs: this.timers.wall() });
    this.advance(70);
  }

  get lagMs(): number {
    return this.measured.lagMs(this.timers.wall());
  }

  advance(seconds: number): void {
    for (let step = 0; step < 4 * seconds; step += 1) {
      this.timers.advance(250);
      this.log.tick();
      for (const [id, worker] of this.workers)
        for (const report of worker.work()) this.log.handleReport(id, report);
    }
  }
}

it('the controller starts a base backup only if the log archive has none', () => {
  const scenario = new Scenario();
  scenario.advance(10);
  expect(scenario.logs.restorePoints).toEqual([]);
  scenario.log.configure(spec);
  scenario.advance(10);
  expect(scenario.logs.restorePoints).toHaveLength(1);
  expect(scenario.started).toBe(1);
  scenario.stored.push({ outcome: 'good', markMs: scenario.timers.wall() });
  scenario.advance(7_200);
  expect(scenario.logs.restorePoints.length).toBeGreaterThan(100);
  expect(scenario.started).toBe(1);
  expect(scenario.measured.restorable).toEqual({
    fromMs: scenario.stored[0]?.markMs,
    toMs: scenario.logs.restorePoints.at(-1)?.wallMs,
  });
});

it('log archiving reports the recovery point lag, even while no restore point can be written', () => {
  const scenario = new Scenario();
  expect(scenario.measured.lagMs(scenario.timers.wall())).toBe(0);
  scenario.withBase();
  expect(scenario.measured.lagMs(scenario.timers.wall())).toBeLessThan(61_000);
  scenario.logs.rejectsRestorePoint = 'partition 1 has no primary';
  scenario.advance(400);
  expect(scenario.measured.lagMs(scenario.timers.wall())).toBeGreaterThan(390_000);
});

it('log archiving recovers automatically after the backup target was unreachable for a day', () => {
  const scenario = new Scenario();
  scenario.log.configure(spec);
  scenario.advance(10);
  scenario.stored.push({ outcome: 'good', markMs: scenario.timers.wall() });
  scenario.advance(60);
  expect(scenario.started).toBe(1);
  const write = () => {
    for (let partition = 0; partition < 4; partition += 1) {
      scenario.logs.write(partition, 7);
      scenario.logs.trim(partition, 20);
    }
  };
  scenario.logs.isUnreachable = true;
  for (let minute = 0; minute < 24 * 60; minute += 1) {
    write();
    scenario.advance(2);
    scenario.timers.advance(58_000);
  }
  expect(scenario.measured.lagMs(scenario.timers.wall())).toBeGreaterThan(23 * 3_600_000);
  scenario.logs.isUnreachable = false;
  scenario.keepsRunning = true;
  for (let count = 0; count < 5; count += 1) {
    write();
    scenario.advance(60);
  }
  // Restore points after the gap are not usable until the new base backup completes.
  expect(scenario.lagMs).toBeGreaterThan(23 * 3_600_000);
  scenario.completeBackup('second');
  expect(scenario.lagMs).toBeLessThan(65_000);
  expect(scenario.logs.fault()).toBe('');
  // The gap is reported, and a new base backup was taken for the log after it.
  expect(scenario.measured.gaps).toBeGreaterThan(0);
  expect(scenario.started).toBe(2);
});

it('workers keep archiving the log when the controller stops, and stop when archiving is disabled', () => {
  const scenario = new Scenario();
  scenario.log.configure(spec);
  scenario.advance(10);
  scenario.log.stop();
  expect(scenario.commands).not.toContain('end');
  scenario.advance(10);
  scenario.log.configure(null);
  scenario.advance(1);
  expect(scenario.commands.at(-1)).toBe('end');
  expect(scenario.measured.lagMs(scenario.timers.wall())).toBe(0);
});

it('log archiving keeps the latest restore point younger than the configured interval', () => {
  const scenario = new Scenario().withBase();
  const ages = Array.from({ length: 2_000 }, (_, step) => {
    if (step % 20 === 0) scenario.logs.write((step / 20) % 4, 1);
    scenario.advance(0.25);
    return scenario.lagMs;
  });
  expect(Math.max(...ages)).toBeLessThan(spec.everyMs);
});

it('log archiving reports that the recovery point objective is missed until a base backup exists', () => {
  const scenario = new Scenario();
  scenario.log.configure(spec);
  scenario.advance(300);
  expect(scenario.logs.restorePoints.length).toBeGreaterThan(3);
  expect(scenario.measured.missesObjective(scenario.timers.wall())).toBe(true);
});

it('the reported recovery window is no longer than the retention period of the log archive', () => {
  const scenario = new Scenario();
  scenario.log.configure({ ...spec, keepMs: 600_000 });
  scenario.advance(10);
  scenario.completeBackup('first');
  scenario.advance(3_700);
  expect(scenario.measured.fromMs).toBeGreaterThan(startMs + 2_900_000);
});

it('log archiving starts over with a new base backup when all files in the backup target are deleted', () => {
  const scenario = new Scenario().withBase();
  const next = scenario.logs.restorePoints.splice(0).length + 1;
  scenario.stored.length = 0;
  scenario.keepsRunning = true;
  scenario.advance(60);
  expect(scenario.logs.restorePoints[0]).toMatchObject({ number: next, first: next });
  expect(scenario.measured).toMatchObject({ restorable: null, latestPointMs: 0, gaps: 1 });
  expect(scenario.started).toBe(2);
  scenario.completeBackup('second');
  expect(scenario.lagMs).toBeLessThan(spec.everyMs);
});

it.each(['missing', 'recipients'] as const)(
  'log archiving takes one new base backup when the current one is unusable (reason: %s)',
  (problem) => {
    const scenario = new Scenario().withBase();
    scenario.advance(1_800);
    if (problem === 'missing') scenario.stored.length = 0;
    const report = () =>
      scenario.log.handleReport('a', { type: 'unusableBase', run: scenario.run, id: 'first', problem });
    report();
    scenario.advance(1);
    expect(scenario.started).toBe(2);
    expect(scenario.measured.restorable === null).toBe(problem === 'missing');
    scenario.completeBackup('second');
    report();
    scenario.advance(7_200);
    expect(scenario.started).toBe(2);
  },
);

it('log archiving falls back to full backups at growing intervals while a partition has no primary', () => {
  const scenario = new Scenario().withBase();
  scenario.logs.rejectsRestorePoint = 'partition 1 has no primary';
  const { length } = scenario.logs.restorePoints;
  scenario.advance(400);
  expect(scenario.started).toBe(2);
  scenario.advance(3_600);
  expect(scenario.started).toBe(4);
  expect(scenario.logs.restorePoints).toHaveLength(length);
  scenario.logs.rejectsRestorePoint = '';
  scenario.advance(10);
  expect(scenario.started).toBe(5);
});

it('log archiving switches a partition to another replica when its source replica falls out of sync', () => {
  const scenario = new Scenario().withBase();
  // The worker stays connected, but makes no progress.
  scenario.workers.delete('d');
  for (const { replicas } of scenario.input.workers.all())
    for (const { followers } of replicas.values())
      for (const follower of followers) follower.caughtUp = follower.id !== 'd';
  const primaryOfD = 3;
  for (let partition = 0; partition < 4; partition += 1)
    if (partition !== primaryOfD) scenario.logs.write(partition, 5);
  scenario.advance(120);
  expect(scenario.logs.restorePoints.at(-1)?.partitions.map(([, seq]) => seq)).toEqual([15, 15, 15, 10]);
  expect(scenario.logs.fault()).toBe('');
});

it.each([false, true])(
  'log archiving writes a final restore point on shutdown (all workers shutting down: %s)',
  (leaving) => {
    const scenario = new Scenario().withBase();
    for (const worker of scenario.input.workers.all()) worker.leaving = leaving;
    scenario.advance(0.5);
    scenario.logs.write(2, 5);
    expect(scenario.log.finish()).toBe('pending');
    scenario.advance(5);
    expect(scenario.log.finish()).toBe('written');
    expect(scenario.logs.restorePoints.at(-1)?.partitions[2]?.[1]).toBe(15);
  },
);

it('a final restore point counts only once a base backup makes it restorable', () => {
  const scenario = new Scenario();
  scenario.keepsRunning = true;
  scenario.log.configure(spec);
  scenario.advance(0.25);
  scenario.log.finish();
  scenario.advance(5);
  expect([scenario.log.finish(), scenario.started]).toEqual(['pending', 1]);
  scenario.completeBackup('first');
  expect(scenario.log.finish()).toBe('written');
});

it('a final restore point waits for the base backup that follows a key rotation', () => {
  const scenario = new Scenario().withBase();
  scenario.keepsRunning = true;
  scenario.log.handleReport('a', {
    type: 'unusableBase',
    run: scenario.run,
    id: 'first',
    problem: 'recipients',
  });
  scenario.log.finish();
  scenario.advance(5);
  expect(scenario.log.finish()).toBe('pending');
  scenario.completeBackup('second');
  expect(scenario.log.finish()).toBe('written');
});

it('log archiving writes a restore point when a worker starts to shut down', () => {
  const scenario = new Scenario().withBase();
  const { length } = scenario.logs.restorePoints;
  Object.assign(scenario.input.workers.get('b') ?? {}, { leaving: true });
  scenario.advance(10);
  expect(scenario.logs.restorePoints).toHaveLength(length + 1);
});

it('log archiving stops waiting for a final restore point that cannot be written', async () => {
  const scenario = new Scenario().withBase();
  scenario.logs.rejectsRestorePoint = 'partition 1 has no primary';
  const notes: string[] = [];
  const finished = writeFinalRestorePoint(scenario.log, scenario.timers, 8_000, (message) =>
    notes.push(message),
  );
  scenario.advance(8);
  expect(await finished).toBe(false);
  expect(notes).toEqual([expect.stringContaining('not written')]);
});
