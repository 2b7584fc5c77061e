/**
 * Detects a primary that can reach the controller but not its followers. Its heartbeats arrive, so it counts
 * as alive, but it cannot commit. If the followers can reach each other, one of them should lead.
 */
import { commitQuorum, type PartitionRecord, type WorkerId } from '../../ring/ring-record.js';
import { liveVoters, type PlannerInput } from './planner-input.js';
import { isWorkerUp } from '../workers/worker-directory.js';

/**
 * Returns whether `from` reports a connection to `to`. Unknown counts as connected, so it triggers nothing.
 */
function sees(view: PlannerInput, from: WorkerId, to: WorkerId): boolean {
  return view.workers.get(from)?.peers.get(to)?.connected ?? true;
}

function joined(view: PlannerInput, a: WorkerId, b: WorkerId): boolean {
  return sees(view, a, b) && sees(view, b, a);
}

/** Returns whether the primary is connected to enough live followers to commit. */
export function reachesQuorum(view: PlannerInput, record: PartitionRecord): boolean {
  const { id: primary } = record.primary;
  const reached = liveVoters(view, record).filter(({ id }) => id !== primary && joined(view, primary, id));
  return 1 + reached.length >= commitQuorum(record.voters.length);
}

/**
 * Returns whether the primary cannot reach a majority, while another voter can reach a majority without it.
 */
export function isPrimaryPartitioned(view: PlannerInput, partition: number): boolean {
  const record = view.record.partitions[partition];
  if (record === undefined || reachesQuorum(view, record)) return false;
  const quorum = commitQuorum(record.voters.length);
  const others = liveVoters(view, record).flatMap(({ id }) => (id === record.primary.id ? [] : [id]));
  return others.some(
    (leader) => 1 + others.filter((id) => id !== leader && joined(view, leader, id)).length >= quorum,
  );
}

export interface PrimaryReachability {
  /**
   * Number of followers that recently reported a live connection to the primary. An unresponsive primary
   * would have made it time out.
   */
  hear: number;
  /** Number of followers that recently reported no connection to the primary. */
  deny: number;
}

/**
 * Counts the followers' reports about their connection to the primary. Followers that are reachable only
 * through a relay are skipped, because they do not report their connections.
 */
export function countPrimaryReachability(
  view: PlannerInput,
  { primary, voters }: PartitionRecord,
): PrimaryReachability {
  const found = { hear: 0, deny: 0 };
  for (const voter of voters) {
    const facts = view.workers.get(voter.id);
    if (voter.id === primary.id || facts?.connected !== true || !isWorkerUp(facts, voter)) continue;
    if (view.now - facts.peersAt > view.limits.heartbeatTimeoutMs) continue;
    if (facts.peers.get(primary.id)?.connected === true) found.hear += 1;
    else found.deny += 1;
  }
  return found;
}
