/**
 * Detects a primary that can reach the controller but not its followers. Its heartbeats arrive, so it counts
 * as alive, but it cannot commit. If the followers can reach each other, one of them should lead.
 */
import { commitQuorumSize, type PartitionRecord, type WorkerId } from '../../ring/ring-record.js';
import { liveVoters, type PlannerInput } from './planner-input.js';
import { HealthComparison } from '../workers/health-comparison.js';
import {
  hasDiscardedLog,
  isLocalStoreVerified,
  isWorkerUp,
  severityOf,
} from '../workers/worker-directory.js';

/**
 * Returns whether worker `from` reports a connection to worker `to`. Returns true if there is no report, so
 * that missing information never triggers a failover.
 */
function reportsConnection(view: PlannerInput, from: WorkerId, to: WorkerId): boolean {
  return view.workers.get(from)?.peers.get(to) ?? true;
}

function areConnected(view: PlannerInput, a: WorkerId, b: WorkerId): boolean {
  return reportsConnection(view, a, b) && reportsConnection(view, b, a);
}

/** Returns the live voters to which the primary can send writes, including itself. */
function reachedVoters(view: PlannerInput, record: PartitionRecord): WorkerId[] {
  const { id: primary } = record.primary;
  const followers = liveVoters(view, record).flatMap(({ id }) => (id === primary ? [] : [id]));
  return [primary, ...followers.filter((id) => areConnected(view, primary, id))];
}

/** Returns whether the primary is connected to enough live followers to commit. */
export function primaryReachesQuorum(view: PlannerInput, record: PartitionRecord): boolean {
  return reachedVoters(view, record).length >= commitQuorumSize(record.voters.length);
}

/** Returns whether a worker reports that its disk has stalled. */
export function hasStalledDisk(view: PlannerInput, id: WorkerId): boolean {
  const worker = view.workers.get(id);
  return worker !== undefined && new HealthComparison(view.limits, view.now).isDiskStalled(worker);
}

/**
 * Returns the voters whose stalled disks keep a partition from committing writes before their deadline. They are
 * not necessarily degraded, because a fault that most workers share identifies none of them.
 */
export function blockingDisks(view: PlannerInput, record: PartitionRecord): WorkerId[] {
  const reached = reachedVoters(view, record);
  const stalled = reached.filter((id) => hasStalledDisk(view, id));
  const hasQuorum = reached.length - stalled.length >= commitQuorumSize(record.voters.length);
  return hasQuorum && !stalled.includes(record.primary.id) ? [] : stalled;
}

/**
 * Returns whether the primary cannot reach a majority, while another voter can reach a majority without it.
 */
export function isPrimaryPartitioned(view: PlannerInput, partition: number): boolean {
  const record = view.record.partitions[partition];
  if (record === undefined || primaryReachesQuorum(view, record)) return false;
  const others = liveVoters(view, record).flatMap(({ id }) => (id === record.primary.id ? [] : [id]));
  return formConnectedQuorum(view, record, others);
}

function formConnectedQuorum(view: PlannerInput, record: PartitionRecord, voters: WorkerId[]): boolean {
  const quorum = commitQuorumSize(record.voters.length);
  return voters.some(
    (leader) => 1 + voters.filter((id) => id !== leader && areConnected(view, leader, id)).length >= quorum,
  );
}

/** Returns whether the voters that are less impaired than the primary can select a leader and commit writes by themselves. */
export function hasHealthierQuorum(view: PlannerInput, partition: number, record: PartitionRecord): boolean {
  const severity = severityOf(view.workers.get(record.primary.id));
  const healthy = liveVoters(view, record).filter(({ id }) => {
    const worker = view.workers.get(id);
    if (worker?.liveness !== 'alive' || severityOf(worker) >= severity || worker.diskFull) return false;
    return isLocalStoreVerified(worker) && !hasDiscardedLog(worker, partition);
  });
  return formConnectedQuorum(
    view,
    record,
    healthy.map(({ id }) => id),
  );
}

/**
 * Returns whether a primary can hand over to `target` and then follow it. A degraded primary can if its fault lies
 * only in its connections to other workers.
 */
export function canFollow(view: PlannerInput, primary: WorkerId, target: WorkerId): boolean {
  const [from, to] = [view.workers.get(primary), view.workers.get(target)];
  if (from === undefined || to === undefined || from.degraded === null) return true;
  const health = new HealthComparison(view.limits, view.now);
  return Math.max(health.disk(from).maxMs, health.link(from, to).maxMs) <= view.limits.degradedLatencyMs;
}

export interface PrimaryReachability {
  /**
   * Number of followers that recently reported an open connection to the primary. This shows that the primary
   * is running, because a connection to an unresponsive worker would have timed out.
   */
  connected: number;
  /** Number of followers that recently reported no connection to the primary. */
  disconnected: number;
}

/**
 * Counts the followers' reports about their connection to the primary. Followers that are reachable only
 * through a relay are skipped, because their reports are infrequent.
 */
export function countPrimaryReachability(
  view: PlannerInput,
  { primary, voters }: PartitionRecord,
): PrimaryReachability {
  const found = { connected: 0, disconnected: 0 };
  for (const voter of voters) {
    const worker = view.workers.get(voter.id);
    if (voter.id === primary.id || worker?.connected !== true || !isWorkerUp(worker, voter)) continue;
    if (view.now - worker.peersAt > view.limits.heartbeatTimeoutMs) continue;
    if (worker.peers.get(primary.id) === true) found.connected += 1;
    else found.disconnected += 1;
  }
  return found;
}
