/**
 * A cluster of fake workers, a ring store and controllers, driven by one event queue in virtual time. The
 * production controller runs unchanged, and its ports are implemented by deliberately simple fakes.
 */
import { OperatorStats } from '../../../operator/metrics/operator-stats.js';
import { validateLimits, defaultLimits, type Limits } from '../../../core/limits.js';
import type { ControlRequest, WorkerReport } from '../../../core/protocol/messages/control-message.js';
import { encodeRing } from '../../../core/protocol/wire/ring-codec.js';
import type { RingMetadata } from '../../../core/ring/ring-metadata.js';
import {
  commitQuorumSize,
  includesReplica,
  isDataLossConfirmed,
  type PartitionRecord,
  type RingRecord,
} from '../../../core/ring/ring-record.js';
import { Controller, type ControllerLogEvent } from '../../../operator/controller.js';
import type {
  ExpectedWorker,
  WorkerConnections,
  RingStore,
  RingUpdateOutcome,
} from '../../../operator/ports.js';
import type { FakeClusterOptions } from './fake-cluster-options.js';
import { FakeWorker } from './fake-worker.js';

/** The parts of `FakeCluster` that a `FakeWorker` uses. */
export type WorkerDependencies = Pick<
  FakeCluster,
  | 'after'
  | 'encoded'
  | 'restoreError'
  | 'freshId'
  | 'fromWorker'
  | 'joined'
  | 'now'
  | 'workerDied'
  | 'workers'
  | 'workerStarted'
> & {
  readonly controllers: ReadonlyMap<string, unknown>;
  /** Returns whether a learner has received its replica. By default, a copy takes no time. */
  hasCopied?(partition: number, storeId: string): boolean;
};

interface Timer {
  at: number;
  order: number;
  run: () => void;
}

/** Outcome that the ring store injects for one compare-and-swap. */
export type SwapOutcome = 'normal' | 'conflict' | 'lost' | 'doneUnanswered';

export class FakeCluster {
  now = 0;
  readonly workers = new Map<string, FakeWorker>();
  readonly controllers = new Map<string, Controller>();
  private ringNotes: RingMetadata | null = null;
  readonly notes: (ControllerLogEvent & { at: number })[] = [];
  readonly stats = new OperatorStats();
  readonly stops: string[] = [];
  readonly limits: Limits;
  readonly acknowledged = new Map<number, string[]>();
  document: RingRecord | null = null;
  /** Reason why loading the ring fails, or '' if it succeeds. */
  unreadable = '';
  loads = 0;
  loadLatencyMs = 5;
  swaps = 0;
  /** The data loss confirmation code that an administrator has given to the controllers. */
  confirmedLossToken: string | null = '';
  /** If set, controllers restore a backup, and workers fail to read it with this error. */
  restoreError = '';
  swapOutcome: (count: number) => SwapOutcome = () => 'normal';
  /** Delay between executing a compare-and-swap and responding, in milliseconds. */
  swapLatencyMs = 5;
  /** Pairs of workers or controllers that cannot reach each other, as "a b" in sorted order. */
  readonly cuts = new Set<string>();
  private revision = 0;
  private timers: Timer[] = [];
  private order = 0;
  private names = 0;
  private expected: ExpectedWorker[] = [];
  private readonly open = new Set<string>();

  constructor(readonly options: FakeClusterOptions = {}) {
    this.limits = { ...defaultLimits, replacementDelayMs: 5_000, rejoinDelayMs: 100, ...options.limits };
    const problems = validateLimits(this.limits);
    if (problems.length > 0) throw new Error(problems.join('; '));
    const zones = options.zones ?? ['z'];
    for (let index = 0; index < (options.workers ?? 4); index += 1) {
      this.addWorker(`w${index}`, zones[index % zones.length] ?? 'z');
    }
  }

  freshId(): string {
    this.names += 1;
    return `id${this.names}`;
  }

