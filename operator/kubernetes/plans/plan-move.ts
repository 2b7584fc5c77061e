/**
 * Selects a worker whose move to another node would raise the fault tolerance. The scheduler chooses the node,
 * so a move can fail to help. Each attempt is therefore recorded on the StatefulSet until it has succeeded.
 */
import { createHash } from 'node:crypto';
import { bestFaultTolerance, groupByDomain, isLessTolerant } from '../../../core/ring/fault-tolerance.js';
import { commitQuorumSize, type WorkerLocation } from '../../../core/ring/ring-record.js';
import { nameOf } from '../api/api-objects.js';
import { canAttach, isEligible, locateNode } from '../objects/nodes.js';
import type { ObservedState, ObservedWorker } from '../objects/observed-state.js';

/** Annotation on the StatefulSet: `<pod UID>/<spread before the move>/<digest of the targets>/<time>`. */
export const moveAnnotation = 'kvorum.dev/last-move';
/** Minimum time between unsuccessful moves, in milliseconds. It matters if an autoscaler keeps adding nodes. */
const retryMs = 600_000;

export interface MovePlan {
  move: { worker: ObservedWorker; keepsVolume: boolean; reason: string } | null;
  /** The value that the annotation must have before the pod is deleted; null to remove it now. */
  record: string | null;
}

/** Returns whether a worker occupies a node. A brief outage does not change the result. */
export function isPlaced({ podReady, hasReplicas, pod }: ObservedWorker): boolean {
  return podReady || (hasReplicas && (pod?.spec?.nodeName ?? '') !== '');
}

/** @param workers - The workers that the spec requests. */
export function planMove(observation: ObservedState, workers: ObservedWorker[], factor: number): MovePlan {
  const { statefulSet, cluster, wallMs } = observation;
  const last = statefulSet?.metadata?.annotations?.[moveAnnotation] ?? null;
  const [lastPod, lastSpread, lastTargets, lastAt] = last?.split('/') ?? [];
  const spread = measureSpread(workers, factor);
  if (spread > Number(lastSpread)) return { move: null, record: null };
  const move = findMove(observation, workers, factor);
  if (move === null) return { move, record: workers.every(({ podReady }) => podReady) ? null : last };
  if (move.worker.uid === lastPod) return { move, record: last };
  const situation = [cluster.generation, ...move.targets.map(nameOf).sort()].join();
  const targets = createHash('sha256').update(situation).digest('hex').slice(0, 16);
  if (targets === lastTargets || wallMs - Number(lastAt) < retryMs) return { move: null, record: last };
  return { move, record: [move.worker.uid, spread, targets, wallMs].join('/') };
}

/** Returns the number of a partition's replicas that can fail together. */
function spareReplicas(factor: number): number {
  return factor - commitQuorumSize(factor);
}

/** Returns a number that grows with each useful move, even if a higher tolerance needs several moves. */
function measureSpread(workers: readonly ObservedWorker[], factor: number): number {
  const placed = workers.filter(isPlaced).map(({ location }) => location);
  const domains = [...groupByDomain(placed, 'zone'), ...groupByDomain(placed, 'node')];
  return domains.reduce((sum, { length }) => sum + Math.min(length, spareReplicas(factor)), 0);
}

function findMove({ nodes, cluster }: ObservedState, workers: ObservedWorker[], factor: number) {
  const { replacementDelayMs, acceptDataLoss } = cluster.spec;
  // Unlike the template, a pod includes the restrictions that admission controllers add.
  const podSpec = workers.find(({ podReady }) => podReady)?.pod?.spec;
  if (nodes === null || podSpec === undefined || acceptDataLoss !== '') return null;
  const eligible = [...nodes.values()].filter((node) => isEligible(node, podSpec));
  const isStranded = ({ volume, unscheduledMs }: ObservedWorker) =>
    unscheduledMs > replacementDelayMs && !!volume && !eligible.some((node) => canAttach(node, volume));
  // A worker that is about to be scheduled may restore the tolerance by itself.
  const isAbandoned = (worker: ObservedWorker) => worker.terminating && worker.failure !== '';
  if (!workers.every((worker) => isPlaced(worker) || isStranded(worker) || isAbandoned(worker))) return null;

  const spare = spareReplicas(factor);
  const placed = workers.filter(isPlaced).map(({ location }) => location);
  const possible = eligible.flatMap((node) => Array.from({ length: spare }, () => locateNode(node)));
  const goal = bestFaultTolerance([...placed, ...possible], factor);
  if (goal !== 'zone' && goal !== 'node') return null;
  if (placed.length >= factor && !isLessTolerant(bestFaultTolerance(placed, factor), goal)) return null;

  const countAt = (location: WorkerLocation, level = goal) =>
    placed.filter((other) => other[level] === location[level]).length;
  const targets = eligible.filter((node) => countAt(locateNode(node)) < spare);
  const crowded = workers
    .filter((worker) => isPlaced(worker) && countAt(worker.location) > spare)
    .sort((a, b) => countAt(b.location, 'node') - countAt(a.location, 'node') || b.ordinal - a.ordinal);
  const worker = workers.find(isStranded) ?? crowded[0];
  const volume = worker?.volume;
  if (worker === undefined || !volume) return null;
  const keepsVolume = targets.some((node) => canAttach(node, volume));
  return { worker, keepsVolume, targets, reason: `the cluster cannot tolerate the loss of a ${goal}` };
}
