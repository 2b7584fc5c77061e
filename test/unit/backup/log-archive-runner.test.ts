/** Tests the controller's log archive: its need for a base backup, and the lag that it reports. */
import { expect, it } from '@jest/globals';
import type { BackupSummary } from '../../../core/backup/backup-message.js';
import type { BackupProgress } from '../../../core/backup/backup-machine.js';
import type { LogArchiveCommand } from '../../../core/backup/log-archive-message.js';
import type { ControllerView } from '../../../core/control/status/controller-view.js';
import { LogArchiveRunner, type LogArchiveSpec } from '../../../operator/backup/log-archive-runner.js';
import type { BackupListing } from '../../../operator/backup/backup-runner.js';
import {
  finalRestorePointTimeoutMs,
  writeFinalRestorePoint,
} from '../../../operator/backup/final-restore-point.js';
import { LogArchiveStats } from '../../../operator/metrics/log-archive-stats.js';
import { ManualTimers } from '../../support/manual-timers.js';
import { factsOf, ringAcross } from './fake-backup-workers.js';
import { ArchivedLogs, FollowingWorker } from './fake-log-archive-workers.js';

const ids = ['a', 'b', 'c', 'd'];
const record = ringAcross(ids, 4);
const startMs = Date.UTC(2026, 0, 1);
const wish: LogArchiveSpec = { target: { folder: '/x' }, everyMs: 60_000, keepMs: 7 * 86_400_000 };

class Story {
  readonly timers = new ManualTimers(startMs);
  readonly logs = new ArchivedLogs(4);
  readonly workers = new Map(ids.map((id) => [id, new FollowingWorker(this.logs)]));
  readonly measured = new LogArchiveStats();
  readonly orders: LogArchiveCommand['type'][] = [];
  readonly stored: Partial<BackupSummary>[] = [];
  readonly facts = factsOf(record, ids);
  run = '';
  running: BackupProgress | null = null;
  begun = 0;
  /** Whether a started backup runs until `completeBackup`. Otherwise it exits immediately. */
  keepsRunning = false;
  readonly log: LogArchiveRunner;

  constructor() {
    const { timers, logs, measured, workers, facts } = this;
    for (const worker of facts.workers.all()) {
      worker.runId += '.rpo';
      for (const replica of worker.replicas.values()) replica.lastSeq = 1e9;
    }
    const seen = { ...facts, view: {}, life: 'life', branch: 0, halted: '' } as unknown as ControllerView;
    const running = () => this.running;
    const backups = {
      get current() {
        return running();
      },
      configure: () => undefined,
      start: () => {
        this.begun += 1;
        if (this.keepsRunning) this.running = { id: 'one' } as BackupProgress;
        return { id: 'one' };
      },
      list: (_target: unknown, _keep: unknown, done: (survey: BackupListing) => void) =>
        done({ type: 'surveyed', run: '', reason: '', backups: this.stored, expired: [] } as never),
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
      takeCut: (done) => done(logs.takeMark(timers.wall())),
      send: (worker, order) => {
        this.orders.push(order.type);
        this.run = order.run;
        workers.get(worker)?.take(order);
      },
      log: () => undefined,
    });
  }

  /** Archives the log until it has a base backup. */
  withBase(): this {
    this.log.configure(wish);
    this.goOn(10);
    this.completeBackup('first');
    return this;
  }

  completeBackup(id: string): void {
    this.running = { id } as BackupProgress;
    this.goOn(1);
    this.running = null;
    this.stored.push({ id, outcome: 'good', markMs: this.timers.wall() });
    this.goOn(70);
  }

  get lagMs(): number {
    return this.measured.lagMs(this.timers.wall());
  }

  goOn(seconds: number): void {
    for (let step = 0; step < 4 * seconds; step += 1) {
      this.timers.advance(250);
      this.log.tick();
      for (const [id, worker] of this.workers)
        for (const report of worker.work()) this.log.handleReport(id, report);
    }
  }
}

it('starts a base backup only if the log archive has none', () => {
  const story = new Story();
  story.goOn(10);
  expect(story.logs.marks).toEqual([]);
  story.log.configure(wish);
  story.goOn(10);
  expect(story.logs.marks).toHaveLength(1);
  expect(story.begun).toBe(1);
  story.stored.push({ outcome: 'good', markMs: story.timers.wall() });
  story.goOn(7_200);
  expect(story.logs.marks.length).toBeGreaterThan(100);
  expect(story.begun).toBe(1);
  expect(story.measured.restorable).toEqual({
    fromMs: story.stored[0]?.markMs,
    toMs: story.logs.marks.at(-1)?.wallMs,
  });
});

it('reports the recovery point lag, even while no restore point can be written', () => {
  const story = new Story();
  expect(story.measured.lagMs(story.timers.wall())).toBe(0);
  story.withBase();
  expect(story.measured.lagMs(story.timers.wall())).toBeLessThan(61_000);
  story.logs.markRefused = 'partition 1 has no primary';
  story.goOn(400);
  expect(story.measured.lagMs(story.timers.wall())).toBeGreaterThan(390_000);
});

