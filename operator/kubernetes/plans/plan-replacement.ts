/**
 * Plans the replacement of one worker at a time, on request or to raise the fault tolerance:
 *
 *   1. If the other workers cannot store its replicas with the same tolerance, add a temporary worker.
 *   2. Move its replicas to the other workers, as in a scale-down.
 *   3. Delete its PVC and its pod. The StatefulSet recreates both, and the scheduler chooses a node.
 *   4. Remove the temporary worker, by an ordinary scale-down.
 *
 * If the volume can follow the pod to a better node, only the pod is deleted. The current step is derived from
 * the observation, so a replacement is canceled if its cause disappears before step 3.
 */
import { isLessTolerant } from '../../../core/ring/fault-tolerance.js';
import { safeReplicationFactor } from '../../../core/ring/replication-factor.js';
import type { WorkerId } from '../../../core/ring/ring-record.js';
import { isTerminating } from '../api/api-objects.js';
import { replaceAnnotation } from '../objects/object-names.js';
import {
  mayHaveOnlyCopy,
  type ObservedCluster,
  type ObservedState,
  type ObservedWorker,
} from '../objects/observed-state.js';
import {
  hasNewClaim,
  isPlaced,
  isStarting,
  isStranded,
  moveAnnotation,
  planMove,
  toleranceOf,
  type MovePlan,
} from './plan-move.js';
import { wantedWorkers } from './plan-scale.js';

/** The deletion of a worker's pod and, unless `keepsVolume` is set, of its PVC. */
export interface Replacement {
  worker: ObservedWorker;
  keepsVolume: boolean;
  /** The deleted node that had the volume. Without it, the volume must store no replicas. */
  lostNode?: string;
  reason: string;
}

export interface ReplacementPlan {
  /** The number of workers that must not be drained yet, although the spec requests fewer; otherwise 0. */
  minWorkers: number;
  /** The workers beyond the spec that the replacement needs. */
  temporary: ObservedWorker[];
  /** The workers whose replicas must move to other workers. */
  vacating: WorkerId[];
  /** The pods whose leaving label must change. */
  labels: { pod: string; isLeaving: boolean }[];
  /** The new value of the {@link moveAnnotation}, if it must change. */
  record?: string | null;
  /** The replacement whose preparations are complete. */
  due: Replacement | null;
  /** The status message; '' if no worker is being replaced and no scale-down is waiting. */
  message: string;
  /** Whether an automatic move is waiting for capacity while the cluster matches its spec. */
  isOptional?: boolean;
}

/** Returns a plan that replaces no worker. */
export function planNoReplacement(
  { controller }: ObservedState,
  { workers }: ObservedCluster,
): ReplacementPlan {
  const vacating = controller?.ring ? workers.filter(isDiscarded).map(({ id }) => id) : [];
  return { minWorkers: 0, temporary: [], vacating, labels: [], due: null, message: '' };
}

export function planReplacement(observation: ObservedState, view: ObservedCluster): ReplacementPlan {
  const { controller, statefulSet, nodes } = observation;
  const wanted = wantedWorkers(observation);
  const [staying, surplus] = [view.workers.slice(0, wanted), view.workers.slice(wanted)];
  const idle = planNoReplacement(observation, view);
  // In a smaller cluster, a temporary worker would raise the default replication factor permanently.
  if (wanted < safeReplicationFactor || view.currentReplicas < wanted) return idle;
  const refused = staying.filter((worker) => isRequested(worker) && mayHaveOnlyCopy(observation, worker));
  const requested = staying.find((worker) => isRequested(worker) && !refused.includes(worker));
  const labeled = staying.find(({ isLeaving }) => isLeaving);
  // An operator that has just taken over must not reverse a replacement before it has read the ring and the volume.
  if (labeled && (!controller?.ring || (!requested && nodes !== null && labeled.volume === undefined)))
    return { ...idle, minWorkers: view.currentReplicas, vacating: [labeled.id] };
  if (!controller?.ring) return idle;
  const { replicationFactor: factor, members } = controller.ring;
  const last = statefulSet?.metadata?.annotations?.[moveAnnotation] ?? null;
  const { move, record }: MovePlan = requested
    ? { move: { worker: requested, keepsVolume: false, reason: 'it was requested' }, record: last }
    : planMove(observation, staying, factor);

  const replaced = move?.keepsVolume === false ? move.worker : null;
  const { extra, hasCapacity } = planCapacity(observation, { staying, surplus, replaced }, factor);
  const hasEnoughHosts = view.workers.filter(isPlaced).length >= factor;
  // The old process must not receive replicas again while it shuts down. On a failed node, it is the last resort.
  const isVacating = (worker: ObservedWorker) =>
    isDiscarded(worker) ||
    (worker === replaced && hasCapacity) ||
    (members[worker.id]?.state === 'draining' &&
      (isBeingRecreated(worker) || (worker.isOnFailedNode && hasEnoughHosts)));
  const plan: ReplacementPlan = {
    minWorkers: extra > 0 ? wanted + extra : 0,
    temporary: extra > 0 && replaced !== null ? surplus : [],
    vacating: staying.filter(isVacating).map(({ id }) => id),
    labels: planLabels(view, (worker) => worker === replaced || surplus.includes(worker)),
    due: null,
    message: extra > 0 ? describeSurplus(staying, surplus) : refused.map(describeRefused).join('; '),
    ...(record === null && last !== null ? { record } : {}),
  };
  if (move === null) return plan;
  const blocker = replaced === null ? '' : findBlocker(replaced, view, hasCapacity);
  const action = `${replaced === null ? 'Moving' : 'Replacing'} ${move.worker.id} because ${move.reason}`;
  const progress = blocker === '' ? action : `${action}; waiting for ${blocker}`;
  plan.message = [progress, ...refused.map(describeRefused)].join('; ');
  plan.isOptional = !requested && !hasCapacity && staying.every(({ podReady }) => podReady);
  if (blocker !== '' || plan.labels.length > 0 || !controller.settled) return plan;
  if (move.worker.terminating && (move.keepsVolume || isDiscarded(move.worker))) return plan;
  return record === last ? { ...plan, due: move } : { ...plan, record };
}

