/**
 * The reconciliation loop for one KvorumCluster: observe, plan, act. A reconciliation starts after every
 * change and at least once per second. It stops at the first failed write, and the next one starts from a
 * fresh observation.
 */
import { isTerminating } from './api/api-objects.js';
import { backupHealth } from '../backup/backup-health.js';
import type { Timers } from '../ports.js';
import type { ApiTransport } from './api/api-transport.js';
import type { ServingCertificate } from './serving-certificate.js';
import { PvcLabeler } from './pvc-labels.js';
import type { ClusterKeySecret } from './cluster-key-secret.js';
import { ClusterActions, toActionOutcome, type ActionOutcome } from './cluster-actions.js';
import { parseKvorumCluster, validateAgainstRing, type KvorumCluster } from './objects/cluster-spec.js';
import type { ClusterSource, EffectiveCluster } from './cluster-source.js';
import type { ClusterWatches } from './cluster-watches.js';
import type { ControllerHost } from './controller-host.js';
import type { DesiredObject } from './objects/desired-objects.js';
import { crdUpgradeCommand } from './crd-guard.js';
import { errorFields } from './error-fields.js';
import type { EventRecorder } from './event-recorder.js';
import { DeploymentIdResolver } from './deployment-id.js';
import { objectNames } from './objects/object-names.js';
import type { OperatorStats, ReconcileResult } from '../metrics/operator-stats.js';
import type { ObservedState } from './objects/observed-state.js';
import { validateForCreation } from './objects/restore-source.js';
import { planCluster, type ClusterPlan } from './plans/plan-cluster.js';
import { planStatus, sameStatus, withoutAccess } from './plans/plan-status.js';
import { expandingPvcs, oversizedVolumeWarnings } from './plans/plan-volume-expansion.js';
import { reportStatefulSetApplied, reportRolloutStep } from './reconcile-events.js';

export interface ClusterReconcilerOptions {
  transport: ApiTransport;
  timers: Timers;
  namespace: string;
  cluster: string;
  defaultImage: string | null;
  clusterKey: ClusterKeySecret;
  certificate: ServingCertificate;
  source: ClusterSource;
  watches: ClusterWatches;
  host: ControllerHost;
  events: EventRecorder;
  measurements: OperatorStats;
  warn: (message: string, fields: Record<string, string>) => void;
  info: (message: string, fields: Record<string, string>) => void;
}

interface Applied {
  text: string;
  at: number;
  generation: number;
}

const idleMs = 1_000;
const soonMs = 20;
const backoffMinMs = 100;
const backoffMaxMs = 5_000;
/** Interval at which objects are reapplied, to revert manual changes that no watch reports. */
const applyAgainMs = 300_000;
const growAgainMs = 60_000;

export class ClusterReconciler {
  private active = false;
  private passing = false;
  private again = false;
  private backoffMs = backoffMinMs;
  private cancelTimer: (() => void) | null = null;
  private dueAt = Infinity;
  private readonly applied = new Map<string, Applied>();
  /** The API server's last rejection of a volume expansion, by PVC name. */
  private readonly refusedGrowth = new Map<string, { to: string; at: number; reason: string }>();
  private refusedObjects = new Map<string, string>();
  private readonly actions: ClusterActions;
  private readonly claimLabels: PvcLabeler;
  private readonly home: DeploymentIdResolver;
  private seen: KvorumCluster | null = null;
  private wasSuspended = false;

  constructor(private readonly options: ClusterReconcilerOptions) {
    const { transport, namespace, cluster, host } = options;
    this.home = new DeploymentIdResolver(transport, namespace, options.warn);
    this.actions = new ClusterActions({
      transport,
      namespace,
      cluster,
      loadRing: (done) => {
        if (this.seen === null) done({ status: 'failed', reason: 'there is no KvorumCluster' });
        else host.loadRing(this.seen, done);
      },
    });
    this.claimLabels = new PvcLabeler({ ...options, actions: this.actions });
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
    if (this.passing) this.again = true;
    else this.wake(soonMs);
  }

  private wake(delayMs: number): void {
    const { timers } = this.options;
    const at = timers.now() + delayMs;
    if (!this.active || at >= this.dueAt) return;
    this.cancelTimer?.();
    this.dueAt = at;
    this.cancelTimer = timers.after(delayMs, () => {
      this.dueAt = Infinity;
      void this.pass();
    });
  }

