/**
 * Computes and caches the desired placement: the workers that should host each partition's replicas.
 *
 * The placement is recomputed when the set of eligible workers changes, or when another controller has
 * changed the ring configuration. It is not recomputed after each replica move, because a new result could
 * undo moves that were just made.
 */
import { planPlacement, type PartitionPlacement, type PlacementMember } from '../../ring/placement.js';
import type { PartitionRecord, RingRecord, WorkerId } from '../../ring/ring-record.js';
import { isRuleEnabled } from '../../safety-rules.js';
import { lacksDataFormat } from '../ring/data-format-upgrade-gate.js';
import { toPlacementMember } from '../ring/membership.js';
import type { WorkerDirectory, WorkerRecord } from '../workers/worker-directory.js';

/**
 * Returns whether the controller may place replicas on a worker. The worker must be a configured member that
 * is not being removed, and must have reported the ID of its database. If it is down, it must have been down
 * for less than `replacementDelayMs`.
 */
export function canHostReplicas(worker: WorkerRecord, replacementDelayMs: number, now: number): boolean {
  if (worker.expected === null || worker.expected.desiredState === 'remove' || worker.storeId === '')
    return false;
  return worker.deadAt === null || now - worker.deadAt < replacementDelayMs;
}

export class DesiredPlacement {
  private key = '';
  private placement: readonly PartitionPlacement[] | null = null;

  constructor(private readonly replacementDelayMs: number) {}

  /** Returns the desired placement, or null if no worker is eligible. */
  of(
    record: RingRecord,
    workers: WorkerDirectory,
    changesByOthers: number,
    now: number,
  ): readonly PartitionPlacement[] | null {
    let members: PlacementMember[] = [];
    for (const worker of workers.all()) {
      if (!canRead(record, worker)) continue;
      const isUnreported = worker.expected !== null && this.isUnreportedVoter(record, worker, now);
      if (isUnreported || canHostReplicas(worker, this.replacementDelayMs, now))
        members.push(toPlacementMember(worker));
    }
    members.sort((a, b) => (a.id < b.id ? -1 : 1));
    const { partitionCount, replicationFactor } = record;
    // A replica on a degraded worker is better than none.
    const healthy = members.filter(({ id }) => workers.get(id)?.isPersistentlyDegraded !== true);
    if (healthy.length >= replicationFactor && isRuleEnabled('degraded-replicas-rebuilt')) members = healthy;
    const key = JSON.stringify([members, partitionCount, replicationFactor, changesByOthers]);
    if (key === this.key) return this.placement;
    this.key = key;
    const current = record.partitions.map(currentVoters);
    const request = { members, partitionCount, replicationFactor, current };
    this.placement = members.length === 0 ? null : planPlacement(request);
    return this.placement;
  }

  /**
   * Returns whether a worker hosts a voting replica but has not yet sent a heartbeat to this controller. This
   * is normal right after the controller starts, so the worker's replicas must not be moved away yet.
   */
  private isUnreportedVoter(record: RingRecord, worker: WorkerRecord, now: number): boolean {
    if (worker.storeId !== '' || worker.expected?.desiredState === 'remove') return false;
    if (worker.deadAt !== null && now - worker.deadAt >= this.replacementDelayMs) return false;
    return record.members[worker.id] !== undefined && record.partitions.some((p) => hasVoter(p, worker.id));
  }
}

/**
 * Returns whether a worker supports the cluster's data format. A worker that has not reported yet is assumed
 * to support it.
 */
function canRead({ formatVersion }: RingRecord, worker: WorkerRecord): boolean {
  if (!isRuleEnabled('placement-needs-format-support')) return true;
  return !lacksDataFormat(worker, formatVersion);
}

function hasVoter(record: PartitionRecord, id: WorkerId): boolean {
  return record.voters.some((voter) => voter.id === id);
}

/** Returns the workers that vote for the partition, primary first. */
function currentVoters(record: PartitionRecord): WorkerId[] {
  const others = record.voters.map((voter) => voter.id).filter((id) => id !== record.primary.id);
  const primary = record.primary.id === '' ? [] : [record.primary.id];
  return [...new Set([...primary, ...others])];
}
