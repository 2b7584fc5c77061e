/**
 * The Kubernetes operator for one cluster. Every replica maintains watch caches and takes part in leader
 * election. The elected replica also runs the controller and the reconcilers.
 */
import type { TargetSpec } from '../../core/backup/target-spec.js';
import type { ClusterStatus } from '../../core/control/status/cluster-status.js';
import { replicaHostingWorkers } from '../../core/control/ring/membership.js';
import type { Limits } from '../../core/limits.js';
import type { RingRecord } from '../../core/ring/ring-record.js';
import type { ControllerView } from '../../core/control/status/controller-view.js';
import type { ControllerLogEvent } from '../controller.js';
import { OperatorStats } from '../metrics/operator-stats.js';
import { ClusterEvents } from '../events/cluster-events.js';
import type { ClusterEventSink } from '../events/event-batcher.js';
import type { StoredEvent } from '../events/event-log.js';
import type { ProcessExitWatcher } from '../ports.js';
import { AccessReconciler } from './access/access-reconciler.js';
import type { ApiContext } from './api/api-transport.js';
import type { Resource } from './api/resource-paths.js';
import { BackupReconciler } from './backups/backup-reconciler.js';
import { TestRestoreReconciler } from './backups/test-restore-reconciler.js';
import { ServingCertificate } from './serving-certificate.js';
import { ClusterKeySecret } from './cluster-key-secret.js';
import { ClusterReconciler } from './cluster-reconciler.js';
import { ClusterSource } from './cluster-source.js';
import { ClusterWatches } from './cluster-watches.js';
import { ControllerHost, type ControllerHostOptions } from './controller-host.js';
import { customResources, crdRevision, type CrdSet } from './custom-resource-definition.js';
import { CrdGuard } from './crd-guard.js';
import { EventRecorder } from './event-recorder.js';
import type { ClusterKeys } from '../../platform/stream/cluster-keys.js';
import { LeaseElection } from './election/lease-election.js';
import { commonLabels, objectNames } from './objects/object-names.js';
import { veleroExcludeLabels } from './objects/velero.js';
import { LeaseHolderMonitor } from './election/lease-holder-monitor.js';
import {
  clusterIdOf,
  ownerReference,
  parseKvorumCluster,
  type KvorumCluster,
} from './objects/cluster-spec.js';
import { RestoreReconciler } from './restores/restore-reconciler.js';

export interface OperatorLog {
  info(message: string, fields?: Record<string, unknown>): void;
  warn(message: string, fields?: Record<string, unknown>): void;
}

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
  log: OperatorLog;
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
 * Maximum time that a shutdown waits for partition reconfigurations to finish, in milliseconds. Most need a
 * fraction of it.
 */
const finishMs = 3_000;

export class KubernetesOperator {
  private readonly watches: ClusterWatches;
  private readonly guards: ReadonlyMap<Resource, CrdGuard>;
  private readonly source: ClusterSource;
  private readonly host: ControllerHost;
  private readonly events: EventRecorder;
  private readonly clusterKey: ClusterKeySecret;
  private readonly reconciler: ClusterReconciler;
  private readonly access: AccessReconciler;
  private readonly backups: BackupReconciler;
  private readonly restores: RestoreReconciler;
  private readonly holder: LeaseHolderMonitor;
  private readonly election: LeaseElection;
  private following = '';
  private readonly stats: OperatorStats;

  constructor(private readonly options: KubernetesOperatorOptions) {
    const { transport, timers, namespace, cluster, identity, limits, createConnections, log } = options;
    const stats = options.stats ?? new OperatorStats();
    this.stats = stats;
    const warn = (message: string, fields: Record<string, string>) => log.warn(message, fields);
    const info = (message: string, fields: Record<string, string>) => log.info(message, fields);
    const api = { transport, timers, namespace };
    this.events = new EventRecorder({ transport, timers, identity, onEvent: options.emit });
    const clusterEvents = new ClusterEvents(
      timers,
      {
        counts: () => this.host.status()?.partitions ?? null,
        shouldReportLoss: (worker) => this.shouldReportLoss(worker),
      },
      (type, reason, text) => this.events.emit(type, reason, text),
    );
    const onLogEvent = (event: ControllerLogEvent) => {
      log.info(event.message, event.fields);
      clusterEvents.handle(event);
      this.reconciler.changed();
    };
    const clusterKey = new ClusterKeySecret({ transport, timers, info, warn });
    this.clusterKey = clusterKey;
    const { keys } = clusterKey;
    const controllers = { limits, createConnections, keys, onLogEvent };
    this.host = new ControllerHost({ transport, timers, identity, stats, ...controllers });
    this.watches = new ClusterWatches({ ...api, cluster, warn, changed: () => this.changed() });
    this.guards = this.createGuards();
    this.source = this.createSource();
    const { source, watches, host, events } = this;
    const { defaultImage } = options;
    const components = { source, watches, host, events, warn, info, stats };
    this.reconciler = new ClusterReconciler({
      ...{ ...api, cluster, defaultImage, clusterKey },
      certificate: new ServingCertificate({ transport, timers, info, warn }),
      ...components,
    });
    const { fetchPublic, watchProcess, port, leaseRetryMs: retryMs } = options;

    const schemaVersion = (resource: Resource, listedAt: number) =>
      this.guards.get(resource)?.schemaVersion(listedAt) ?? null;
    this.access = new AccessReconciler({
      ...{ ...api, cluster, source, watches, host },
      schemaVersion: (listedAt) => schemaVersion('kvorumaccesses', listedAt),
      ...{ fetchPublic, info, warn },
    });
    const emit: ClusterEventSink = (type, reason, text) => events.emit(type, reason, text);
    const shared = { ...api, cluster, warn, emit, schemaVersion };
    this.backups = new BackupReconciler({
      ...{ ...shared, backups: () => host.backups(), stats: stats.backups },
      tests: new TestRestoreReconciler({ ...shared, stats: stats.backups, cluster: () => this.cluster() }),
      target: () => this.backupSource()?.target ?? null,
    });
    this.restores = new RestoreReconciler({
      ...shared,
      restores: () => host.keyRestores(),
      source: () => this.backupSource(),
    });
    this.holder = new LeaseHolderMonitor({ ...api, watchProcess, port, retryMs });
    this.election = this.createElection();
  }

