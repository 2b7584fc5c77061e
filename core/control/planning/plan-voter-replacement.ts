/**
 * Plans voter replacements. A new replica is first added to the ring as a learner, which the primary brings
 * up to date. Once it is in sync, a reconfiguration gives it the vote of the leaving replica. Only one voter
 * per partition is replaced at a time, and only a few partitions concurrently.
 */
import { faultToleranceLevels, faultToleranceOf } from '../../ring/fault-tolerance.js';
import {
  commitQuorumSize,
  fenceQuorumSize,
  includesReplica,
  isSameReplicaIdentity,
  type ReplicaIdentity,
  type PartitionRecord,
} from '../../ring/ring-record.js';
import { isRuleEnabled } from '../../safety-rules.js';
import {
  hasQuorum,
  isPartitionHealthy,
  isFollowerCaughtUp,
  liveVoters,
  servingPrimaryReport,
  shouldPauseWrites,
  type PlannerInput,
} from './planner-input.js';
import { selectStrandedReplicas, storesReplica } from './stranded-replicas.js';
import type { LearnerChange, ReconfigurationTask } from '../reconfiguration-task.js';
import { isDegraded, isWorkerStable, isLocalStoreVerified } from '../workers/worker-directory.js';

export interface ReplacementPlan {
  changes: LearnerChange[];
  tasks: ReconfigurationTask[];
}

/** Time after which a learner whose worker is down is removed. */
const learnerDownMs = 5_000;
/** Time after which a learner whose promotion is deferred gives up its transfer slot. */
const deferredPromotionMs = 30_000;
/** Time for which a planned move waits for the log archive. A reconfiguration restarts it. */
const archiveWaitMs = 300_000;

/**
 * Plans the next steps in moving replicas between workers: which learners (non-voting replicas) to add or
 * remove, and which voters to replace.
 *
 * @param pending - Number of learner changes that are queued but not yet saved in the ring configuration.
 */
export function planReplacements(
  view: PlannerInput,
  isInBackoff: (partition: number) => boolean,
  pending: number,
): ReplacementPlan {
  const plan: ReplacementPlan = { changes: [], tasks: [] };
  const { partitions } = view.record;
  let transfers = pending + partitions.filter((record) => record.learners.length > 0).length;
  const pendingChanges: { partition: number; record: PartitionRecord; need: VoterChange }[] = [];
  const stranded = selectStrandedReplicas(view);
  partitions.forEach((record, partition) => {
    if (record.epoch === 0 || record.attempt > record.epoch || view.isBusy(partition)) return;
    const leaving = stranded.get(partition);
    if (leaving !== undefined && !isInBackoff(partition)) {
      const reason = `${leaving.id} has too little disk space to catch up`;
      if (record.learners.includes(leaving))
        plan.changes.push({ partition, learner: leaving, action: 'drop', reason });
      else pendingChanges.push({ partition, record, need: { reason, lost: false, leaving, joining: null } });
      return;
    }
    if (record.learners.length > 0) {
      if (!isInBackoff(partition)) planLearners(view, partition, record, plan);
      return;
    }
    const need = nextVoterChange(view, partition, record);
    if (need !== null && !isInBackoff(partition)) pendingChanges.push({ partition, record, need });
  });
  // Partitions that have lost a voter come first.
  pendingChanges.sort((a, b) => Number(b.need.lost) - Number(a.need.lost));
  for (const { partition, record, need } of pendingChanges) {
    if (need.joining === null) {
      plan.tasks.push(replacementTask(view, partition, record, need));
    } else if (transfers < view.limits.maxConcurrentTransfers) {
      transfers += 1;
      plan.changes.push({ partition, learner: need.joining, action: 'add', reason: need.reason });
    }
  }
  return plan;
}

interface VoterChange {
  reason: string;
  lost: boolean;
  leaving: ReplicaIdentity | null;
  joining: ReplicaIdentity | null;
}

/**
 * Returns the reason why a voter is considered permanently lost (for example, its disk was replaced), or ''
 * if the voter is up or may still return.
 */
export function voterLossReason(view: PlannerInput, voter: ReplicaIdentity): string {
  const worker = view.workers.get(voter.id);
  if (worker === undefined) return `${voter.id} is unknown`;
  if (worker.storeId !== '' && worker.storeId !== voter.storeId && worker.liveness === 'alive') {
    return `${voter.id} has a different local store`;
  }
  if (worker.distrustReason !== '' && worker.storeId === voter.storeId)
    return `the local store of ${voter.id} is not eligible to vote`;
  const { replacementDelayMs } = view.limits;
  if (worker.deadAt !== null && view.now - worker.deadAt >= replacementDelayMs) {
    return `${voter.id} has been down for longer than the replacement delay`;
  }
  return '';
}

