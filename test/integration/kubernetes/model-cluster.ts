/**
 * In-process model of a Kvorum cluster on Kubernetes, in virtual time. It combines the fake API server,
 * simplified model workers, and the real operator code.
 */
import type { ConfigMap, Pod } from '../../../operator/kubernetes/api/api-objects.js';
import { defaultLimits } from '../../../core/limits.js';
import type { SerializedPolicy } from '../../../core/protocol/messages/access-policy-message.js';
import type { WorkerReport, ControlRequest } from '../../../core/protocol/messages/control-message.js';
import { encodeRing } from '../../../core/protocol/wire/ring-codec.js';
import type { RingRecord } from '../../../core/ring/ring-record.js';
import type { ClosableWorkerConnections } from '../../../operator/kubernetes/controller-host.js';
import { readCrds } from '../../../operator/kubernetes/custom-resource-definition.js';
import { KubernetesOperator } from '../../../operator/kubernetes/kubernetes-operator.js';
import { decodeRingConfigMapData } from '../../../operator/kubernetes/ring-store/ring-encoding.js';
import type { KvorumClusterStatus } from '../../../operator/kubernetes/plans/plan-status.js';
import type { ControllerInbox } from '../../../operator/ports.js';
import { FakeApiServer } from '../../support/fake-api/fake-api-server.js';
import { FakeWorkloads } from '../../support/fake-api/fake-workloads.js';
import type { StoredObject } from '../../support/fake-api/fake-objects.js';
import { MemoryTransport, type TransportFaults } from '../../support/fake-api/memory-transport.js';
import { FakeWorker } from '../../unit/control/fake-worker.js';
import type { WorkerDependencies } from '../../unit/control/fake-cluster.js';
import { EventQueue } from './virtual-time.js';

export const namespace = 'default';
export const definitions = readCrds();
const heartbeatIntervalMs = 500;
const startOfTime = Date.parse('2026-01-01T00:00:00Z');

export interface OperatorProcess {
  operator: KubernetesOperator;
  transport: MemoryTransport;
  alive: boolean;
  kill: () => void;
  /** Reasons of the events that the operator loaded from earlier operators. */
  recalled: string[];
}

export class ModelCluster implements WorkerDependencies {
  readonly restoreError = '';
  readonly time = new EventQueue();
  readonly api = new FakeApiServer(() => startOfTime + this.time.now());
  readonly workloads: FakeWorkloads;
  readonly workers = new Map<string, FakeWorker>();
  readonly controllers = new Map<string, ControllerInbox>();
  readonly operators: OperatorProcess[] = [];
  readonly acknowledged = new Map<number, string[]>();
  /** The latest access policy that each worker received. */
  readonly heldPolicies = new Map<string, SerializedPolicy>();
  readonly log: string[] = [];
  /** Minimum time for which a terminating worker keeps running. */
  shutdownDelayMs = 500;
  /** The workers and operators on one side of a network partition. Both sides reach the API server. */
  readonly isolated = new Set<string>();
  private readonly volumes = new Map<string, string>();
  private readonly open = new Set<string>();
  /** Conditions read the ring after every event. Each change of the ConfigMap stores a new object. */
  private readonly decodedRings = new WeakMap<StoredObject, RingRecord>();
  private names = 0;
  private readonly versions: { at: number; version: number }[] = [];

  constructor(nodes?: string[]) {
    this.api.listen(({ version }) => this.versions.push({ at: this.now, version }));
    this.workloads = new FakeWorkloads(
      this.api,
      this.time,
      {
        started: (pod, volume) => this.containerStarted(pod, volume),
        stopping: (pod, done) => this.containerStopping(pod, done),
        killed: (pod) => this.workers.get(pod)?.kill(),
        isReady: (pod) => this.isReady(pod),
      },
      nodes,
    );
  }

  get now(): number {
    return this.time.now();
  }

  after(delayMs: number, run: () => void): void {
    this.time.after(delayMs, run);
  }

  // User actions

  createCluster(spec: object): void {
    this.must({
      method: 'POST',
      path: `/apis/kvorum.dev/v1alpha1/namespaces/${namespace}/kvorumclusters`,
      body: {
        apiVersion: 'kvorum.dev/v1alpha1',
        kind: 'KvorumCluster',
        metadata: { name: 'kv' },
        spec: { workers: 4, partitions: 8, image: 'kvorum:1', replacementDelaySeconds: 5, ...spec },
      },
    });
  }

  patchSpec(spec: object): void {
    const path = `/apis/kvorum.dev/v1alpha1/namespaces/${namespace}/kvorumclusters/kv`;
    this.must({ method: 'PATCH', path, body: { spec }, contentType: 'application/merge-patch+json' });
  }

  private must(request: { method: string; path: string; body: unknown; contentType?: string }): void {
    const { status, body } = this.api.handle({ query: {}, ...request });
    if (status >= 300) throw new Error(`${request.path}: ${JSON.stringify(body)}`);
  }

  get status(): Partial<KvorumClusterStatus> {
    const object = this.api.find('apis/kvorum.dev/v1alpha1/kvorumclusters', 'kv');
    return object?.status ?? {};
  }

