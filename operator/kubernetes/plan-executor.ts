/** Carries out the plan of one reconciliation, and keeps the API server's rejections for the status. */
import { isTerminating, nameOf, uidOf, type ApiObject, type DisruptionBudget } from './api/api-objects.js';
import type { ClusterContext } from './api/api-transport.js';
import type { ApiWriteOutcome, ClusterObjectWriter } from './cluster-object-writer.js';
import type { EventRecorder } from './event-recorder.js';
import type { DesiredObject } from './objects/desired-objects.js';
import { digestOf } from './objects/object-digest.js';
import { findObserved, type ObservedState } from './objects/observed-state.js';
import { toStatusLine } from './objects/pod-failure-reason.js';
import type { ClusterPlan } from './plans/plan-cluster.js';
import { moveAnnotation } from './plans/plan-move.js';
import { PvcLabeler } from './pvc-labels.js';
import { reportReplacement, reportRolloutStep, reportStatefulSetApplied } from './reconcile-events.js';

interface PlanExecutorOptions extends ClusterContext {
  events: EventRecorder;
  /** Returns whether this operator is still the active one. */
  isActive: () => boolean;
}

interface Applied {
  digest: string;
  /** The object as the API server stored it. */
  stored: ApiObject;
  at: number;
}

/**
 * Interval at which objects are applied again although nothing is known to have changed, in milliseconds.
 * This restores objects that the operator is not allowed to watch.
 */
const reapplyMs = 300_000;
/** Minimum time before a modified object is applied again, in case another controller keeps changing it. */
const revertMs = 1_000;
const expansionRetryMs = 15_000;
/** Bounds of the backoff between moves of a standby operator, which the scheduler may put back on the same node. */
const standbyRetryMs = { min: 30_000, max: 3_600_000 };

export class PlanExecutor {
  private readonly applied = new Map<string, Applied>();
  /** The API server's last rejection of a volume expansion, by PVC name. */
  private readonly rejectedExpansions = new Map<string, { to: string; at: number; reason: string }>();
  /** The rejections during the current or last execution, by the object that was written. */
  private rejected = new Map<string, string>();
  private previouslyRejected = new Map<string, string>();
  private lastStandbyMove = { at: -Infinity, retryMs: 0 };
  private readonly pvcLabeler: PvcLabeler;

  constructor(
    private readonly options: PlanExecutorOptions,
    private readonly actions: ClusterObjectWriter,
  ) {
    this.pvcLabeler = new PvcLabeler(options, actions);
  }

  /** One message for each change in the last plan that the API server rejected. */
  get rejections(): string[] {
    return [
      ...[...this.rejected].map(([subject, reason]) => `${subject}: ${reason}`),
      ...(this.pvcLabeler.problem === '' ? [] : [toStatusLine(this.pvcLabeler.problem)]),
      ...[...this.rejectedExpansions].map(
        ([claim, { to, reason }]) => `PVC ${claim} cannot be expanded to ${to}: ${reason}`,
      ),
    ];
  }

  /** Discards the record of applied objects, because another operator may have changed them. */
  reset(): void {
    this.applied.clear();
  }

  /**
   * Returns the last budget that this operator wrote if it is newer than `cached`, and otherwise `cached`. A plan
   * must allow for every eviction that was granted, even if the watch has not delivered that update yet.
   */
  latestBudget(cached: DisruptionBudget): DisruptionBudget {
    const stored = this.applied.get(`poddisruptionbudgets/${nameOf(cached)}`)?.stored;
    if (stored === undefined || uidOf(stored) !== uidOf(cached)) return cached;
    return (stored.metadata?.generation ?? 0) > (cached.metadata?.generation ?? 0) ? stored : cached;
  }

  /** Executes `plan`, which was computed from `observation`. Returns whether all steps succeeded. */
  async execute(plan: ClusterPlan, observation: ObservedState): Promise<boolean> {
    [this.previouslyRejected, this.rejected] = [this.rejected, new Map<string, string>()];
    await this.markNotReady(plan);
    const isBudgetApplied = this.options.isActive() && (await this.applyBudget(plan, observation));
    // An outdated budget could allow an eviction in addition to the operator's own deletion of a pod.
    const mayDelete = isBudgetApplied || observation.budgets?.[0] === undefined;
    // These stages are independent, so that a rejected Service, for example, does not block a rollout.
    const stages = [
      () => this.prepareReplacement(plan, observation),
      () => this.applySupportingObjects(plan, observation),
      async () =>
        (await this.applyStatefulSet(plan, observation)) && mayDelete && this.replacePods(plan, observation),
      () => this.updateVolumes(plan),
      () => this.moveStandby(plan),
    ];
    let succeeded = isBudgetApplied;
    for (const stage of stages) succeeded = this.options.isActive() && (await stage()) && succeeded;
    return succeeded;
  }