  addWorker(id: string, zone = 'z'): FakeWorker {
    const worker = new FakeWorker(id, this, this.options.readsFormat);
    this.workers.set(id, worker);
    const port = 7_000 + this.workers.size;
    this.expected = [
      ...this.expected,
      {
        id,
        host: 'h',
        peerPort: port,
        clientPort: port + 1_000,
        zone,
        node: this.options.nodes?.[this.workers.size - 1] ?? id,
        ready: null,
        desiredState: 'stay',
      },
    ];
    this.reportExpectedWorkers();
    this.every(this.limits.heartbeatIntervalMs, () => worker.beat());
    return worker;
  }

  desiredState(id: string, desiredState: ExpectedWorker['desiredState'] | 'gone'): void {
    this.expected = this.expected.flatMap((worker) => {
      if (worker.id !== id) return [worker];
      return desiredState === 'gone' ? [] : [{ ...worker, desiredState }];
    });
    this.reportExpectedWorkers();
  }

  worker(id: string): FakeWorker {
    const worker = this.workers.get(id);
    if (worker === undefined) throw new Error(`no worker ${id}`);
    return worker;
  }

  workerDied(worker: FakeWorker): void {
    for (const [name, controller] of this.controllers) {
      if (!this.open.delete(`${name} ${worker.id}`)) continue;
      this.after(1, () => controller.workerDisconnected(worker.id));
    }
  }

  workerStarted(_worker: FakeWorker): void {
    for (const name of this.controllers.keys()) this.reconnect(name);
  }

  joined(a: string, b: string): boolean {
    const other = this.workers.get(b);
    return this.workers.get(a)?.alive === true && other?.alive === true && !this.isCut(a, b);
  }

  isCut(a: string, b: string): boolean {
    return this.cuts.has([a, b].sort().join(' '));
  }

  cut(a: string, b: string): void {
    this.cuts.add([a, b].sort().join(' '));
    const closed = this.open.delete(`${a} ${b}`) || this.open.delete(`${b} ${a}`);
    const controller = this.controllers.get(a) ?? this.controllers.get(b);
    const worker = this.controllers.has(a) ? b : a;
    if (closed && controller !== undefined) this.after(1_500, () => controller.workerDisconnected(worker));
  }

  heal(): void {
    this.cuts.clear();
    for (const name of this.controllers.keys()) this.reconnect(name);
  }

  fromWorker(worker: FakeWorker, name: string, report: WorkerReport): void {
    const controller = this.controllers.get(name);
    if (controller === undefined) return;
    if (this.open.has(`${name} ${worker.id}`)) {
      this.after(1, () => {
        if (this.controllers.get(name) === controller) controller.workerReport(worker.id, report, null);
      });
      return;
    }
    if (report.type === 'heartbeat' || report.type === 'store') return;
    const relay = [...this.workers.values()].find(
      (other) => this.open.has(`${name} ${other.id}`) && this.joined(other.id, worker.id),
    );
    if (relay !== undefined) this.after(2, () => controller.workerReport(worker.id, report, relay.id));
  }

  /** Writes to every available partition, records the acknowledged writes, and returns their number. */
  writeAll(): number {
    let count = 0;
    for (let partition = 0; partition < this.partitionCount; partition += 1) {
      for (const worker of this.workers.values()) {
        const writeId = `${partition}/${this.freshId()}`;
        if (!worker.write(partition, writeId)) continue;
        this.acknowledged.set(partition, [...(this.acknowledged.get(partition) ?? []), writeId]);
        count += 1;
        break;
      }
    }
    return count;
  }

