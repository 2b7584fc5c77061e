/**
 * Builds the two updates to the ring configuration that change a partition's primary or voters. The first
 * reserves a new epoch, and the second commits the new primary and voters.
 *
 * The ring configuration may have changed since the update was planned. Each update therefore skips the
 * partitions that were changed in the meantime.
 */
import {
  includesReplica,
  type PartitionRecord,
  type ReplicaIdentity,
  type RingRecord,
} from '../../ring/ring-record.js';
import { isRuleEnabled } from '../../safety-rules.js';
import { isSamePartitionConfig, type PartitionReconfiguration } from './partition-reconfiguration.js';
import type { WorkerDirectory } from '../workers/worker-directory.js';

/**
 * Returns whether a planned reconfiguration is still valid, because the partition's configuration has not
 * changed since planning. A plan that assigns a new partition's first voters stays valid for as long as the
 * partition is in epoch 0.
 */
export function isPlannedConfigurationCurrent(
  item: PartitionReconfiguration,
  current: PartitionRecord,
): boolean {
  if (item.task.initialMembers !== null) return current.epoch === 0;
  return isSamePartitionConfig(current, item.base);
}

/**
 * Returns a copy of the ring configuration in which `epoch` is reserved for reconfiguring the given
 * partitions. Partitions that have changed since planning are skipped. Returns null if all are skipped.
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

/**
 * Returns whether a partition's new configuration may be committed, which requires that no other controller
 * has changed the partition since `epoch` was allocated.
 */
export function canCommitConfiguration(
  item: PartitionReconfiguration,
  current: PartitionRecord,
  epoch: number,
): boolean {
  if (!isRuleEnabled('commit-checks-attempt')) return current.epoch < epoch;
  return current.attempt === epoch && isSamePartitionConfig(current, item.base);
}

/**
 * Returns a ring configuration that includes the new primary and voters of each given partition. Partitions
 * that another controller has changed are skipped. Returns null if all of them are skipped.
 */
export function withCommittedConfigurations(
  record: RingRecord,
  items: readonly PartitionReconfiguration[],
  epoch: number,
  workers: WorkerDirectory,
): RingRecord | null {
  const partitions = [...record.partitions];
  let changed = false;
  for (const item of items) {
    const current = partitions[item.task.partition];
    if (current === undefined || item.chosen === null || !canCommitConfiguration(item, current, epoch))
      continue;
    partitions[item.task.partition] = newConfiguration(item, item.chosen, epoch);
    changed = true;
  }
  if (!changed) return null;
  if (isRuleEnabled('boot-count-in-record')) return { ...record, partitions };
  return { ...record, partitions: withReportedBootCounts(partitions, workers) };
}

/** Returns the records that result from an election, indexed by partition. */
export function electedConfigurations(
  items: readonly PartitionReconfiguration[],
  epoch: number,
): PartitionRecord[] {
  const partitions: PartitionRecord[] = [];
  for (const item of items)
    if (item.chosen !== null) partitions[item.task.partition] = newConfiguration(item, item.chosen, epoch);
  return partitions;
}

function newConfiguration(
  { voters, base, leaderBootCount }: PartitionReconfiguration,
  { id, storeId }: ReplicaIdentity,
  epoch: number,
): PartitionRecord {
  const learners = base.learners.filter((learner) => !includesReplica(voters, learner));
  return { epoch, attempt: epoch, primary: { id, storeId, bootCount: leaderBootCount }, voters, learners };
}

/**
 * Sets the boot count of each partition's primary to the latest value that its worker reported. This is
 * deliberately unsafe, and runs only when a mutation test disables the rule `boot-count-in-record`.
 */
function withReportedBootCounts(partitions: PartitionRecord[], workers: WorkerDirectory) {
  return partitions.map((partition) => {
    const bootCount = Math.max(
      partition.primary.bootCount,
      workers.get(partition.primary.id)?.bootCount ?? 0,
    );
    return { ...partition, primary: { ...partition.primary, bootCount } };
  });
}