  condition(type: string): string | undefined {
    return this.status.conditions?.find((condition) => condition.type === type)?.status;
  }

  pods(): (StoredObject & Pod)[] {
    return this.api.all('api/v1/pods');
  }

  ring(): RingRecord | null {
    const object = this.api.find('api/v1/configmaps', 'kv-ring');
    if (object === undefined) return null;
    return this.decodedRings.getOrInsertComputed(
      object,
      () => decodeRingConfigMapData(object as ConfigMap).record,
    );
  }

  get wanted(): number {
    const object = this.api.find('apis/kvorum.dev/v1alpha1/kvorumclusters', 'kv');
    return (object?.spec as { workers?: number } | undefined)?.workers ?? 0;
  }

  /** Returns the latest resource version at the given time. */
  versionAt(now: number): number {
    let version = 1_000;
    for (const { at, version: then } of this.versions) if (at <= now) version = then;
    return version;
  }

  // Clients

  /** Writes to every available partition and records the acknowledged writes. */
  writeAll(): void {
    for (let partition = 0; partition < (this.ring()?.partitionCount ?? 0); partition += 1) {
      const writeId = `${partition}/${this.freshId()}`;
      const taken = [...this.workers.values()].some((worker) => worker.write(partition, writeId));
      if (taken) this.acknowledged.set(partition, [...(this.acknowledged.get(partition) ?? []), writeId]);
    }
  }

  keepWriting(): void {
    this.after(2_000, () => {
      this.writeAll();
      this.keepWriting();
    });
  }

  /** Returns the acknowledged writes that the current primaries do not have. */
  lostWrites(): string[] {
    return [...this.acknowledged].flatMap(([partition, writeIds]) => {
      const holder = [...this.workers.values()].find((worker) => worker.serves(partition));
      const log = holder?.replicas.get(partition)?.log ?? [];
      return writeIds.filter((writeId) => !log.includes(writeId));
    });
  }

  // Operators

  startOperator(faults: TransportFaults = {}, { managesDefinitions = false } = {}): OperatorProcess {
    const identity = `operator-${this.operators.length + 1}`;
    const process: { alive: boolean } = { alive: true };
    const kill = () => {
      process.alive = false;
      transport.kill();
      for (const name of [...this.controllers.keys()]) {
        if (name.startsWith(`${identity}-`)) this.forget(name);
      }
    };
    const transport = new MemoryTransport(this.api, this.time, {
      ...faults,
      killed: () => (kill(), faults.killed?.()),
    });
    const timers = {
      now: () => this.now,
      wall: () => startOfTime + this.now,
      after: (delayMs: number, run: () => void) => {
        let cancelled = false;
        this.after(delayMs, () => {
          if (!cancelled && process.alive) run();
        });
        return () => (cancelled = true);
      },
    };
    const recalled: string[] = [];
    const operator = new KubernetesOperator({
      transport,
      timers,
      namespace,
      cluster: 'kv',
      identity,
      defaultImage: 'kvorum:default',
      leaseDurationMs: 6_000,
      leaseRetryMs: 1_000,
      limits: defaultLimits,
      createConnections: (id, _clusterId, _limits, inbox) => this.links(id, inbox),
      watchProcess: (address, ended) => this.watchOperator(address.host, ended),
      port: 8080,
      log: {
        info: (message, fields) =>
          this.log.push(`${this.now} ${identity} ${message} ${JSON.stringify(fields)}`),
        warn: (message, fields) =>
          this.log.push(`${this.now} ${identity} WARN ${message} ${JSON.stringify(fields)}`),
      },
      emit: () => undefined,
      mergeEvents: (events) => recalled.push(...events.map(({ reason }) => reason)),
      ...{ definitions, managesDefinitions },
      fetchPublic: () => Promise.reject(new Error('there is nothing outside')),
    });
    const started = Object.assign(process, { operator, transport, kill, recalled });
    this.operators.push(started);
    operator.start();
    return started;
  }

  /** Calls `ended` when the operator at `address` dies. In this model, a pod's address is its name. */
  private watchOperator(address: string, ended: () => void): () => void {
    const index = Number(address.split('-')[1]) - 1;
    let isOver = false;
    const poll = () => {
      if (isOver) return;
      if (this.operators[index]?.alive === true) this.after(5, poll);
      else ended();
    };
    poll();
    return () => (isOver = true);
  }

  private links(name: string, inbox: () => ControllerInbox): ClosableWorkerConnections {
    return {
      connect: () => {
        this.controllers.set(name, inbox());
        this.reconnect(name);
      },
      send: (id, request) => {
        if (this.open.has(`${name} ${id}`)) this.deliver(name, id, request, 1);
      },
      sendThrough: (via, id, request) => {
        if (this.open.has(`${name} ${via}`) && this.joined(via, id)) this.deliver(name, id, request, 2);
      },
      probe: (id, timeoutMs, done) => {
        const worker = this.workers.get(id);
        const silent = worker === undefined || this.isNodeDead(id) || this.isCut(name, id);
        this.after(silent ? timeoutMs : 2, () =>
          done(silent ? 'silent' : worker.alive ? 'answered' : 'refused'),
        );
      },
      close: () => this.forget(name),
    };
  }