  startController(name = 'c1'): Controller {
    const controller: Controller = new Controller({
      id: name,
      reservedEpochs: this.options.reservedEpochs,
      clusterId: 'cluster',
      deploymentId: '',
      limits: this.limits,
      partitionCount: this.partitionCount,
      replicationFactor: this.replicationFactor,
      confirmedLossToken: () => this.confirmedLossToken,
      restore: this.restoreError === '' ? '' : '{}',
      clock: { now: () => this.now, wall: () => (this.options.clockSetAt ?? 0) + this.now },
      ringStore: this.ringStore(() => this.controllers.get(name) === controller),
      connections: this.links(name),
      stats: this.stats,
      observe: (note) => this.notes.push({ ...note, at: this.now }),
      stop: (reason) => this.stops.push(reason),
    });
    this.controllers.set(name, controller);
    controller.workersExpected(this.expected);
    controller.start();
    this.every(this.limits.tickIntervalMs, () => {
      if (this.controllers.get(name) === controller) controller.tick();
    });
    this.reconnect(name);
    return controller;
  }

  stopController(name = 'c1'): void {
    this.controllers.get(name)?.stop();
    this.controllers.delete(name);
    for (const key of [...this.open]) if (key.startsWith(`${name} `)) this.open.delete(key);
  }

  get partitionCount(): number {
    return this.options.partitionCount ?? 16;
  }

  get replicationFactor(): number | null {
    const { replicationFactor = 3 } = this.options;
    return replicationFactor;
  }

  private reportExpectedWorkers(): void {
    for (const [name, controller] of this.controllers) {
      controller.workersExpected(this.expected);
      this.reconnect(name);
    }
  }

  private reconnect(name: string): void {
    const controller = this.controllers.get(name);
    for (const worker of this.workers.values()) {
      const key = `${name} ${worker.id}`;
      if (controller === undefined || !worker.alive || this.open.has(key) || this.isCut(name, worker.id))
        continue;
      this.after(20, () => {
        if (!worker.alive || this.open.has(key) || this.controllers.get(name) !== controller) return;
        if (this.isCut(name, worker.id)) return;
        this.open.add(key);
        const { storeId, bootCount, capabilities } = worker;
        controller.workerConnected(worker.id, { storeId, bootCount, capabilities });
      });
    }
  }

  private links(name: string): WorkerConnections {
    return {
      connect: () => this.reconnect(name),
      send: (id, request) => {
        if (this.open.has(`${name} ${id}`)) this.deliver(name, id, request, 1);
      },
      sendThrough: (via, id, request) => {
        if (this.open.has(`${name} ${via}`) && this.joined(via, id)) this.deliver(name, id, request, 2);
      },
      probe: (id, timeoutMs, done) => {
        const worker = this.workers.get(id);
        if (worker === undefined || this.isCut(name, id)) this.after(timeoutMs, () => done('silent'));
        else this.after(2, () => done(worker.alive ? 'answered' : 'refused'));
      },
    };
  }

  private deliver(name: string, id: string, request: ControlRequest, delayMs: number): void {
    this.after(delayMs, () => this.workers.get(id)?.receive(name, request));
  }

  private ringStore(isCurrent: () => boolean): RingStore {
    return {
      load: (done) => {
        this.loads += 1;
        this.after(this.loadLatencyMs, () => {
          if (!isCurrent()) return;
          const { document: record, unreadable: reason } = this;
          if (reason !== '') done({ status: 'failed', reason });
          else if (record === null) done({ status: 'absent' });
          else {
            const { ringNotes: notes, revision } = this;
            done({ status: 'loaded', record: structuredClone(record), notes, revision: String(revision) });
          }
        });
      },
      swap: (expected, record, notes, done) => {
        this.after(10, () => {
          const result = this.swap(expected, record);
          if (result.status === 'swapped') this.ringNotes = notes;
          this.after(this.swapLatencyMs, () => {
            if (isCurrent()) done(result);
          });
        });
      },
    };
  }

  private swap(expected: string | null, record: RingRecord): RingUpdateOutcome {
    this.swaps += 1;
    const outcome = this.swapOutcome(this.swaps);
    if (outcome === 'lost') return { status: 'unknown', reason: 'no answer' };
    if (outcome === 'conflict') {
      this.revision += 1;
      return { status: 'conflict' };
    }
    const current = this.document === null ? null : String(this.revision);
    if (expected !== current) return { status: 'conflict' };
    this.check(record);
    this.document = structuredClone(record);
    this.revision += 1;
    if (outcome === 'doneUnanswered') return { status: 'unknown', reason: 'no answer' };
    return { status: 'swapped', revision: String(this.revision) };
  }

