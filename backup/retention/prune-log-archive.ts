/** Reads the state of the log archive for retention, and deletes the files that are no longer needed. */
import { coversRestorePoint } from '../../core/backup/restore-point.js';
import type { Manifest } from '../../core/backup/manifest.js';
import { logArchiveDirectory } from '../../core/backup/target-layout.js';
import {
  logRetentionCutoffMs,
  planLogDeletion,
  type ArchivedRanges,
  type RetentionCandidate,
} from '../../core/backup/retention.js';
import { findLogRanges } from '../read/restore-points.js';
import type { StoredFile, BackupTarget } from '../targets/target.js';

export interface LogArchiveListing extends ArchivedRanges {
  files: StoredFile[];
}

/**
 * Lists the files and the contiguous ranges of a log archive.
 *
 * @param directory - The directory of one cluster incarnation.
 * @param backups - The backups in that directory.
 * @throws TargetError
 */
export async function listLogArchive(
  target: BackupTarget,
  directory: string,
  backups: readonly Manifest[],
  wallMs: number,
): Promise<LogArchiveListing> {
  const files: StoredFile[] = [];
  let newestMs = 0;
  for await (const file of target.list(`${logArchiveDirectory(directory)}/`)) {
    files.push(file);
    newestMs = Math.max(newestMs, file.changedAtMs);
  }
  const ranges = (await findLogRanges(target, directory)).map(({ last }) => {
    const bases = backups.filter((backup) => coversRestorePoint(backup, last));
    return { toMs: last.wallMs, baseIds: new Set(bases.map(({ id }) => id)) };
  });
  return { files, ranges, endMs: files.length === 0 ? wallMs : Math.min(wallMs, newestMs) };
}

/**
 * Deletes the files that no restore point of the last `retentionMs` milliseconds needs.
 *
 * @param backups - The backups that are retained.
 * @throws TargetError
 */
export async function pruneLogArchive(
  target: BackupTarget,
  log: LogArchiveListing,
  backups: readonly RetentionCandidate[],
  retentionMs: number,
): Promise<void> {
  for (const name of planLogDeletion(log.files, logRetentionCutoffMs(backups, retentionMs, log)))
    await target.delete(name);
}
