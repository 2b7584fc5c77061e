/** Copies the files of one recovery point to another target. */
import { backupRecoveryPoint, type RecoveryTarget } from '../../core/backup/choose-backup.js';
import { manifestFileName, joinTargetPath } from '../../core/backup/target-layout.js';
import type { BackupCatalog } from './backup-catalog.js';
import { readEntireFile, type BackupTarget } from '../targets/target.js';

/**
 * Copies the selected point, which becomes the latest point of an empty destination.
 *
 * @throws BackupSelectionError, CorruptBackupError, TargetError
 */
export async function copyRecoveryPoint(
  catalog: BackupCatalog,
  wanted: RecoveryTarget,
  to: BackupTarget,
): Promise<void> {
  const instant = await catalog.selectIntact(wanted);
  const { backup, restorePoint: mark } = instant;
  const marks = (await catalog.marksOf(instant)).map(({ name }) => name);
  // A restore point that precedes the backup shows readers that retention has not pruned the start of the
  // log.
  const earlier = catalog
    .marksBeside(backup)
    .findLast(({ wallMs }) => wallMs <= backupRecoveryPoint(backup).wallMs);
  const first = earlier ?? catalog.marksBeside(backup)[0];
  if (mark !== null && first !== undefined) marks.push(first.name);
  const files = (await catalog.filesOf(instant)).map(({ name }) => name);
  for (const name of new Set([...files, ...marks, joinTargetPath(backup.directory, manifestFileName)]))
    await to.put(name, await readEntireFile(catalog.target, name));
}