it('recovers automatically after the target was unreachable for a day', () => {
  const story = new Story();
  story.log.configure(wish);
  story.goOn(10);
  story.stored.push({ outcome: 'good', markMs: story.timers.wall() });
  story.goOn(60);
  expect(story.begun).toBe(1);
  const write = () => {
    for (let partition = 0; partition < 4; partition += 1) {
      story.logs.write(partition, 7);
      story.logs.trim(partition, 20);
    }
  };
  story.logs.isAway = true;
  for (let minute = 0; minute < 24 * 60; minute += 1) {
    write();
    story.goOn(2);
    story.timers.advance(58_000);
  }
  expect(story.measured.lagMs(story.timers.wall())).toBeGreaterThan(23 * 3_600_000);
  story.logs.isAway = false;
  story.keepsRunning = true;
  for (let count = 0; count < 5; count += 1) {
    write();
    story.goOn(60);
  }
  // Restore points after the gap are not usable until the new base backup completes.
  expect(story.lagMs).toBeGreaterThan(23 * 3_600_000);
  story.completeBackup('second');
  expect(story.lagMs).toBeLessThan(65_000);
  expect(story.logs.fault()).toBe('');
  // The gap is reported, and a new base backup was taken for the log after it.
  expect(story.measured.gaps).toBeGreaterThan(0);
  expect(story.begun).toBe(2);
});

it('leaves workers archiving when the controller stops, and stops them when it is disabled', () => {
  const story = new Story();
  story.log.configure(wish);
  story.goOn(10);
  story.log.stop();
  expect(story.orders).not.toContain('end');
  story.goOn(10);
  story.log.configure(null);
  story.goOn(1);
  expect(story.orders.at(-1)).toBe('end');
  expect(story.measured.lagMs(story.timers.wall())).toBe(0);
});

it('keeps the latest restore point younger than the interval', () => {
  const story = new Story().withBase();
  const ages = Array.from({ length: 2_000 }, (_, step) => {
    if (step % 20 === 0) story.logs.write((step / 20) % 4, 1);
    story.goOn(0.25);
    return story.lagMs;
  });
  expect(Math.max(...ages)).toBeLessThan(wish.everyMs);
});

it('does not count restore points that have no base backup', () => {
  const story = new Story();
  story.log.configure(wish);
  story.goOn(300);
  expect(story.logs.marks.length).toBeGreaterThan(3);
  expect(story.measured.missesObjective(story.timers.wall())).toBe(true);
});

it('reports a recovery window no longer than the log is retained', () => {
  const story = new Story();
  story.log.configure({ ...wish, keepMs: 600_000 });
  story.goOn(10);
  story.completeBackup('first');
  story.goOn(3_700);
  expect(story.measured.fromMs).toBeGreaterThan(startMs + 2_900_000);
});

it('starts a new log range and takes a base backup when the target is emptied', () => {
  const story = new Story().withBase();
  const next = story.logs.marks.splice(0).length + 1;
  story.stored.length = 0;
  story.keepsRunning = true;
  story.goOn(60);
  expect(story.logs.marks[0]).toMatchObject({ number: next, first: next });
  expect(story.measured).toMatchObject({ restorable: null, latestPointMs: 0, gaps: 1 });
  expect(story.begun).toBe(2);
  story.completeBackup('second');
  expect(story.lagMs).toBeLessThan(wish.everyMs);
});

it.each(['missing', 'recipients'] as const)('takes one new base backup for the problem "%s"', (problem) => {
  const story = new Story().withBase();
  story.goOn(1_800);
  if (problem === 'missing') story.stored.length = 0;
  const report = () =>
    story.log.handleReport('a', { type: 'unusableBase', run: story.run, id: 'first', problem });
  report();
  story.goOn(1);
  expect(story.begun).toBe(2);
  expect(story.measured.restorable === null).toBe(problem === 'missing');
  story.completeBackup('second');
  report();
  story.goOn(7_200);
  expect(story.begun).toBe(2);
});

it('takes backups at growing intervals while a partition has no primary, and one more afterwards', () => {
  const story = new Story().withBase();
  story.logs.markRefused = 'partition 1 has no primary';
  const { length } = story.logs.marks;
  story.goOn(400);
  expect(story.begun).toBe(2);
  story.goOn(3_600);
  expect(story.begun).toBe(4);
  expect(story.logs.marks).toHaveLength(length);
  story.logs.markRefused = '';
  story.goOn(10);
  expect(story.begun).toBe(5);
});

it('moves a partition away from a replica that has fallen out of sync', () => {
  const story = new Story().withBase();
  // The worker stays connected, but makes no progress.
  story.workers.delete('d');
  for (const { replicas } of story.facts.workers.all())
    for (const { followers } of replicas.values())
      for (const follower of followers) follower.caughtUp = follower.id !== 'd';
  const primaryOfD = 3;
  for (let partition = 0; partition < 4; partition += 1)
    if (partition !== primaryOfD) story.logs.write(partition, 5);
  story.goOn(120);
  expect(story.logs.marks.at(-1)?.partitions.map(([, seq]) => seq)).toEqual([15, 15, 15, 10]);
  expect(story.logs.fault()).toBe('');
});

it.each([false, true])('writes a final restore point (all workers leaving: %s)', (leaving) => {
  const story = new Story().withBase();
  for (const worker of story.facts.workers.all()) worker.leaving = leaving;
  story.goOn(0.5);
  story.logs.write(2, 5);
  expect(story.log.finish()).toBe('pending');
  story.goOn(5);
  expect(story.log.finish()).toBe('written');
  expect(story.logs.marks.at(-1)?.partitions[2]?.[1]).toBe(15);
});

it('writes a restore point when a worker starts to shut down', () => {
  const story = new Story().withBase();
  const { length } = story.logs.marks;
  Object.assign(story.facts.workers.get('b') ?? {}, { leaving: true });
  story.goOn(10);
  expect(story.logs.marks).toHaveLength(length + 1);
});

it('stops waiting for a final restore point that cannot be written', async () => {
  const story = new Story().withBase();
  story.logs.markRefused = 'partition 1 has no primary';
  const notes: string[] = [];
  const finished = writeFinalRestorePoint(story.log, story.timers, (message) => notes.push(message));
  story.goOn(finalRestorePointTimeoutMs / 1_000);
  await finished;
  expect(notes).toEqual([expect.stringContaining('not written')]);
});
