/**
 * Selects the recovery point of a local restore and checks its files, before the data directory is created.
 *
 *   node choose-program.js WANTED     a `WantedRestore` as JSON
 *
 * Exits with 0 and describes the point, or with 1 and an error message.
 */
import { missingPartitionsWarning } from '../../core/backup/manifest.js';
import { parseWanted } from '../../core/backup/wanted-restore.js';
import { BackupCatalog, timeText } from '../backup/backup-catalog.js';
import { openTarget } from '../backup/open-target.js';

try {
  const wanted = parseWanted(process.argv[2] ?? '');
  if (wanted === null) throw new Error('the restore request is malformed');
  const catalog = await BackupCatalog.open(await openTarget(wanted.target));
  for (const warning of catalog.warnings) process.stderr.write(`kvorum-restore: warning: ${warning}\n`);
  const selected = await catalog.selectIntact(wanted, async (point) => {
    await catalog.checkKeys(point);
    await catalog.checkFiles(point);
  });
  const { backup, mark, wallMs } = selected;
  const partial = missingPartitionsWarning(backup.manifest) ?? catalog.newerPartialWarning(wanted, selected);
  if (partial !== null) process.stderr.write(`kvorum-restore: warning: ${partial}\n`);
  const { clusterId, id, mark: own } = backup.manifest;
  const instant = own === null ? 'of no one instant' : `as it was at ${timeText(wallMs)}`;
  const log = mark === null ? '' : ' and the log after it';
  process.stdout.write(`restoring ${id}${log}: the store ${clusterId}, ${instant}, from ${backup.folder}\n`);
} catch (error) {
  process.stderr.write(`kvorum-restore: ${(error as Error).message}\n`);
  process.exitCode = 1;
}
