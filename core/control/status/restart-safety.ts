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
import { dependableVoters } from './out-of-sync-partitions.js';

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
 * Returns the free disk space that the restart of a worker must wait for, or '' if no partition would start to
 * reject new values without it. A worker with a full disk never waits, because the restart may be the remedy.
 */
export function describeSpaceBlocker(
  id: WorkerId,
  ring: RingRecord | null,
  workers: readonly Pick<WorkerStatus, 'id' | 'diskFull'>[],
): string {
  const full = new Set(workers.filter(({ diskFull }) => diskFull).map((worker) => worker.id));
  for (const { voters } of ring?.partitions ?? []) {
    const withSpace = voters.filter((voter) => !full.has(voter.id));
    const isNeeded =
      withSpace.length === commitQuorumSize(voters.length) && withSpace.some((voter) => voter.id === id);
    const cause = voters.find((voter) => full.has(voter.id));
    if (isNeeded && cause !== undefined) return `free disk space on ${cause.id}`;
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
    const waitingFor = downStates.has(state)
      ? ''
      : describeSpaceBlocker(id, view?.record ?? null, workers) ||
        describeRestartBlocker(others, hasEnoughReplicas);
    const reason = reasonOf({ id, state }, waitingFor, withoutQuorum);
    return { id, safe: reason === '', withoutQuorum, reason };
  });
}

function reasonOf({ id, state }: Known, waitingFor: string, withoutQuorum: number): string {
  if (withoutQuorum === 0) return waitingFor === '' ? '' : `wait for ${waitingFor}`;
  const lost = `${formatPartitionCount(withoutQuorum)} would lose quorum`;
  if (downStates.has(state)) return `if ${id} is still running, ${lost}`;
  return waitingFor === '' ? `${lost}: the replication factor is too low` : `wait for ${waitingFor}; ${lost}`;
}

/**
 * Counts, for each worker, its partitions in which the other voters are not known to form an in-sync quorum. A
 * partition that appears unavailable counts too, because it may be slow, or unreachable only for the controller.
 */
function countDependentPartitions(view: PlannerInput): Map<WorkerId, number> {
  const needed = new Map<WorkerId, number>();
  view.record.partitions.forEach(({ voters }, partition) => {
    const inSync = dependableVoters(view, partition);
    for (const { id } of voters) {
      const others = inSync.filter((voter) => voter.id !== id);
      if (others.length < commitQuorumSize(voters.length)) needed.set(id, (needed.get(id) ?? 0) + 1);
    }
  });
  return needed;
}
