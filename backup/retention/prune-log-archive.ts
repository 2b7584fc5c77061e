/** Reads the state of the log archive for retention, and deletes the files that are no longer needed. */
import { reachesMark } from '../../core/backup/log-mark.js';
import type { Manifest } from '../../core/backup/manifest.js';
import { logFolder } from '../../core/backup/names.js';
import { logNeededFromMs, planLogDeletion } from '../../core/backup/retention.js';
import type { ArchivedRanges, KeptBackup } from '../../core/backup/retention.js';
import { findStretches } from '../read/restore-points.js';
import type { StoredFile, Target } from '../targets/target.js';

export interface ListedLog extends ArchivedRanges {
  files: StoredFile[];
}

/**
 * Lists the files and the contiguous ranges of a log archive.
 *
 * @param folder - The directory of one cluster incarnation.
 * @param backups - The backups in that directory.
 * @throws TargetFailure
 */
export async function listLog(
  target: Target,
  folder: string,
  backups: readonly Manifest[],
  wallMs: number,
): Promise<ListedLog> {
  const files: StoredFile[] = [];
  let newestMs = 0;
  for await (const file of target.list(`${logFolder(folder)}/`)) {
    files.push(file);
    newestMs = Math.max(newestMs, file.changedAtMs);
  }
  const ranges = (await findStretches(target, folder)).map(({ last }) => {
    const bases = backups.filter((backup) => reachesMark(backup, last));
    return { toMs: last.wallMs, baseIds: new Set(bases.map(({ id }) => id)) };
  });
  return { files, ranges, endMs: files.length === 0 ? wallMs : Math.min(wallMs, newestMs) };
}

/**
 * Deletes the files that no restore point of the last `logMs` milliseconds needs.
 *
 * @param backups - The backups that are retained.
 * @throws TargetFailure
 */
export async function tidyLog(
  target: Target,
  log: ListedLog,
  backups: readonly KeptBackup[],
  logMs: number,
): Promise<void> {
  for (const name of planLogDeletion(log.files, logNeededFromMs(backups, logMs, log)))
    await target.delete(name);
}
