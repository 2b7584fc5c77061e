import { crc32 } from 'node:zlib';
import { afterEach, describe, expect, it } from '@jest/globals';
import type { ConsistentCutProvider } from '../../../core/backup/backup-machine.js';
import {
  LogArchiveCoordinator,
  type LogArchiveOptions,
} from '../../../core/backup/log-archive-coordinator.js';
import { LogArchiveAssignment } from '../../../core/backup/log-archive-assignment.js';
import { disableRule, enableAllRules } from '../../../core/safety-rules.js';
import { present } from '../../simulation/present.js';
import { buildSelectionInput, buildRingAcross } from './fake-backup-workers.js';
import { ArchivedLogs, FakeLogArchiveWorker } from './fake-log-archive-workers.js';

afterEach(() => enableAllRules());

const ids = ['a', 'b', 'c', 'd'];
const partitionCount = 6;
const record = buildRingAcross(ids, partitionCount);

/** Returns a deterministic pseudorandom generator of integers below a given limit. */
function numbers(seed: number): (below: number) => number {
  let state = seed;
  return (below) => {
    state = (Math.imul(state, 1_103_515_245) + 12_345) & 0x7fffffff;
    return (state >> 8) % below;
  };
}

/** A log archive under successive controllers, with workers whose logs keep growing. */
class Scenario {
  readonly input = buildSelectionInput(record, ids);
  readonly logs = new ArchivedLogs(partitionCount);
  readonly workers = new Map(ids.map((id) => [id, new FakeLogArchiveWorker(this.logs)]));
  archive: LogArchiveCoordinator;
  now = 0;
  private run = 0;

  constructor() {
    this.archive = this.newController();
  }

  newController(change: Partial<LogArchiveOptions> = {}): LogArchiveCoordinator {
    this.run += 1;
    for (const worker of this.workers.values()) worker.leave();
    const restorePoint: ConsistentCutProvider = {
      begin: () => undefined,
      tick: () => this.logs.takeCut(this.now),
    };
    const place = { run: `run-${this.run}`, target: '{}', directory: 'c/life', release: '0' };
    this.archive = new LogArchiveCoordinator({
      ...place,
      branch: 0,
      everyMs: 1_000,
      cut: restorePoint,
      crc32,
      ...change,
    });
    return this.archive;
  }

  tick(passedMs = 250): void {
    this.now += passedMs;
    for (const { worker, command: order } of this.archive.tick(this.now, this.input))
      this.workers.get(worker)?.take(order);
  }

  work(id: string): void {
    for (const report of this.workers.get(id)?.work() ?? [])
      this.archive.handleReport(id, report, this.now, this.input);
  }

  lose(id: string): void {
    this.workers.get(id)?.forget();
    this.archive.disconnected(id, this.now);
  }

  goOn(steps: number): void {
    for (let step = 0; step < steps; step += 1) {
      this.logs.write(step % partitionCount, 1);
      this.tick();
      for (const id of ids) this.work(id);
    }
  }
}

/** Runs random fault schedules and returns the first gap in a restore point, or '' if there is none. */
function faultIn(seeds: number): string {
  for (let seed = 1; seed <= seeds; seed += 1) {
    const next = numbers(seed);
    const scenario = new Scenario();
    for (let step = 0; step < 600; step += 1) {
      scenario.logs.write(next(partitionCount), next(4));
      if (next(3) === 0) scenario.tick();
      if (next(30) === 0) scenario.logs.trim(next(partitionCount), next(12));
      const id = ids[next(ids.length)] ?? '';
      if (next(40) === 0) scenario.lose(id);
      else if (next(150) === 0) scenario.newController();
      else scenario.work(id);
    }
    const fault = scenario.logs.fault();
    if (fault !== '') return `seed ${seed}: ${fault}`;
  }
  return '';
}

