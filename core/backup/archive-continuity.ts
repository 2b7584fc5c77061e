/** Compares the log archive with the logs that the replicas report, to determine whether they can continue it. */
import type { LatestRestorePoint } from './log-archive-message.js';
import type { BackupSourceSelectionInput } from './select-source-workers.js';

/**
 * Returns whether log archiving can resume from an existing restore point. It cannot in these cases:
 *
 * - An administrator has confirmed a data loss since the restore point was written.
 * - The restore point has a different number of partitions than the cluster.
 * - A primary's log ends before the restore point, which means that the cluster was rolled back.
 */
export function isOnTimeline(
  { branch, partitions }: LatestRestorePoint,
  { record, workers }: BackupSourceSelectionInput,
  currentBranch: number,
): boolean {
  if (branch !== currentBranch || partitions.length !== record.partitionCount) return false;
  return partitions.every(({ seq }, partition) => {
    const { primary } = record.partitions[partition] ?? {};
    const replica = workers.get(primary?.id ?? '')?.replicas.get(partition);
    return replica === undefined || seq <= replica.lastSeq;
  });
}

/** Returns whether the log of any voter starts after the archived position of its partition. */
export function lacksUnarchivedEntries(
  { record, workers }: BackupSourceSelectionInput,
  archivedSeq: (partition: number) => number,
): boolean {
  return record.partitions.some(({ voters }, partition) =>
    voters.some(
      ({ id }) => (workers.get(id)?.replicas.get(partition)?.baseSeq ?? 0) > archivedSeq(partition),
    ),
  );
}
