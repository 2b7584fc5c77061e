/**
 * Plans the workers' PodDisruptionBudget. A worker may stop if each of its partitions keeps a quorum of in-sync
 * voters on running workers, and if it is not needed in place of a full disk. A budget can only count pods, so it
 * takes one of two forms:
 *
 * - If any one worker may stop, the budget allows one eviction. The API server grants it to only one drain.
 * - Otherwise it allows none, and its selector omits a set of workers that may all stop together. These
 *   *released* workers are typically the remaining ones on the node that is being drained.
 *
 * In both forms, a worker that is down and not needed is released, so that it does not use up the budget. No
 * sequence of evictions that one budget allows can break a quorum, so safety does not depend on a timely update.
 *
 * Voters can change while a budget is in effect. The budget allows for the change that may be in progress, and
 * the controller starts no other change that would make a quorum depend on a released worker.
 */
import { commitQuorumSize, type WorkerId } from '../../../core/ring/ring-record.js';
import { formatPartitionCount } from '../../../core/control/status/cluster-status.js';
import { describeSpaceBlocker } from '../../../core/control/status/restart-safety.js';
import { desiredPodDisruptionBudget, type DesiredObject } from '../objects/desired-objects.js';
import { isEligible } from '../objects/nodes.js';
import { withDigest } from '../objects/object-digest.js';
import type {
  ObservedCluster,
  ObservedController,
  ObservedState,
  ObservedWorker,
} from '../objects/observed-state.js';

export interface DisruptionPlan {
  /** The budget to apply; null to leave it unchanged. */
  budget: DesiredObject | 'absent' | null;
  /** Whether the budget may allow an eviction that the current one does not. */
  isGranting: boolean;
  /** The workers that both the current and the planned budget release. */
  stoppable: WorkerId[];
  /** The workers that are down, or that the current or the planned budget releases. */
  evictable: WorkerId[];
  /** Why a worker on a cordoned node cannot be evicted; '' if there is no such worker. */
  blocked: string;
}

/**
 * @param restarting - The worker that a rolling restart may stop at any time.
 * @param moving - The worker that the operator will stop once it is released.
 */
export function planDisruptions(
  observation: ObservedState,
  { workers }: ObservedCluster,
  restarting: WorkerId | null,
  moving: WorkerId | null,
): DisruptionPlan {
  const { cluster, controller, nodes, budgets } = observation;
  const isEnabled = cluster.spec.hasDisruptionBudget;
  const current = budgets?.[0];
  const selected = current?.spec?.selector?.matchExpressions?.[0]?.values;
  const previous = workers.filter(({ id }) => selected?.includes(id) === false);
  // The API server records an eviction in the budget before it deletes the pod.
  const evicted = current?.status?.disruptedPods ?? {};
  const down = workers.filter(({ id, podReady }) => !podReady || id === restarting || id in evicted);
  const idle: DisruptionPlan = {
    budget: isEnabled ? null : 'absent',
    isGranting: false,
    stoppable: [],
    evictable: idsOf([...down, ...previous]),
    blocked: '',
  };
  if (controller?.settled !== true || workers.length === 0) return idle;
  const findBlocker = createEvictionCheck(controller, down);
  const mayStop = (group: ObservedWorker[]) =>
    controller.ring === null
      ? controller.isRingAbsent && group.every((worker) => down.includes(worker))
      : findBlocker(group) === '';

  let released = down.filter((worker) => mayStop([worker]));
  let allowsOne = moving === null && workers.every((worker) => mayStop([worker]));
  if (!allowsOne) {
    for (const worker of listCandidates(observation, workers, down, moving))
      if (mayStop([...released, worker])) released.push(worker);
  }
  const waiting = workers.find(
    (worker) =>
      nodes?.get(worker.pod?.spec?.nodeName ?? '')?.spec?.unschedulable === true &&
      !worker.terminating &&
      findBlocker([...released, worker]) !== '',
  );
  const blocked = waiting
    ? `The drain of ${waiting.location.node} is blocked: without ${waiting.id}, ${findBlocker([...released, waiting])}`
    : '';
  const retained = released.filter((worker) => previous.includes(worker));
  // The eviction of a released pod leaves no trace in the budget, so one update never both revokes and grants.
  if (retained.length < previous.length) [released, allowsOne] = [retained, false];
  const evictable = idsOf([...down, ...previous, ...released]);
  if (!isEnabled) return { ...idle, stoppable: idsOf(released), evictable };

  const guarded = idsOf(workers.filter((worker) => !released.includes(worker)));
  const budget = desiredPodDisruptionBudget(cluster, guarded, allowsOne ? 1 : 0);
  return {
    budget: { ...budget, body: withDigest(budget.body) },
    isGranting: allowsOne || released.length > retained.length,
    stoppable: idsOf(retained),
    evictable,
    blocked,
  };
}