describe('the log archive', () => {
  it('writes a restore point per interval, with no gaps between them', () => {
    const scenario = new Scenario();
    scenario.goOn(100);
    expect(scenario.logs.restorePoints.length).toBeGreaterThan(10);
    expect(scenario.logs.fault()).toBe('');
    expect(new Set(scenario.logs.restorePoints.map(({ first }) => first))).toEqual(new Set([1]));
    expect(scenario.archive.lossCount).toBe(0);
  });

  it.each([0, 20])('continues without a worker that stalls and becomes degraded after %i steps', (steps) => {
    const scenario = new Scenario();
    scenario.goOn(steps);
    Object.assign(scenario.input.workers.get('a') ?? {}, { degraded: { suspect: 'disk', severity: 4 } });
    scenario.workers.delete('a');
    const before = scenario.logs.restorePoints.length;
    scenario.goOn(120);
    expect(scenario.logs.restorePoints.length).toBeGreaterThan(before + 3);
    expect(scenario.logs.fault()).toBe('');
  });

  it.each(ids.flatMap((id) => [0, 20, 22, 24].map((steps) => [id, steps] as const)))(
    'continues without a gap while %s cannot reach the target after %i steps',
    (id, steps) => {
      const scenario = new Scenario();
      scenario.goOn(steps);
      Object.assign(scenario.workers.get(id) ?? {}, { isCutOff: true });
      const before = scenario.logs.restorePoints.length;
      scenario.goOn(240);
      expect(scenario.logs.restorePoints.length).toBeGreaterThan(before + 10);
      expect([scenario.logs.fault(), scenario.archive.lossCount]).toEqual(['', 0]);
    },
  );

  it('replaces a worker that does not recover from an outage of the target, and ignores its gaps', () => {
    const scenario = new Scenario();
    const { logs, workers, archive, input } = scenario;
    scenario.goOn(20);
    logs.isUnreachable = true;
    scenario.goOn(300);
    const before = logs.restorePoints.length;
    logs.isUnreachable = false;
    Object.assign(workers.get('a') ?? {}, { isCutOff: true });
    scenario.goOn(400);
    expect(logs.restorePoints.length).toBeGreaterThan(before + 10);
    const items = record.partitions.map((_, partition) => ({ partition, seq: logs.of(partition).lastSeq }));
    archive.handleReport('a', { type: 'following', run: 'run-1', items }, scenario.now, input);
    expect([logs.fault(), archive.lossCount]).toEqual(['', 0]);
  });

  it('offers a partition to the next replica if an offer gets no response', () => {
    const assignment = new LogArchiveAssignment(1);
    assignment.assign(0, buildSelectionInput(record, ids));
    expect([1, 2, 3].map(() => assignment.offer(0, ['c', 'a']))).toEqual(['c', 'a', 'c']);
    expect([assignment.confirm(0, 'a'), assignment.workerOf(0)]).toEqual([false, 'b']);
    expect([assignment.confirm(0, 'c'), assignment.workerOf(0)]).toEqual([true, 'c']);
  });

  it('keeps offering a partition after every other replica has failed once', () => {
    const assignment = new LogArchiveAssignment(1);
    assignment.assign(0, buildSelectionInput(record, ids));
    const offers = [1, 2, 3, 4].map(() => {
      const worker = assignment.offer(0, ['c', 'a']);
      assignment.release(0, worker ?? '', 0);
      return worker;
    });
    expect(offers).toEqual(['c', 'a', 'c', 'a']);
  });

  it('waits for a worker that cannot reach the target if only it has the unarchived entries', () => {
    const scenario = new Scenario();
    const { logs, workers } = scenario;
    scenario.goOn(20);
    Object.assign(workers.get('a') ?? {}, { isCutOff: true });
    scenario.goOn(30);
    for (let partition = 0; partition < partitionCount; partition += 1) logs.trim(partition, 0);
    const before = logs.restorePoints.length;
    scenario.goOn(400);
    expect(logs.restorePoints).toHaveLength(before);
    Object.assign(workers.get('a') ?? {}, { isCutOff: false });
    scenario.goOn(40);
    expect(logs.restorePoints.length).toBeGreaterThan(before);
    expect([logs.fault(), scenario.archive.lossCount]).toEqual(['', 0]);
  });

  it('never has a restore point with missing entries, despite worker failures and compaction', () => {
    expect(faultIn(150)).toBe('');
  });

  it('wrongly has restore points with missing entries when the safety rule archive-records-gaps is disabled', () => {
    disableRule('archive-records-gaps');
    expect(faultIn(150)).toContain('is missing');
  });

  it('wrongly has restore points with missing entries when the safety rule restore-point-after-files is disabled', () => {
    disableRule('restore-point-after-files');
    expect(faultIn(150)).toContain('is missing');
  });

  it('continues without a gap under the next controller, even if the logs were compacted', () => {
    const scenario = new Scenario();
    scenario.goOn(40);
    const before = scenario.logs.restorePoints.length;
    for (let partition = 0; partition < partitionCount; partition += 1) scenario.logs.write(partition, 9);
    for (const id of ids) scenario.work(id);
    for (let partition = 0; partition < partitionCount; partition += 1) scenario.logs.trim(partition, 0);
    scenario.newController();
    scenario.goOn(40);
    expect(scenario.logs.fault()).toBe('');
    expect(scenario.logs.restorePoints.length).toBeGreaterThan(before + 2);
    expect(scenario.logs.restorePoints.at(-1)?.first).toBe(1);
    expect(scenario.logs.restorePoints.map(({ number }) => number)).toEqual(
      scenario.logs.restorePoints.map((_, at) => at + 1),
    );
  });

  it('rereads the entries between the latest restore point and a file that is handed over', () => {
    const scenario = new Scenario();
    scenario.goOn(40);
    const { number, partitions } = present(scenario.logs.restorePoints.at(-1));
    const [, seq] = present(partitions[0]);
    scenario.logs.write(0, 9);
    const archive = scenario.newController({ run: 'next' });
    scenario.goOn(1);
    const ranges = [{ partition: 0, afterSeq: seq + 5, throughSeq: seq + 9 }];
    scenario.logs.files.push({ name: 'later', ranges });
    const file = { name: 'later', bytes: 1, sha256: '0'.repeat(64), rows: 4, ranges };
    archive.handleReport('a', { type: 'stored', run: 'next', ...file }, scenario.now, scenario.input);
    scenario.goOn(40);
    expect(archive.lossCount).toBe(0);
    expect(scenario.logs.fault()).toBe('');
    expect(scenario.logs.restorePoints.length).toBeGreaterThan(number);
    expect(scenario.logs.restorePoints.at(-1)?.first).toBe(1);
  });

  it('reports since when a partition without a primary has kept a new controller from taking over', () => {
    const scenario = new Scenario();
    scenario.goOn(40);
    const primary = present(scenario.input.workers.get(present(record.partitions[0]).primary.id));
    const replica = present(primary.replicas.get(0));
    replica.serving = false;
    const archive = scenario.newController();
    const firstTickAt = scenario.now + 250;
    scenario.goOn(40);
    expect(archive.refusedSince).toBe(firstTickAt);
    expect(archive.latestRestorePointMs).toBe(scenario.logs.restorePoints.at(-1)?.wallMs);
    expect(archive.reason).toBe('Cannot create a restore point: a partition has no primary.');
    replica.serving = true;
    scenario.goOn(1);
    expect(archive.reason).toBe('');
    scenario.goOn(40);
    expect(archive.refusedSince).toBeNull();
    expect(scenario.logs.restorePoints.at(-1)?.first).toBe(1);
  });

  it('takes over without waiting for the files of a dead worker', () => {
    const scenario = new Scenario();
    scenario.goOn(40);
    const { length } = scenario.logs.restorePoints;
    const { input } = scenario;
    // Worker e only has follower replicas.
    const dead = Object.assign(present(input.workers.ensure('e', 0)), { liveness: 'dead' });
    input.record = structuredClone(record);
    present(input.record.partitions[0]).voters.push({ id: dead.id, storeId: 'store-e' });
    scenario.newController();
    scenario.goOn(20);
    expect(scenario.logs.restorePoints.length).toBeGreaterThan(length);
    expect(scenario.logs.restorePoints.at(-1)?.first).toBe(1);
  });

  it('starts a new sequence of restore points after the cluster has lost data or was rolled back', () => {
    const scenario = new Scenario();
    scenario.goOn(40);
    const { length } = scenario.logs.restorePoints;
    scenario.newController({ branch: 7 });
    scenario.goOn(40);
    expect(scenario.logs.restorePoints.at(-1)).toMatchObject({ first: length + 1, branch: 7, fromEpoch: 20 });
    const next = scenario.logs.restorePoints.length;
    for (const { replicas } of scenario.input.workers.all())
      for (const replica of replicas.values()) replica.epochStarts = [{ epoch: 1e6, firstSeq: 2 }];
    scenario.newController({ branch: 7 });
    scenario.goOn(40);
    expect(scenario.logs.restorePoints.at(-1)).toMatchObject({ first: next + 1 });
  });

  it('does not let a lagging replica delay the other partitions that its worker archives', () => {
    const scenario = new Scenario();
    const { archive, input, logs } = scenario;
    scenario.goOn(40);
    const written = logs.restorePoints.length;
    while (logs.restorePoints.length === written) scenario.goOn(1);
    for (let partition = 0; partition < partitionCount; partition += 1) logs.write(partition, 1);
    const sealsDuring = (ticks: number) =>
      Array.from({ length: ticks }, () => archive.tick((scenario.now += 250), input))
        .flat()
        .flatMap(({ worker, command }) =>
          command.type === 'seal'
            ? { worker, partitions: command.items.map(({ partition }) => partition) }
            : [],
        );
    const { worker = '', partitions = [] } = sealsDuring(10).find((seal) => seal.partitions.length > 1) ?? {};
    const [lagging = -1, ...others] = partitions;
    Object.assign(input.workers.get(worker)?.replicas.get(lagging) ?? {}, { copying: true });
    expect(sealsDuring(30)).toContainEqual({ worker, partitions: others });
  });

  it('keeps storing log entries when it cannot create a restore point, and reports the reason', () => {
    const scenario = new Scenario();
    scenario.logs.rejectsRestorePoint = 'partition 3 has no primary';
    scenario.goOn(20);
    expect(scenario.archive.reason).toBe('Cannot create a restore point: partition 3 has no primary.');
    expect(scenario.logs.restorePoints).toEqual([]);
    expect(scenario.logs.files.length).toBeGreaterThan(0);
    scenario.logs.rejectsRestorePoint = '';
    scenario.goOn(20);
    expect(scenario.logs.restorePoints.length).toBeGreaterThan(0);
    expect(scenario.logs.fault()).toBe('');
  });
});
