/**
 * Input of the planners: the ring, the workers, the desired placement, and the partitions that must not be
 * changed at the moment. Planners are pure functions of this input.
 */
import type { ReplicaReport } from '../../protocol/messages/control-message.js';
import type { Limits } from '../../limits.js';
import type { PartitionPlacement } from '../../ring/placement.js';
import {
  commitQuorumSize,
  isSameReplicaIdentity,
  type ReplicaIdentity,
  type PartitionRecord,
  type RingRecord,
  type WorkerId,
} from '../../ring/ring-record.js';
import { canAcceptReplicaRole, isWorkerUp, type WorkerDirectory } from '../workers/worker-directory.js';

export interface PlannerInput {
  now: number;
  limits: Limits;
  record: RingRecord;
  workers: WorkerDirectory;
  /** The desired placement, or null if no worker is eligible. */
  desired: readonly PartitionPlacement[] | null;
  /**
   * True if another controller changed the ring configuration recently. Rebalancing is then deferred, but
   * failovers and the replacement of lost replicas are not.
   */
  unsettled: boolean;
  /** Whether an administrator has ever confirmed a data loss in this cluster (see `unsafe-recovery.ts`). */
  hasLoss: boolean;
  /** Returns how many primary handovers or voter replacements of the partition have failed in a row. */
  moveFailures(partition: number): number;
  /** Returns whether the partition is being reconfigured. */
  isBusy(partition: number): boolean;
  /**
   * Returns whether the partition's replicas are all up, but have not yet been reported in sync since a
   * recent handover or voter replacement.
   */
  isSettling(partition: number): boolean;
  /** Returns whether a reconfiguration has just finished and the primary's next report is still pending. */
  isAboutToServe(partition: number): boolean;
  /**
   * Returns why the partition is unavailable although enough of its workers are up. Returns '' if it is
   * available or merely failing over.
   */
  unavailableReason(partition: number): string;
  /**
   * Returns whether the partition's last failover failed because the voters' disks had lost acknowledged
   * writes.
   */
  hasLostData(partition: number): boolean;
  /**
   * Returns for how many milliseconds the condition named `key` has been true. Call it in every planning pass
   * in which the condition is true, because a pass without a call resets the timer.
   */
  lastsMs(key: string): number;
}

/**
 * Number of failures after which a handover or voter replacement is tried without pausing writes. Pausing
 * waits for in-flight writes, so it keeps failing if those cannot commit.
 */
const pauseFailuresMax = 2;

export function shouldPauseWrites(view: PlannerInput, partition: number): boolean {
  const record = view.record.partitions[partition];
  if (record === undefined || view.moveFailures(partition) >= pauseFailuresMax) return false;
  return hasQuorum(view, record);
}

export function liveVoters(view: PlannerInput, record: PartitionRecord): ReplicaIdentity[] {
  return record.voters.filter((voter) => isWorkerUp(view.workers.get(voter.id), voter));
}

/**
 * Returns whether a majority of the partition's voters is up, which is required to reconfigure the partition.
 */
export function hasQuorum(view: PlannerInput, record: PartitionRecord): boolean {
  return liveVoters(view, record).length >= commitQuorumSize(record.voters.length);
}

/** Returns the primary's report if it is serving in the ring's current configuration, otherwise null. */
export function servingPrimaryReport(
  view: Pick<PlannerInput, 'record' | 'workers'>,
  partition: number,
): ReplicaReport | null {
  const record = view.record.partitions[partition];
  const worker = record === undefined ? undefined : view.workers.get(record.primary.id);
  if (record === undefined || !isWorkerUp(worker, record.primary)) return null;
  if (worker?.bootCount !== record.primary.bootCount) return null;
  const report = worker.replicas.get(partition);
  return report?.serving === true && report.syncedEpoch === record.epoch ? report : null;
}

export function isFollowerCaughtUp(report: ReplicaReport, identity: ReplicaIdentity): boolean {
  return report.followers.some((follower) => isSameReplicaIdentity(follower, identity) && follower.caughtUp);
}

/**
 * Returns whether a worker has reported a corrupt row in its replica of the partition. Such a replica should
 * not become the primary until a snapshot transfer has repaired it.
 */
export function isReplicaCorrupt(view: PlannerInput, partition: number, id: WorkerId): boolean {
  return view.workers.get(id)?.replicas.get(partition)?.corrupt === true;
}

/** Returns whether every voter is up, free of corruption, and in sync with a serving primary. */
export function isPartitionHealthy(view: PlannerInput, partition: number): boolean {
  const record = view.record.partitions[partition];
  const report = servingPrimaryReport(view, partition);
  if (record === undefined || report === null) return false;
  return record.voters.every(
    (voter) =>
      isWorkerUp(view.workers.get(voter.id), voter) &&
      !isReplicaCorrupt(view, partition, voter.id) &&
      (voter.id === record.primary.id || isFollowerCaughtUp(report, voter)),
  );
}

/**
 * Orders voters by preference as leader, for breaking ties between equally up-to-date replicas: healthy
 * workers first, then those with the fewest primaries, then the desired primary.
 */
export function rankLeaderCandidates(
  view: PlannerInput,
  partition: number,
  voters: readonly ReplicaIdentity[],
  loads: ReadonlyMap<WorkerId, number>,
): WorkerId[] {
  const desired = view.desired?.[partition]?.primary;
  const isGood = (id: WorkerId) =>
    canAcceptReplicaRole(view.workers.get(id)) && !isReplicaCorrupt(view, partition, id);
  const cost = (id: WorkerId) =>
    (isGood(id) ? 0 : 1_000_000) + (id === desired ? -0.5 : 0) + (loads.get(id) ?? 0);
  return voters.map((voter) => voter.id).sort((a, b) => cost(a) - cost(b) || (a < b ? -1 : 1));
}

/** Returns the number of partitions for which each worker is the primary in the ring. */
export function countPrimariesPerWorker(view: PlannerInput): Map<WorkerId, number> {
  const loads = new Map<WorkerId, number>();
  for (const { epoch, primary } of view.record.partitions) {
    if (epoch > 0) loads.set(primary.id, (loads.get(primary.id) ?? 0) + 1);
  }
  return loads;
}
