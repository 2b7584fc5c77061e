/**
 * The reconciliation loop for one KvorumCluster: observe, plan, act. A reconciliation starts after every
 * change and at least once per second. A failed write is not retried directly: the next reconciliation starts
 * from a fresh observation.
 *
 * Without the Lease, the loop only keeps the controller configured, and marks pods as not ready if that controller
 * is running the failovers.
 */
import { isTerminating, nameOf, uidOf } from './api/api-objects.js';
import { backupHealth } from '../backup/backup-health.js';
import type { ServingCertificate } from './serving-certificate.js';
import { PlanExecutor } from './plan-executor.js';
import { VolumeCache } from './volume-cache.js';
import { WorkloadInspector } from './workload-inspector.js';
import type { ClusterKeySecret } from './cluster-key-secret.js';
import { ClusterObjectWriter, toApiWriteOutcome } from './cluster-object-writer.js';
import {
  fallbackSpec,
  parseKvorumCluster,
  validateWorkerCount,
  type KvorumCluster,
} from './objects/cluster-spec.js';
import type { ClusterResourceProvider, ClusterResource } from './cluster-resource-provider.js';
import type { ClusterWatches } from './cluster-watches.js';
import type { ControllerHost } from './controller-host.js';
import { crdUpgradeCommand } from './crd-guard.js';
import type { EventRecorder } from './event-recorder.js';
import { DeploymentIdResolver } from './deployment-id.js';
import { clusterObjectNames } from './objects/object-names.js';
import type { OperatorStats, ReconcileResult } from '../metrics/operator-stats.js';
import type { ObservedState } from './objects/observed-state.js';
import { validateRestoreField } from './objects/restore-source.js';
import { asObject } from './objects/untrusted-fields.js';
import { planCluster, type ClusterPlan } from './plans/plan-cluster.js';
import { planStatus, isSameStatus, plannedStatusFields } from './plans/plan-status.js';
import { reconcileErrorFields } from './reconcile-loop.js';
import type { ClusterContext } from './api/api-transport.js';
import { ReconcileScheduler } from './reconcile-scheduler.js';

export interface ClusterReconcilerOptions extends ClusterContext {
  identity: string;
  defaultImage: string | null;
  clusterKey: ClusterKeySecret;
  certificate: ServingCertificate;
  source: ClusterResourceProvider;
  watches: ClusterWatches;
  host: ControllerHost;
  /** Returns whether this operator is responsible for failed workers, even without the Lease. */
  isActing: () => boolean;
  events: EventRecorder;
  stats: OperatorStats;
}

const idleMs = 1_000;
const debounceMs = 20;
const backoffMinMs = 100;
const backoffMaxMs = 5_000;

export class ClusterReconciler {
  private readonly scheduler: ReconcileScheduler;
  /** Whether this operator holds the Lease. */
  private active = false;
  private backoffMs = backoffMinMs;
  private readonly executor: PlanExecutor;
  private readonly inspector: WorkloadInspector;
  private readonly volumeCache: VolumeCache;
  private readonly deploymentId: DeploymentIdResolver;
  private observed: KvorumCluster | null = null;
  private wasSuspended = false;
  /** The `acceptDataLoss` of the last observed spec; '' if that spec was invalid. */
  private lossToken = '';

  constructor(private readonly options: ClusterReconcilerOptions) {
    this.scheduler = new ReconcileScheduler(options.timers, () => this.reconcileOnce());
    this.deploymentId = new DeploymentIdResolver(options);
    const actions = new ClusterObjectWriter({
      ...options,
      loadRing: (cluster) => options.host.loadRing(cluster),
    });
    this.executor = new PlanExecutor({ ...options, isActive: () => this.active }, actions);
    this.inspector = new WorkloadInspector(options);
    this.volumeCache = new VolumeCache(options);
  }

  start(): void {
    this.scheduler.start();
  }

  setLease(isHeld: boolean): void {
    this.active = isHeld;
    // The promoted controller plans at once, and must not see the spec of the standby.
    if (isHeld) this.options.source.reset();
    this.options.host.setLease(isHeld);
    if (!isHeld) return this.inspector.update([]);
    this.executor.reset();
    this.backoffMs = backoffMinMs;
    this.scheduler.wake(0);
  }

