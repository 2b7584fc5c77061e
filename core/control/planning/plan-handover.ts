/**
 * Plans handovers of primaries that are still serving: away from workers that are leaving, restarting or out
 * of space, away from voters that are to be removed, and to balance the load. A handover copies no data, so
 * it only requires a follower that is in sync.
 */
import type { ReplicaReport } from '../../protocol/messages/control-message.js';
import {
  commitQuorumSize,
  type ReplicaIdentity,
  type PartitionRecord,
  type WorkerId,
} from '../../ring/ring-record.js';
import { isRuleEnabled } from '../../safety-rules.js';
import {
  isReplicaCorrupt,
  isPartitionHealthy,
  isFollowerCaughtUp,
  liveVoters,
  rankLeaderCandidates,
  countPrimariesPerWorker,
  servingPrimaryReport,
  shouldPauseWrites,
  type PlannerInput,
} from './planner-input.js';
import { canFollow } from './reachability.js';
import type { ReconfigurationTask } from '../reconfiguration-task.js';
import { canAcceptReplicaRole } from '../workers/worker-directory.js';

/**
 * Maximum number of concurrent primary handovers. Each handover pauses the writes of its partition, so the
 * limit bounds both the length of the pause and the number of partitions that stall if the controller fails.
 */
export const maxConcurrentHandovers = 32;
const balancingMovesMax = 8;
/**
 * Time to wait after a primary reports a full disk before moving its role to another replica, in
 * milliseconds.
 *
 * Disks often fill up together, and the wait gives the other workers time to report theirs. If all disks are
 * full, no replica could take over, and trying would make the partition unavailable even for reads.
 */
const diskFullMs = 1_000;
/**
 * Time for which load-balancing handovers are suspended after a voter's disk becomes full, in milliseconds.
 */
const diskFullBalanceDelayMs = 30_000;

export function planHandovers(
  view: PlannerInput,
  isInBackoff: (partition: number) => boolean,
): ReconfigurationTask[] {
  const urgent: ReconfigurationTask[] = [];
  const balancing: ReconfigurationTask[] = [];
  const loads = countPrimariesPerWorker(view);
  view.record.partitions.forEach((record, partition) => {
    if (record.epoch === 0 || record.attempt > record.epoch || view.isBusy(partition)) return;
    if (isInBackoff(partition)) return;
    const report = servingPrimaryReport(view, partition);
    if (report === null) return;
    const reason = handoverReason(view, partition, record);
    if (reason !== '') {
      const target = bestTarget(view, partition, record, report, loads);
      if (target === null || urgent.length >= maxConcurrentHandovers) return;
      loads.set(target.id, (loads.get(target.id) ?? 0) + 1);
      const task = moveTask(partition, record, target, reason);
      urgent.push(shouldPauseWrites(view, partition) ? task : { ...task, pauseFor: null });
    } else if (balancing.length < balancingMovesMax && !view.unsettled) {
      const target = balanceTarget(view, partition, record);
      if (target !== null) balancing.push(moveTask(partition, record, target, 'load balancing'));
    }
  });
  return urgent.length > 0 ? urgent : balancing;
}

/** Returns the reason why the primary must hand over, or '' if it need not. */
function handoverReason(view: PlannerInput, partition: number, record: PartitionRecord): string {
  const { id } = record.primary;
  const worker = view.workers.get(id);
  if (worker === undefined) return '';
  if (worker.leaving) return `${id} is shutting down`;
  if (worker.expected === null) return `${id} is no longer part of the cluster`;
  if (worker.expected.desiredState === 'restart') return `${id} is about to restart`;
  if (worker.expected.desiredState === 'remove' && isRuleEnabled('leader-stays-voter'))
    return `${id} is being removed`;
  // This applies where the primary is needed for a quorum. Otherwise a failover has already started.
  if (worker.degraded !== null) return `${id} is degraded`;
  if (isOnlyPrimaryFull(view, record)) return `the disk of ${id} is full or not writable`;
  if (isReplicaCorrupt(view, partition, id)) return `its replica on ${id} is corrupt`;
  const desired = view.desired?.[partition]?.voters;
  const isLastSurplus =
    isRuleEnabled('leader-stays-voter') &&
    !view.unsettled &&
    desired !== undefined &&
    !desired.includes(id) &&
    record.voters.every((voter) => voter.id === id || desired.includes(voter.id));
  return isLastSurplus ? `its replica is moving off ${id}` : '';
}

/** Returns whether the primary's disk is full while a quorum of other voters has space to accept writes. */
function isOnlyPrimaryFull(view: PlannerInput, record: PartitionRecord): boolean {
  const worker = view.workers.get(record.primary.id);
  if (worker?.diskFull !== true || view.now - worker.diskFullSince < diskFullMs) return false;
  return hasQuorumWithSpace(view, record);
}

/**
 * Returns whether the worker's disk became full recently, which suggests that other disks are about to fill
 * up too.
 */
function isNewlyFull(view: PlannerInput, id: WorkerId): boolean {
  const worker = view.workers.get(id);
  return worker?.diskFull === true && view.now - worker.diskFullSince < diskFullBalanceDelayMs;
}

function hasQuorumWithSpace(view: PlannerInput, record: PartitionRecord): boolean {
  const withSpace = liveVoters(view, record).filter(({ id }) => view.workers.get(id)?.diskFull === false);
  return withSpace.length >= commitQuorumSize(record.voters.length);
}

function bestTarget(
  view: PlannerInput,
  partition: number,
  record: PartitionRecord,
  report: ReplicaReport,
  loads: ReadonlyMap<WorkerId, number>,
): ReplicaIdentity | null {
  const desired = view.desired?.[partition]?.voters ?? [];
  const caughtUp = liveVoters(view, record).filter(
    (voter) =>
      voter.id !== record.primary.id &&
      canAcceptReplicaRole(view.workers.get(voter.id)) &&
      canFollow(view, record.primary.id, voter.id) &&
      !isReplicaCorrupt(view, partition, voter.id) &&
      isFollowerCaughtUp(report, voter),
  );
  const staying = caughtUp.filter((voter) => desired.includes(voter.id));
  const candidates = staying.length > 0 ? staying : caughtUp;
  const [first] = rankLeaderCandidates(view, partition, candidates, loads);
  return candidates.find((voter) => voter.id === first) ?? null;
}

function balanceTarget(
  view: PlannerInput,
  partition: number,
  record: PartitionRecord,
): ReplicaIdentity | null {
  const desired = view.desired?.[partition];
  if (desired === undefined || desired.primary === record.primary.id) return null;
  if (record.learners.length > 0 || !isPartitionHealthy(view, partition)) return null;
  if (record.voters.some(({ id }) => isNewlyFull(view, id))) return null;
  if (!hasQuorumWithSpace(view, record)) return null;
  if (view.now < (view.workers.get(desired.primary)?.rejoinAt ?? 0)) return null;
  const target = record.voters.find((voter) => voter.id === desired.primary);
  return target !== undefined && canAcceptReplicaRole(view.workers.get(target.id)) ? target : null;
}

function moveTask(
  partition: number,
  record: PartitionRecord,
  target: ReplicaIdentity,
  reason: string,
): ReconfigurationTask {
  return {
    partition,
    kind: 'move',
    reason,
    preferred: [target.id, record.primary.id],
    replacement: null,
    pauseFor: { id: target.id, storeId: target.storeId },
    excluded: new Set(),
    initialMembers: null,
  };
}
