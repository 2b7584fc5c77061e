/** Shortcuts for tests that list and open the backups in a target. */
import { BackupCatalog } from '../../backup/read/backup-catalog.js';
import { PointInTimeReader, type PointInTimeReaderOptions } from '../../backup/read/point-in-time-reader.js';
import { scanBackupTarget } from '../../backup/read/scan-target.js';
import type { BackupTarget } from '../../backup/targets/target.js';
import type { RecoveryTarget, StoredBackup } from '../../core/backup/select-recovery-point.js';
import { formatRecoveryPoint } from '../../core/backup/recovery-window.js';

/** Returns the readable backups, newest first, and the directories of the unreadable ones. */
export async function findBackups(target: BackupTarget) {
  const { backups, unreadable } = await scanBackupTarget(target);
  return { found: backups, unreadable: unreadable.map(({ directory }) => directory) };
}

/** Lists the readable backups, newest first. */
export async function listBackups(target: BackupTarget, prefix = ''): Promise<StoredBackup[]> {
  return (await scanBackupTarget(target, prefix)).backups;
}

/** Selects a recovery point, checks its files and opens it. */
export async function openPointInTime(
  target: BackupTarget,
  requested: RecoveryTarget,
  workDirectory: string,
  options: PointInTimeReaderOptions = {},
): Promise<PointInTimeReader> {
  const point = await (await BackupCatalog.open(target)).selectIntact(requested);
  return PointInTimeReader.open(target, formatRecoveryPoint(point), workDirectory, options);
}
