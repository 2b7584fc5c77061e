/**
 * Computes the complete plan for a cluster from one observation. Planning is pure: the same observation
 * yields the same plan. Operations in progress are visible in the Kubernetes objects and the ring, so an
 * operator that takes over needs no other state.
 */
import type { WorkerId } from '../../../core/ring/ring-record.js';
import type { ExpectedWorker } from '../../ports.js';
import { isTerminating, nameOf } from '../api/api-objects.js';
import {
  desiredPodDisruptionBudget,
  desiredServices,
  desiredStatefulSet,
  type DesiredObject,
} from '../objects/desired-objects.js';
import { parsePodOrdinal, workerName } from '../objects/object-names.js';
import {
  reportedPartitionCounts,
  observeCluster,
  type ObservedCluster,
  type ObservedState,
} from '../objects/observed-state.js';
import { withDigest } from '../objects/object-digest.js';
import { planBackupPvcServers, planStuckServerPods } from './plan-backup-pvcs.js';
import { planInspections, type Inspection } from './plan-inspections.js';
import { isClaimTemplateOutdated, planUnusedPvcs, type UnusedPvc } from './plan-unused-pvcs.js';
import { unappliedObjects } from './status-causes.js';
import { planPvcMetadata, type PvcMetadataPatch } from './plan-pvc-metadata.js';
import { planRollout, type RolloutPlan } from './plan-rollout.js';
import { planScale, type ScalePlan } from './plan-scale.js';
import { planLostVolumes, type LostVolume } from './plan-lost-volumes.js';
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
  lostVolumes: LostVolume[];
  unusedPvcs: UnusedPvc[];
  stuckServerPods: { name: string; uid: string }[];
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
  const scale = planScale(observation, view);
  const { cluster, controller, statefulSet } = observation;
  const { paused } = cluster.spec;
  // Without a usable cluster key, a new or restarted worker could not start.
  const isBlocked = observation.isSuspended || observation.keyProblem !== '';
  const frozen = paused || cluster.deleted || cluster.problems.length > 0 || isBlocked;
  const rollout = planRollout(observation, view, scale.leaving);
  const isTemplateOutdated = isClaimTemplateOutdated(observation, view, scale);
  const isSetReplaced = isTemplateOutdated || (statefulSet !== null && isTerminating(statefulSet));
  // Until the controller has settled, a missing heartbeat does not mean that a worker is down.
  if (frozen || isSetReplaced || controller?.settled !== true) rollout.steps = [];
  const count = Math.max(view.currentReplicas, scale.replicas, podCount(observation, view));
  const desiredStates = new Map<WorkerId, DesiredWorkerState>();
  if (!frozen) {
    if (rollout.restarting !== null && rollout.shouldHandOver)
      desiredStates.set(rollout.restarting, 'restart');
    for (let ordinal = scale.wanted; ordinal < count; ordinal += 1) {
      desiredStates.set(workerName(view.names, ordinal), 'remove');
    }
  }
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
    pvcMetadata: frozen ? [] : planPvcMetadata(observation),
    lostVolumes: frozen || isSetReplaced ? [] : planLostVolumes(observation, view),
    unusedPvcs: frozen || isSetReplaced ? [] : planUnusedPvcs(observation, view),
    stuckServerPods: frozen ? [] : planStuckServerPods(observation),
    inspections: planInspections(observation, view),
    // This is part of failover, so it continues while other changes are frozen.
    notReadyMarks: planNotReadyPods(observation, view),
    expected: listExpectedWorkers(observation, view, count, desiredStates),
    supportingObjects: [
      ...(frozen ? [] : supporting),
      ...planDisruptionBudget(observation, frozen).map(annotated),
    ],
    statefulSet: frozen ? null : workers,
    replacementStatefulSet:
      !frozen && isTemplateOutdated ? planStatefulSet({ ...observation, statefulSet: null }, scale) : null,
    unapplied: isSetReplaced ? [`StatefulSet ${view.names.workers}`] : unapplied,
  };
}

function annotated(object: DesiredObject): DesiredObject {
  return { ...object, body: withDigest(object.body) };
}

/**
 * Returns the workers' PodDisruptionBudget to apply, or an empty list to leave it unchanged. The budget
 * allows one eviction while all partitions are fully replicated. Otherwise it allows none, so that node
 * drains wait for the cluster to recover.
 *
 * @param frozen - True if the operator is not applying the spec, for example because of `spec.paused`. The
 *   budget of an existing cluster is updated even then; otherwise it could keep blocking evictions after a
 *   recovery.
 */
function planDisruptionBudget(observation: ObservedState, frozen: boolean): DesiredObject[] {
  const { cluster, controller, statefulSet } = observation;
  if (statefulSet === null && !controller?.ring)
    return frozen ? [] : [desiredPodDisruptionBudget(cluster, 1)];
  const counts = reportedPartitionCounts(controller);
  // Leave the budget unchanged while the replication state is unknown.
  if (controller?.settled !== true || counts.total === 0) return [];
  return [desiredPodDisruptionBudget(cluster, counts.fullyReplicated === counts.total ? 1 : 0)];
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