  private async applyBudget(
    { disruptions, view }: ClusterPlan,
    observation: ObservedState,
  ): Promise<boolean> {
    const { budget, isGranting } = disruptions;
    const subject = `PodDisruptionBudget ${view.names.workers}`;
    const current = observation.budgets?.[0];
    if (budget === 'absent')
      return current === undefined || this.check(await this.actions.deleteBudget(current), subject);
    if (budget === null || this.isApplied(budget, observation)) return true;
    const outcome = await (isGranting
      ? this.actions.grantEvictions(budget, observation)
      : this.actions.apply(budget));
    this.recordApplied(budget, outcome);
    return this.check(outcome, subject);
  }

  private async prepareReplacement(
    { replacement, view }: ClusterPlan,
    observation: ObservedState,
  ): Promise<boolean> {
    for (const { pod, isLeaving } of replacement.labels)
      if (!this.check(await this.actions.labelPod(pod, isLeaving), `Pod ${pod}`)) return false;
    if (replacement.record === undefined) return true;
    const outcome = await this.actions.annotateStatefulSet(observation, moveAnnotation, replacement.record);
    return this.check(outcome, `StatefulSet ${view.names.workers}`);
  }

  /** Marks the pods of failed workers as not ready. This is best effort: a failure blocks no other step. */
  async markNotReady({ notReadyMarks }: ClusterPlan): Promise<void> {
    for (const update of notReadyMarks) this.check(await this.actions.markNotReady(update), 'status of pods');
  }

  private async applySupportingObjects(plan: ClusterPlan, observation: ObservedState): Promise<boolean> {
    let succeeded = true;
    for (const object of plan.supportingObjects) {
      if (this.isApplied(object, observation)) continue;
      const outcome = await this.actions.apply(object);
      this.recordApplied(object, outcome);
      if (outcome.type === 'retry') return false;
      succeeded = this.check(outcome, `${object.body.kind ?? ''} ${object.name}`) && succeeded;
    }
    for (const pod of plan.stuckServerPods)
      succeeded = this.check(await this.actions.deletePod(pod), `Pod ${pod.name}`) && succeeded;
    return succeeded;
  }

  private async applyStatefulSet(plan: ClusterPlan, observation: ObservedState): Promise<boolean> {
    const { statefulSet: desired, scale } = plan;
    const { events } = this.options;
    const before = observation.statefulSet;
    if (desired === null || (before !== null && isTerminating(before))) return true;
    const subject = `StatefulSet ${desired.name}`;
    if (plan.replacementStatefulSet !== null) {
      const outcome = await this.actions.deleteStatefulSetOnly(observation, plan.replacementStatefulSet);
      const note = `Recreating ${subject} to apply spec.storage; its pods and volumes are kept`;
      if (outcome.type === 'done') events.emit('Normal', 'StorageChanged', note);
      return this.check(outcome, subject);
    }
    if (before !== null && this.isApplied(desired, observation)) return true;
    const outcome = await this.actions.applyStatefulSet(desired, observation, scale);
    this.recordApplied(desired, outcome);
    if (outcome.applied) reportStatefulSetApplied(events, observation, outcome.applied, scale.replicas);
    return this.check(outcome, subject);
  }

  private async replacePods(plan: ClusterPlan, observation: ObservedState): Promise<boolean> {
    const { events, isActive } = this.options;
    for (const step of plan.rollout.steps) {
      if (!isActive()) return false;
      const outcome = await this.actions.applyRolloutStep(step, observation);
      if (outcome.type === 'done') reportRolloutStep(events, step);
      if (!this.check(outcome, step.type === 'deletePod' ? `Pod ${step.id}` : 'rolling restart'))
        return false;
    }
    for (const replacement of plan.replacements) {
      if (!isActive()) return false;
      const outcome = await this.actions.replaceWorker(replacement, observation);
      if (outcome.type === 'done') reportReplacement(events, replacement);
      if (!this.check(outcome, `replacement of ${replacement.worker.id}`)) return false;
    }
    for (const unused of plan.unusedPvcs) {
      if (!isActive()) return false;
      const outcome = await this.actions.deleteUnusedPvc(unused, observation);
      const reason =
        unused.type === 'drained'
          ? 'its worker was drained and removed'
          : 'it was never bound and does not match spec.storage';
      if (outcome.type === 'done')
        events.emit('Normal', 'PVCDeleted', `Deleted PVC ${unused.claim}: ${reason}`);
      if (!this.check(outcome, `PVC ${unused.claim}`)) return false;
    }
    return true;
  }

