/** Checks that the files on which a new restore point depends still exist in the target. */
import type { LogArchiveReportOf } from '../../core/backup/log-archive-message.js';
import { InvalidMetadataError, parseManifest } from '../../core/backup/manifest.js';
import {
  backupDirectory,
  logArchiveDirectory,
  restorePointFilePrefix,
  manifestFileName,
} from '../../core/backup/target-layout.js';
import { isEncrypted } from '../format/data-files.js';
import { readEntireFile, TargetError, type BackupTarget } from '../targets/target.js';

/**
 * Returns whether the restore point with this number exists.
 *
 * @param lastWritten - Name of the caller's last restore point. If it has this number, no listing is needed.
 * @throws TargetError
 */
export async function hasRestorePoint(
  target: BackupTarget,
  directory: string,
  number: number,
  lastWritten: string,
): Promise<boolean> {
  const prefix = `${logArchiveDirectory(directory)}/${restorePointFilePrefix(number)}`;
  if (lastWritten.startsWith(prefix)) return (await readIfPresent(target, lastWritten)) !== null;
  for await (const { name } of target.list(prefix)) if (name.endsWith('.json')) return true;
  return false;
}

/**
 * Checks that a full backup can be the starting point for replaying newly archived logs. Returns null if it
 * can, `missing` if its manifest is gone or invalid, and `recipients` if it is encrypted to different keys.
 *
 * @throws TargetError
 */
export async function checkBaseBackup(
  target: BackupTarget,
  directory: string,
  id: string,
): Promise<LogArchiveReportOf<'unusableBase'>['problem'] | null> {
  const content = await readIfPresent(target, `${backupDirectory(directory, id)}/${manifestFileName}`);
  if (content === null) return 'missing';
  try {
    const { files, recipients } = parseManifest(content.toString());
    // Older manifests do not list their recipients.
    if (recipients === undefined && files.some(({ name }) => isEncrypted(name))) return 'recipients';
    const normalized = (keys: readonly string[] = []) => [...new Set(keys)].sort().join();
    return normalized(recipients) === normalized(target.keys?.recipients) ? null : 'recipients';
  } catch (error) {
    if (error instanceof InvalidMetadataError) return 'missing';
    throw error;
  }
}

async function readIfPresent(target: BackupTarget, name: string): Promise<Buffer | null> {
  try {
    return await readEntireFile(target, name);
  } catch (error) {
    if (error instanceof TargetError && error.kind === 'missing') return null;
    throw error;
  }
}