  private async pass(): Promise<void> {
    if (this.passing || !this.active) return;
    this.passing = true;
    this.again = false;
    const { timers, measurements } = this.options;
    const startedAt = timers.now();
    const result = await this.reconcile().then(
      // The alert on failed reconciliations is the only lasting sign of a suspension, since no status is
      // written.
      (fine): ReconcileResult => (this.wasSuspended ? 'failed' : fine ? 'success' : 'requeue'),
      (error: unknown): ReconcileResult => {
        this.options.warn('reconciliation failed', { resources: 'kvorumclusters', ...errorFields(error) });
        return 'failed';
      },
    );
    measurements.reconciled(result, timers.now() - startedAt);
    this.backoffMs = result === 'success' ? backoffMinMs : Math.min(2 * this.backoffMs, backoffMaxMs);
    this.passing = false;
    this.wake(result === 'success' || this.wasSuspended ? this.pauseMs() : this.backoffMs);
  }

  private pauseMs(): number {
    return this.again ? soonMs : idleMs;
  }

  private observe(home: string, sourced: EffectiveCluster): ObservedState {
    const { watches, cluster: name, defaultImage, host, timers, clusterKey } = this.options;
    const { object, isSuspended, retainedFields } = sourced;
    const controller = host.facts();
    const cluster = parseKvorumCluster(object, defaultImage, { home });
    const statefulSet = watches.statefulSets.get(objectNames(name).workers) ?? null;
    if (statefulSet === null) cluster.problems.push(...validateForCreation(object));
    return {
      cluster: validateAgainstRing(cluster, controller?.ring ?? null),
      isSuspended,
      retainedFields,
      statefulSet,
      pods: watches.pods.all(),
      claims: watches.claims.all(),
      claimServers: watches.claimServers.all(),
      zones: watches.zones,
      controller,
      keyProblem: clusterKey.problem,
      backup: backupHealth(this.options.measurements, timers.wall()),
      certificateProblem: this.options.certificate.problem,
      wallMs: timers.wall(),
    };
  }

  /** Runs one reconciliation. Returns whether all of its steps succeeded. */
  private async reconcile(): Promise<boolean> {
    await this.options.source.refresh();
    const home = await this.home.read();
    if (home === null) return false;
    const { source, watches, host, events, clusterKey, certificate } = this.options;
    const sourced = watches.synced ? source.current() : null;
    if (!this.isStillActive()) return true;
    if (sourced === null || isTerminating(sourced.object)) {
      // Garbage collection removes the objects of a deleted cluster, and nothing may delay it.
      await host.writeFinalRestorePoint();
      if (this.isStillActive()) host.stop();
      this.wasSuspended = false;
      return true;
    }
    const observation = this.observe(home, sourced);
    const { cluster } = observation;
    if (!(await clusterKey.read(cluster))) return false;
    // Without a valid `issuerRef`, the operator would replace cert-manager's certificate with its own.
    const isTrusted = sourced.isComplete && !cluster.hasInvalidClients;
    if (isTrusted && !(await certificate.keep(cluster))) return false;
    if (!this.isStillActive()) return true;
    this.seen = cluster;
    events.regard(cluster);
    this.reportSuspension();
    const plan = planCluster({
      ...observation,
      keyProblem: clusterKey.problem,
      certificateProblem: certificate.problem,
    });
    if (cluster.problems.length === 0 && clusterKey.canConnect) host.ensure(cluster, plan.expected);
    else host.tell(plan.expected);
    const fine = await this.act(plan, observation);
    if (!this.isStillActive()) return fine;
    await this.tellStatus(plan, home);
    return fine;
  }

  private reportSuspension(): void {
    const { source, events, warn } = this.options;
    const { readProblem, markerProblem } = source;
    const reason = readProblem === '' ? markerProblem : readProblem;
    if (reason !== '' && !this.wasSuspended) {
      const text = 'Reconciliation and status updates are suspended; failover continues';
      const remedy = readProblem === '' ? `. If the CRD is outdated, run: ${crdUpgradeCommand}` : '';
      warn('reconciliation is suspended', { reason });
      events.tell('Warning', 'Suspended', `${text}${remedy} (${reason})`);
    }
    this.wasSuspended = reason !== '';
  }

  private isStillActive(): boolean {
    return this.active;
  }

  private async act(plan: ClusterPlan, observation: ObservedState): Promise<boolean> {
    for (const withdrawal of plan.withdrawals) {
      // Marking a pod as not ready is best effort: a failure does not block the remaining steps.
      this.isFine(await this.actions.withdraw(withdrawal), 'status of pods');
    }
    for (const object of plan.supportingObjects) {
      if (!this.isApplied(object, 0) && !this.isFine(await this.applyObject(object), object.name))
        return false;
    }
    if (plan.statefulSet !== null && !(await this.applyStatefulSet(plan.statefulSet, plan, observation))) {
      return false;
    }
    for (const step of plan.rollout.steps) {
      if (!this.active) return false;
      const outcome = await this.actions.restartStep(step, observation);
      if (outcome.type === 'done') reportRolloutStep(this.options.events, step);
      if (!this.isFine(outcome, step.type)) return false;
    }
    for (const lost of plan.lostVolumes) {
      if (!this.isStillActive()) return false;
      const outcome = await this.actions.replaceVolume(lost, observation);
      const { claim, node, worker } = lost;
      if (outcome.type === 'done') {
        const note = `Replacing PVC ${claim} of ${worker}: its node ${node} no longer exists`;
        this.options.events.tell('Warning', 'VolumeReplaced', note);
      }
      if (!this.isFine(outcome, `volume of ${worker}`)) return false;
    }
    await this.claimLabels.add(plan.claimsToLabel);
    return this.grow(plan, observation);
  }