  encoded(record: RingRecord): Uint8Array {
    return encodeRing(record);
  }

  /**
   * Checks the invariants of a new ring: epochs never decrease, and a majority of each new configuration is
   * in sync and has all acknowledged writes.
   */
  private check(next: RingRecord): void {
    next.partitions.forEach((record, partition) => {
      const before = this.document?.partitions[partition];
      if (record.epoch === (before?.epoch ?? 0)) return;
      if (isDataLossConfirmed(record)) return this.acceptLoss(record, partition);
      if (record.epoch < (before?.epoch ?? 0)) throw new Error(`epoch of ${partition} fell`);
      if (record.epoch > next.epochCounter) throw new Error('epoch above the counter');
      if (!includesReplica(record.voters, record.primary)) throw new Error('the primary is no voter');
      const caughtUp = record.voters.filter(({ id, storeId }) => {
        const worker = this.workers.get(id);
        // During ring recovery, the configuration was valid before this disk was lost.
        if (this.document === null && worker?.storeId !== storeId) return true;
        const replica = worker?.storeId === storeId ? worker.replicas.get(partition) : undefined;
        return (
          replica !== undefined &&
          replica.syncedEpoch >= record.epoch &&
          this.holdsAll(replica.log, partition)
        );
      });
      if (caughtUp.length < commitQuorumSize(record.voters.length)) {
        throw new Error(
          `partition ${partition}: only ${caughtUp.length} in-sync voters of ${record.voters.length}`,
        );
      }
    });
  }

  /** Stops expecting the acknowledged writes that none of the remaining voters has. */
  private acceptLoss({ voters }: PartitionRecord, partition: number): void {
    const held = voters.flatMap(({ id }) => this.workers.get(id)?.replicas.get(partition)?.log ?? []);
    const writeIds = (this.acknowledged.get(partition) ?? []).filter((writeId) => held.includes(writeId));
    this.acknowledged.set(partition, writeIds);
  }

  private holdsAll(log: readonly string[], partition: number): boolean {
    return (this.acknowledged.get(partition) ?? []).every((writeId) => log.includes(writeId));
  }

  /** Returns the acknowledged writes that are missing from the serving primaries. */
  lostWrites(): string[] {
    return [...this.acknowledged].flatMap(([partition, writeIds]) => {
      const holder = [...this.workers.values()].find((worker) => worker.serves(partition));
      const log = holder?.replicas.get(partition)?.log ?? [];
      return writeIds.filter((writeId) => !log.includes(writeId));
    });
  }

  after(delayMs: number, run: () => void): void {
    this.order += 1;
    this.timers.push({ at: this.now + delayMs, order: this.order, run });
  }

  private every(periodMs: number, run: () => void): void {
    this.after(periodMs, () => {
      run();
      this.every(periodMs, run);
    });
  }

  run(durationMs: number): void {
    const end = this.now + durationMs;
    while (this.runNext(end));
    this.now = end;
  }

  /** Runs until `reached` returns true. Returns the elapsed milliseconds, or -1 on timeout. */
  runUntil(reached: () => boolean, withinMs: number): number {
    const start = this.now;
    while (!reached()) {
      if (!this.runNext(start + withinMs)) return -1;
    }
    return this.now - start;
  }

  private runNext(end: number): boolean {
    let next: Timer | undefined;
    for (const timer of this.timers) {
      if (next === undefined || timer.at < next.at || (timer.at === next.at && timer.order < next.order))
        next = timer;
    }
    if (next === undefined || next.at > end) return false;
    this.timers.splice(this.timers.indexOf(next), 1);
    this.now = next.at;
    next.run();
    return true;
  }
}
