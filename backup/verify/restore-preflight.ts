/** Checks that a backup is readable and intact before the CLI restores it into a new local cluster. */
import { partialBackupWarning } from '../../core/backup/manifest.js';
import { parseRestoreSpec } from '../../core/backup/restore-spec.js';
import { BackupCatalog, formatTimestamp } from '../read/backup-catalog.js';
import { openTarget } from '../targets/open-target.js';

/**
 * Checks that a restore can succeed before it starts: a matching backup exists, its files are intact, and the
 * decryption keys are available. Returns a one-line description of the data that would be restored.
 *
 * @param request - A `RestoreSpec` as JSON.
 * @param warn - Receives findings that do not prevent the restore.
 * @throws Error with a message for the user if no intact recovery point matches, or the target is unreadable.
 */
export async function preflightRestore(request: string, warn: (warning: string) => void): Promise<string> {
  const spec = parseRestoreSpec(request);
  if (spec === null) throw new Error('the restore request is malformed');
  const catalog = await BackupCatalog.open(await openTarget(spec.target));
  for (const warning of catalog.warnings) warn(warning);
  const selected = await catalog.selectIntact(spec, async (point) => {
    await catalog.checkKeys(point);
    await catalog.checkFiles(point);
  });
  const { backup, restorePoint, wallMs } = selected;
  const partial = partialBackupWarning(backup.manifest) ?? catalog.newerPartialWarning(spec, selected);
  if (partial !== null) warn(partial);
  const { clusterId, id, mark: cut } = backup.manifest;
  const point = cut === null ? 'without a consistent cut' : `as of ${formatTimestamp(wallMs)}`;
  const log = restorePoint === null ? '' : ' and the log after it';
  return `${id}${log}: cluster ${clusterId}, ${point}, from ${backup.directory}`;
}
