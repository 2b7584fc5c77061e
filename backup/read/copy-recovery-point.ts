/** Copies the files of one recovery point to another target. */
import { recoveryPointOfBackup, type RecoveryTarget } from '../../core/backup/select-recovery-point.js';
import { manifestFileName, joinTargetPath } from '../../core/backup/target-layout.js';
import type { BackupCatalog } from './backup-catalog.js';
import { readEntireFile, type BackupTarget } from '../targets/target.js';

/**
 * Copies all files needed to restore the requested recovery point to another backup target. If the
 * destination was empty, that recovery point becomes its latest.
 *
 * @throws BackupSelectionError, CorruptBackupError, TargetError
 */
export async function copyRecoveryPoint(
  catalog: BackupCatalog,
  request: RecoveryTarget,
  destination: BackupTarget,
): Promise<void> {
  const point = await catalog.selectIntact(request);
  const { backup, restorePoint } = point;
  const restorePoints = (await catalog.loadRestorePoints(point)).map(({ name }) => name);
  // A restore point that precedes the backup shows readers that retention has not pruned the start of the
  // log.
  const timelinePoints = catalog.listTimelineRestorePoints(backup);
  const backupMs = recoveryPointOfBackup(backup).wallMs;
  const first = timelinePoints.findLast(({ wallMs }) => wallMs <= backupMs) ?? timelinePoints[0];
  if (restorePoint !== null && first !== undefined) restorePoints.push(first.name);
  const files = (await catalog.listDataFiles(point)).map(({ name }) => name);
  const manifest = joinTargetPath(backup.directory, manifestFileName);
  for (const name of new Set([...files, ...restorePoints, manifest]))
    await destination.put(name, await readEntireFile(catalog.target, name));
}
