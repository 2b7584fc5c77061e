/**
 * The two ring updates of a reconfiguration: allocating its epoch, and committing the new configuration. Each
 * checks a precondition per partition, so that it can be applied to a newer ring than it was planned on.
 */
import { hasIdentity, type PartitionRecord, type RingRecord, type WorkerId } from '../../ring/ring-record.js';
import { isRuleEnabled } from '../../safety-rules.js';
import type { FenceResponse } from './leader-selection.js';
import { sameConfiguration, type PartitionReconfiguration } from './partition-reconfiguration.js';

/** Provides the boot count that each worker last reported. */
export interface BootCounts {
  bootCountOf(worker: WorkerId): number;
}

/**
 * Returns whether the configuration that the task was planned for is still current. A task that replaces the
 * initial voters only requires that the partition has no configuration yet.
 */
export function isPlannedConfigurationCurrent(
  item: PartitionReconfiguration,
  current: PartitionRecord,
): boolean {
  if (item.task.initialMembers !== null) return current.epoch === 0;
  return sameConfiguration(current, item.base);
}

/**
 * Returns the ring with `epoch` as its epoch counter and as the pending attempt of each partition that is
 * still as planned. Returns null if there is no such partition.
 */
export function withAllocatedEpoch(
  record: RingRecord,
  items: readonly PartitionReconfiguration[],
  epoch: number,
): RingRecord | null {
  const partitions = [...record.partitions];
  let changed = false;
  for (const item of items) {
    const current = partitions[item.task.partition];
    if (item.state !== 'allocating' || current === undefined || !isPlannedConfigurationCurrent(item, current))
      continue;
    const voters = item.task.initialMembers ?? current.voters;
    partitions[item.task.partition] = { ...current, voters, attempt: epoch };
    changed = true;
  }
  return changed ? { ...record, epochCounter: epoch, partitions } : null;
}

/** Returns whether the partition is unchanged since it was fenced. The rest of the ring may have changed. */
export function canCommitConfiguration(
  item: PartitionReconfiguration,
  current: PartitionRecord,
  epoch: number,
): boolean {
  if (!isRuleEnabled('commit-checks-attempt')) return current.epoch < epoch;
  return current.attempt === epoch && sameConfiguration(current, item.base);
}

/** Returns the ring with the new configurations that may be committed, or null if there are none. */
export function withCommittedConfigurations(
  record: RingRecord,
  items: readonly PartitionReconfiguration[],
  epoch: number,
  reported: BootCounts,
): RingRecord | null {
  const partitions = [...record.partitions];
  let changed = false;
  for (const item of items) {
    const current = partitions[item.task.partition];
    if (current === undefined || item.chosen === null || !canCommitConfiguration(item, current, epoch))
      continue;
    partitions[item.task.partition] = configuration(item, item.chosen, epoch);
    changed = true;
  }
  if (!changed) return null;
  if (isRuleEnabled('boot-count-in-record')) return { ...record, partitions };
  return { ...record, partitions: withReportedBootCounts(partitions, reported) };
}

function configuration(
  item: PartitionReconfiguration,
  chosen: FenceResponse,
  epoch: number,
): PartitionRecord {
  const primary = { id: chosen.id, storeId: chosen.storeId, bootCount: item.leaderBootCount };
  const learners = item.base.learners.filter((learner) => !hasIdentity(item.voters, learner));
  return { epoch, attempt: epoch, primary, voters: item.voters, learners };
}

/**
 * Mutation testing only (`boot-count-in-record` disabled): copies each worker's last reported boot count into
 * all partitions that it leads.
 */
function withReportedBootCounts(
  partitions: readonly PartitionRecord[],
  reported: BootCounts,
): PartitionRecord[] {
  return partitions.map((partition) => {
    const bootCount = Math.max(partition.primary.bootCount, reported.bootCountOf(partition.primary.id));
    return { ...partition, primary: { ...partition.primary, bootCount } };
  });
}
