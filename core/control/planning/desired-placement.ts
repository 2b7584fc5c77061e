/**
 * Computes and caches the replica placement that the controller works towards.
 *
 * It is recomputed when the set of eligible workers changes, but not as replicas move, so that a rebalance is
 * not reversed by its own progress. It is also recomputed when another controller has changed the ring, so
 * that its changes are taken as the starting point.
 */
import { planPlacement, type PartitionPlacement, type PlacementMember } from '../../ring/placement.js';
import type { PartitionRecord, RingRecord, WorkerId } from '../../ring/ring-record.js';
import { isRuleEnabled } from '../../safety-rules.js';
import { supportsDataFormat } from '../ring/format-gate.js';
import type { WorkerDirectory, WorkerRecord } from '../workers/worker-directory.js';

/**
 * Returns whether a worker may host replicas: it is expected to stay, has reported its local store, and has
 * not been down for `replacementDelayMs` or longer.
 */
export function canHostReplicas(facts: WorkerRecord, replacementDelayMs: number, now: number): boolean {
  if (facts.expected === null || facts.expected.wish === 'remove' || facts.storeId === '') return false;
  return facts.deadAt === null || now - facts.deadAt < replacementDelayMs;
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
    const members: PlacementMember[] = [];
    for (const facts of workers.all()) {
      if (!canRead(record, facts)) continue;
      const named = facts.expected !== null && this.isNamedUnheard(record, facts, now);
      if (named || canHostReplicas(facts, this.replacementDelayMs, now)) {
        members.push({ id: facts.id, zone: facts.expected?.zone ?? '' });
      }
    }
    members.sort((a, b) => (a.id < b.id ? -1 : 1));
    const { partitionCount, replicationFactor } = record;
    const key = JSON.stringify([members, partitionCount, replicationFactor, changesByOthers]);
    if (key === this.key) return this.placement;
    this.key = key;
    this.placement =
      members.length === 0
        ? null
        : planPlacement({
            members,
            partitionCount,
            replicationFactor,
            current: record.partitions.map(currentHolders),
          });
    return this.placement;
  }

  /**
   * Returns whether a worker is a voter in the ring but has not reported yet. It stays eligible meanwhile,
   * because a controller that has just started has not received every worker's heartbeat.
   */
  private isNamedUnheard(record: RingRecord, facts: WorkerRecord, now: number): boolean {
    if (facts.storeId !== '' || facts.expected?.wish === 'remove') return false;
    if (facts.deadAt !== null && now - facts.deadAt >= this.replacementDelayMs) return false;
    return record.members[facts.id] !== undefined && record.partitions.some((p) => names(p, facts.id));
  }
}

/** Returns false for a worker that cannot read the ring's data format, and true until it has reported. */
function canRead({ formatVersion }: RingRecord, facts: WorkerRecord): boolean {
  if (!isRuleEnabled('placement-needs-format-support')) return true;
  return facts.runId === '' || supportsDataFormat(facts, formatVersion);
}

function names(record: PartitionRecord, id: WorkerId): boolean {
  return record.voters.some((voter) => voter.id === id);
}

/** Returns the workers that vote for the partition, primary first. */
function currentHolders(record: PartitionRecord): WorkerId[] {
  const others = record.voters.map((voter) => voter.id).filter((id) => id !== record.primary.id);
  const primary = record.primary.id === '' ? [] : [record.primary.id];
  return [...new Set([...primary, ...others])];
}