  start(): void {
    this.watches.start();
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
      for (const reconciler of [this.backups, this.restores, this.reconciler, this.access]) reconciler.stop();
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
    return this.election.isActive || this.following !== '' ? null : 'the Lease has not been read yet';
  }

  /** Returns the cluster status, or null if this operator is not running the controller. */
  status(): ClusterStatus | null {
    return this.host.status();
  }

  /** Returns the controller's state, or null if another operator is active or the cluster does not exist. */
  controllerView(): ControllerView | null {
    return this.host.controllerView();
  }

  /** Returns the name of the active operator, or '' if it is unknown. */
  active(): string {
    return this.election.isActive ? this.options.identity : this.following;
  }

  ring(): RingRecord | null {
    return this.host.ring();
  }

  /**
   * Returns whether to emit an event when a worker goes down. No event is emitted before the cluster has a
   * ring configuration, or for a worker that was drained and stores no replicas.
   */
  private shouldReportLoss(worker: string): boolean {
    const ring = this.host.ring();
    if (ring === null) return false;
    return ring.members[worker]?.state !== 'draining' || replicaHostingWorkers(ring).has(worker);
  }

  private createElection(): LeaseElection {
    const { transport, timers, namespace, cluster, identity, log } = this.options;
    return new LeaseElection({
      transport,
      timers,
      namespace,
      name: objectNames(cluster).lease,
      labels: { ...commonLabels(cluster, 'operator'), ...veleroExcludeLabels },
      owner: () => {
        const object = this.watches.clusters.get(cluster);
        return object === undefined ? null : ownerReference(parseKvorumCluster(object, null));
      },
      identity,
      hasExited: (holder) => this.holder.hasExited(holder),
      watchHolder: (holder, ended) => this.holder.watch(holder, ended),
      durationMs: this.options.leaseDurationMs,
      retryMs: this.options.leaseRetryMs,
      acquired: () => {
        this.following = '';
        this.stats.leaderChanges += 1;
        log.info('became the active operator', { identity });
        this.options.emit('Normal', 'Active', `${identity} became the active operator`);
        this.reconciler.start();
        this.access.start();
        this.backups.start();
        this.restores.start();
        const { mergeEvents } = this.options;
        if (mergeEvents !== undefined)
          void this.events.listPreviousEvents(namespace, cluster).then(mergeEvents);
      },
      lost: (reason) => {
        log.warn('no longer the active operator', { reason });
        this.options.emit('Warning', 'NotActive', `${identity} is no longer the active operator: ${reason}`);
        this.reconciler.stop();
        this.access.stop();
        this.backups.stop();
        this.restores.stop();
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
    const effective = this.source.current();
    return effective === null ? null : parseKvorumCluster(effective.object, this.options.defaultImage);
  }

  private changed(): void {
    this.reconciler.changed();
    this.access.changed();
  }

  private createSource(): ClusterSource {
    const { transport, timers, namespace, cluster, definitions } = this.options;
    return new ClusterSource({
      ...{ transport, timers, namespace, cluster },
      revision: crdRevision(definitions.kvorumclusters),
      watch: this.watches.clusters,
      refreshed: () => this.access.changed(),
    });
  }

  private createGuards(): Map<Resource, CrdGuard> {
    const { transport, timers, definitions, managesDefinitions: isManaged, log } = this.options;
    const shared = {
      ...{ transport, timers, isManaged },
      checked: () => {
        this.source.invalidate();
        this.changed();
      },
      outdated: (message: string) => {
        log.warn('outdated CRD', { reason: message });
        this.events.emit('Warning', 'OutdatedCRD', message);
      },
      warn: (message: string, fields: Record<string, string>) => log.warn(message, fields),
    };
    return new Map(
      customResources.map((name) => [name, new CrdGuard({ ...shared, definition: definitions[name] })]),
    );
  }
}
