/**
 * The reconciliation loop for one KvorumCluster: observe, plan, act. A reconciliation starts after every
 * change and at least once per second. It stops at the first failed write, and the next one starts from a
 * fresh observation.
 */
import { isTerminating } from './api/api-objects.js';
import { backupHealth } from '../backup/backup-health.js';
import type { ServingCertificate } from './serving-certificate.js';
import { PvcLabeler } from './pvc-labels.js';
import type { ClusterKeySecret } from './cluster-key-secret.js';
import { ClusterObjectWriter, toApiWriteOutcome, type ApiWriteOutcome } from './cluster-object-writer.js';
import { parseKvorumCluster, validateWorkerCount, type KvorumCluster } from './objects/cluster-spec.js';
import type { ClusterResourceProvider, ClusterWithEffectiveSpec } from './cluster-resource-provider.js';
import type { ClusterWatches } from './cluster-watches.js';
import type { ControllerHost } from './controller-host.js';
import type { DesiredObject } from './objects/desired-objects.js';
import { crdUpgradeCommand } from './crd-guard.js';
import type { EventRecorder } from './event-recorder.js';
import { DeploymentIdResolver } from './deployment-id.js';
import { clusterObjectNames } from './objects/object-names.js';
import type { OperatorStats, ReconcileResult } from '../metrics/operator-stats.js';
import type { ObservedState } from './objects/observed-state.js';
import { validateRestoreField } from './objects/restore-source.js';
import { planCluster, type ClusterPlan } from './plans/plan-cluster.js';
import { planStatus, isSameStatus, plannedStatusFields } from './plans/plan-status.js';
import { expandingPvcs, oversizedVolumeWarnings } from './plans/plan-volume-expansion.js';
import { reportStatefulSetApplied, reportRolloutStep } from './reconcile-events.js';
import { reconcileErrorFields } from './reconcile-loop.js';
import type { ClusterContext } from './api/api-transport.js';

export interface ClusterReconcilerOptions extends ClusterContext {
  defaultImage: string | null;
  clusterKey: ClusterKeySecret;
  certificate: ServingCertificate;
  source: ClusterResourceProvider;
  watches: ClusterWatches;
  host: ControllerHost;
  events: EventRecorder;
  stats: OperatorStats;
}

interface Applied {
  text: string;
  at: number;
  generation: number;
}

const idleMs = 1_000;
const debounceMs = 20;
const backoffMinMs = 100;
const backoffMaxMs = 5_000;
/**
 * Interval at which the cluster's Kubernetes objects are applied again even if their desired state is
 * unchanged, in milliseconds. This reverts manual edits to objects that the operator does not watch.
 */
const reapplyMs = 300_000;
const expansionRetryMs = 60_000;

export class ClusterReconciler {
  private active = false;
  private isReconciling = false;
  private hasChanges = false;
  private backoffMs = backoffMinMs;
  private cancelTimer: (() => void) | null = null;
  private dueAt = Infinity;
  private readonly applied = new Map<string, Applied>();
  /** The API server's last rejection of a volume expansion, by PVC name. */
  private readonly rejectedExpansions = new Map<string, { to: string; at: number; reason: string }>();
  private rejectedObjects = new Map<string, string>();
  private readonly actions: ClusterObjectWriter;
  private readonly pvcLabeler: PvcLabeler;
  private readonly deploymentId: DeploymentIdResolver;
  private observed: KvorumCluster | null = null;
  private wasSuspended = false;

  constructor(private readonly options: ClusterReconcilerOptions) {
    this.deploymentId = new DeploymentIdResolver(options);
    this.actions = new ClusterObjectWriter({
      ...options,
      loadRing: (done) => {
        if (this.observed === null) done({ status: 'failed', reason: 'there is no KvorumCluster' });
        else options.host.loadRing(this.observed, done);
      },
    });
    this.pvcLabeler = new PvcLabeler(options, this.actions);
  }

  start(): void {
    if (this.active) return;
    this.active = true;
    this.applied.clear();
    this.options.source.reset();
    this.wake(0);
  }

  stop(): void {
    this.active = false;
    this.cancelTimer?.();
    this.cancelTimer = null;
    this.dueAt = Infinity;
    this.options.host.stop();
  }

  /** Schedules a reconciliation because a watched object has changed. */
  changed(): void {
    if (this.isReconciling) this.hasChanges = true;
    else this.wake(debounceMs);
  }

  private wake(delayMs: number): void {
    const { timers } = this.options;
    const at = timers.now() + delayMs;
    if (!this.active || at >= this.dueAt) return;
    this.cancelTimer?.();
    this.dueAt = at;
    this.cancelTimer = timers.after(delayMs, () => {
      this.dueAt = Infinity;
      void this.reconcileOnce();
    });
  }

  private async reconcileOnce(): Promise<void> {
    if (this.isReconciling || !this.active) return;
    this.isReconciling = true;
    this.hasChanges = false;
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
    stats.recordReconcile(result, timers.now() - startedAt);
    this.backoffMs = result === 'success' ? backoffMinMs : Math.min(2 * this.backoffMs, backoffMaxMs);
    this.isReconciling = false;
    this.wake(result === 'success' || this.wasSuspended ? this.pauseMs() : this.backoffMs);
  }

