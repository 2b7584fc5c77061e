/**
 * Checks that the backup target still contains the files that a new restore point builds on: the full backup
 * and the previous restore point.
 */
import { crc32 } from 'node:zlib';
import { isAheadOfRestorePoint } from '../../core/backup/archive-continuity.js';
import type { LogArchiveReportOf } from '../../core/backup/log-archive-message.js';
import { parseManifest, type Manifest } from '../../core/backup/manifest.js';
import { InvalidMetadataError } from '../../core/backup/metadata-encoding.js';
import type { RestorePoint } from '../../core/backup/restore-point.js';
import {
  backupDirectory,
  isBackupId,
  logArchiveDirectory,
  restorePointFilePrefix,
  manifestFileName,
} from '../../core/backup/target-layout.js';
import { isMissingFileError, readEntireFile, type BackupTarget } from '../targets/target.js';

/**
 * Returns whether the restore point with the given sequence number exists in the backup target.
 *
 * @param lastWritten - File name of the restore point that the caller wrote last. If that is the requested
 *   one, its file is checked directly, which avoids listing the directory.
 * @throws TargetError
 */
export async function hasRestorePoint(
  target: BackupTarget,
  directory: string,
  number: number,
  lastWritten: string,
): Promise<boolean> {
  const prefix = `${logArchiveDirectory(directory)}/${restorePointFilePrefix(number)}`;
  if (lastWritten.startsWith(prefix)) return isPresent(target, lastWritten);
  for await (const { name } of target.list(prefix)) if (name.endsWith('.json')) return true;
  return false;
}

/**
 * Checks that newly archived logs can be replayed on top of the full backup `id`. Returns null if so, and
 * otherwise the problem:
 * - `missing`: the backup's manifest is missing or invalid.
 * - `recipients`: the backup was encrypted with public keys other than the currently configured ones.
 *
 * @throws TargetError
 */
export async function checkBaseBackup(
  target: BackupTarget,
  directory: string,
  id: string,
): Promise<LogArchiveReportOf<'unusableBase'>['problem'] | null> {
  const manifest = await readManifest(target, directory, id);
  if (manifest === null) return 'missing';
  const normalized = (keys: readonly string[] = []) => [...new Set(keys)].sort().join();
  return normalized(manifest.recipients) === normalized(target.keys?.recipients) ? null : 'recipients';
}

/**
 * Returns the manifests of a timeline's complete backups that are ahead of a restore point, newest first. It lists the
 * backups, because the pointer to the latest one can be stale.
 *
 * @throws TargetError
 */
export async function readLaterManifests(
  target: BackupTarget,
  directory: string,
  point: RestorePoint,
): Promise<Manifest[]> {
  const prefix = backupDirectory(directory, '');
  const ids: string[] = [];
  for await (const { name } of target.list(prefix)) {
    const [id = '', file] = name.slice(prefix.length).split('/');
    if (file === manifestFileName && isBackupId(id)) ids.push(id);
  }
  const manifests: Manifest[] = [];
  for (const id of ids.sort().reverse()) {
    const manifest = await readManifest(target, directory, id);
    if (manifest?.outcome !== 'good') continue;
    if (!isAheadOfRestorePoint(manifest, point)) break;
    manifests.push(manifest);
  }
  return manifests;
}

async function readManifest(target: BackupTarget, directory: string, id: string): Promise<Manifest | null> {
  try {
    const content = await readEntireFile(target, `${backupDirectory(directory, id)}/${manifestFileName}`);
    return parseManifest(content.toString(), crc32);
  } catch (error) {
    if (error instanceof InvalidMetadataError || isMissingFileError(error)) return null;
    throw error;
  }
}

async function isPresent(target: BackupTarget, name: string): Promise<boolean> {
  try {
    await readEntireFile(target, name);
    return true;
  } catch (error) {
    if (isMissingFileError(error)) return false;
    throw error;
  }
}
