/** Reads the restore points in the log archive of one timeline. */
import { crc32 } from 'node:zlib';
import {
  belongsToTimeline,
  isCoveredByBackup,
  parseRestorePoint,
  canRollForwardTo,
  type RestorePoint,
} from '../../core/backup/restore-point.js';
import type { Manifest } from '../../core/backup/manifest.js';
import { InvalidMetadataError } from '../../core/backup/metadata-encoding.js';
import { logArchiveDirectory, parseRestorePointFileName } from '../../core/backup/target-layout.js';
import type { ContiguousLogRange, RestorePointFile } from '../../core/backup/recovery-window.js';
import { checkBackupFormat } from '../../core/ring/data-format.js';
import { CorruptBackupError } from './backup-file-downloader.js';
import { prefetch } from './prefetch.js';
import { isMissingFileError, readEntireFile, type BackupTarget } from '../targets/target.js';

export interface LoadedRestorePoint extends RestorePointFile {
  content: RestorePoint;
}

type NamedFile = Pick<RestorePointFile, 'name'>;

const readConcurrency = 16;
/**
 * Maximum number of gap-free log ranges to look up, newest first. It limits the number of reads when a log
 * archive has very many gaps.
 */
const maxLogRanges = 1_000;

/** Returns the number and time in a restore point's file name, or null for any other file. */
export function parseRestorePointFile(name: string): RestorePointFile | null {
  const parsed = parseRestorePointFileName(name);
  const wallMs = Date.parse(parsed?.isoTime ?? '');
  return parsed === null || Number.isNaN(wallMs) ? null : { name, number: parsed.number, wallMs };
}

/** Sorts restore points in place, oldest first. */
export function sortRestorePoints(restorePoints: RestorePointFile[]): RestorePointFile[] {
  return restorePoints.sort((a, b) => a.number - b.number || a.wallMs - b.wallMs);
}

/** Lists the restore points of a timeline directory, oldest first. @throws TargetError */
export async function listRestorePoints(
  target: BackupTarget,
  directory: string,
): Promise<RestorePointFile[]> {
  const found: RestorePointFile[] = [];
  for await (const { name } of target.list(`${logArchiveDirectory(directory)}/marks/`)) {
    const restorePoint = parseRestorePointFile(name);
    if (restorePoint !== null) found.push(restorePoint);
  }
  return sortRestorePoints(found);
}

/** Reads a restore point and checks that it matches its file name. @throws InvalidMetadataError, TargetError */
export async function readRestorePoint(target: BackupTarget, { name }: NamedFile): Promise<RestorePoint> {
  const restorePoint = parseRestorePoint((await readEntireFile(target, name)).toString(), crc32);
  const named = parseRestorePointFile(name);
  if (named?.number === restorePoint.number && named.wallMs === Math.trunc(restorePoint.wallMs))
    return restorePoint;
  throw new InvalidMetadataError('The restore point does not match its file name.');
}

/**
 * Like {@link readRestorePoint}, but throws `CorruptBackupError` if the restore point is missing or corrupt.
 *
 * @throws CorruptBackupError, TargetError
 */
export async function requireRestorePoint(target: BackupTarget, { name }: NamedFile): Promise<RestorePoint> {
  try {
    return await readRestorePoint(target, { name });
  } catch (error) {
    if (error instanceof InvalidMetadataError)
      throw new CorruptBackupError(`${name}: ${error.message}`, { cause: error });
    if (isMissingFileError(error))
      throw new CorruptBackupError(`The restore point ${name} is missing.`, { cause: error });
    throw error;
  }
}

/**
 * Groups the restore points of a log archive into contiguous ranges, newest first. No log entries are missing
 * within a range.
 *
 * If the newest restore points of a range are corrupt, they are left out without an error. A caller that
 * needs to report this corruption must check for omitted restore points.
 *
 * @throws TargetError
 */
export async function readLogRanges(
  target: BackupTarget,
  directory: string,
  restorePoints: readonly RestorePointFile[],
): Promise<ContiguousLogRange[]> {
  const remaining = [...restorePoints];
  const ranges: ContiguousLogRange[] = [];
  while (ranges.length < maxLogRanges) {
    const newest = remaining.at(-1);
    if (newest === undefined) break;
    try {
      const last = await requireRestorePoint(target, newest);
      const startIndex = remaining.findIndex(({ number }) => number >= last.first);
      ranges.push({ directory, restorePoints: remaining.splice(startIndex), last });
    } catch (error) {
      if (!(error instanceof CorruptBackupError)) throw error;
      remaining.pop();
    }
  }
  return ranges;
}

/**
 * Reads consecutive restore points, newest first.
 *
 * @param restorePoints - The files to read, oldest first. Two files have the same sequence number if a write
 *   was retried.
 * @throws CorruptBackupError if a restore point is corrupt or a sequence number is missing; TargetError
 */
export async function* readRestorePointsBackward(
  restorePoints: readonly RestorePointFile[],
  read: (restorePoint: RestorePointFile) => Promise<RestorePoint>,
): AsyncGenerator<LoadedRestorePoint, void, undefined> {
  let later: LoadedRestorePoint | undefined;
  const readOne = async (file: RestorePointFile) => ({ ...file, content: await read(file) });
  for await (const restorePoint of prefetch([...restorePoints].reverse(), readConcurrency, readOne)) {
    if (later !== undefined && restorePoint.number < later.number - 1 && later.number > later.content.first)
      throw missingPredecessorError(later);
    later = restorePoint;
    yield restorePoint;
  }
}

function missingPredecessorError({ name }: RestorePointFile): CorruptBackupError {
  return new CorruptBackupError(`The restore point that precedes ${name} is missing.`);
}

/**
 * Loads the chain of restore points from `backup` up to the restore point `to`, newest first. Each restore
 * point lists archived log files that a point-in-time restore must replay.
 *
 * @param timelinePoints - All restore points in the log archive that belongs to the backup, oldest first.
 * @throws CorruptBackupError if a required restore point is missing, corrupt or from another cluster history.
 * @throws TargetError if the backup target cannot be read.
 */
export async function restorePointsAfterBackup(
  backup: Manifest,
  to: NamedFile,
  timelinePoints: readonly RestorePointFile[],
  read: (restorePoint: NamedFile) => Promise<RestorePoint>,
): Promise<LoadedRestorePoint[]> {
  const last = await read(to);
  const problem = checkBackupFormat(to.name, last);
  if (problem !== null) throw new CorruptBackupError(problem);
  if (!canRollForwardTo(backup, last))
    throw new CorruptBackupError(`The log archive is not contiguous from backup ${backup.id} to ${to.name}.`);
  const upToTarget = timelinePoints.slice(0, timelinePoints.findIndex(({ name }) => name === to.name) + 1);
  const inRange = upToTarget.filter(({ number }) => number >= last.first);
  const restorePoints: LoadedRestorePoint[] = [];
  for await (const restorePoint of readRestorePointsBackward(inRange, read)) {
    const { name, content } = restorePoint;
    if (!belongsToTimeline(content, backup))
      throw new CorruptBackupError(`The restore point ${name} belongs to another cluster or timeline.`);
    restorePoints.push(restorePoint);
    // This restore point is included although the backup covers it, because its log files may also contain
    // later entries.
    if (isCoveredByBackup(content, backup)) return restorePoints;
  }
  const oldest = restorePoints.at(-1);
  if (oldest === undefined) throw new CorruptBackupError(`The restore point ${to.name} is missing.`);
  if (oldest.number > last.first) throw missingPredecessorError(oldest);
  return restorePoints;
}
