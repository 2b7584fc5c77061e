/**
 * Selects a worker whose move to another node would raise the fault tolerance. The scheduler chooses the node,
 * so a move can fail to help. Each attempt is therefore recorded on the StatefulSet until it has succeeded.
 */
import { createHash } from 'node:crypto';
import { bestFaultTolerance, isLessTolerant } from '../../../core/ring/fault-tolerance.js';
import { commitQuorumSize, type WorkerLocation } from '../../../core/ring/ring-record.js';
import { nameOf, type Node } from '../api/api-objects.js';
import { canAttach, isEligible, locateNode, nodeReadyMs } from '../objects/nodes.js';
import { mayHaveOnlyCopy, type ObservedState, type ObservedWorker } from '../objects/observed-state.js';
import { unreadyMs } from '../objects/pod-failure-reason.js';

/**
 * Annotation on the StatefulSet: `<worker>/<pod UID>/<goal>/<digest of the nodes>/<first>/<last attempt>/<full>`.
 * `<full>` lists the zones or nodes in which another worker would not have raised the fault tolerance.
 */
export const moveAnnotation = 'kvorum.dev/last-move';
/** Initial time between unsuccessful moves, in milliseconds. It doubles if an autoscaler keeps adding nodes. */
const retryMs = 600_000;
/** Maximum time between the creation of a PVC and of its first pod, in milliseconds. */
const creationMs = 5_000;

export interface MovePlan {
  move: { worker: ObservedWorker; keepsVolume: boolean; reason: string } | null;
  /** The value that the annotation must have before the pod is deleted; null to remove it now. */
  record: string | null;
}

/** Returns whether a worker can host replicas on its node. A brief outage does not change the result. */
export function isPlaced({ podReady, hasReplicas, pod, hasFailed }: ObservedWorker): boolean {
  return podReady || (hasReplicas && !hasFailed && (pod?.spec?.nodeName ?? '') !== '');
}

/** Returns whether a worker is not placed, but is expected to be soon. */
export function isStarting({ cluster, nodes, wallMs }: ObservedState, worker: ObservedWorker): boolean {
  if (isPlaced(worker) || worker.isOnFailedNode) return false;
  const { pod, failure } = worker;
  if (pod === null) return failure === '';
  const deletedAt = pod.metadata?.deletionTimestamp;
  const downMs = deletedAt === undefined ? unreadyMs(pod, wallMs) : wallMs - Date.parse(deletedAt);
  // A pod can neither start nor terminate while its node is down.
  const upMs = nodeReadyMs(nodes?.get(worker.location.node), wallMs);
  return Math.min(downMs, upMs) <= cluster.spec.replacementDelayMs;
}

/** Returns whether a pod cannot be scheduled because no eligible node can attach its volume. */
export function isStranded(
  { nodes }: ObservedState,
  { pod, volume, unscheduledMs }: ObservedWorker,
): boolean {
  if (nodes === null || !volume || unscheduledMs <= 0) return false;
  return ![...nodes.values()].some((node) => isEligible(node, pod?.spec) && canAttach(node, volume));
}

/** Returns whether a worker's PVC was created for its current pod. */
export function hasNewClaim({ pod, claim }: ObservedWorker): boolean {
  const [podAt, claimAt] = [pod?.metadata?.creationTimestamp, claim?.metadata?.creationTimestamp];
  return Date.parse(podAt ?? '') - Date.parse(claimAt ?? '') < creationMs;
}

/** Returns the highest fault tolerance that a placement on `workers` can reach with all replicas. */
export function toleranceOf(workers: readonly ObservedWorker[], factor: number) {
  const locations = workers.map(({ location }) => location);
  return locations.length < factor ? 'none' : bestFaultTolerance(locations, factor);
}

/** @param workers - The workers that the spec requests. */
export function planMove(observation: ObservedState, workers: ObservedWorker[], factor: number): MovePlan {
  const { statefulSet, cluster, wallMs } = observation;
  const last = statefulSet?.metadata?.annotations?.[moveAnnotation] ?? null;
  const [lastWorker, lastPod, goal, lastDigest, firstAt = wallMs, lastAt, full] = last?.split('/') ?? [];
  if (goal === 'zone' || goal === 'node') {
    const placed = workers.filter(isPlaced);
    const moved = placed.find(({ id, uid }) => id === lastWorker && uid !== lastPod);
    // A drain can send other workers to the same node at the same time. The move itself has then still succeeded.
    const hasHelped =
      moved !== undefined &&
      (full?.split(',').includes(moved.location[goal]) === false ||
        countAt(placed, moved.location, goal) <= spareReplicas(factor));
    if (hasHelped || !isLessTolerant(toleranceOf(placed, factor), goal)) return { move: null, record: null };
  }
  const move = findMove(observation, workers, factor);
  if (move === null) return { move, record: last };
  const { id, uid } = move.worker;
  const situation = [cluster.generation, ...move.eligible.map(nameOf).sort()].join();
  const digest = createHash('sha256').update(situation).digest('hex').slice(0, 16);
  const recordAt = (at: number) => [id, uid, move.goal, digest, firstAt, at, move.full.join()].join('/');
  // An attempt whose pod has not been deleted yet has not failed.
  if (uid === lastPod || workers.some((worker) => worker.uid === lastPod && !worker.terminating))
    return { move, record: recordAt(Number(lastAt)) };
  const retryAt = Number(lastAt) + retryMs + (Number(lastAt) - Number(firstAt));
  // A move creates a new PVC, so it cannot have stranded a pod on an older one, or on a node that failed.
  const isExempt = move.worker.isOnFailedNode || (!isPlaced(move.worker) && !hasNewClaim(move.worker));
  if (!isExempt && (digest === lastDigest || wallMs < retryAt)) return { move: null, record: last };
  return { move, record: recordAt(wallMs) };
}

