/** Compares the log archive with the logs that the replicas report, to determine whether they can continue it. */
import { servingPrimaryReport } from '../control/planning/planner-input.js';
import { maxReportedEpochStarts, type ReplicaReport } from '../protocol/messages/control-message.js';
import type { Version } from '../protocol/model/operation.js';
import { isRuleEnabled } from '../safety-rules.js';
import type { LatestRestorePoint } from './log-archive-message.js';
import type { BackupSourceSelectionInput } from './select-source-workers.js';

/**
 * Returns whether log archiving can resume from an existing restore point. The timeline has diverged in these cases:
 *
 * - An administrator has confirmed a data loss since the restore point was written.
 * - The restore point has a different number of partitions than the cluster.
 * - A primary's log lacks the last entry of the restore point or of a later backup, which means that the cluster was
 *   rolled back. A restore must not replay new entries on top of either.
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
    ...backupPositions.filter(({ partition, seq }) => seq > (partitions[partition]?.seq ?? Infinity)),
  ];
  let isComplete = true;
  for (const position of stored) {
    const report = servingPrimaryReport(cluster, position.partition);
    if (report === null) isComplete = false;
    else if (!hasEntry(report, position) && isRuleEnabled('archive-ends-at-rollback')) return 'diverged';
  }
  return isComplete ? 'continues' : 'unknown';
}

/**
 * Returns whether a primary's log is known to have a committed entry. This compares epochs (Raft, section 5.3): a
 * rolled-back log continues in a new epoch, which starts at or before the entry. The length of the log proves nothing,
 * because writes do not update the report, and new entries can take the place of lost ones.
 */
function hasEntry({ syncedEpoch, epochStarts }: ReplicaReport, { epoch, seq }: Version): boolean {
  const later = epochStarts.filter((start) => start.epoch > epoch);
  const [next] = later;
  if (next === undefined) return syncedEpoch === epoch;
  if (epochStarts.some((start) => start.epoch === epoch)) return next.firstSeq > seq;
  // A log does not list an epoch without entries. A report that is full of later epochs may omit the first of them.
  return next.firstSeq === seq + 1 && later.length < maxReportedEpochStarts;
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