  private async updateVolumes({ pvcMetadata, expansions }: ClusterPlan): Promise<boolean> {
    const { events, timers } = this.options;
    await this.pvcLabeler.apply(pvcMetadata);
    for (const claim of this.rejectedExpansions.keys())
      if (!expansions.some((expansion) => expansion.claim === claim)) this.rejectedExpansions.delete(claim);
    let succeeded = true;
    for (const expansion of expansions) {
      const { claim, from, to } = expansion;
      const rejection = this.rejectedExpansions.get(claim);
      if (rejection?.to === to && timers.now() - rejection.at < expansionRetryMs) continue;
      const { type, reason } = await this.actions.expandVolume(expansion);
      if (type === 'done') {
        this.rejectedExpansions.delete(claim);
        events.emit('Normal', 'VolumeExpanding', `Expanding PVC ${claim} from ${from} to ${to}`);
      } else if (type === 'retry') succeeded = false;
      else {
        if (rejection?.reason !== reason)
          events.emit('Warning', 'VolumeExpansionFailed', `${claim}: ${reason}`);
        this.rejectedExpansions.set(claim, { to, at: timers.now(), reason });
      }
    }
    return succeeded;
  }

  private async moveStandby({ standbyMove: move }: ClusterPlan): Promise<boolean> {
    const now = this.options.timers.now();
    const { at, retryMs } = this.lastStandbyMove;
    if (move === null || now - at < retryMs) return true;
    const outcome = await this.actions.deletePod(move);
    if (outcome.type === 'retry') return false;
    const isRepeat = now - at < 2 * retryMs;
    const { min, max } = standbyRetryMs;
    this.lastStandbyMove = { at: now, retryMs: isRepeat ? Math.min(2 * retryMs, max) : min };
    if (outcome.type === 'done') {
      const note = `Rescheduling ${move.name}: all operators share ${move.domain}`;
      this.options.events.emit('Warning', 'OperatorsColocated', note);
    }
    return this.check(outcome, `Pod ${move.name}`);
  }

  /** Returns whether `object` was applied, and has been neither modified nor deleted since. */
  private isApplied(object: DesiredObject, observation: ObservedState): boolean {
    const known = this.applied.get(`${object.resource}/${object.name}`);
    if (known?.digest !== digestOf(object.body)) return false;
    const found = findObserved(observation, object);
    const isIntact = found === undefined || (found !== null && versionOf(found) === versionOf(known.stored));
    return this.options.timers.now() - known.at < (isIntact ? reapplyMs : revertMs);
  }

  private recordApplied({ resource, name, body }: DesiredObject, { applied }: ApiWriteOutcome): void {
    if (applied === undefined) return;
    const record = { digest: digestOf(body), stored: applied, at: this.options.timers.now() };
    this.applied.set(`${resource}/${name}`, record);
  }

  /**
   * Returns whether a write to the API server succeeded or was unnecessary. If the API server rejected the
   * write, also records the error for the status, and logs it unless it is a repeat. `subject` names the
   * object that was written.
   */
  private check(outcome: ApiWriteOutcome, subject: string): boolean {
    if (outcome.type !== 'refused') return outcome.type !== 'retry';
    const reason = toStatusLine(outcome.reason);
    if (this.previouslyRejected.get(subject) !== reason) {
      this.options.warn('API request rejected', { subject, reason });
      this.options.events.emit('Warning', 'APIRequestRejected', `${subject}: ${reason}`);
    }
    this.rejected.set(subject, reason);
    return false;
  }
}

/** Returns a value that changes if an object is recreated, or its spec or digest is modified. */
function versionOf(object: ApiObject): string {
  const { generation, resourceVersion = '' } = object.metadata ?? {};
  return `${uidOf(object)}/${generation ?? resourceVersion}/${digestOf(object)}`;
}
