/**
 * Runs the cluster's controller, as a standby unless this operator holds the Lease. The controller is replaced when its
 * limits, the replication factor or the restore source change, or when the KvorumCluster is recreated. The
 * new controller continues from the observed state.
 */
import { servingPrimaryReport } from '../../core/control/planning/planner-input.js';
import { countUnreachablePartitions } from '../../core/control/ring/membership.js';
import { inSyncVoters, isFullyReplicated } from '../../core/control/status/out-of-sync-partitions.js';
import { assessRestartSafety } from '../../core/control/status/restart-safety.js';
import type { Limits } from '../../core/limits.js';
import type { SerializedPolicy } from '../../core/protocol/messages/access-policy-message.js';
import { finalRestorePointTimeoutMs, writeFinalRestorePoint } from '../backup/final-restore-point.js';
import { packageVersion } from '../../platform/metrics/process-collector.js';
import { randomId } from '../../platform/random.js';
import type { OperatorStats } from '../metrics/operator-stats.js';
import { Controller, idleTickIntervalFactor, type ControllerLogEvent } from '../controller.js';
import type { ControllerInbox, ExpectedWorker, WorkerConnections, Timers } from '../ports.js';
import type { ClusterKeys } from '../../platform/stream/cluster-keys.js';
import type { ApiTransport } from './api/api-transport.js';
import { clusterIdOf, limitsOfCluster, ownerReference, type KvorumCluster } from './objects/cluster-spec.js';
import { ConfigMapRingStore } from './ring-store/config-map-ring-store.js';
import { clusterObjectNames } from './objects/object-names.js';
import type { ObservedController } from './objects/observed-state.js';
import { operatorLabels } from './objects/velero.js';
import type { RingRecord } from '../../core/ring/ring-record.js';

export interface ClosableWorkerConnections extends WorkerConnections {
  close(): void;
}

/** The version and hash of the access policy that a worker reports. `access` is null if it has no policy. */
export interface ReportedPolicyVersion {
  worker: string;
  access: { version: number; hash: string } | null;
}

export interface ControllerHostOptions {
  transport: ApiTransport;
  timers: Timers;
  /** Unique ID of this operator process. */
  identity: string;
  /** Defaults for the limits that the KvorumCluster does not specify. */
  limits: Limits;
  createConnections: (
    controllerId: string,
    cluster: KvorumCluster,
    limits: Limits,
    inbox: () => ControllerInbox,
    keys: ClusterKeys,
  ) => ClosableWorkerConnections;
  /** The cluster keys, which authenticate the controller's connections to workers. */
  keys: ClusterKeys;
  /** Returns the token with which an administrator has confirmed a data loss, '' if there is none, or null if unknown. */
  confirmedLossToken: () => string | null;
  onLogEvent: (event: ControllerLogEvent) => void;
  stats: OperatorStats;
}

interface RunningController {
  key: string;
  controller: Controller;
  connections: ClosableWorkerConnections;
  startedAt: number;
  expected: string;
  cancelTick: () => void;
}

const settleMs = 5_000;

export class ControllerHost {
  /** Why the API server rejected the last write of the ring configuration; '' if it did not. */
  ringProblem = '';
  private running: RunningController | null = null;
  private hasLease = false;
  private access: SerializedPolicy | null = null;

  constructor(private readonly options: ControllerHostOptions) {}

  /**
   * Ensures that a controller is running with the current spec of `cluster`. A running controller is replaced
   * if the cluster's UID, limits, replication factor or restore source has changed. `expected` lists the
   * workers that the controller should connect to.
   */
  ensure(cluster: KvorumCluster, expected: ExpectedWorker[]): void {
    const limits = limitsOfCluster(cluster.spec, this.options.limits);
    const { replicationFactor, restore } = cluster.spec;
    const key = JSON.stringify([cluster.uid, limits, replicationFactor, restore]);
    if (this.running !== null && this.running.key !== key) this.stop();
    this.running ??= this.start(cluster, limits, key);
    const { target, log } = cluster.spec.backup;
    this.running.controller.log.configure(target === null || !this.hasLease ? null : { target, ...log });
    this.setExpectedWorkers(expected);
  }

  /** Promotes or demotes the controller. It keeps its connections, its ring and its reserved epochs. */
  setLease(isHeld: boolean): void {
    this.hasLease = isHeld;
    this.controller?.setLease(isHeld);
    if (isHeld) return;
    this.access = null;
    this.controller?.log.configure(null);
  }

  setExpectedWorkers(expected: ExpectedWorker[]): void {
    const { running } = this;
    const text = JSON.stringify(expected);
    if (running === null || running.expected === text) return;
    running.expected = text;
    running.controller.workersExpected(expected);
  }

  /**
   * Distributes the access policy to the workers. The policy is also kept for any controller that this
   * operator starts later.
   */
  publishAccess(document: SerializedPolicy): void {
    if (!this.hasLease) return;
    if (this.access?.version === document.version && this.access.hash === document.hash) return;
    this.access = document;
    this.controller?.accessChanged(document);
  }

  /**
   * Returns the access policy version that each worker reports. Workers that were declared dead are omitted,
   * because they serve no clients.
   */
  reportedPolicies(): ReportedPolicyVersion[] {
    const workers = this.controller?.controllerView().workers.all() ?? [];
    return workers
      .filter(({ expected, liveness }) => expected !== null && liveness !== 'dead')
      .map(({ id, access }) => ({ worker: id, access }));
  }

