/**
 * Finds stranded replicas: those that cannot catch up because their disk is full. A stranded replica misses the
 * deletes that would free its space, and cannot store a snapshot next to its outdated rows.
 *
 * It is removed from its partition, deleted like any other unlisted replica, and rebuilt once its worker has space.
 */
import {
  commitQuorumSize,
  includesReplica,
  type PartitionRecord,
  type ReplicaIdentity,
  type WorkerId,
} from '../../ring/ring-record.js';
import { isWorkerUp } from '../workers/worker-directory.js';
import {
  isFollowerCaughtUp,
  isPartitionHealthy,
  servingPrimaryReport,
  type PlannerInput,
} from './planner-input.js';

/** Time between two removals from one worker. The space of the first may let its other replicas catch up. */
const removalIntervalMs = 3_000;

/** Returns the stranded replicas to remove now, by partition. At most one is selected for each worker. */
export function selectStrandedReplicas(view: PlannerInput): Map<number, ReplicaIdentity> {
  const selected = new Map<number, ReplicaIdentity>();
  const seen = new Set<WorkerId>();
  for (const [partition, record] of view.record.partitions.entries()) {
    const report = servingPrimaryReport(view, partition);
    if (report === null || view.unsettled) continue;
    for (const replica of [...record.voters, ...record.learners]) {
      const { id } = replica;
      if (id === record.primary.id || isFollowerCaughtUp(report, replica)) continue;
      const worker = view.workers.get(id);
      if (!isWorkerUp(worker, replica) || !storesReplica(view, partition, id)) continue;
      if (view.lastsMs(`behind ${partition} ${id}`) < view.limits.replacementDelayMs) continue;
      if (seen.has(id) || !isRedundant(view, partition, record, replica)) continue;
      seen.add(id);
      if (isRemovalPending(view, replica) || view.lastsMs(`stranded ${id}`) < removalIntervalMs) continue;
      if (worker?.store?.report.hasDiskPressure === true) selected.set(partition, replica);
    }
  }
  return selected;
}

/** Returns whether a worker has data of a partition, whether or not the ring lists it. */
export function storesReplica(view: PlannerInput, partition: number, id: WorkerId): boolean {
  return (view.workers.get(id)?.replicas.get(partition)?.syncedEpoch ?? 0) > 0;
}

/** Returns whether all other voters are in sync, and would still store each write on as many disks. */
function isRedundant(
  view: PlannerInput,
  partition: number,
  { voters }: PartitionRecord,
  replica: ReplicaIdentity,
): boolean {
  const others = voters.filter((voter) => voter !== replica);
  const keepsQuorum = commitQuorumSize(others.length) >= commitQuorumSize(view.record.replicationFactor);
  return keepsQuorum && isPartitionHealthy(view, partition, others);
}

function isRemovalPending(view: PlannerInput, store: ReplicaIdentity): boolean {
  return view.record.partitions.some(({ voters, learners }, partition) => {
    const isListed = includesReplica(voters, store) || includesReplica(learners, store);
    return storesReplica(view, partition, store.id) && (!isListed || view.isBusy(partition));
  });
}
