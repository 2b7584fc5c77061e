/**
 * Computes the complete plan for a cluster from one observation. Planning is pure: the same observation
 * yields the same plan. Operations in progress are visible in the Kubernetes objects and the ring, so an
 * operator that takes over needs no other state.
 */
import type { WorkerId } from '../../../core/ring/ring-record.js';
import type { ExpectedWorker } from '../../ports.js';
import { isTerminating, nameOf } from '../api/api-objects.js';
import { desiredServices, desiredStatefulSet, type DesiredObject } from '../objects/desired-objects.js';
import { parsePodOrdinal, workerName } from '../objects/object-names.js';
import { observeCluster, type ObservedCluster, type ObservedState } from '../objects/observed-state.js';
import { withDigest } from '../objects/object-digest.js';
import { planBackupPvcServers, planStuckServerPods } from './plan-backup-pvcs.js';
import { planInspections, type Inspection } from './plan-inspections.js';
import { isClaimTemplateOutdated, planUnusedPvcs, type UnusedPvc } from './plan-unused-pvcs.js';
import { unappliedObjects } from './status-causes.js';
import { planPvcMetadata, type PvcMetadataPatch } from './plan-pvc-metadata.js';
import { planDisruptions, type DisruptionPlan } from './plan-disruptions.js';
import {
  planNoReplacement,
  planReplacement,
  type Replacement,
  type ReplacementPlan,
} from './plan-replacement.js';
import { planRollout, type RolloutPlan } from './plan-rollout.js';
import { planScale, type ScalePlan } from './plan-scale.js';
import { planStandbyMove, type StandbyMove } from './plan-standby-move.js';
import { planLostVolumes } from './plan-lost-volumes.js';
import { planNotReadyPods, type PodNotReadyUpdate } from './plan-pod-readiness.js';
import { planVolumeExpansion, type VolumeExpansion } from './plan-volume-expansion.js';
import { listExpectedWorkers, type DesiredWorkerState } from '../objects/worker-discovery.js';
import { mountsRestoreSecrets, type RestoreSource } from '../objects/restore-source.js';
import { storageRequestAnnotations } from '../objects/storage-request.js';

export interface ClusterPlan {
  view: ObservedCluster;
  scale: ScalePlan;
  rollout: RolloutPlan;
  expansions: VolumeExpansion[];
  pvcMetadata: PvcMetadataPatch[];
  replacement: ReplacementPlan;
  /** The workers to replace now. */
  replacements: Replacement[];
  disruptions: DisruptionPlan;
  /** Whether `spec.hibernate` has been applied to the StatefulSet. No controller runs in that state. */
  isHibernating: boolean;
  unusedPvcs: UnusedPvc[];
  stuckServerPods: { name: string; uid: string }[];
  standbyMove: StandbyMove | null;
  inspections: Inspection[];
  notReadyMarks: PodNotReadyUpdate[];
  expected: ExpectedWorker[];
  supportingObjects: DesiredObject[];
  /** The StatefulSet to apply; null to leave it unchanged. */
  statefulSet: DesiredObject | null;
  /** If set, the StatefulSet is deleted, but not its pods, so that this one can take its place. */
  replacementStatefulSet: DesiredObject | null;
  /** Kinds and names of the objects that do not reflect the spec yet. */
  unapplied: string[];
}

