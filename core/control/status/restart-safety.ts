/**
 * Determines whether a worker can be restarted safely. The operator checks this before it restarts a pod, and
 * administrators check it before maintenance. Only one worker may be down at a time, and only while the rest
 * of the cluster is healthy.
 */
import type { RestartSafetySnapshot } from '../../status-snapshot/cluster-snapshot.js';
import { commitQuorumSize, type RingRecord, type WorkerId } from '../../ring/ring-record.js';
import type { PlannerInput } from '../planning/planner-input.js';
import { formatPartitionCount, buildClusterStatus, type WorkerStatus } from './cluster-status.js';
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

/**
 * Returns the free disk space that must be available before the workers in `stopping` stop, or '' if none of their
 * quorums would depend on a full disk. A replica on a full disk can be in sync, but it rejects new values and may be
 * unable to record a failover.
 *
 * @param down - The workers that have stopped already.
 */
export function describeSpaceBlocker(
  stopping: readonly WorkerId[],
  ring: RingRecord | null,
  workers: readonly Pick<WorkerStatus, 'id' | 'diskFull'>[],
  down: readonly WorkerId[] = [],
): string {
  const full = new Set(workers.filter(({ diskFull }) => diskFull).map(({ id }) => id));
  for (const { voters } of ring?.partitions ?? []) {
    if (!voters.some(({ id }) => stopping.includes(id))) continue;
    const remaining = voters.filter(({ id }) => !stopping.includes(id) && !down.includes(id));
    const cause = remaining.find(({ id }) => full.has(id));
    const withSpace = remaining.filter(({ id }) => !full.has(id));
    if (cause !== undefined && withSpace.length < commitQuorumSize(voters.length))
      return `free disk space on ${cause.id}`;
  }
  return '';
}

/** Returns, for every known worker, whether it can be restarted safely and, if not, the reason. */
export function assessRestartSafety(
  controllerView: ControllerStatusInput,
  { workers, partitions } = buildClusterStatus(controllerView),
): RestartSafety[] {
  const { view } = controllerView;
  const needed = view === null ? new Map<WorkerId, number>() : countDependentPartitions(view);
  const isFullyReplicated = partitions.total > 0 && partitions.fullyReplicated === partitions.total;
  // A worker without replicas that has never reported may be waiting for a node indefinitely.
  const joined = workers.filter(({ storeId, replicas }) => view === null || storeId !== '' || replicas > 0);
  return workers.map(({ id, state }) => {
    const withoutQuorum = needed.get(id) ?? 0;
    const others = joined.filter((other) => other.id !== id);
    // The partitions of a degraded worker cannot be fully replicated, and the restart may be the remedy.
    const hasEnoughReplicas = state === 'degraded' ? view !== null && withoutQuorum === 0 : isFullyReplicated;
    const space = state === 'degraded' ? '' : describeSpaceBlocker([id], view?.record ?? null, workers);
    const waitingFor =
      space || (downStates.has(state) ? '' : describeRestartBlocker(others, hasEnoughReplicas));
    const reason = reasonOf({ id, state }, waitingFor, withoutQuorum);
    return { id, safe: reason === '', withoutQuorum, reason };
  });
}

function reasonOf({ id, state }: Known, waitingFor: string, withoutQuorum: number): string {
  const condition = downStates.has(state) ? `if ${id} is still running, ` : '';
  if (withoutQuorum === 0) return waitingFor === '' ? '' : `${condition}wait for ${waitingFor}`;
  const lost = `${formatPartitionCount(withoutQuorum)} would lose quorum`;
  if (condition !== '') return condition + lost;
  return waitingFor === '' ? `${lost}: the replication factor is too low` : `wait for ${waitingFor}; ${lost}`;
}

/**
 * Counts, for each worker, its partitions in which the other voters are not known to form an in-sync quorum. A
 * partition that appears unavailable counts too, because it may be slow, or unreachable only for the controller.
 */
function countDependentPartitions(view: PlannerInput): Map<WorkerId, number> {
  const needed = new Map<WorkerId, number>();
  view.record.partitions.forEach(({ voters }, partition) => {
    const inSync = inSyncVoters(view, partition);
    for (const { id } of voters) {
      const others = inSync.filter((voter) => voter.id !== id);
      if (others.length < commitQuorumSize(voters.length)) needed.set(id, (needed.get(id) ?? 0) + 1);
    }
  });
  return needed;
}