/**
 * Returns the lost voter to replace next. A voter that is being rebuilt on its own worker, or can be, comes first:
 * that worker cannot replace any other voter, and there may be no spare worker.
 */
function findLostVoter(view: PlannerInput, record: PartitionRecord, desired: readonly string[]) {
  const lost = record.voters.filter((voter) => voterLossReason(view, voter) !== '');
  return (
    lost.find((voter) => record.learners.some(({ id }) => id === voter.id)) ??
    lost.find((voter) => joiningWorker(view, record, desired, voter)?.id === voter.id) ??
    lost[0]
  );
}

/**
 * Finds a voter whose replacement must not wait for the partition to be healthy: a lost voter, or else a
 * degraded follower that the placement no longer includes.
 */
function findFailedVoter(view: PlannerInput, record: PartitionRecord, desired: readonly string[]) {
  const lost = findLostVoter(view, record, desired);
  if (lost !== undefined) return { lost, reason: voterLossReason(view, lost) };
  const degraded = record.voters.find(
    ({ id }) => id !== record.primary.id && !desired.includes(id) && isDegraded(view.workers.get(id)),
  );
  return { lost: degraded, reason: degraded === undefined ? 'placement' : `${degraded.id} is degraded` };
}

/** Returns the next change of a partition's voters, or null if none is needed or possible at the moment. */
function nextVoterChange(view: PlannerInput, partition: number, record: PartitionRecord): VoterChange | null {
  const desired = view.desired?.[partition]?.voters;
  if (desired === undefined || servingPrimaryReport(view, partition) === null) return null;
  const { lost, reason } = findFailedVoter(view, record, desired);
  if (lost !== undefined && record.voters.length > view.record.replicationFactor) {
    return { reason, lost: true, leaving: lost, joining: null };
  }
  const leaving = lost ?? leavingVoter(view, record, desired);
  // The move waits before it adds a learner, which would occupy a transfer slot.
  const awaitsArchive =
    lost === undefined && leaving !== null && hasOnlyUnarchivedCopy(view, partition, leaving.id);
  if (awaitsArchive && view.lastsMs(`archive ${partition}`) < archiveWaitMs) return null;
  const joining = joiningWorker(view, record, byFaultTolerance(view, record, desired, leaving), lost);
  if (joining !== null) {
    if (lost === undefined && (view.unsettled || !isPartitionHealthy(view, partition))) return null;
    if (!mayPromote(view, partition, record, joining)) return null;
    if (leaving === null && !mayGrow(view, record)) return null;
    // A stranded replica must be deleted before it is rebuilt.
    if (leaving === null && storesReplica(view, partition, joining.id)) return null;
    return { reason, lost: lost !== undefined, leaving, joining };
  }
  // Without a joining worker, remove a voter only if there are more than the replication factor.
  if (leaving === null || view.unsettled || record.voters.length <= view.record.replicationFactor)
    return null;
  if (endangersQuorum(view, record, { leaving, joining })) return null;
  return isPartitionHealthy(view, partition) ? { reason, lost: false, leaving, joining: null } : null;
}

/** Returns whether a replica may become a voter now. The replacement of a failed voter is never deferred. */
function mayPromote(
  view: PlannerInput,
  partition: number,
  record: PartitionRecord,
  joining: ReplicaIdentity,
): boolean {
  const { lost } = findFailedVoter(view, record, view.desired?.[partition]?.voters ?? []);
  const { leaving } = selectReplacedVoter(view, partition, record, joining);
  return lost !== undefined || !endangersQuorum(view, record, { leaving, joining });
}

/**
 * Returns whether a change makes the quorum more dependent on evictable workers. The platform may stop all of them,
 * and one other worker if the current voters tolerate that.
 */
function endangersQuorum(
  view: PlannerInput,
  { voters }: PartitionRecord,
  { leaving, joining }: Pick<VoterChange, 'leaving' | 'joining'>,
): boolean {
  // A missing second copy is the greater risk.
  if (voters.length === 1 && view.record.replicationFactor > 1) return false;
  const isStaying = ({ id }: ReplicaIdentity) => view.workers.get(id)?.expected?.isEvictable !== true;
  const spare = (all: ReplicaIdentity[]) => all.filter(isStaying).length - commitQuorumSize(all.length);
  const next = voters.filter((voter) => voter !== leaving).concat(joining ?? []);
  return !next.every(isStaying) && spare(next) < Math.min(spare(voters), 1);
}