export function planCluster(observation: ObservedState): ClusterPlan {
  const view = observeCluster(observation);
  const { cluster, controller, statefulSet } = observation;
  const { paused, hibernate } = cluster.spec;
  // Without a usable cluster key, a new or restarted worker could not start.
  const isBlocked = observation.isSuspended || observation.keyProblem !== '';
  const frozen = paused || cluster.deleted || cluster.problems.length > 0 || isBlocked;
  const replacement = (frozen || hibernate ? planNoReplacement : planReplacement)(observation, view);
  const scale = planScale(observation, view, replacement.minWorkers);
  const vacating = view.workers.filter(({ id, podReady }) => podReady && replacement.vacating.includes(id));
  const rollout = planRollout(observation, view, [...scale.leaving, ...vacating.map(({ id }) => id)]);
  const isTemplateOutdated = isClaimTemplateOutdated(observation, view, scale);
  const isSetReplaced = isTemplateOutdated || (statefulSet !== null && isTerminating(statefulSet));
  const keepsPods = frozen || isSetReplaced || hibernate;
  // Until the controller has settled, a missing heartbeat does not mean that a worker is down.
  if (keepsPods || controller?.settled !== true) rollout.steps = [];
  const { due } = replacement;
  const moving = due?.keepsVolume === true ? due.worker.id : null;
  const restarting = rollout.shouldHandOver && !frozen ? rollout.restarting : null;
  // The budget is updated even while frozen. Otherwise it could keep blocking evictions after a recovery.
  const disruptions = planDisruptions(observation, view, restarting, moving);
  const permitted = due !== null && (moving === null || disruptions.stoppable.includes(moving)) ? [due] : [];
  const count = Math.max(view.currentReplicas, scale.replicas, podCount(observation, view));
  const desiredStates =
    frozen || hibernate
      ? new Map(replacement.vacating.map((id) => [id, 'remove' as const]))
      : planWorkerStates({ view, scale, rollout, replacement }, count);
  const workers = cluster.problems.length > 0 ? null : annotated(planStatefulSet(observation, scale));
  const supporting =
    workers === null
      ? []
      : [...desiredServices(cluster), ...planBackupPvcServers(observation)].map(annotated);
  const unapplied = unappliedObjects(observation, workers === null ? [] : [workers, ...supporting]);
  return {
    view,
    scale,
    rollout,
    expansions: frozen ? [] : planVolumeExpansion(observation),
    pvcMetadata: frozen ? [] : planPvcMetadata(observation, view, replacement.temporary),
    replacement,
    replacements: keepsPods ? [] : [...planLostVolumes(observation, view), ...permitted],
    disruptions,
    isHibernating: hibernate && statefulSet?.spec?.replicas === 0,
    unusedPvcs: keepsPods ? [] : planUnusedPvcs(observation, view),
    stuckServerPods: frozen ? [] : planStuckServerPods(observation),
    standbyMove: frozen ? null : planStandbyMove(observation),
    inspections: planInspections(observation, view),
    // This is part of failover, so it continues while other changes are frozen.
    notReadyMarks: planNotReadyPods(observation, view),
    expected: listExpectedWorkers(observation, view, count, desiredStates, disruptions.evictable),
    supportingObjects: frozen ? [] : supporting,
    statefulSet: frozen ? null : workers,
    replacementStatefulSet:
      !frozen && isTemplateOutdated ? planStatefulSet({ ...observation, statefulSet: null }, scale) : null,
    unapplied: isSetReplaced ? [`StatefulSet ${view.names.workers}`] : unapplied,
  };
}

function annotated(object: DesiredObject): DesiredObject {
  return { ...object, body: withDigest(object.body) };
}

/** Returns the workers that must hand over their primaries or their replicas, among the first `count`. */
function planWorkerStates(
  { view, scale, rollout, replacement }: Pick<ClusterPlan, 'view' | 'scale' | 'rollout' | 'replacement'>,
  count: number,
): Map<WorkerId, DesiredWorkerState> {
  const states = new Map<WorkerId, DesiredWorkerState>();
  if (rollout.restarting !== null && rollout.shouldHandOver) states.set(rollout.restarting, 'restart');
  for (const id of replacement.vacating) states.set(id, 'remove');
  for (let ordinal = Math.max(scale.wanted, replacement.minWorkers); ordinal < count; ordinal += 1)
    states.set(workerName(view.names, ordinal), 'remove');
  return states;
}

/**
 * Returns the number of worker ordinals in use: the highest ordinal of any worker pod, plus one. Terminating
 * pods are included, because their workers serve clients until they exit and must stay connected to the other
 * workers.
 */
function podCount({ pods }: ObservedState, { names }: ObservedCluster): number {
  return Math.max(0, ...pods.map((pod) => (parsePodOrdinal(names, nameOf(pod)) ?? -1) + 1));
}

function planStatefulSet(observation: ObservedState, scale: ScalePlan): DesiredObject {
  const { cluster, statefulSet } = observation;
  const template = statefulSet?.spec?.volumeClaimTemplates?.[0];
  const { size, className } = cluster.spec.storage;
  return desiredStatefulSet(cluster, {
    replicas: scale.replicas,
    volumeSize: template?.spec?.resources?.requests?.storage ?? size,
    volumeClass: statefulSet === null ? className : (template?.spec?.storageClassName ?? ''),
    claimMetadata: template?.metadata,
    annotations: storageRequestAnnotations(cluster, statefulSet),
    restore: planRestoreSourceAccess(observation),
  });
}

/**
 * Returns the backup named in `spec.restore` if the worker pods should be configured to read it, and
 * otherwise null. The pods need the backup only until the cluster has been created, that is, until its ring
 * configuration exists. If the operator does not know yet whether the ring exists, it keeps the pods' current
 * configuration, to avoid a needless restart.
 */
export function planRestoreSourceAccess(observation: ObservedState): RestoreSource | null {
  const { cluster, statefulSet, controller } = observation;
  const { restore } = cluster.spec;
  if (restore === null || (controller !== null && controller.ring !== null)) return null;
  if (statefulSet === null || controller?.isRingAbsent === true) return restore;
  return mountsRestoreSecrets(restore, statefulSet.spec?.template?.spec) ? restore : null;
}