/**
 * Returns the number of workers beyond the spec that are needed to keep the fault tolerance, and whether the
 * replicas of `replaced` can move now.
 */
function planCapacity(
  observation: ObservedState,
  {
    staying,
    surplus,
    replaced,
  }: Record<'staying' | 'surplus', ObservedWorker[]> & { replaced: ObservedWorker | null },
  factor: number,
) {
  // A brief outage adds no worker. It does delay a removal, which would not be reversed if the outage lasts.
  const others = staying.filter((worker) =>
    replaced === null ? worker.podReady : worker !== replaced && isPlaced(worker),
  );
  const inUse = surplus.filter(({ podReady, hasReplicas }) => podReady || hasReplicas);
  const tolerance = toleranceOf([...staying.filter(isPlaced), ...inUse], factor);
  const suffice = (workers: ObservedWorker[]) =>
    workers.length >= factor && !isLessTolerant(toleranceOf(workers, factor), tolerance);
  if (suffice(others)) return { extra: 0, hasCapacity: true };
  if (replaced === null) return { extra: inUse.length > 0 ? surplus.length : 0, hasCapacity: true };
  const ready = surplus.filter(({ podReady }) => podReady);
  if (suffice([...others, ...ready])) return { extra: surplus.length, hasCapacity: true };
  const starting = staying.filter((worker) => worker !== replaced && isStarting(observation, worker)).length;
  const needed = Math.max(1, factor - others.length - starting);
  // A temporary worker can fail, and a retained PVC can tie it to a node that is cordoned, full or shared.
  const isUnusable = (worker: ObservedWorker) =>
    (worker.hasFailed && worker.unscheduledMs === 0) ||
    isStranded(observation, worker) ||
    (worker.pod !== null && !!worker.volume && !hasNewClaim(worker) && !isStarting(observation, worker));
  const unusable = surplus.filter(isUnusable).slice(0, factor);
  return {
    extra: Math.max(surplus.length, needed + unusable.length),
    // The scheduler had no better node for the workers that it was free to place. Waiting would not change that.
    hasCapacity: starting === 0 && ready.filter((worker) => !unusable.includes(worker)).length >= needed,
  };
}

/** Whether the worker's PVC is being deleted and stores no replicas. It must not receive new ones. */
function isDiscarded({ claim, hasReplicas }: ObservedWorker): boolean {
  return claim !== null && isTerminating(claim) && !hasReplicas;
}

function isBeingRecreated({ pod, claim, terminating }: ObservedWorker): boolean {
  return terminating || claim === null || (pod?.spec?.nodeName ?? '') === '';
}

function isRequested(worker: ObservedWorker): boolean {
  // The PVC remains until its pod is deleted too.
  if (isDiscarded(worker)) return worker.pod !== null && !worker.terminating;
  return worker.claim?.metadata?.annotations?.[replaceAnnotation] === 'true';
}

function planLabels({ workers }: ObservedCluster, isLeaving: (worker: ObservedWorker) => boolean) {
  return workers
    .filter(({ pod, terminating }) => pod !== null && !terminating)
    .filter((worker) => isLeaving(worker) !== worker.isLeaving)
    .map((worker) => ({ pod: worker.id, isLeaving: isLeaving(worker) }));
}

/** Returns what the deletion of a worker's volume must wait for, or '' if the volume is redundant. */
function findBlocker(worker: ObservedWorker, view: ObservedCluster, hasCapacity: boolean): string {
  if (!hasCapacity) return 'enough other workers to become ready';
  if (worker.hasReplicas) return `${worker.worker?.replicas ?? 0} replicas to move to other workers`;
  return view.fullyReplicated ? '' : 'all partitions to be fully replicated';
}

function describeSurplus(staying: readonly ObservedWorker[], surplus: readonly ObservedWorker[]): string {
  const missing = staying.find(({ podReady }) => !podReady);
  const remedy = missing
    ? `waiting for ${missing.id} to become ready`
    : 'move a worker that shares its node or zone with: kubectl kvorum replace WORKER';
  return `Removing ${surplus.map(({ id }) => id).join(', ')} would reduce the fault tolerance; ${remedy}`;
}

function describeRefused({ id }: ObservedWorker): string {
  return `The replacement of ${id} is waiting for a review of its volume, which may have the only copy of some writes`;
}
