/**
 * The Kubernetes operator for one cluster. Every replica maintains watch caches, runs a controller and takes part
 * in leader election. Only the elected replica changes Kubernetes objects, the placement and the backups.
 */
import type { Logger } from '../../platform/logger.js';
import type { TargetSpec } from '../../core/backup/target-spec.js';
import type { ClusterStatus } from '../../core/control/status/cluster-status.js';
import { replicaHostingWorkers } from '../../core/control/ring/membership.js';
import type { Limits } from '../../core/limits.js';
import type { RingRecord } from '../../core/ring/ring-record.js';
import type { ControllerStatusInput } from '../../core/control/status/controller-status-input.js';
import type { Controller, ControllerLogEvent } from '../controller.js';
import { OperatorStats } from '../metrics/operator-stats.js';
import { ClusterEvents } from '../events/cluster-events.js';
import type { ClusterEventSink } from '../events/event-batcher.js';
import type { StoredEvent } from '../events/event-log.js';
import type { ProcessExitWatcher } from '../ports.js';
import { AccessReconciler } from './access/access-reconciler.js';
import type { ApiContext, ClusterContext, LogFunction } from './api/api-transport.js';
import type { Resource } from './api/resource-paths.js';
import { BackupReconciler } from './backups/backup-reconciler.js';
import { TestRestoreReconciler } from './backups/test-restore-reconciler.js';
import { ServingCertificate } from './serving-certificate.js';
import { ClusterKeySecret } from './cluster-key-secret.js';
import { ClusterReconciler } from './cluster-reconciler.js';
import { ClusterResourceProvider } from './cluster-resource-provider.js';
import { ClusterWatches } from './cluster-watches.js';
import { ControllerHost, type ControllerHostOptions } from './controller-host.js';
import {
  customResources,
  crdRevision,
  type CrdSet,
  type CustomResource,
} from './custom-resource-definition.js';
import { CrdGuard } from './crd-guard.js';
import { EventRecorder } from './event-recorder.js';
import type { ClusterKeys } from '../../platform/stream/cluster-keys.js';
import { LeaseElection } from './election/lease-election.js';
import { clusterObjectNames } from './objects/object-names.js';
import { LeaseHolderMonitor } from './election/lease-holder-monitor.js';
import {
  clusterIdOf,
  ownerReference,
  parseKvorumCluster,
  type KvorumCluster,
} from './objects/cluster-spec.js';
import { RestoreReconciler } from './restores/restore-reconciler.js';
import { operatorLabels } from './objects/velero.js';

export interface KubernetesOperatorOptions extends ApiContext {
  cluster: string;
  identity: string;
  defaultImage: string | null;
  leaseDurationMs: number;
  leaseRetryMs: number;
  limits: Limits;
  createConnections: ControllerHostOptions['createConnections'];
  watchProcess: ProcessExitWatcher;
  /** The port on which all operator replicas listen. */
  port: number;
  stats?: OperatorStats;
  log: Pick<Logger, 'info' | 'warn'>;
  /** Receives a copy of every event that is sent to the Kubernetes API server. */
  emit: ClusterEventSink;
  /** Receives the events of previous operators when this one becomes active. */
  mergeEvents?: (events: readonly StoredEvent[]) => void;
  /** The CRDs that this operator was built for. */
  definitions: CrdSet;
  /** Whether to apply `definitions` where the installed CRDs are missing or outdated. */
  managesDefinitions: boolean;
  /** Fetches JSON from a URL outside the Kubernetes cluster. Used for the keys of token issuers. */
  fetchPublic: (url: string) => Promise<unknown>;
}

/**
 * Maximum time that the operator's shutdown waits for ongoing changes of partition primaries or replicas to
 * finish, in milliseconds.
 */
const finishMs = 3_000;

export class KubernetesOperator {
  private readonly watches: ClusterWatches;
  private readonly guards: ReadonlyMap<Resource, CrdGuard>;
  private readonly source: ClusterResourceProvider;
  private readonly host: ControllerHost;
  private readonly events: EventRecorder;
  private readonly clusterKey: ClusterKeySecret;
  private readonly reconciler: ClusterReconciler;
  private readonly access: AccessReconciler;
  /** The reconcilers that run only while this operator is active, in the order in which they are started. */
  private readonly reconcilers: readonly { start(): void; stop(): void }[];
  private readonly election: LeaseElection;
  private following = '';

