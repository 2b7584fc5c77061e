/** The state of one partition during a reconfiguration, and the task that it carries out. */
import {
  commitQuorumSize,
  hasSameReplicas,
  includesReplica,
  isSameReplicaIdentity,
  type ReplicaIdentity,
  type PartitionRecord,
  type WorkerId,
} from '../../ring/ring-record.js';
import { isRuleEnabled } from '../../safety-rules.js';
import type { ReconfigurationTask } from '../reconfiguration-task.js';
import type { FenceResponse } from './leader-selection.js';

/**
 * The step that a partition's reconfiguration has reached. The transitions are:
 *
 *   pausing -> allocating -> fencing -> syncing -> ready -> committing -> done
 *      \____________\___________\__________\__________\___________\----> failed
 */
export type ReconfigurationState =
  'pausing' | 'allocating' | 'fencing' | 'syncing' | 'ready' | 'committing' | 'done' | 'failed';

export class PartitionReconfiguration {
  state: ReconfigurationState;
  responses = new Map<WorkerId, FenceResponse>();
  /**
   * Workers that have responded to the controller's request to reject earlier epochs (the fence request). The
   * request covers several partitions, and a worker is listed even if its response omitted this one.
   */
  responded = new Set<WorkerId>();
  quorumAt: number | null = null;
  chosen: FenceResponse | null = null;
  voters: ReplicaIdentity[] = [];
  synced: ReplicaIdentity[] = [];
  progress = 0;
  /** Boot count of the leader, as it reported it. */
  leaderBootCount = 0;
  deadline = Infinity;
  /** Whether the reconfiguration failed because the voters' disks had lost acknowledged writes. */
  lostData = false;

  constructor(
    public task: ReconfigurationTask,
    /** The partition's old configuration, as it was when the new epoch was allocated. */
    public base: PartitionRecord,
  ) {
    this.state = task.pauseFor === null ? 'allocating' : 'pausing';
  }

  get isFinished(): boolean {
    return this.state === 'done' || this.state === 'failed';
  }
}

/**
 * Returns whether two partition records have the same epoch, primary, voters and learners. A pending
 * reconfiguration is ignored.
 */
export function isSamePartitionConfig(a: PartitionRecord, b: PartitionRecord): boolean {
  return (
    a.epoch === b.epoch &&
    isSameReplicaIdentity(a.primary, b.primary) &&
    a.primary.bootCount === b.primary.bootCount &&
    hasSameReplicas(a.voters, b.voters) &&
    hasSameReplicas(a.learners, b.learners)
  );
}

/**
 * Returns the partition's voters after the reconfiguration. A planned voter replacement is skipped if it
 * would remove the newly chosen leader.
 */
export function votersAfterReconfiguration(
  item: PartitionReconfiguration,
  chosen: ReplicaIdentity,
): ReplicaIdentity[] {
  const { task, base } = item;
  const plain = base.voters.map(({ id, storeId }) => ({ id, storeId }));
  if (task.replacement === null) return plain;
  const { leaving, joining } = task.replacement;
  const voters = plain.filter((voter) => leaving === null || !isSameReplicaIdentity(voter, leaving));
  if (joining !== null && !voters.some((voter) => voter.id === joining.id)) voters.push(joining);
  return includesReplica(voters, chosen) || !isRuleEnabled('leader-stays-voter') ? voters : plain;
}

/** Records the leader's sync progress, and returns whether it has advanced. */
export function recordSyncProgress(
  item: PartitionReconfiguration,
  response: { synced: readonly ReplicaIdentity[]; progress: number },
): boolean {
  const before = item.synced.length;
  for (const identity of response.synced) {
    if (isVoterOf(item.voters, identity) && !includesReplica(item.synced, identity))
      item.synced.push(identity);
  }
  const further = response.progress > item.progress || item.synced.length > before;
  item.progress = Math.max(item.progress, response.progress);
  return further;
}

function isVoterOf(voters: readonly ReplicaIdentity[], identity: ReplicaIdentity): boolean {
  if (includesReplica(voters, identity)) return true;
  return !isRuleEnabled('store-id-in-record') && voters.some((voter) => voter.id === identity.id);
}

/** Returns whether a majority of the new voters is synced, including the leader and every joining voter. */
export function isMajoritySynced(item: PartitionReconfiguration): boolean {
  const { base, chosen, synced, voters } = item;
  if (chosen === null) return false;
  const leads = synced.some((identity) => isSameReplicaIdentity(identity, chosen));
  if (!leads && isRuleEnabled('leader-stays-voter')) return false;
  const newcomers = voters.filter((voter) => !includesReplica(base.voters, voter));
  if (!newcomers.every((newcomer) => includesReplica(synced, newcomer))) return false;
  return synced.length >= commitQuorumSize(voters.length);
}
