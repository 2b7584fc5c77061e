/**
 * The observed state of a cluster, from which the operator plans each reconciliation. It consists of the
 * cached Kubernetes objects and the controller's information about workers and partitions.
 */
import { maxTrackedWorkers } from '../../../core/ring/worker-count.js';
import {
  emptyPartitionCounts,
  type ClusterStatus,
  type PartitionCounts,
  type WorkerStatus,
} from '../../../core/control/status/cluster-status.js';
import type { BackupSnapshot } from '../../../core/status-snapshot/cluster-snapshot.js';
import type { RingRecord, WorkerId, WorkerLocation } from '../../../core/ring/ring-record.js';
import {
  isPodReady,
  isTerminating,
  nameOf,
  uidOf,
  findPodCondition,
  type ApiObject,
  type DisruptionBudget,
  type Node,
  type Pod,
  type StatefulSet,
  type Volume,
  type VolumeClaim,
} from '../api/api-objects.js';
import type { KvorumCluster } from './cluster-spec.js';
import type { DesiredObject } from './desired-objects.js';
import { isEligible, locateNode } from './nodes.js';
import { podCreationFindingKey, podFailureReason, unreadyMs, type Findings } from './pod-failure-reason.js';
import {
  clusterObjectNames,
  leavingLabel,
  parsePodOrdinal,
  reviewAnnotation,
  workerName,
  workerPvcName,
  type ObjectNames,
} from './object-names.js';
import { replicaHostingWorkers } from '../../../core/control/ring/membership.js';

export interface ObservedController {
  status: ClusterStatus;
  /** The ring configuration; null if it does not exist or has not been loaded. */
  ring: RingRecord | null;
  /** Whether the ring configuration is known not to exist, as opposed to not having been loaded yet. */
  isRingAbsent: boolean;
  /**
   * Whether the controller has been running long enough to have received a heartbeat from every live worker.
   * Until then, a missing heartbeat does not mean that a worker is down.
   */
  settled: boolean;
  /** Why the controller has halted and needs an administrator; '' if it is running. */
  haltReason: string;
  /** Returns whether the worker can be restarted now without making a partition unavailable. */
  isSafeToRestart: (id: WorkerId) => boolean;
  /** Whether no voter is missing, down, degraded or corrupt. Followers may still be catching up. */
  hasAllReplicas: boolean;
  /** Returns the voters of a partition that are known to be healthy and in sync. */
  inSyncVoters: (partition: number) => WorkerId[];
}

export interface ObservedState {
  cluster: KvorumCluster;
  /** Whether the operator must not apply the spec, because the CRD is outdated. */
  isSuspended: boolean;
  statefulSet: StatefulSet | null;
  pods: readonly Pod[];
  claims: readonly VolumeClaim[];
  /** StatefulSets whose pods serve backup volumes. */
  pvcServers: readonly StatefulSet[];
  pvcServerPods: readonly Pod[];
  operatorPods: readonly Pod[];
  /** The name of this operator's pod. */
  identity: string;
  /** The Services that the operator has created; null if they cannot be listed. */
  services: readonly ApiObject[] | null;
  /** The PodDisruptionBudgets that the operator has created; null if they cannot be listed. */
  budgets: readonly DisruptionBudget[] | null;
  findings: Findings;
  /** The nodes by name; null if they cannot be read. */
  nodes: ReadonlyMap<string, Node> | null;
  /** The PersistentVolumes that have been read, by name. Null means that the volume does not exist. */
  volumes: ReadonlyMap<string, Volume | null>;
  /** The state of the cluster's controller; null if this operator is not running it. */
  controller: ObservedController | null;
  /** Why the cluster key cannot be used; '' if it can. */
  keyProblem: string;
  backup: BackupSnapshot;
  /** Why there is no usable serving certificate; '' if there is one or none is needed. */
  certificateProblem: string;
  /** The current time, in milliseconds since the Unix epoch. */
  wallMs: number;
}

/** Returns the observed state of a desired object: null if it does not exist, or undefined if that is unknown. */
export function findObserved(
  { services, budgets, statefulSet, pvcServers }: ObservedState,
  { resource, name }: DesiredObject,
): ApiObject | null | undefined {
  const sets = statefulSet === null ? pvcServers : [statefulSet, ...pvcServers];
  const objects = resource === 'statefulsets' ? sets : resource === 'services' ? services : budgets;
  return objects === null ? undefined : (objects.find((object) => nameOf(object) === name) ?? null);
}

/**
 * Identifies the worker pod that a rolling restart is currently replacing. It is stored in an annotation on
 * the StatefulSet, so that all operator replicas agree on the same pod.
 */
