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
import {
  canAcceptReplicaRole,
  hasDiscardedLog,
  isWorkerUp,
  type WorkerDirectory,
} from '../workers/worker-directory.js';

export interface PlannerInput {
  now: number;
  limits: Limits;
  record: RingRecord;
  workers: WorkerDirectory;
  /** The desired placement, or null if no worker is eligible. */
  desired: readonly PartitionPlacement[] | null;
  /**
   * True if another controller changed the ring recently, the ring store is failing, or this controller is a
   * standby. Rebalancing is then deferred, but failovers and the replacement of lost replicas are not.
   */
  unsettled: boolean;
  /** Whether an administrator has ever confirmed a data loss in this cluster (see `unsafe-recovery.ts`). */
  hasLoss: boolean;
  /**
   * Returns the number of consecutive failed attempts to move the partition's primary role or to replace one
   * of its voting replicas.
   */
  moveFailures(partition: number): number;
  /** Returns the position through which the partition's log is archived, or Infinity without a log archive. */
  archivedSeq(partition: number): number;
  /** Returns whether the partition is being reconfigured. */
  isBusy(partition: number): boolean;
  /**
   * Returns whether the partition is still catching up after a recent planned change of its primary or
   * voters. All its replicas are up, but not all have been reported in sync yet.
   */
  isSettling(partition: number): boolean;
  /**
   * Returns whether the partition was just reconfigured, and its primary has not yet reported to the
   * controller that it is serving.
   */
  isAboutToServe(partition: number): boolean;
  /**
   * Returns the reason why the partition is unavailable even though enough of its workers are up. Returns ''
   * if the partition is available, or if a normal failover is in progress.
   */
  unavailableReason(partition: number): string;
  /**
   * Returns whether the partition's last failover failed because the voters' disks had lost acknowledged
   * writes.
   */
  hasLostData(partition: number): boolean;
  /**
   * Returns how long a condition has been continuously true, in milliseconds. `key` is a name that the caller
   * chooses for the condition.
   *
   * Calling this method is what marks the condition as true. If a run of the planner does not call it with
   * `key`, that timer is reset.
   */
  lastsMs(key: string): number;
}

/**
 * Number of consecutive failures after which a planned change of a partition's primary or voters is attempted
 * without first pausing writes. The pause waits for in-flight writes to commit. If they cannot commit, every
 * attempt with a pause would fail.
 */
const pauseFailuresMax = 2;

export function shouldPauseWrites(view: PlannerInput, partition: number): boolean {
  const record = view.record.partitions[partition];
  if (record === undefined || view.moveFailures(partition) >= pauseFailuresMax) return false;
  return hasQuorum(view, record);
}

export function liveVoters(view: PlannerInput, record: PartitionRecord): ReplicaIdentity[] {
  return record.voters.filter((voter) => view.workers.isUp(voter));
}

/**
 * Returns whether a majority of the partition's voters is up, which is required to reconfigure the partition.
 */
export function hasQuorum(view: PlannerInput, record: PartitionRecord): boolean {
  return liveVoters(view, record).length >= commitQuorumSize(record.voters.length);
}

/**
 * Returns whether a majority of the partition's voters is up and has its log, which is required to commit
 * writes. Unlike {@link hasQuorum}, it excludes replicas that are waiting to be rebuilt. It also excludes a worker
 * that has not reported since it restarted, because corrupt logs are discarded at startup.
 */
export function hasIntactQuorum(view: PlannerInput, partition: number): boolean {
  const record = view.record.partitions[partition];
  if (record === undefined) return false;
  const intact = liveVoters(view, record).filter(({ id }) => {
    const worker = view.workers.get(id);
    if (worker === undefined || hasDiscardedLog(worker, partition)) return false;
    return worker.complete || worker.replicas.has(partition);
  });
  return intact.length >= commitQuorumSize(record.voters.length);
}

/**
 * Returns the latest status report from the partition's primary replica. Returns null unless that primary is
 * up and is serving requests in the partition's current epoch.
 */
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

/** Returns whether `voters`, by default all, are up, free of corruption, and in sync with a serving primary. */
export function isPartitionHealthy(
  view: PlannerInput,
  partition: number,
  voters?: readonly ReplicaIdentity[],
): boolean {
  const record = view.record.partitions[partition];
  const report = servingPrimaryReport(view, partition);
  if (record === undefined || report === null) return false;
  return (voters ?? record.voters).every(
    (voter) =>
      view.workers.isUp(voter) &&
      !isReplicaCorrupt(view, partition, voter.id) &&
      (voter.id === record.primary.id || isFollowerCaughtUp(report, voter)),
  );
}

/**
 * Sorts a partition's voting replicas by their suitability as the next primary, best first. The order is used
 * only to choose between equally up-to-date replicas.
 *
 * Healthy workers come first, then workers that are primary for fewer partitions. A remaining tie goes to the
 * primary in the desired placement.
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