  private pauseMs(): number {
    return this.hasChanges ? debounceMs : idleMs;
  }

  private observe(deploymentId: string, effective: ClusterWithEffectiveSpec): ObservedState {
    const { watches, cluster: name, defaultImage, host, timers, clusterKey } = this.options;
    const { object, isSuspended, retainedFields } = effective;
    const controller = host.observe();
    const cluster = parseKvorumCluster(object, defaultImage, { deploymentId });
    const statefulSet = watches.statefulSets.get(clusterObjectNames(name).workers) ?? null;
    if (statefulSet === null) cluster.problems.push(...validateRestoreField(object));
    return {
      cluster: validateWorkerCount(cluster, controller?.ring ?? null),
      isSuspended,
      retainedFields,
      statefulSet,
      pods: watches.pods.all(),
      claims: watches.claims.all(),
      pvcServers: watches.pvcServers.all(),
      zones: watches.zones,
      controller,
      keyProblem: clusterKey.problem,
      backup: backupHealth(this.options.stats, timers.wall()),
      certificateProblem: this.options.certificate.problem,
      wallMs: timers.wall(),
    };
  }

  /** Runs one reconciliation. Returns whether all of its steps succeeded. */
  private async reconcile(): Promise<boolean> {
    await this.options.source.refresh();
    const deploymentId = await this.deploymentId.read();
    if (deploymentId === null) return false;
    const { source, watches, host, events, clusterKey, certificate } = this.options;
    const effective = watches.synced ? source.current() : null;
    if (!this.isStillActive()) return true;
    if (effective === null || isTerminating(effective.object)) {
      // Garbage collection removes the objects of a deleted cluster, and nothing may delay it.
      await host.writeFinalRestorePoint();
      if (this.isStillActive()) host.stop();
      this.wasSuspended = false;
      return true;
    }
    const observation = this.observe(deploymentId, effective);
    const { cluster } = observation;
    events.setCluster(cluster);
    if (!(await clusterKey.read(cluster))) return false;
    // Without a valid `issuerRef`, the operator would replace cert-manager's certificate with its own.
    const isTrusted = effective.isComplete && !cluster.hasInvalidClients;
    if (isTrusted && !(await certificate.reconcile(cluster))) return false;
    if (!this.isStillActive()) return true;
    this.observed = cluster;
    this.reportSuspension();
    const problems = { keyProblem: clusterKey.problem, certificateProblem: certificate.problem };
    const plan = planCluster({ ...observation, ...problems });
    if (cluster.problems.length === 0 && clusterKey.canConnect) host.ensure(cluster, plan.expected);
    else host.setExpectedWorkers(plan.expected);
    const succeeded = await this.applyPlan(plan, observation);
    if (!this.isStillActive()) return succeeded;
    await this.updateStatus(plan, observation, deploymentId);
    return succeeded;
  }

  private reportSuspension(): void {
    const { source, events, warn } = this.options;
    const { readProblem, markerProblem } = source;
    const reason = readProblem === '' ? markerProblem : readProblem;
    if (reason !== '' && !this.wasSuspended) {
      const text = 'Reconciliation and status updates are suspended; failover continues';
      const remedy = readProblem === '' ? `. If the CRD is outdated, run: ${crdUpgradeCommand}` : '';
      warn('reconciliation is suspended', { reason });
      events.emit('Warning', 'Suspended', `${text}${remedy} (${reason})`);
    }
    this.wasSuspended = reason !== '';
  }

  private isStillActive(): boolean {
    return this.active;
  }

  private async applyPlan(plan: ClusterPlan, observation: ObservedState): Promise<boolean> {
    // Marking a pod as not ready is best effort: a failure does not block the remaining steps.
    for (const update of plan.notReadyMarks)
      this.checkOutcome(await this.actions.markNotReady(update), 'status of pods');
    for (const object of plan.supportingObjects) {
      if (this.isApplied(object, 0)) continue;
      const outcome = await this.actions.apply(object);
      if (outcome.type === 'done') this.recordApplied(object, 0);
      if (!this.checkOutcome(outcome, object.name)) return false;
    }
    if (!(await this.applyStatefulSet(plan, observation))) return false;
    for (const step of plan.rollout.steps) {
      if (!this.active) return false;
      const outcome = await this.actions.applyRolloutStep(step, observation);
      if (outcome.type === 'done') reportRolloutStep(this.options.events, step);
      if (!this.checkOutcome(outcome, step.type)) return false;
    }
    for (const lost of plan.lostVolumes) {
      if (!this.isStillActive()) return false;
      const outcome = await this.actions.replaceVolume(lost, observation);
      const { claim, node, worker } = lost;
      if (outcome.type === 'done') {
        const note = `Replacing PVC ${claim} of ${worker}: its node ${node} no longer exists`;
        this.options.events.emit('Warning', 'VolumeReplaced', note);
      }
      if (!this.checkOutcome(outcome, `volume of ${worker}`)) return false;
    }
    await this.pvcLabeler.add(plan.claimsToLabel);
    return this.expandVolumes(plan, observation);
  }

