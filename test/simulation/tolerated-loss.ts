/** Determines which disk losses the cluster guarantees to tolerate. */
import { fenceQuorumSize, type PartitionRecord } from '../../core/ring/ring-record.js';
import type { WorkerNode } from './worker-node.js';
import type { World } from './world.js';

/** Returns whether each partition would keep a member of every commit quorum if `node` lost its disk. */
export function mayLose(world: World, node: WorkerNode): boolean {
  const { ring } = world;
  return ring?.partitions.every((record, partition) => mayLoseVoter(world, node, partition, record)) === true;
}

function mayLoseVoter(world: World, node: WorkerNode, partition: number, record: PartitionRecord): boolean {
  if (record.epoch === 0) return false;
  const lost = record.voters.filter(
    ({ id, storeId }) => id !== node.id && world.isLost(id, storeId, partition),
  ).length;
  const isVoter = record.voters.some(({ id }) => id === node.id);
  // A pending reconfiguration may already have decided to remove a surplus voter.
  const isPending = record.attempt !== record.epoch;
  const voters = Math.min(record.voters.length, isPending ? world.profile.replicationFactor : Infinity);
  return !isVoter || lost + 1 <= voters - fenceQuorumSize(voters);
}