  /** Returns whether the network separates two workers or controllers. A controller's ID starts with its operator's. */
  private isCut(a: string, b: string): boolean {
    const isIsolated = (id: string) => [...this.isolated].some((name) => `${id}-`.startsWith(`${name}-`));
    return isIsolated(a) !== isIsolated(b);
  }

  private forget(name: string): void {
    this.controllers.delete(name);
    for (const key of [...this.open]) if (key.startsWith(`${name} `)) this.open.delete(key);
  }

  private reconnect(name: string): void {
    const controller = this.controllers.get(name);
    for (const worker of this.workers.values()) {
      const key = `${name} ${worker.id}`;
      if (controller === undefined || !worker.alive || this.open.has(key) || this.isCut(name, worker.id))
        continue;
      this.after(20, () => {
        if (!worker.alive || this.open.has(key) || this.controllers.get(name) !== controller) return;
        this.open.add(key);
        controller.workerConnected(worker.id, {
          storeId: worker.storeId,
          bootCount: worker.bootCount,
          capabilities: [],
        });
      });
    }
  }

  private deliver(name: string, id: string, request: ControlRequest, delayMs: number): void {
    if (this.isCut(name, id)) return;
    this.after(delayMs, () => {
      const worker = this.workers.get(id);
      if (request.type !== 'access') worker?.receive(name, request);
      else if (worker?.alive === true) this.applyPolicy(worker, name, request);
    });
  }

  private applyPolicy(worker: FakeWorker, name: string, copy: SerializedPolicy): void {
    const known = this.heldPolicies.get(worker.id);
    const held = known !== undefined && known.version >= copy.version ? known : copy;
    this.heldPolicies.set(worker.id, held);
    const { storeId, bootCount } = worker;
    const { version, hash } = held;
    this.fromWorker(worker, name, { type: 'access', storeId, bootCount, version, hash });
  }

  // Containers

  private containerStarted(pod: string, volume: string): void {
    if (!pod.includes('-worker-')) return;
    const known = this.workers.get(pod);
    if (known === undefined) {
      const worker = new FakeWorker(pod, this);
      this.workers.set(pod, worker);
      this.volumes.set(pod, volume);
      this.beat(worker);
      this.workerStarted(worker);
      return;
    }
    if (known.alive) known.kill();
    const wiped = this.volumes.get(pod) !== volume;
    this.volumes.set(pod, volume);
    known.start({ wiped });
  }

  private beat(worker: FakeWorker): void {
    this.after(heartbeatIntervalMs, () => {
      worker.beat();
      this.beat(worker);
    });
  }

  /** Simulates a graceful shutdown: the worker hands over its primaries until a timeout, then exits. */
  private containerStopping(pod: string, done: () => void): void {
    const worker = this.workers.get(pod);
    if (worker === undefined) return done();
    worker.leaving = true;
    const { bootId } = worker;
    const deadline = this.now + 8_000;
    const wait = () => {
      if (worker.bootId !== bootId || !worker.alive) {
        done();
        return;
      }
      const leads = worker.ring?.partitions.some((_, partition) => worker.serves(partition)) === true;
      if (leads && this.now < deadline) {
        this.after(100, wait);
        return;
      }
      worker.kill();
      done();
    };
    this.after(this.shutdownDelayMs, wait);
  }

  private isReady(pod: string): boolean {
    if (!pod.includes('-worker-')) return true;
    const worker = this.workers.get(pod);
    return worker?.alive === true && worker.ring !== null && !worker.leaving;
  }

  private isNodeDead(id: string): boolean {
    const node = this.pods().find((pod) => pod.metadata.name === id)?.spec?.nodeName ?? '';
    return this.workloads.deadNodes.has(node);
  }

  // `WorkerDependencies` implementation

  freshId(): string {
    this.names += 1;
    return `id${this.names}`;
  }

  encoded(record: RingRecord): Uint8Array {
    return encodeRing(record);
  }

  joined(a: string, b: string): boolean {
    return this.workers.get(a)?.alive === true && this.workers.get(b)?.alive === true && !this.isCut(a, b);
  }

  workerDied(worker: FakeWorker): void {
    for (const [name, controller] of this.controllers) {
      if (!this.open.delete(`${name} ${worker.id}`)) continue;
      const silentMs = this.isNodeDead(worker.id) ? 1_500 : 1;
      this.after(silentMs, () => controller.workerDisconnected(worker.id));
    }
  }

  workerStarted(_worker: FakeWorker): void {
    for (const name of this.controllers.keys()) this.reconnect(name);
  }

  fromWorker(worker: FakeWorker, name: string, report: WorkerReport): void {
    const controller = this.controllers.get(name);
    if (controller === undefined || !this.open.has(`${name} ${worker.id}`) || this.isCut(name, worker.id))
      return;
    this.after(1, () => {
      if (this.controllers.get(name) === controller) controller.workerReport(worker.id, report, null);
    });
  }
}