export interface PodRestartTarget {
  pod: string;
  uid: string;
}

/** Annotation on the StatefulSet that stores the `PodRestartTarget` as `<pod>/<uid>`. */
export const restartAnnotation = 'kvorum.dev/restarting';

export function parseRestartAnnotation(statefulSet: StatefulSet | null): PodRestartTarget | null {
  const [pod, uid] = statefulSet?.metadata?.annotations?.[restartAnnotation]?.split('/') ?? [];
  return pod === undefined || uid === undefined || uid === '' ? null : { pod, uid };
}

/** Reason in the `Ready` condition of a pod that the operator has marked as not ready. */
export const markedNotReadyReason = 'KvorumWorkerLost';

/** The state of one worker, combined from Kubernetes and the controller. */
export interface ObservedWorker {
  ordinal: number;
  id: WorkerId;
  pod: Pod | null;
  uid: string;
  claim: VolumeClaim | null;
  /** The PersistentVolume of the PVC; null if there is none, or undefined if it has not been read. */
  volume: Volume | null | undefined;
  location: WorkerLocation;
  /** Time for which the pod has been waiting for a node, in milliseconds; 0 if it is not waiting. */
  unscheduledMs: number;
  /**
   * Whether the pod has been unready for the replacement delay. The worker is then unreachable or degraded, so the
   * controller gives it no replicas, and rebuilds those that it has.
   */
  hasFailed: boolean;
  /** Whether the worker has failed, and its node accepts no new pods. */
  isOnFailedNode: boolean;
  /** Why the pod is broken or cannot be created; '' if it is ready or may still become ready. */
  failure: string;
  /** Whether the pod exists, is ready and is not terminating. */
  podReady: boolean;
  /** Whether the operator, and not the kubelet, marked the pod as not ready. */
  markedNotReady: boolean;
  terminating: boolean;
  /** Whether the pod has the {@link leavingLabel}, because it is being replaced or removed. */
  isLeaving: boolean;
  /** Whether the pod was created from an older template; null if that cannot be determined yet. */
  outdated: boolean | null;
  worker: WorkerStatus | null;
  /** Whether the worker is degraded, and the other workers can serve all partitions without it. */
  isDispensable: boolean;
  /**
   * Whether the ring configuration assigns any partition replica to this worker, as voter, learner or
   * primary.
   */
  hasReplicas: boolean;
}

export interface ObservedCluster {
  names: ObjectNames;
  /**
   * The workers, indexed by pod ordinal. Includes every ordinal that the StatefulSet or the ring
   * configuration uses.
   */
  workers: ObservedWorker[];
  /** The StatefulSet's current `spec.replicas`; 0 if it does not exist. */
  currentReplicas: number;
  /**
   * Whether the StatefulSet controller has processed the latest spec, so that `updateRevision` is current.
   */
  revisionKnown: boolean;
  /**
   * Whether every partition has all of its replicas, and all of them are in sync. This is briefly false even
   * after a routine change, such as moving a partition's primary role to another worker.
   */
  fullyReplicated: boolean;
}

/** Combines the observed pods, StatefulSet and controller state into one entry per worker. */
export function observeCluster(observation: ObservedState): ObservedCluster {
  const { cluster, statefulSet, pods, claims, controller, findings, wallMs } = observation;
  const names = clusterObjectNames(cluster.name);
  const currentReplicas = Math.min(statefulSet?.spec?.replicas ?? 0, maxTrackedWorkers);
  const holders = replicaHostOrdinals(names, controller?.ring ?? null);
  const revision = statefulSet === null ? null : latestRevision(statefulSet);
  const count = Math.max(currentReplicas, ...[...holders].map((ordinal) => ordinal + 1));
  const podOf = new Map(pods.map((pod) => [nameOf(pod), pod]));
  const claimOf = new Map(claims.map((claim) => [nameOf(claim), claim]));
  const statusOf = new Map(controller?.status.workers.map((worker) => [worker.id, worker]) ?? []);
  const workers = Array.from({ length: count }, (_, ordinal): ObservedWorker => {
    const id = workerName(names, ordinal);
    const pod = podOf.get(id) ?? null;
    const terminating = pod !== null && isTerminating(pod);
    const finding =
      findings.get(pod === null ? podCreationFindingKey(statefulSet ?? {}, id) : uidOf(pod)) ?? '';
    const claim = claimOf.get(workerPvcName(names, ordinal)) ?? null;
    const volumeName = claim?.spec?.volumeName ?? '';
    const node = observation.nodes?.get(pod?.spec?.nodeName ?? '');
    const hasFailed =
      pod !== null && !isPodReady(pod) && unreadyMs(pod, wallMs) > cluster.spec.replacementDelayMs;
    return {
      ordinal,
      id,
      pod,
      uid: pod === null ? '' : uidOf(pod),
      claim,
      volume: volumeName === '' ? null : observation.volumes.get(volumeName),
      location: locateWorker(observation, id, pod),
      unscheduledMs: unscheduledMs(pod, wallMs),
      hasFailed,
      isOnFailedNode: hasFailed && node !== undefined && !isEligible(node, pod.spec),
      failure: pod === null ? finding : podFailureReason(pod, wallMs, finding),
      podReady: pod !== null && !terminating && isPodReady(pod),
      markedNotReady: pod !== null && findPodCondition(pod, 'Ready')?.reason === markedNotReadyReason,
      terminating,
      isLeaving: pod?.metadata?.labels?.[leavingLabel] !== undefined,
      outdated: pod === null || revision === null ? null : revisionOf(pod) !== revision,
      worker: statusOf.get(id) ?? null,
      isDispensable: statusOf.get(id)?.state === 'degraded' && controller?.isSafeToRestart(id) === true,
      hasReplicas: holders.has(ordinal),
    };
  });
  const counts = controller?.status.partitions;
  const fullyReplicated = counts !== undefined && counts.total > 0 && counts.fullyReplicated === counts.total;
  return { names, workers, currentReplicas, revisionKnown: revision !== null, fullyReplicated };
}

