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
import { bestFaultTolerance, isLessTolerant } from '../../../core/ring/fault-tolerance.js';
import { safeReplicationFactor } from '../../../core/ring/replication-factor.js';
import type { WorkerId } from '../../../core/ring/ring-record.js';
import { isTerminating } from '../api/api-objects.js';
import { leavingLabel, replaceAnnotation } from '../objects/object-names.js';
import type { ObservedCluster, ObservedState, ObservedWorker } from '../objects/observed-state.js';
import { isPlaced, moveAnnotation, planMove, type MovePlan } from './plan-move.js';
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
  /** The worker that is added for the duration of the replacement, once the StatefulSet includes it. */
  temporary?: ObservedWorker | undefined;
  /** The workers whose replicas must move to other workers. */
  vacating: WorkerId[];
  /** The pods whose {@link leavingLabel} must change. */
  labels: { pod: string; isLeaving: boolean }[];
  /** The new value of the {@link moveAnnotation}, if it must change. */
  record?: string | null;
  /** The replacement whose preparations are complete. */
  due: Replacement | null;
  /** The status message; '' if no worker is being replaced and no scale-down is waiting. */
  message: string;
}

export const noReplacement: ReplacementPlan = {
  minWorkers: 0,
  vacating: [],
  labels: [],
  due: null,
  message: '',
};

export function planReplacement(observation: ObservedState, view: ObservedCluster): ReplacementPlan {
  const { controller, statefulSet } = observation;
  const wanted = wantedWorkers(observation);
  // In a smaller cluster, a temporary worker would raise the default replication factor permanently.
  if (!controller?.ring || wanted < safeReplicationFactor || view.currentReplicas < wanted)
    return noReplacement;
  const { replicationFactor: factor, members } = controller.ring;
  const [staying, surplus] = [view.workers.slice(0, wanted), view.workers.slice(wanted)];
  const last = statefulSet?.metadata?.annotations?.[moveAnnotation] ?? null;
  const requested = staying.find(isRequested);
  const { move, record }: MovePlan = requested
    ? { move: { worker: requested, keepsVolume: false, reason: 'it was requested' }, record: last }
    : planMove(observation, staying, factor);

  const replaced = move?.keepsVolume === false ? move.worker : null;
  const others = staying.filter((worker) => worker !== replaced && isPlaced(worker));
  const standIns = surplus.filter(({ podReady }) => podReady);
  const tolerance = toleranceOf([...staying.filter(isPlaced), ...standIns], factor);
  const suffice = (workers: ObservedWorker[]) =>
    workers.length >= factor && !isLessTolerant(toleranceOf(workers, factor), tolerance);
  const needsSurplus = (replaced !== null || standIns.length > 0) && !suffice(others);
  // The scheduler may have had no better node for the temporary worker. Waiting longer would not change that.
  const hasRoom = suffice([...others, ...standIns]) || others.length + standIns.length >= wanted;
  // The old process must not receive replicas again while it shuts down.
  const isVacating = (worker: ObservedWorker) =>
    isDiscarded(worker) ||
    (worker === replaced && hasRoom) ||
    (members[worker.id]?.state === 'draining' && isBeingRecreated(worker));
  const plan: ReplacementPlan = {
    minWorkers: needsSurplus ? Math.max(view.currentReplicas, wanted + 1) : 0,
    temporary: needsSurplus && replaced !== null ? surplus[0] : undefined,
    vacating: staying.filter(isVacating).map(({ id }) => id),
    labels: planLabels(view, (worker) => worker === replaced || surplus.includes(worker)),
    due: null,
    message: needsSurplus ? describeSurplus(staying, surplus) : '',
    ...(record === null && last !== null ? { record } : {}),
  };
  if (move === null) return plan;
  const blocker = replaced === null ? '' : findBlocker(replaced, view, hasRoom);
  const action = `${replaced === null ? 'Moving' : 'Replacing'} ${move.worker.id} because ${move.reason}`;
  plan.message = blocker === '' ? action : `${action}; waiting for ${blocker}`;
  if (blocker !== '' || plan.labels.length > 0 || !controller.settled) return plan;
  if (move.worker.terminating && (move.keepsVolume || isDiscarded(move.worker))) return plan;
  return record === last ? { ...plan, due: move } : { ...plan, record };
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

function toleranceOf(workers: readonly ObservedWorker[], factor: number) {
  const locations = workers.map(({ location }) => location);
  return bestFaultTolerance(locations, factor);
}

function planLabels({ workers }: ObservedCluster, isLeaving: (worker: ObservedWorker) => boolean) {
  return workers
    .filter(({ pod, terminating }) => pod !== null && !terminating)
    .filter((worker) => isLeaving(worker) !== (worker.pod?.metadata?.labels?.[leavingLabel] !== undefined))
    .map((worker) => ({ pod: worker.id, isLeaving: isLeaving(worker) }));
}

/** Returns what the deletion of a worker's volume must wait for, or '' if the volume is redundant. */
function findBlocker(worker: ObservedWorker, view: ObservedCluster, hasRoom: boolean): string {
  if (!hasRoom) return 'enough other workers to become ready';
  if (worker.hasReplicas) return `${worker.worker?.replicas ?? 0} replicas to move to other workers`;
  return view.fullyReplicated ? '' : 'all partitions to be fully replicated';
}

function describeSurplus(staying: readonly ObservedWorker[], surplus: readonly ObservedWorker[]): string {
  const missing = staying.find((worker) => !isPlaced(worker));
  const remedy = missing
    ? `waiting for ${missing.id} to become ready`
    : 'move a worker that shares its node or zone with: kubectl kvorum replace WORKER';
  return `Removing ${surplus.map(({ id }) => id).join(', ')} would reduce the fault tolerance; ${remedy}`;
}
