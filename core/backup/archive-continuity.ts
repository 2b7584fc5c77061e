/** Compares the log archive with the logs that the replicas report, to determine whether they can continue it. */
import { servingPrimaryReport } from '../control/planning/planner-input.js';
import { maxReportedEpochStarts } from '../protocol/messages/control-message.js';
import { epochAtLogPosition } from '../replication/state/partition-log.js';
import { isRuleEnabled } from '../safety-rules.js';
import type { LatestRestorePoint } from './log-archive-message.js';
import type { Manifest } from './manifest.js';
import type { RestorePoint } from './restore-point.js';
import type { BackupSourceSelectionInput } from './select-source-workers.js';

/** More epochs than can match a report, including epoch 0 of an empty log. Further ones cannot change the result. */
const maxBackupEpochs = maxReportedEpochStarts + 2;

/**
 * Returns whether log archiving can resume from an existing restore point. The timeline has diverged in these cases:
 *
 * - An administrator has confirmed a data loss since the restore point was written.
 * - The restore point has a different number of partitions than the cluster.
 * - A primary's log lacks the last entry of the restore point or of a later backup, which means that the cluster was
 *   rolled back. A restore must not replay new entries on top of either.
 *
 * Entries are compared by epoch (Raft, section 5.3), because a rolled-back log continues in a new one. The length of
 * the log proves nothing: writes do not update the report, and new entries can take the place of lost ones.
 *
 * The result is `unknown` while a partition has no serving primary.
 */
export function checkTimeline(
  { branch, partitions, backupPositions }: LatestRestorePoint,
  cluster: BackupSourceSelectionInput,
  currentBranch: number,
): 'continues' | 'diverged' | 'unknown' {
  if (branch !== currentBranch || partitions.length !== cluster.record.partitionCount) return 'diverged';
  const stored = [
    ...partitions.map((position, partition) => ({ ...position, partition })),
    ...backupPositions,
  ];
  let isComplete = true;
  for (const { partition, epoch, seq } of stored) {
    const report = servingPrimaryReport(cluster, partition);
    if (report === null) isComplete = false;
    else if (
      epochAtLogPosition(report.epochStarts, seq) !== epoch &&
      isRuleEnabled('archive-ends-at-rollback')
    )
      return 'diverged';
  }
  return isComplete ? 'continues' : 'unknown';
}

/**
 * Returns whether a complete backup may contain entries that a restore point does not, and could become the base of
 * its successors. A later epoch counts whatever the positions, because the cluster may have been rolled back in between.
 */
export function isAheadOfRestorePoint(backup: Manifest, point: RestorePoint): boolean {
  if (backup.highestEpoch < point.fromEpoch) return false;
  return (
    backup.highestEpoch > point.highestEpoch ||
    backup.partitions.some(({ partition, seq }) => seq > (point.partitions[partition]?.[1] ?? 0))
  );
}

/**
 * Returns the part of a restore point that a new controller needs, with the positions that {@link checkTimeline}
 * must find in the logs.
 *
 * @param laterBackups - The complete backups that are ahead of the restore point.
 */
export function summarizeRestorePoint(
  { partitions, ...point }: RestorePoint,
  laterBackups: readonly Pick<Manifest, 'partitions'>[],
): LatestRestorePoint {
  // A log that has an entry also has the earlier entries of that epoch.
  const lastSeqs = partitions.map(() => new Map<number, number>());
  for (const { partition, epoch, seq } of laterBackups.flatMap((backup) => backup.partitions))
    lastSeqs[partition]?.set(epoch, Math.max(seq, lastSeqs[partition].get(epoch) ?? 0));
  return {
    ...point,
    partitions: partitions.map(([epoch, seq, sinceSeq]) => ({ epoch, seq, sinceSeq })),
    backupPositions: lastSeqs.flatMap((seqs, partition) =>
      [...seqs].slice(0, maxBackupEpochs).map(([epoch, seq]) => ({ partition, epoch, seq })),
    ),
  };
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