  stop(): void {
    const { running } = this;
    if (running === null) return;
    this.running = null;
    this.ringProblem = '';
    running.cancelTick();
    running.controller.stop();
    running.connections.close();
  }

  /**
   * Resolves once no reconfiguration is in progress, or after `timeoutMs`. A partition left
   * mid-reconfiguration is unavailable until the next controller completes it.
   */
  async finish(timeoutMs: number): Promise<void> {
    const { timers, limits } = this.options;
    const deadline = timers.now() + timeoutMs;
    while (this.controller?.finish() === false && timers.now() < deadline) {
      await new Promise<void>((resolve) => timers.after(limits.tickIntervalMs, resolve));
    }
  }

  /** Resolves when the controller, if one is running, has written a final restore point or timed out. */
  async writeFinalRestorePoint(): Promise<void> {
    const { timers, onLogEvent } = this.options;
    const log = this.controller?.log;
    if (log !== undefined)
      await writeFinalRestorePoint(log, timers, finalRestorePointTimeoutMs.kubernetes, (message) =>
        onLogEvent({ message, fields: {} }),
      );
  }

  observe(): ObservedController | null {
    const { running } = this;
    if (running === null) return null;
    const status = running.controller.status();
    const ring = running.controller.ring();
    const haveAllReported =
      status.workers.length > 0 && status.workers.every(({ state }) => state !== 'starting');
    const settled =
      (ring !== null && haveAllReported) || this.options.timers.now() - running.startedAt >= settleMs;
    const { halted, isAbsent, view } = running.controller.controllerView();
    const isSafeToRestart = (worker: string) =>
      assessRestartSafety(running.controller.controllerView()).some(({ id, safe }) => id === worker && safe);
    // During a failover, no primary reports which followers are in sync.
    const confirmedVoters = (partition: number) =>
      view !== null && (view.isSettling(partition) || servingPrimaryReport(view, partition) !== null)
        ? inSyncVoters(view, partition).map(({ id }) => id)
        : [];
    return {
      status,
      ring,
      isRingAbsent: isAbsent,
      settled,
      haltReason: halted,
      isSafeToRestart,
      hasAllReplicas: view?.record.partitions.every((_, index) => isFullyReplicated(view, index)) === true,
      inSyncVoters: confirmedVoters,
    };
  }

  /** Returns the number of partitions of which the controller reaches no quorum, or null if it has no ring. */
  unreachablePartitions(): number | null {
    const view = this.controller?.controllerView();
    if (!view?.record) return null;
    return countUnreachablePartitions(view.record, (id) => view.workers.get(id)?.liveness === 'alive');
  }

  /** The running controller; undefined if there is none. */
  get controller(): Controller | undefined {
    return this.running?.controller;
  }

  /** Loads the persisted ring directly from the API server. Returns null if it is missing or unreadable. */
  async loadRing(cluster: KvorumCluster): Promise<RingRecord | null> {
    const outcome = await this.ringStore(cluster, limitsOfCluster(cluster.spec, this.options.limits)).read();
    return outcome.status === 'loaded' ? outcome.record : null;
  }

  private start(cluster: KvorumCluster, limits: Limits, key: string): RunningController {
    const { timers, createConnections, identity, onLogEvent, stats } = this.options;
    // A restarted container has the same identity, but must not inherit its predecessor's reserved epochs.
    const id = `${identity}-${randomId().slice(0, 8)}`;
    const connections = createConnections(id, cluster, limits, () => controller, this.options.keys);
    const controller: Controller = new Controller({
      id,
      clusterId: clusterIdOf(cluster),
      deploymentId: cluster.deploymentId,
      limits,
      partitionCount: cluster.spec.partitions,
      replicationFactor: cluster.spec.replicationFactor,
      confirmedLossToken: this.options.confirmedLossToken,
      restore: cluster.spec.restore?.spec ?? '',
      release: packageVersion(),
      clock: timers,
      ringStore: this.ringStore(cluster, limits),
      connections,
      stats,
      observe: onLogEvent,
      stop: (reason) =>
        onLogEvent({ message: 'controller halted', fields: { event: 'controller_halted', reason } }),
      wake: () => wait(limits.tickIntervalMs),
    });

    const running: RunningController = {
      key,
      controller,
      connections,
      startedAt: timers.now(),
      expected: '',
      cancelTick: () => undefined,
    };
    const tick = () => {
      wait(limits.tickIntervalMs);
      const state = controller.tick();
      if (state === 'idle' && this.running === running) wait(idleTickIntervalFactor * limits.tickIntervalMs);
    };
    const wait = (pauseMs: number) => {
      running.cancelTick();
      running.cancelTick = timers.after(pauseMs, tick);
    };
    wait(limits.tickIntervalMs);
    if (this.access !== null) controller.accessChanged(this.access);
    controller.setLease(this.hasLease);
    controller.start();
    return running;
  }

  private ringStore(cluster: KvorumCluster, limits: Limits): ConfigMapRingStore {
    return new ConfigMapRingStore({
      transport: this.options.transport,
      namespace: cluster.namespace,
      name: clusterObjectNames(cluster.name).ring,
      labels: operatorLabels(cluster.name),
      owner: ownerReference(cluster),
      written: (problem) => (this.ringProblem = problem),
      // The controller's own timeout is shorter but grows after timeouts. This caps how long a request stays
      // open.
      timeoutMs: 4 * limits.ringUpdateTimeoutMs,
    });
  }
}
