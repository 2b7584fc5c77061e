/**
 * Selects the worker that can serve a request for a partition, based on the ring and on which peers are
 * connected. It is separate from the coordinator so that it can be tested without the request queues.
 */
import type { NotAppliedReason } from '../../../core/protocol/model/operation.js';
import { commitQuorumSize, type PartitionRecord, type WorkerId } from '../../../core/ring/ring-record.js';

export type Route =
  | { type: 'local' }
  | { type: 'peer'; peer: WorkerId }
  | { type: 'none'; reason: NotAppliedReason; detail: string };

/** This worker's ID and its connectivity to peers. */
export interface KnownPeers {
  id: WorkerId;
  isConnected(peer: WorkerId): boolean;
}

const local: Route = { type: 'local' };

/** Returns the route to the primary, or the reason why it is unreachable. */
export function routeToPrimary(peers: KnownPeers, partition: number, record: PartitionRecord): Route {
  const primary = record.primary.id;
  if (primary === peers.id) return local;
  if (peers.isConnected(primary)) return { type: 'peer', peer: primary };
  return noRoute(peers, partition, record);
}

/**
 * Returns the route to a reachable voting replica, preferring this worker and then the primary. `attempt` is
 * the number of earlier tries. Each retry selects the next replica, so that one lagging replica cannot block
 * the request.
 */
export function routeToVoter(
  peers: KnownPeers,
  partition: number,
  record: PartitionRecord,
  attempt: number,
): Route {
  const rank = (id: WorkerId) => (id === peers.id ? 0 : id === record.primary.id ? 1 : 2);
  const candidates = reachableVoters(peers, record).sort((a, b) => rank(a) - rank(b));
  const chosen = candidates[attempt % Math.max(1, candidates.length)];
  if (chosen === undefined) return noRoute(peers, partition, record);
  return chosen === peers.id ? local : { type: 'peer', peer: chosen };
}

/** Returns the voters of a partition that are this worker or connected to it. */
export function reachableVoters(peers: KnownPeers, { voters }: PartitionRecord): WorkerId[] {
  return voters.map(({ id }) => id).filter((id) => id === peers.id || peers.isConnected(id));
}

/** Explains why a partition cannot be reached: its primary is not connected, or too few of its voters are. */
function noRoute(peers: KnownPeers, partition: number, record: PartitionRecord): Route {
  const voters = record.voters.length;
  const needed = commitQuorumSize(voters);
  const reachable = reachableVoters(peers, record).length;
  if (reachable >= needed) {
    const detail = `the primary of partition ${partition}, ${record.primary.id}, cannot be reached`;
    return { type: 'none', reason: 'unavailable', detail };
  }
  const found = `${reachable} of the ${voters} replicas of partition ${partition} can be reached`;
  return { type: 'none', reason: 'noQuorum', detail: `${found}, ${needed} are needed` };
}
