/**
 * Detects a primary that can reach the controller but not its followers. Its heartbeats arrive, so it counts
 * as alive, but it cannot commit. If the followers can reach each other, one of them should lead.
 */
import type { PartitionRecord, WorkerId } from '../../ring/ring-record.js';
import { commitQuorum } from '../../ring/ring-record.js';
import type { PlanView } from './plan-view.js';
import { presentVoters } from './plan-view.js';
import { isPresent } from '../workers/worker-directory.js';

/**
 * Returns whether `from` reports a connection to `to`. Unknown counts as connected, so it triggers nothing.
 */
function sees(view: PlanView, from: WorkerId, to: WorkerId): boolean {
  return view.workers.get(from)?.peers.get(to)?.connected ?? true;
}

function joined(view: PlanView, a: WorkerId, b: WorkerId): boolean {
  return sees(view, a, b) && sees(view, b, a);
}

/** Returns whether the primary is connected to enough live followers to commit. */
export function reachesQuorum(view: PlanView, record: PartitionRecord): boolean {
  const { id: primary } = record.primary;
  const reached = presentVoters(view, record).filter(({ id }) => id !== primary && joined(view, primary, id));
  return 1 + reached.length >= commitQuorum(record.voters.length);
}

/**
 * Returns whether the primary cannot reach a majority, while another voter can reach a majority without it.
 */
export function isPrimaryCutOff(view: PlanView, partition: number): boolean {
  const record = view.record.partitions[partition];
  if (record === undefined || reachesQuorum(view, record)) return false;
  const quorum = commitQuorum(record.voters.length);
  const others = presentVoters(view, record).flatMap(({ id }) => (id === record.primary.id ? [] : [id]));
  return others.some(
    (leader) => 1 + others.filter((id) => id !== leader && joined(view, leader, id)).length >= quorum,
  );
}

export interface Hearing {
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
export function hearingOf(view: PlanView, { primary, voters }: PartitionRecord): Hearing {
  const found = { hear: 0, deny: 0 };
  for (const voter of voters) {
    const facts = view.workers.get(voter.id);
    if (voter.id === primary.id || facts?.connected !== true || !isPresent(facts, voter)) continue;
    if (view.now - facts.peersAt > view.limits.heartbeatTimeoutMs) continue;
    if (facts.peers.get(primary.id)?.connected === true) found.hear += 1;
    else found.deny += 1;
  }
  return found;
}
