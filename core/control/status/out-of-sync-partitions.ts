/**
 * Applies a short grace period before a partition is reported as under-replicated.
 *
 * After a handover or voter replacement, a healthy partition briefly appears out of sync: the new primary has
 * not reported yet, or a follower is a few messages behind. There is no grace period if the partition has
 * lost a replica.
 */
import type { ReplicaIdentity } from '../../ring/ring-record.js';
import {
  isFollowerCaughtUp,
  isReplicaCorrupt,
  isPartitionHealthy,
  liveVoters,
  servingPrimaryReport,
  type PlannerInput,
} from '../planning/planner-input.js';
import { hasStalledDisk } from '../planning/reachability.js';

/**
 * Number of heartbeat intervals for which a partition may be out of sync after a planned change before it is
 * reported as under-replicated. It allows for one lost heartbeat.
 */
const settleHeartbeats = 3;

export class OutOfSyncPartitionTracker {
  /**
   * Time since which each partition has been out of sync. The value is -Infinity if the partition has also
   * lost a replica, which disables the grace period.
   */
  private readonly outOfSyncSince = new Map<number, number>();
  /** Time since which each partition has had neither a serving primary nor a reconfiguration in progress. */
  private readonly notServingSince = new Map<number, number>();
  private settleMs = 0;

  /** Records which partitions are currently out of sync or not serving. Call it in every planning pass. */
  update(view: PlannerInput): void {
    this.settleMs = settleHeartbeats * view.limits.heartbeatIntervalMs;
    for (const partition of view.record.partitions.keys()) {
      if (isPartitionHealthy(view, partition)) this.outOfSyncSince.delete(partition);
      else if (!isFullyReplicated(view, partition)) this.outOfSyncSince.set(partition, -Infinity);
      else if (!this.outOfSyncSince.has(partition)) this.outOfSyncSince.set(partition, view.now);
      if (view.isBusy(partition) || servingPrimaryReport(view, partition) !== null)
        this.notServingSince.delete(partition);
      else if (!this.notServingSince.has(partition)) this.notServingSince.set(partition, view.now);
    }
  }

  /**
   * Returns whether the partition has been out of sync only briefly and has lost no replica, so that it
   * should not yet be reported as under-replicated.
   */
  isSettling(partition: number, now: number): boolean {
    return now - (this.outOfSyncSince.get(partition) ?? now) < this.settleMs;
  }

  /**
   * Returns whether a partition has lacked a serving primary for less than the grace period. During that
   * period, a newly elected primary may already be serving although its heartbeat has not arrived yet.
   */
  isAboutToServe(partition: number, now: number): boolean {
    return now - (this.notServingSince.get(partition) ?? now) < this.settleMs;
  }
}

/** Returns whether the partition has the full number of voters, all up and none degraded or corrupt. */
export function isFullyReplicated(view: PlannerInput, partition: number): boolean {
  const record = view.record.partitions[partition];
  if (record === undefined || record.epoch === 0) return false;
  if (record.voters.length < view.record.replicationFactor) return false;
  if (liveVoters(view, record).length < record.voters.length) return false;
  return record.voters.every(
    ({ id }) => view.workers.get(id)?.degraded === null && !isReplicaCorrupt(view, partition, id),
  );
}

/**
 * Returns the voters that are up, not degraded, stalled or corrupt, and in sync with the primary. Right after a
 * reconfiguration, when the primary has not reported yet, they are assumed to be in sync.
 */
export function inSyncVoters(view: PlannerInput, partition: number): ReplicaIdentity[] {
  const record = view.record.partitions[partition];
  if (record === undefined) return [];
  const report = view.isSettling(partition) ? null : servingPrimaryReport(view, partition);
  return liveVoters(view, record).filter(
    (voter) =>
      view.workers.get(voter.id)?.degraded === null &&
      !hasStalledDisk(view, voter.id) &&
      !isReplicaCorrupt(view, partition, voter.id) &&
      (report === null || voter.id === record.primary.id || isFollowerCaughtUp(report, voter)),
  );
}
