/** Compares the log archive with the logs that the replicas report, to determine whether they can continue it. */
import type { WorkerId } from '../ring/ring-record.js';
import type { LatestRestorePoint } from './log-archive-message.js';
import type { BackupSourceSelectionInput } from './select-source-workers.js';

/**
 * Returns whether log archiving can resume from an existing restore point. It cannot in these cases:
 *
 * - An administrator has confirmed a data loss since the restore point was written.
 * - The restore point has a different number of partitions than the cluster.
 * - A primary's log ends before the restore point, which means that the cluster was rolled back.
 *
 * Writes do not update a replica's report, so a report shows a rollback only if it is newer than the restore point:
 * it is from a later epoch, or the primary has sent a full report since the restore point was read.
 *
 * @param reportsBefore - Each worker's `completeReports` when the restore point was read.
 * @returns The decision, or the primaries from which it needs a full report.
 */
export function checkTimeline(
  { branch, partitions }: LatestRestorePoint,
  { record, workers }: BackupSourceSelectionInput,
  currentBranch: number,
  reportsBefore: ReadonlyMap<WorkerId, number>,
): 'continues' | 'diverged' | ReadonlySet<WorkerId> {
  if (branch !== currentBranch || partitions.length !== record.partitionCount) return 'diverged';
  const awaited = new Set<WorkerId>();
  for (const [partition, { epoch, seq }] of partitions.entries()) {
    const primary = workers.get(record.partitions[partition]?.primary.id ?? '');
    const replica = primary?.replicas.get(partition);
    if (primary === undefined || replica === undefined || seq <= replica.lastSeq) continue;
    const hasReported = primary.completeReports > (reportsBefore.get(primary.id) ?? 0);
    if (hasReported || replica.syncedEpoch > epoch) return 'diverged';
    if (primary.liveness !== 'dead') awaited.add(primary.id);
  }
  return awaited.size > 0 ? awaited : 'continues';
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
