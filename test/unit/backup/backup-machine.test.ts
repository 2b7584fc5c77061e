import { crc32 } from 'node:zlib';
import { afterEach, describe, expect, it } from '@jest/globals';
import {
  BackupStateMachine,
  type BackupMachineOptions,
  type ConsistentCutProvider,
} from '../../../core/backup/backup-machine.js';
import { listBackupSourceWorkers, assignBackupSources } from '../../../core/backup/select-source-workers.js';
import type { WorkerId } from '../../../core/ring/ring-record.js';
import { disableRule, enableAllRules } from '../../../core/safety-rules.js';
import {
  FakeBackupWorker,
  deliver,
  buildSelectionInput,
  buildRingAcross,
  StoredPositions,
} from './fake-backup-workers.js';
import { oldestDataFormat } from '../../../core/ring/data-format.js';

afterEach(() => enableAllRules());

const ids = ['a', 'b', 'c', 'd'];
const partitionCount = 12;
const record = buildRingAcross(ids, partitionCount);

/** Returns a deterministic pseudorandom generator of integers below a given limit. */
function numbers(seed: number): (below: number) => number {
  let state = seed;
  return (below) => {
    state = (Math.imul(state, 1_103_515_245) + 12_345) & 0x7fffffff;
    return (state >> 8) % below;
  };
}

class Scenario {
  readonly input = buildSelectionInput(record, ids);
  readonly target = new StoredPositions();
  readonly workers = new Map(ids.map((id) => [id, new FakeBackupWorker(id, this.target)]));
  readonly run: BackupStateMachine;
  now = 0;
  /** Current log position of every partition. */
  seq = 100;
  rejectsRestorePoint = '';

  constructor(change: Partial<BackupMachineOptions> = {}) {
    const cut: ConsistentCutProvider = {
      begin: () => undefined,
      tick: () => (this.rejectsRestorePoint === '' ? this.takeCut() : { refused: this.rejectsRestorePoint }),
    };
    this.run = new BackupStateMachine(
      {
        ...{
          id: '2026-12-18T03-17-02Z',
          run: 'run',
          target: '{}',
          directory: 'c/life',
          release: '0',
          clusterId: 'c',
        },
        ...{ life: 'life', startedAtMs: 1, keepUntilMs: 0, deadline: 1e9, cut, crc32, ...change },
      },
      partitionCount,
      0,
    );
  }

  private takeCut() {
    const positions = record.partitions.map((_, partition) => ({ partition, epoch: 5, seq: this.seq }));
    return { wallMs: this.now, positions };
  }

  tick(passedMs = 250): void {
    this.now += passedMs;
    deliver(this.workers, this.run.tick(this.now, this.now, this.input));
  }

  /** Lets the worker execute one command and delivers its reports to the controller. */
  work(worker: FakeBackupWorker): void {
    worker.work(this.seq);
    this.receive(worker);
  }

  private receive(worker: FakeBackupWorker): void {
    for (const report of worker.reports.splice(0))
      this.run.handleReport(worker.id, report, this.now, this.now);
  }

  withoutTarget(forMs: number): void {
    const until = this.now + forMs;
    while (this.now < until) {
      this.tick(1_000);
      for (const worker of this.workers.values()) {
        worker.fail();
        this.receive(worker);
      }
    }
  }

  lose(id: WorkerId): void {
    this.workers.get(id)?.forget();
    this.run.disconnected(id, this.now);
  }

  /**
   * Runs the backup for up to 100 steps and returns its phase. `ticks` is the number of controller ticks per
   * step.
   */
  toItsEnd(ticks = 1): string {
    for (let step = 0; step < 100 && !this.run.isFinished; step += 1) {
      for (let tick = 0; tick < ticks; tick += 1) this.tick();
      for (const worker of this.workers.values()) this.work(worker);
    }
    return this.run.progress().phase;
  }
}