  private isApplied(object: DesiredObject, generation: number, maxAgeMs = reapplyMs): boolean {
    const known = this.applied.get(`${object.resource}/${object.name}`);
    if (known === undefined || this.options.timers.now() - known.at >= maxAgeMs) return false;
    return known.text === JSON.stringify(object.body) && known.generation === generation;
  }

  private recordApplied(object: DesiredObject, generation: number): void {
    const key = `${object.resource}/${object.name}`;
    this.applied.set(key, { text: JSON.stringify(object.body), at: this.options.timers.now(), generation });
  }

  private async applyStatefulSet(plan: ClusterPlan, observation: ObservedState): Promise<boolean> {
    const desired = plan.statefulSet;
    if (desired === null) return true;
    const before = observation.statefulSet;
    if (before !== null && this.isApplied(desired, before.metadata?.generation ?? 0)) return true;
    const { outcome, applied } = await this.actions.applyStatefulSet(desired, observation, plan.scale);
    if (applied !== null) {
      this.recordApplied(desired, applied.metadata?.generation ?? 0);
      reportStatefulSetApplied(this.options.events, before, applied, plan.scale.replicas);
    }
    return this.checkOutcome(outcome, desired.name);
  }

  private async expandVolumes(plan: ClusterPlan, observation: ObservedState): Promise<boolean> {
    const now = this.options.timers.now();
    let succeeded = true;
    for (const expansion of plan.expansions) {
      const rejection = this.rejectedExpansions.get(expansion.claim);
      if (rejection?.to === expansion.to && now - rejection.at < expansionRetryMs) continue;
      const outcome = await this.actions.expandVolume(expansion);
      const { claim, from, to } = expansion;
      if (outcome.type === 'done') {
        this.options.events.emit('Normal', 'VolumeExpanding', `Expanding PVC ${claim} from ${from} to ${to}`);
      } else if (outcome.type === 'retry') succeeded = false;
      else {
        if (rejection?.reason !== outcome.reason) {
          this.options.events.emit('Warning', 'VolumeExpansionFailed', `${claim}: ${outcome.reason}`);
        }
        this.rejectedExpansions.set(claim, { to, at: now, reason: outcome.reason });
      }
    }
    const requested = new Set([...plan.expansions.map(({ claim }) => claim), ...expandingPvcs(observation)]);
    for (const claim of this.rejectedExpansions.keys())
      if (!requested.has(claim)) this.rejectedExpansions.delete(claim);
    return succeeded;
  }

  /**
   * Returns whether a write to the API server succeeded or was unnecessary. If the API server rejected the
   * write, also records the error for the KvorumCluster status, and logs it unless it is a repeat. `subject`
   * names the object that was written.
   */
  private checkOutcome(outcome: ApiWriteOutcome, subject: string): boolean {
    if (outcome.type !== 'refused') {
      this.rejectedObjects.delete(subject);
      return outcome.type === 'done' || outcome.type === 'unneeded';
    }
    if (this.rejectedObjects.get(subject) !== outcome.reason) {
      this.options.warn('API request rejected', { subject, reason: outcome.reason });
      this.options.events.emit('Warning', 'APIRequestRejected', `${subject}: ${outcome.reason}`);
    }
    this.rejectedObjects.set(subject, outcome.reason);
    return false;
  }

  /** Writes the status if it has changed. `planned` is the observation from which `plan` was computed. */
  private async updateStatus(plan: ClusterPlan, planned: ObservedState, deploymentId: string): Promise<void> {
    const { source } = this.options;
    const effective = source.current();
    if (effective === null || effective.isSuspended || isTerminating(effective.object)) return;
    const observation = this.observe(deploymentId, effective);
    const rejections = [
      ...(source.recordProblem === '' ? [] : [source.recordProblem]),
      ...[...this.rejectedObjects].map(([subject, reason]) => `${subject}: ${reason}`),
      ...[...this.rejectedExpansions].map(
        ([claim, { to, reason }]) => `PVC ${claim} cannot be expanded to ${to}: ${reason}`,
      ),
      ...oversizedVolumeWarnings(observation),
    ];
    const { view, scale, rollout, statefulSet } = plan;
    const generation = planned.statefulSet?.metadata?.generation ?? 0;
    const isSpecPending =
      observation.cluster.generation !== planned.cluster.generation ||
      (statefulSet !== null && !this.isApplied(statefulSet, generation, Infinity));
    const status = planStatus({ observation, view, scale, rollout, rejections, isSpecPending });
    if (status === null || isSameStatus(status, plannedStatusFields(observation.cluster.status))) return;
    const outcome = toApiWriteOutcome(await source.writeStatus(effective.object, status));
    if (outcome.type === 'refused') this.options.warn('status update rejected', { reason: outcome.reason });
    else if (outcome.type === 'done')
      this.options.info('status updated', { phase: status.phase, message: status.message });
  }
}