/**
 * Returns whether a voter has the only copy of entries that are not archived yet, as it does if the other voters
 * were just built from snapshots.
 */
export function hasOnlyUnarchivedCopy(view: PlannerInput, partition: number, worker: string): boolean {
  const baseSeq = (id: string) => view.workers.get(id)?.replicas.get(partition)?.baseSeq;
  const neededAfter = Math.max(baseSeq(worker) ?? Infinity, view.archivedSeq(partition));
  const others = view.record.partitions[partition]?.voters.filter(({ id }) => id !== worker) ?? [];
  return others.length > 0 && others.every(({ id }) => (baseSeq(id) ?? 0) > neededAfter);
}

/**
 * Plans the replacement of a permanently lost voter when exactly half of a partition's voters are up. Returns
 * null if no replacement is possible.
 *
 * Half of the voters cannot commit new writes. However, every committed write is on a majority, so at least
 * one live voter has it. The live voters can therefore supply all data to a new voter.
 */
export function planEmergencyReplacement(
  view: PlannerInput,
  partition: number,
  record: PartitionRecord,
): ReconfigurationTask['replacement'] {
  if (liveVoters(view, record).length < fenceQuorumSize(record.voters.length)) return null;
  const desired = view.desired?.[partition]?.voters ?? [];
  const lost = findLostVoter(view, record, desired);
  // There is a surplus voter, so the others form a majority without the lost one.
  const isSurplus = record.voters.length > view.record.replicationFactor;
  if (lost !== undefined && isSurplus) return { leaving: lost, joining: null };
  const learner = record.learners.find((found) => view.workers.isUp(found));
  const joining = learner ?? joiningWorker(view, record, desired, lost);
  return lost === undefined || joining === null ? null : { leaving: lost, joining };
}

/**
 * Selects a voter to remove because it is not in the desired placement, or returns null if there is none. The
 * primary is never selected, because it must hand over its role first.
 */
function leavingVoter(
  view: PlannerInput,
  record: PartitionRecord,
  desired: readonly string[],
): ReplicaIdentity | null {
  const mayLeave = (voter: ReplicaIdentity) =>
    voter.id !== record.primary.id || !isRuleEnabled('leader-stays-voter');
  const surplus = record.voters.filter((voter) => !desired.includes(voter.id) && mayLeave(voter));
  const absent = surplus.find((voter) => !view.workers.isUp(voter));
  return absent ?? surplus[0] ?? null;
}

/**
 * Sorts the desired voters by the fault tolerance that results if they replace `leaving`, best first. If several
 * replicas of a partition move, another order could put a quorum on one node or in one zone between the moves.
 */
function byFaultTolerance(
  view: PlannerInput,
  record: PartitionRecord,
  desired: readonly string[],
  leaving: ReplicaIdentity | null,
): readonly string[] {
  if (leaving === null) return desired;
  const staying = record.voters.filter((voter) => voter !== leaving).map(({ id }) => id);
  const level = (joining: string) => {
    const inSync = [...staying, joining].flatMap((id) => view.record.members[id] ?? []);
    return faultToleranceLevels.indexOf(faultToleranceOf([{ voterCount: record.voters.length, inSync }]));
  };
  return desired.filter((id) => !staying.includes(id)).sort((a, b) => level(b) - level(a));
}

function joiningWorker(
  view: PlannerInput,
  record: PartitionRecord,
  desired: readonly string[],
  lost: ReplicaIdentity | undefined,
): ReplicaIdentity | null {
  const candidates = desired.filter(
    (id) => !record.voters.some((voter) => voter.id === id) || id === lost?.id,
  );
  // Prefer rebuilding on the worker that lost its store, so that nothing else has to move.
  const ordered = candidates.sort((a, b) => Number(b === lost?.id) - Number(a === lost?.id));
  for (const id of ordered) {
    const worker = view.workers.get(id);
    // Only verified stores may join: once listed in the ring, any store is treated as part of this cluster.
    if (worker === undefined || worker.storeId === '' || !isLocalStoreVerified(worker)) continue;
    if (!isWorkerStable(worker) || worker.retirement !== '') continue;
    const joining = { id, storeId: worker.storeId };
    if (!includesReplica(record.voters, joining)) return joining;
  }
  return null;
}