  constructor(private readonly options: KubernetesOperatorOptions) {
    const { timers, log, stats = new OperatorStats() } = options;
    const warn: LogFunction = (message, fields) => log.warn(message, fields);
    const info: LogFunction = (message, fields) => log.info(message, fields);
    const emit: ClusterEventSink = (type, reason, text) => this.events.emit(type, reason, text);
    const context = { ...options, stats, warn, info, emit };
    this.events = new EventRecorder({ ...context, onEvent: options.emit });
    const counts = () => this.status()?.partitions ?? null;
    const shouldReportLoss = (worker: string) => this.shouldReportLoss(worker);
    const clusterEvents = new ClusterEvents(timers, { counts, shouldReportLoss }, emit);
    const onLogEvent = (event: ControllerLogEvent) => {
      log.info(event.message, event.fields);
      if (this.acting !== undefined) clusterEvents.handle(event);
      this.reconciler.changed();
    };
    this.clusterKey = new ClusterKeySecret(context);
    const confirmedLossToken = () => this.reconciler.confirmedLossToken();
    this.host = new ControllerHost({ ...context, keys: this.keys, confirmedLossToken, onLogEvent });
    this.watches = new ClusterWatches({ ...context, changed: () => this.changed() });
    this.guards = new Map(customResources.map((resource) => [resource, this.createGuard(context, resource)]));
    this.source = new ClusterResourceProvider({
      ...context,
      revision: crdRevision(options.definitions.kvorumclusters),
      watch: this.watches.clusters,
      refreshed: () => this.access.changed(),
    });
    const { source, watches, host, events, clusterKey } = this;
    const components = { ...context, source, watches, host, events, clusterKey };
    const certificate = new ServingCertificate({ ...context, accesses: () => watches.accesses.all() });
    this.reconciler = new ClusterReconciler({
      ...components,
      certificate,
      isActing: () => this.acting !== undefined,
    });
    const schemaVersion = (resource: Resource, listedAt: number) =>
      this.guards.get(resource)?.schemaVersion(listedAt) ?? null;
    this.access = new AccessReconciler({
      ...components,
      schemaVersion: (listedAt) => schemaVersion('kvorumaccesses', listedAt),
    });
    // Backups, retention and restores wait for a complete spec.
    const controller = () =>
      this.isActive && source.current()?.isComplete === true ? host.controller : undefined;
    const backups = new BackupReconciler({
      ...context,
      schemaVersion,
      backups: () => controller()?.backups ?? null,
      stats: stats.backups,
      tests: new TestRestoreReconciler({ ...context, stats: stats.backups, cluster: () => this.cluster() }),
      target: () => this.backupSource()?.target ?? null,
    });
    const restores = new RestoreReconciler({
      ...context,
      schemaVersion,
      restores: () => controller()?.keyRestores ?? null,
      source: () => this.backupSource(),
    });
    this.reconcilers = [this.access, backups, restores];
    this.election = this.createElection(stats);
  }

  start(): void {
    this.watches.start();
    this.reconciler.start();
    this.election.start();
    for (const guard of this.guards.values()) guard.start();
  }

  /**
   * Shuts down gracefully: writes a final restore point, waits for reconfigurations in progress, and releases
   * the Lease. The next active operator handles any remaining work.
   */
  async stop(): Promise<void> {
    try {
      await Promise.all([this.host.writeFinalRestorePoint(), this.host.finish(finishMs)]);
    } finally {
      this.reconciler.stop();
      for (const reconciler of this.reconcilers) reconciler.stop();
      this.watches.stop();
      for (const guard of this.guards.values()) guard.stop();
      await this.election.stop();
    }
  }

  get keys(): ClusterKeys {
    return this.clusterKey.keys;
  }

  get isActive(): boolean {
    return this.election.isActive;
  }

  /** Returns why the operator is not ready, or null if it is. A standby is ready once it could take over. */
  notReady(): string | null {
    if (!this.watches.synced) return 'the objects of the cluster have not been listed yet';
    return this.isActive || this.acting !== undefined || this.following !== ''
      ? null
      : 'the Lease has not been read yet';
  }