function idsOf(workers: readonly ObservedWorker[]): WorkerId[] {
  return [...new Set(workers.map(({ id }) => id))];
}

/** Returns a function that describes what the eviction of `group` would break, or returns '' if it is safe. */
function createEvictionCheck(controller: ObservedController, down: readonly ObservedWorker[]) {
  const countEndangered = createQuorumCheck(controller, down);
  return (group: readonly ObservedWorker[]): string => {
    const endangered = countEndangered(group);
    if (endangered > 0)
      return `${formatPartitionCount(endangered)} would have too few in-sync replicas for a quorum`;
    const running = idsOf(group.filter((worker) => !down.includes(worker)));
    const space = describeSpaceBlocker(running, controller.ring, controller.status.workers, idsOf(down));
    return space === '' ? '' : `writes would need ${space}`;
  };
}

/** Returns a function that counts the partitions of `group` that have no quorum without `group` and `down`. */
function createQuorumCheck({ ring, inSyncVoters }: ObservedController, down: readonly ObservedWorker[]) {
  const partitions = (ring?.partitions ?? []).map((record, index) => ({
    ...record,
    inSync: inSyncVoters(index),
  }));
  return (group: readonly ObservedWorker[]): number => {
    const stopping = new Set(idsOf(group));
    const stopped = new Set(idsOf([...group, ...down]));
    return partitions.filter(({ voters, learners, inSync }) => {
      if (![...voters, ...learners].some(({ id }) => stopping.has(id))) return false;
      const running = inSync.filter((id) => !stopped.has(id)).length;
      // A learner may be about to take the vote of a running worker.
      const displaced = learners.filter(({ id }) => stopped.has(id)).length;
      // A surplus voter may be about to be removed, and it can be a running one.
      const removed = voters.length > (ring?.replicationFactor ?? 0) ? 1 : 0;
      return running - displaced - removed < commitQuorumSize(voters.length - removed);
    }).length;
  };
}

/**
 * Returns the running workers that may be waiting for their eviction. Several nodes can be cordoned, so the one
 * whose drain has already stopped a worker comes first.
 */
function listCandidates(
  { nodes }: ObservedState,
  workers: readonly ObservedWorker[],
  down: readonly ObservedWorker[],
  moving: WorkerId | null,
): ObservedWorker[] {
  const hasStarted = (worker: ObservedWorker) =>
    down.some(({ location }) => location.node === worker.location.node);
  const isWaiting = (worker: ObservedWorker) => {
    const node = nodes?.get(worker.location.node);
    return worker.id === moving || (node ? !isEligible(node, worker.pod?.spec) : hasStarted(worker));
  };
  const rank = (worker: ObservedWorker) => (hasStarted(worker) ? 0 : worker.id === moving ? 1 : 2);
  return workers.filter((one) => !down.includes(one) && isWaiting(one)).sort((a, b) => rank(a) - rank(b));
}