function planLearners(
  view: PlannerInput,
  partition: number,
  record: PartitionRecord,
  plan: ReplacementPlan,
): void {
  const report = servingPrimaryReport(view, partition);
  // Without a quorum, the change would not pause writes. Wait if a new controller merely lacks heartbeats.
  const lacksHeartbeats = record.voters.some(({ id }) => view.workers.get(id)?.liveness === 'unknown');
  if (!hasQuorum(view, record) && lacksHeartbeats) return;
  for (const learner of record.learners) {
    const dropReason = learnerDropReason(view, partition, record, learner);
    if (dropReason !== '') {
      plan.changes.push({ partition, learner, action: 'drop', reason: dropReason });
      return;
    }
    if (report === null || !isFollowerCaughtUp(report, learner)) continue;
    if (!mayPromote(view, partition, record, learner)) continue;
    const need = { ...selectReplacedVoter(view, partition, record, learner), lost: false, joining: learner };
    plan.tasks.push(replacementTask(view, partition, record, need));
    return;
  }
}

/** Selects the voter that a learner replaces. `leaving` is null if the partition has too few voters. */
function selectReplacedVoter(
  view: PlannerInput,
  partition: number,
  record: PartitionRecord,
  learner: ReplicaIdentity,
) {
  const desired = view.desired?.[partition]?.voters ?? [];
  const former = record.voters.find((voter) => voter.id === learner.id);
  if (former !== undefined) return { leaving: former, reason: voterLossReason(view, former) };
  const { lost, reason } = findFailedVoter(view, record, desired);
  if (lost !== undefined) return { leaving: lost, reason };
  if (record.voters.length < view.record.replicationFactor)
    return { leaving: null, reason: 'too few voters' };
  return { leaving: leavingVoter(view, record, desired), reason: 'placement' };
}

function learnerDropReason(
  view: PlannerInput,
  partition: number,
  record: PartitionRecord,
  learner: ReplicaIdentity,
): string {
  const worker = view.workers.get(learner.id);
  if (includesReplica(record.voters, learner)) return 'it is already a voter';
  if (worker === undefined) return 'the worker is unknown';
  if (worker.storeId !== '' && worker.storeId !== learner.storeId) return 'it has a different local store';
  if (worker.retirement !== '') return 'its local store is being replaced';
  if (worker.degraded !== null) return 'the worker is degraded';
  if (worker.deadAt !== null && view.now - worker.deadAt >= learnerDownMs) return 'the worker is unreachable';
  const desired = view.desired?.[partition]?.voters;
  if (
    !mayPromote(view, partition, record, learner) &&
    view.lastsMs(`promotion ${partition}`) >= deferredPromotionMs
  )
    return 'the worker may be evicted';
  if (desired === undefined || view.unsettled) return '';
  if (!desired.includes(learner.id)) return 'the placement changed';
  const { leaving, reason } = selectReplacedVoter(view, partition, record, learner);
  // The leaving voter changes with the placement and the primary. The learner wins ties by being first.
  const ranked = byFaultTolerance(view, record, [learner.id, ...desired], leaving);
  const better = joiningWorker(view, record, ranked.slice(0, ranked.indexOf(learner.id)), undefined);
  if (reason === 'placement' && better !== null) return `${better.id} must join first`;
  const full = record.voters.length >= view.record.replicationFactor;
  // If the primary has to leave, keep the learner while the primary hands over.
  const waits = !desired.includes(record.primary.id);
  return leaving === null && full && !waits ? 'no voter needs to be replaced' : '';
}

function replacementTask(
  view: PlannerInput,
  partition: number,
  record: PartitionRecord,
  need: VoterChange,
): ReconfigurationTask {
  const { id, storeId } = record.primary;
  return {
    partition,
    kind: 'replace',
    reason: need.reason,
    preferred: [id],
    replacement: { leaving: need.leaving, joining: need.joining },
    pauseFor: shouldPauseWrites(view, partition) ? (need.joining ?? { id, storeId }) : null,
    excluded: new Set(),
    initialMembers: null,
  };
}

/**
 * Returns whether a partition may gain a voter without losing another. That is allowed while it has fewer
 * voters than the replication factor. With a replication factor of 1, a second voter is allowed too, because
 * moving the only replica temporarily requires two.
 */
function mayGrow(view: PlannerInput, record: PartitionRecord): boolean {
  return record.voters.length < Math.max(2, view.record.replicationFactor);
}

/**
 * Returns whether a planned change of voters may start. The change must not remove the primary, or raise the
 * number of voters above the limit.
 */
export function canStartVoterReplacement(view: PlannerInput, task: ReconfigurationTask): boolean {
  const record = view.record.partitions[task.partition];
  const replacement = task.replacement;
  if (record === undefined || replacement === null) return true;
  const { leaving, joining } = replacement;
  const leaves = leaving !== null && isSameReplicaIdentity(leaving, record.primary);
  if (leaves && isRuleEnabled('leader-stays-voter')) return false;
  if (joining === null) return leaving !== null;
  return leaving !== null || mayGrow(view, record);
}