  stop(): void {
    this.scheduler.stop();
    this.active = false;
    this.inspector.update([]);
    this.options.host.stop();
  }

  /** Schedules a reconciliation because a watched object has changed. */
  changed(): void {
    this.scheduler.wake(debounceMs);
  }

  /**
   * Returns the token that confirms a data loss, or '' if there is none. Unlike other settings, it is unknown
   * (null) without a recent read of the KvorumCluster, because the administrator may have removed it.
   */
  confirmedLossToken(): string | null {
    const spec = this.options.source.recentSpec();
    if (spec === null) return null;
    return asObject(spec).acceptDataLoss === this.lossToken ? this.lossToken : '';
  }

  /** Runs one reconciliation, and returns the delay until the next one, in milliseconds. */
  private async reconcileOnce(): Promise<number> {
    const { timers, stats } = this.options;
    const startedAt = timers.now();
    const result = await this.reconcile().then(
      // The alert on failed reconciliations is the only lasting sign of a suspension, since no status is
      // written.
      (succeeded): ReconcileResult => (this.wasSuspended ? 'failed' : succeeded ? 'success' : 'requeue'),
      (error: unknown): ReconcileResult => {
        this.options.warn('reconciliation failed', reconcileErrorFields('kvorumclusters', error));
        return 'failed';
      },
    );
    if (this.active) stats.recordReconcile(result, timers.now() - startedAt);
    this.backoffMs = result === 'success' ? backoffMinMs : Math.min(2 * this.backoffMs, backoffMaxMs);
    if (result === 'success' || this.wasSuspended) return idleMs;
    this.scheduler.discardRequests();
    return this.backoffMs;
  }

  private observe(deploymentId: string, resource: ClusterResource): ObservedState {
    const { watches, cluster: name, defaultImage, host, timers, clusterKey } = this.options;
    const { object, isSuspended } = resource;
    const controller = host.observe();
    const cluster = parseKvorumCluster(object, defaultImage, { deploymentId });
    // The log archive must not run with encryption or retention settings that may have been pruned.
    if (!resource.isComplete) cluster.spec.backup.target = null;
    const statefulSet = watches.statefulSets.get(clusterObjectNames(name).workers) ?? null;
    const pods = watches.pods.all();
    const isNew = statefulSet === null && pods.length === 0 && !controller?.ring;
    if (isNew) cluster.problems.push(...validateRestoreField(object));
    return {
      cluster: validateWorkerCount(cluster, controller?.ring ?? null),
      isSuspended,
      statefulSet,
      pods,
      claims: watches.claims.all(),
      pvcServers: watches.pvcServers.all(),
      pvcServerPods: watches.pvcServerPods.all(),
      operatorPods: watches.operatorPods.all(),
      identity: this.options.identity,
      services: watches.services.synced ? watches.services.all() : null,
      budgets: watches.budgets.synced
        ? watches.budgets.all().map((one) => this.executor.latestBudget(one))
        : null,
      findings: this.inspector.findings,
      nodes: watches.nodes.synced ? new Map(watches.nodes.all().map((node) => [nameOf(node), node])) : null,
      volumes: this.volumeCache.volumes,
      controller,
      keyProblem: clusterKey.problem,
      backup: backupHealth(this.options.stats, timers.wall()),
      certificateProblem: this.options.certificate.problem,
      wallMs: timers.wall(),
    };
  }