  /**
   * The controller, if it runs the failovers and no other operator is renewing the Lease. Only then does this
   * operator report the status and mark pods, so that two sides of a network partition never mark each other.
   */
  private get acting(): Controller | undefined {
    const { controller } = this.host;
    return controller?.isActing === true && !this.election.isRenewedByOther ? controller : undefined;
  }

  /** Returns the cluster status, or null if this operator is not running the failovers. */
  status(): ClusterStatus | null {
    return this.acting?.status() ?? null;
  }

  /** Returns the controller's state, or null if another operator is active or the cluster does not exist. */
  controllerView(): ControllerStatusInput | null {
    return this.acting?.controllerView() ?? null;
  }

  /** Returns the name of the active operator, or '' if it is unknown. */
  active(): string {
    return this.election.isActive ? this.options.identity : this.following;
  }

  ring(): RingRecord | null {
    return this.acting?.ring() ?? null;
  }

  /**
   * Returns whether to emit an event when `worker` becomes unreachable. Returns false where that is expected:
   * while the cluster is still being created, and for a worker that is being removed and no longer stores any
   * replicas.
   */
  private shouldReportLoss(worker: string): boolean {
    const ring = this.ring();
    if (ring === null) return false;
    return ring.members[worker]?.state !== 'draining' || replicaHostingWorkers(ring).has(worker);
  }

  private createElection(stats: OperatorStats): LeaseElection {
    const { cluster, identity, log, emit, mergeEvents, leaseRetryMs: retryMs } = this.options;
    const monitor = new LeaseHolderMonitor({ ...this.options, retryMs });
    return new LeaseElection({
      ...this.options,
      name: clusterObjectNames(cluster).lease,
      labels: operatorLabels(cluster),
      owner: () => {
        const object = this.watches.clusters.get(cluster);
        return object === undefined ? null : ownerReference(parseKvorumCluster(object, null));
      },
      hasExited: (holder) => monitor.hasExited(holder),
      watchHolder: (holder, ended) => monitor.watch(holder, ended),
      unreachablePartitions: () => this.host.unreachablePartitions(),
      durationMs: this.options.leaseDurationMs,
      retryMs,
      acquired: () => {
        this.following = '';
        stats.leaderChanges += 1;
        log.info('became the active operator', { identity });
        emit('Normal', 'Active', `${identity} became the active operator`);
        this.reconciler.setLease(true);
        for (const reconciler of this.reconcilers) reconciler.start();
        if (mergeEvents !== undefined) void this.events.listPreviousEvents().then(mergeEvents);
      },
      lost: (reason) => {
        log.warn('no longer the active operator', { reason });
        emit('Warning', 'NotActive', `${identity} is no longer the active operator: ${reason}`);
        this.reconciler.setLease(false);
        for (const reconciler of this.reconcilers) reconciler.stop();
      },
      following: (holder) => {
        this.following = holder;
        log.info('another operator is active', { holder });
      },
    });
  }

  /**
   * Returns the backup target and the cluster ID under which backups are stored, or null if no backup target
   * is configured.
   */
  private backupSource(): { target: TargetSpec; sourceCluster: string } | null {
    const cluster = this.cluster();
    const target = cluster?.spec.backup.target ?? null;
    return cluster === null || target === null ? null : { target, sourceCluster: clusterIdOf(cluster) };
  }

  private cluster(): KvorumCluster | null {
    const resource = this.source.current();
    return resource?.isComplete === true
      ? parseKvorumCluster(resource.object, this.options.defaultImage)
      : null;
  }

  private changed(): void {
    this.reconciler.changed();
    this.access.changed();
  }

  private createGuard(context: ClusterContext, resource: CustomResource): CrdGuard {
    return new CrdGuard({
      ...context,
      definition: this.options.definitions[resource],
      isManaged: this.options.managesDefinitions,
      checked: () => {
        this.source.invalidate();
        this.changed();
      },
      outdated: (message) => {
        context.warn('outdated CRD', { reason: message });
        this.events.emit('Warning', 'OutdatedCRD', message);
      },
    });
  }
}