describe('backup source selection', () => {
  it('spreads partitions evenly over in-sync followers and uses no primary', () => {
    const input = buildSelectionInput(record, ids);
    const partitions = record.partitions.map((_, partition) => partition);
    const candidates = new Map(
      partitions.map((partition) => [partition, listBackupSourceWorkers(input, partition, false)]),
    );
    const shares = assignBackupSources(candidates, new Map());
    expect([...shares.values()].map((share) => share.length)).toEqual([3, 3, 3, 3]);
    for (const [worker, share] of shares)
      for (const partition of share) expect(record.partitions[partition]?.primary.id).not.toBe(worker);
  });

  it('uses a degraded worker only if there is no other source', () => {
    const input = buildSelectionInput(record, ids);
    Object.assign(input.workers.get('b') ?? {}, { degraded: { suspect: 'disk', severity: 4 } });
    expect(listBackupSourceWorkers(input, 0, false)).toEqual([['c'], ['a']]);
    for (const worker of input.workers.all()) worker.connected = worker.id === 'b';
    expect(listBackupSourceWorkers(input, 0, false)).toEqual([['b'], []]);
  });

  it.each(ids)('replaces the source %s when it stalls and becomes degraded', (id) => {
    const scenario = new Scenario();
    scenario.tick();
    scenario.workers.delete(id);
    Object.assign(scenario.input.workers.get(id) ?? {}, { degraded: { suspect: 'disk', severity: 4 } });
    expect(scenario.toItsEnd()).toBe('Completed');
    expect(scenario.target.fault(partitionCount)).toBe('');
  });

  it.each(ids)('completes without %s if only it cannot reach the target', (id) => {
    const scenario = new Scenario();
    const worker = scenario.workers.get(id);
    Object.assign(worker ?? {}, { work: () => worker?.fail() });
    expect(scenario.toItsEnd()).toBe('Completed');
    expect(scenario.target.fault(partitionCount)).toBe('');
  });

  it('falls back to the primary, and never uses a lagging follower', () => {
    const input = buildSelectionInput(record, ids);
    const report = input.workers.get('a')?.replicas.get(0);
    for (const follower of report?.followers ?? []) follower.caughtUp = false;
    expect(listBackupSourceWorkers(input, 0, false)).toEqual([[], ['a']]);
    const primary = input.workers.get('a');
    if (primary !== undefined) primary.bootId = '';
    expect(listBackupSourceWorkers(input, 0, false).flat()).toEqual([]);
  });
});

describe('a backup', () => {
  it('succeeds once every partition is stored up to the same consistent point in time', () => {
    const scenario = new Scenario();
    expect(scenario.toItsEnd()).toBe('Completed');
    expect(scenario.target.fault(partitionCount)).toBe('');
    expect(scenario.target.manifest).toMatchObject({
      outcome: 'good',
      highestEpoch: 20,
      dataFormat: oldestDataFormat,
    });
  });

  it('never succeeds while incomplete, regardless of worker failures', () => {
    let good = 0;
    for (let seed = 1; seed <= 400; seed += 1) {
      const next = numbers(seed);
      const scenario = new Scenario();
      const all = [...scenario.workers.values()];
      for (let step = 0; step < 400 && !scenario.run.isFinished; step += 1) {
        scenario.seq += next(3);
        if (next(4) === 0) scenario.tick();
        const worker = all[next(all.length)];
        if (worker === undefined) continue;
        if (next(25) === 0) scenario.lose(worker.id);
        else scenario.work(worker);
      }
      if (scenario.run.progress().phase !== 'Completed') continue;
      good += 1;
      expect([seed, scenario.target.fault(partitionCount)]).toEqual([seed, '']);
    }
    expect(good).toBeGreaterThan(100);
  });

  it('wrongly succeeds while incomplete when the safety rule manifest-after-files is disabled', () => {
    const unhurried = new Scenario();
    expect(unhurried.toItsEnd(5)).toBe('Completed');
    expect(unhurried.target.fault(partitionCount)).toBe('');
    disableRule('manifest-after-files');
    const scenario = new Scenario();
    expect(scenario.toItsEnd(5)).toBe('Completed');
    expect(scenario.target.fault(partitionCount)).not.toBe('');
  });

  it('is marked as partial if a partition has no primary', () => {
    const scenario = new Scenario();
    scenario.rejectsRestorePoint = 'partition 3 has no primary';
    expect(scenario.toItsEnd()).toBe('Partial');
    expect(scenario.target.manifest).toMatchObject({ outcome: 'partial', mark: null });
    expect(scenario.run.progress().reason).toContain('partition 3');
  });

  it('survives a ten-minute outage of the backup target', () => {
    const scenario = new Scenario();
    scenario.withoutTarget(600_000);
    expect(scenario.run.progress()).toMatchObject({ phase: 'Running', archived: 0 });
    scenario.tick(60_000);
    expect(scenario.toItsEnd()).toBe('Completed');
    expect(scenario.target.fault(partitionCount)).toBe('');
  });

  it('fails if the backup target stays unreachable', () => {
    const scenario = new Scenario();
    scenario.withoutTarget(3_600_000);
    expect(scenario.run.progress()).toMatchObject({ phase: 'Failed' });
    expect(scenario.run.progress().reason).toContain('away');
  });

  it('fails permanently once its deadline has passed', () => {
    const scenario = new Scenario({ deadline: 1_000 });
    scenario.tick();
    scenario.tick(1_000);
    expect(scenario.run.progress()).toMatchObject({ phase: 'Failed' });
    for (const worker of scenario.workers.values()) scenario.work(worker);
    expect(scenario.toItsEnd()).toBe('Failed');
    expect(scenario.target.manifest).toBeNull();
  });
});