  /** Runs one reconciliation. Returns whether all of its steps succeeded. */
  private async reconcile(): Promise<boolean> {
    const { active } = this;
    const isSuperseded = () => !this.scheduler.isStarted || this.active !== active;
    await this.options.source.refresh(active);
    const deploymentId = await this.deploymentId.read();
    if (deploymentId === null) return false;
    const { source, watches, host, events, clusterKey, certificate } = this.options;
    const resource = watches.synced ? source.current() : null;
    if (isSuperseded()) return true;
    // A failed read is no reason to stop the controller, which could not restart during an API outage.
    const cached = watches.clusters.get(this.options.cluster);
    if (
      resource === null &&
      cached !== undefined &&
      !isTerminating(cached) &&
      uidOf(cached) === this.observed?.uid
    )
      return true;
    if (resource === null || isTerminating(resource.object)) {
      // Garbage collection removes the objects of a deleted cluster, and nothing may delay it.
      await this.stopController();
      this.wasSuspended = false;
      return true;
    }
    const observation = this.observe(deploymentId, resource);
    const { cluster } = observation;
    events.setCluster(cluster);
    this.lossToken = cluster.problems.length === 0 ? cluster.spec.acceptDataLoss : '';
    if (!(await clusterKey.read(cluster, active))) return false;
    // Without a valid `issuerRef`, the operator would replace cert-manager's certificate with its own.
    const isTrusted = resource.isComplete && !cluster.hasInvalidClients;
    if (active && isTrusted && !(await certificate.reconcile(cluster))) return false;
    const runnable = clusterKey.canConnect ? await this.controllerSettings(cluster) : null;
    if (isSuperseded()) return true;
    this.observed = cluster;
    this.reportSuspension();
    const problems = { keyProblem: clusterKey.problem, certificateProblem: certificate.problem };
    // Nothing is awaited between reading the ring and passing the evictable workers to the controller, which could
    // otherwise start a change of voters that the budget does not allow for.
    const plan = planCluster({ ...observation, ...problems, controller: host.observe() });
    if (plan.isHibernating) await this.stopController();
    else if (runnable === null) host.setExpectedWorkers(plan.expected);
    else host.ensure(runnable, plan.expected);
    if (isSuperseded()) return true;
    if (!active) {
      if (this.options.isActing()) await this.executor.markNotReady(plan);
      return true;
    }
    this.inspector.update(plan.inspections);
    if (observation.nodes !== null) this.volumeCache.update(observation.claims);
    const succeeded = await this.executor.execute(plan, observation);
    if (isSuperseded()) return succeeded;
    await this.updateStatus(plan, observation, deploymentId);
    return succeeded;
  }

  /**
   * Returns the settings for the controller, or null to leave it as it is. An invalid spec neither changes a
   * running controller nor creates a cluster, but an existing cluster needs a controller for failover.
   */
  private async controllerSettings(cluster: KvorumCluster): Promise<KvorumCluster | null> {
    const { host } = this.options;
    if (cluster.problems.length === 0) return cluster;
    if (host.controller !== undefined) return null;
    const ring = await host.loadRing(cluster);
    return ring && { ...cluster, spec: fallbackSpec(cluster.spec, ring) };
  }

  /** Stops the controller while the workers shut down, so that it does not treat them as failed. */
  private async stopController(): Promise<void> {
    await this.options.host.writeFinalRestorePoint();
    this.options.host.stop();
  }

  private reportSuspension(): void {
    const { source, events, warn } = this.options;
    const reason = source.markerProblem;
    if (reason !== '' && !this.wasSuspended) {
      const text = 'Reconciliation and status updates are suspended; failover continues';
      warn('reconciliation is suspended', { reason });
      events.emit(
        'Warning',
        'Suspended',
        `${text}. If the CRD is outdated, run: ${crdUpgradeCommand} (${reason})`,
      );
    }
    this.wasSuspended = reason !== '';
  }

  /** Writes the status if it has changed. `planned` is the observation from which `plan` was computed. */
  private async updateStatus(plan: ClusterPlan, planned: ObservedState, deploymentId: string): Promise<void> {
    const { source, host } = this.options;
    const resource = source.current();
    if (resource === null || resource.isSuspended || isTerminating(resource.object)) return;
    const observation = this.observe(deploymentId, resource);
    // The plan of an earlier spec does not apply to this one. The change triggers another reconciliation.
    if (observation.cluster.generation !== planned.cluster.generation) return;
    const rejections = host.ringProblem === '' ? [] : [host.ringProblem];
    const status = planStatus({
      ...plan,
      observation,
      rejections: [...rejections, ...this.executor.rejections],
    });
    if (status === null || isSameStatus(status, plannedStatusFields(observation.cluster.status))) return;
    const outcome = toApiWriteOutcome(await source.writeStatus(resource.object, status));
    if (outcome.type === 'refused') this.options.warn('status update rejected', { reason: outcome.reason });
    else if (outcome.type === 'done')
      this.options.info('status updated', { phase: status.phase, message: status.message });
  }
}