  private isApplied(object: DesiredObject, generation: number): boolean {
    const known = this.applied.get(`${object.resource}/${object.name}`);
    const now = this.options.timers.now();
    if (known === undefined || now - known.at >= applyAgainMs) return false;
    return known.text === JSON.stringify(object.body) && known.generation === generation;
  }

  private remember(object: DesiredObject, generation: number): void {
    const key = `${object.resource}/${object.name}`;
    this.applied.set(key, { text: JSON.stringify(object.body), at: this.options.timers.now(), generation });
  }

  private async applyObject(object: DesiredObject): Promise<ActionOutcome> {
    const outcome = await this.actions.apply(object);
    if (outcome.type === 'done') this.remember(object, 0);
    return outcome;
  }

  private async applyStatefulSet(
    desired: DesiredObject,
    plan: ClusterPlan,
    observation: ObservedState,
  ): Promise<boolean> {
    const before = observation.statefulSet;
    if (before !== null && this.isApplied(desired, before.metadata?.generation ?? 0)) return true;
    const { outcome, applied } = await this.actions.applyStatefulSet(desired, observation, plan.scale);
    if (applied !== null) {
      this.remember(desired, applied.metadata?.generation ?? 0);
      reportStatefulSetApplied(this.options.events, before, applied, plan.scale.replicas);
    }
    return this.isFine(outcome, desired.name);
  }

  private async grow(plan: ClusterPlan, observation: ObservedState): Promise<boolean> {
    const now = this.options.timers.now();
    let fine = true;
    for (const growth of plan.growth) {
      const refused = this.refusedGrowth.get(growth.claim);
      if (refused?.to === growth.to && now - refused.at < growAgainMs) continue;
      const outcome = await this.actions.grow(growth);
      const { claim, from, to } = growth;
      if (outcome.type === 'done') {
        this.options.events.tell('Normal', 'VolumeExpanding', `Expanding PVC ${claim} from ${from} to ${to}`);
      } else if (outcome.type === 'later') fine = false;
      else {
        if (refused?.reason !== outcome.reason) {
          this.options.events.tell('Warning', 'VolumeExpansionFailed', `${claim}: ${outcome.reason}`);
        }
        this.refusedGrowth.set(claim, { to, at: now, reason: outcome.reason });
      }
    }
    const asked = new Set([...plan.growth.map(({ claim }) => claim), ...expandingPvcs(observation)]);
    for (const claim of this.refusedGrowth.keys()) if (!asked.has(claim)) this.refusedGrowth.delete(claim);
    return fine;
  }

  /**
   * Returns whether an action succeeded. A rejection is logged once and stays in the status until resolved.
   */
  private isFine(outcome: ActionOutcome, what: string): boolean {
    if (outcome.type !== 'refused') {
      this.refusedObjects.delete(what);
      return outcome.type === 'done' || outcome.type === 'unneeded';
    }
    if (this.refusedObjects.get(what) !== outcome.reason) {
      this.options.warn('the API server refuses', { what, reason: outcome.reason });
      this.options.events.tell('Warning', 'APIRequestRejected', `${what}: ${outcome.reason}`);
    }
    this.refusedObjects.set(what, outcome.reason);
    return false;
  }

  private async tellStatus(plan: ClusterPlan, home: string): Promise<void> {
    const { source } = this.options;
    const sourced = source.current();
    if (sourced === null || sourced.isSuspended || isTerminating(sourced.object)) return;
    const observation = this.observe(home, sourced);
    const refusals = [
      ...(source.recordProblem === '' ? [] : [source.recordProblem]),
      ...[...this.refusedObjects].map(([what, reason]) => `${what}: ${reason}`),
      ...[...this.refusedGrowth].map(
        ([claim, { to, reason }]) => `volume ${claim} cannot grow to ${to}: ${reason}`,
      ),
      ...oversizedVolumeWarnings(observation),
    ];
    const { view, scale, rollout } = plan;
    const status = planStatus({ observation, view, scale, rollout, refusals });
    if (status === null || sameStatus(status, withoutAccess(observation.cluster.status))) return;
    const outcome = toActionOutcome(await source.writeStatus(sourced.object, status));
    if (outcome.type === 'refused') this.options.warn('the status is refused', { reason: outcome.reason });
    else if (outcome.type === 'done')
      this.options.info('status', { phase: status.phase, message: status.message });
  }
}
