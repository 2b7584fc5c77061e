/**
 * Determines whether a worker can be restarted safely. The operator checks this before it restarts a pod, and
 * administrators check it before maintenance. Only one worker may be down at a time, and only while the rest
 * of the cluster is healthy.
 */
import type { RestartSafetySnapshot } from '../../status-snapshot/cluster-snapshot.js';
import { commitQuorumSize, type WorkerId } from '../../ring/ring-record.js';
import { hasQuorum, liveVoters, type PlannerInput } from '../planning/planner-input.js';
import {
  formatPartitionCount,
  buildClusterStatus,
  type ClusterStatus,
  type WorkerStatus,
} from './cluster-status.js';
import type { ControllerStatusInput } from './controller-status-input.js';
import { inSyncVoters } from './out-of-sync-partitions.js';

export interface RestartSafety extends RestartSafetySnapshot {
  id: WorkerId;
}

type Known = Pick<WorkerStatus, 'id' | 'state'>;

/** States in which a worker is not known to be serving, or is about to stop. */
const downStates: ReadonlySet<WorkerStatus['state']> = new Set(['starting', 'unreachable', 'leaving']);

/**
 * Returns a description of what must happen before a worker can be restarted safely, or '' if it can be
 * restarted now. `others` lists all other workers.
 */
export function describeRestartBlocker(others: readonly Known[], isFullyReplicated: boolean): string {
  for (const { id, state } of others) {
    if (state === 'starting') return `the first heartbeat of ${id}`;
    if (state === 'suspected' || state === 'degraded' || downStates.has(state))
      return `${id}, which is ${state}`;
  }
  return isFullyReplicated ? '' : 'all partitions to be fully replicated';
}

/** Returns, for every known worker, whether it can be restarted safely and, if not, the reason. */
export function assessRestartSafety(
  controllerView: ControllerStatusInput,
  { workers, partitions }: ClusterStatus = buildClusterStatus(controllerView),
): RestartSafety[] {
  const { view } = controllerView;
  const needed = view === null ? new Map<WorkerId, number>() : countDependentPartitions(view);
  const isFullyReplicated = partitions.total > 0 && partitions.fullyReplicated === partitions.total;
  // A worker without replicas that has never reported may be waiting for a node indefinitely.
  const joined = workers.filter(({ storeId, replicas }) => view === null || storeId !== '' || replicas > 0);
  return workers.map(({ id, state }) => {
    if (downStates.has(state)) {
      const reason = view === null || state === 'leaving' ? '' : describeUnconfirmedQuorums(view, id);
      return { id, safe: reason === '', withoutQuorum: 0, reason };
    }
    const others = joined.filter((other) => other.id !== id);
    const withoutQuorum = needed.get(id) ?? 0;
    // The partitions of a degraded worker cannot be fully replicated, and the restart may be the remedy.
    const hasEnoughReplicas = state === 'degraded' ? view !== null && withoutQuorum === 0 : isFullyReplicated;
    const waitingFor = describeRestartBlocker(others, hasEnoughReplicas);
    const reason = reasonOf(waitingFor, withoutQuorum);
    return { id, safe: reason === '', withoutQuorum, reason };
  });
}

/** Returns why a worker that only the controller may be unable to reach could be needed, or '' if it is not. */
function describeUnconfirmedQuorums(view: PlannerInput, worker: WorkerId): string {
  const { length } = view.record.partitions.filter(
    ({ voters }, partition) =>
      voters.some(({ id }) => id === worker) &&
      inSyncVoters(view, partition).filter(({ id }) => id !== worker).length <
        commitQuorumSize(voters.length),
  );
  return length === 0
    ? ''
    : `if ${worker} is still running, ${formatPartitionCount(length)} may need it for a quorum`;
}

function reasonOf(waitingFor: string, withoutQuorum: number): string {
  const lost = `${formatPartitionCount(withoutQuorum)} would lose quorum`;
  if (waitingFor === '') return withoutQuorum === 0 ? '' : `${lost}: the replication factor is too low`;
  return withoutQuorum === 0 ? `wait for ${waitingFor}` : `wait for ${waitingFor}; ${lost}`;
}

/** Counts, for each worker, the available partitions that would lack a quorum of healthy replicas without it. */
function countDependentPartitions(view: PlannerInput): Map<WorkerId, number> {
  const needed = new Map<WorkerId, number>();
  view.record.partitions.forEach((record, partition) => {
    if (record.epoch === 0 || !hasQuorum(view, record) || view.unavailableReason(partition) !== '') return;
    const live = liveVoters(view, record);
    const degraded = live.filter(({ id }) => view.workers.get(id)?.degraded !== null);
    const healthy = inSyncVoters(view, partition);
    const spare = healthy.length - commitQuorumSize(record.voters.length);
    if (spare > 0) return;
    for (const { id } of spare === 0 ? healthy : [...healthy, ...degraded])
      needed.set(id, (needed.get(id) ?? 0) + 1);
  });
  return needed;
}