function unscheduledMs(pod: Pod | null, wallMs: number): number {
  if (pod === null || isTerminating(pod) || (pod.spec?.nodeName ?? '') !== '') return 0;
  return wallMs - Date.parse(pod.metadata?.creationTimestamp ?? '') || 0;
}

/**
 * Returns the zone and the node of a worker. Without a scheduled pod, the worker keeps the location in the
 * ring, so that a restart moves no replicas. It also keeps its zone while its node cannot be read.
 */
export function locateWorker(
  { nodes, controller }: ObservedState,
  id: WorkerId,
  pod: Pod | null,
): WorkerLocation {
  const known = controller?.ring?.members[id];
  const scheduled = pod?.spec?.nodeName ?? '';
  const name = scheduled === '' ? (known?.node ?? '') : scheduled;
  const node = nodes?.get(name);
  return node === undefined ? { zone: known?.zone ?? '', node: name } : locateNode(node);
}

/**
 * Returns the number of partitions in each health state, for display to users. After a routine change of
 * primary, a partition's replicas are briefly out of sync (`settling`). Such partitions are counted as fully
 * replicated, because no replica has been lost.
 */
export function reportedPartitionCounts(controller: ObservedController | null): PartitionCounts {
  const counts = controller?.status.partitions ?? emptyPartitionCounts;
  const fullyReplicated = counts.fullyReplicated + counts.settling;
  const underReplicated = counts.underReplicated - counts.settling;
  return { ...counts, fullyReplicated, underReplicated, settling: 0 };
}

/** Returns the revision of a StatefulSet's pod template, or null until its controller has processed it. */
export function latestRevision({ metadata, status }: StatefulSet): string | null {
  const { updateRevision = '', observedGeneration = 0 } = status ?? {};
  return updateRevision !== '' && observedGeneration >= (metadata?.generation ?? 0) ? updateRevision : null;
}

/** Returns the revision of the StatefulSet template from which a pod was created. */
export function revisionOf(pod: Pod): string {
  return pod.metadata?.labels?.['controller-revision-hash'] ?? '';
}

/**
 * Returns the pod ordinals of the workers to which the ring configuration assigns at least one partition
 * replica.
 */
export function replicaHostOrdinals(names: ObjectNames, ring: RingRecord | null): Set<number> {
  const ids = ring === null ? [] : replicaHostingWorkers(ring);
  const ordinals = [...ids].map((id) => parsePodOrdinal(names, id));
  return new Set(ordinals.filter((ordinal) => ordinal !== null));
}

/**
 * Returns whether a worker's volume may contain writes that no replica has: quarantined data that needs a review,
 * or data whose loss was accepted while the worker was down. A PVC annotation preserves the result while the
 * worker does not report.
 */
export function mayHaveOnlyCopy(
  { cluster }: ObservedState,
  { worker, podReady, claim }: ObservedWorker,
): boolean {
  if (worker?.needsReview === true) return true;
  if (podReady && worker?.needsReview === false) return false;
  return cluster.spec.acceptDataLoss !== '' || claim?.metadata?.annotations?.[reviewAnnotation] === 'true';
}