/** Returns the number of a partition's replicas that can fail together. */
function spareReplicas(factor: number): number {
  return factor - commitQuorumSize(factor);
}

function countAt(workers: readonly ObservedWorker[], at: WorkerLocation, level: 'zone' | 'node'): number {
  return workers.filter(({ location }) => location[level] === at[level]).length;
}

/**
 * Returns whether a worker that is down will raise the fault tolerance as much as a move to `node` would, once it
 * recovers. Until then, such a move is unlikely to succeed: the scheduler spreads pods regardless of their
 * readiness, and a node that has no room for a pending worker has none for another worker.
 */
function isExpectedAt(worker: ObservedWorker, node: Node, level: 'zone' | 'node'): boolean {
  const { pod, volume, location } = worker;
  if (pod === null || isPlaced(worker) || worker.isOnFailedNode) return false;
  if ((pod.spec?.nodeName ?? '') === '') return !!volume && canAttach(node, volume);
  return location[level] === locateNode(node)[level];
}

function findMove(observation: ObservedState, workers: ObservedWorker[], factor: number) {
  const { nodes, cluster } = observation;
  const isMovable = (worker: ObservedWorker) => !mayHaveOnlyCopy(observation, worker);
  // A pod on a failed node cannot be deleted, so its move ends when its replicas are rebuilt, and keeps the volume.
  const stranded = workers
    .filter(isMovable)
    .find((worker) => isStranded(observation, worker) || (worker.isOnFailedNode && worker.hasReplicas));
  // A running worker keeps its volume while another worker cannot get one.
  if (!stranded && workers.some(({ unscheduledMs, volume }) => unscheduledMs > 0 && volume === null))
    return null;
  // Unlike the template, a pod includes the restrictions that admission controllers add.
  const podSpec = (stranded ?? workers.find(({ podReady, outdated }) => podReady && outdated !== true))?.pod
    ?.spec;
  if (nodes === null || podSpec === undefined || cluster.spec.acceptDataLoss !== '') return null;

  const spare = spareReplicas(factor);
  const placed = workers.filter(isPlaced);
  const locations = placed.map(({ location }) => location);
  // A node that lacks its zone label would count as a separate zone.
  const needsZone = locations.every(({ zone }) => zone !== '');
  const eligible = [...nodes.values()].filter(
    (node) => isEligible(node, podSpec) && (!needsZone || locateNode(node).zone !== ''),
  );
  const targetsFor = (level: 'zone' | 'node') =>
    eligible
      .filter((node) => countAt(placed, locateNode(node), level) < spare)
      .filter(
        (node) => stranded !== undefined || !workers.some((worker) => isExpectedAt(worker, node, level)),
      );
  const possible = eligible.flatMap((node) => Array.from({ length: spare }, () => locateNode(node)));
  const best = bestFaultTolerance([...locations, ...possible], factor);
  const goal = (['zone', 'node'] as const).find(
    (level) => !isLessTolerant(best, level) && targetsFor(level).length > 0,
  );
  if (goal === undefined || !isLessTolerant(toleranceOf(placed, factor), goal)) return null;

  const sharing = ({ location }: ObservedWorker) => countAt(placed, location, 'node');
  const crowded = placed
    .filter(({ location }) => countAt(placed, location, goal) > spare)
    .sort((a, b) => sharing(b) - sharing(a) || b.ordinal - a.ordinal);
  const worker = stranded ?? crowded.find(isMovable);
  const volume = worker?.volume;
  if (worker === undefined || !volume) return null;
  // A starting worker may restore the tolerance by itself. It does not cancel a move, because it may keep failing.
  if (!worker.isLeaving && workers.some((other) => isStarting(observation, other))) return null;
  const keepsVolume = !worker.isOnFailedNode && targetsFor(goal).some((node) => canAttach(node, volume));
  const full = [
    ...new Set(locations.filter((at) => countAt(placed, at, goal) >= spare).map((at) => at[goal])),
  ];
  const reason = `the cluster cannot tolerate the loss of a ${goal}`;
  return { worker, keepsVolume, eligible, goal, full, reason };
}
