/** Reads the restore points in the log archive of one timeline. */
import {
  belongsToTimeline,
  isCoveredByBackup,
  parseRestorePoint,
  coversRestorePoint,
  type RestorePoint,
} from '../../core/backup/restore-point.js';
import { InvalidMetadataError, type Manifest } from '../../core/backup/manifest.js';
import { logArchiveDirectory, parseRestorePointFileName } from '../../core/backup/target-layout.js';
import type { ContiguousLogRange, RestorePointFile } from '../../core/backup/recovery-window.js';
import { checkBackupFormat } from '../../core/ring/data-format.js';
import { CorruptBackupError } from './downloaded-files.js';
import { prefetch } from './prefetch.js';
import { readEntireFile, TargetError, type BackupTarget } from '../targets/target.js';

export interface LoadedRestorePoint extends RestorePointFile {
  content: RestorePoint;
}

const readAtOnce = 16;
/** Limits the reads for an archive with very many gaps. Older ranges are ignored. */
const stretchesMax = 1_000;

/** Returns the number and time in a restore point's file name, or null for any other file. */
export function parseRestorePointFile(name: string): RestorePointFile | null {
  const parsed = parseRestorePointFileName(name);
  const wallMs = Date.parse(parsed?.isoTime ?? '');
  return parsed === null || Number.isNaN(wallMs) ? null : { name, number: parsed.number, wallMs };
}

/** Sorts restore points in place, oldest first. */
export function sortRestorePoints(marks: RestorePointFile[]): RestorePointFile[] {
  return marks.sort((a, b) => a.number - b.number || a.wallMs - b.wallMs);
}

/** Lists the restore points of a timeline directory, oldest first. @throws TargetError */
export async function listRestorePoints(target: BackupTarget, folder: string): Promise<RestorePointFile[]> {
  const found: RestorePointFile[] = [];
  for await (const { name } of target.list(`${logArchiveDirectory(folder)}/marks/`)) {
    const mark = parseRestorePointFile(name);
    if (mark !== null) found.push(mark);
  }
  return sortRestorePoints(found);
}

/** Reads a restore point and checks that it matches its file name. @throws InvalidMetadataError, TargetError */
export async function readRestorePoint(
  target: BackupTarget,
  { name }: Pick<RestorePointFile, 'name'>,
): Promise<RestorePoint> {
  const mark = parseRestorePoint((await readEntireFile(target, name)).toString());
  const named = parseRestorePointFile(name);
  if (named?.number === mark.number && named.wallMs === Math.trunc(mark.wallMs)) return mark;
  throw new InvalidMetadataError('The mark does not match its file name.');
}

/**
 * Like {@link readRestorePoint}, but throws `CorruptBackupError` if the restore point is missing or corrupt.
 *
 * @throws CorruptBackupError, TargetError
 */
export async function requireRestorePoint(
  target: BackupTarget,
  { name }: Pick<RestorePointFile, 'name'>,
): Promise<RestorePoint> {
  try {
    return await readRestorePoint(target, { name });
  } catch (error) {
    if (error instanceof InvalidMetadataError)
      throw new CorruptBackupError(`${name}: ${error.message}`, { cause: error });
    if (error instanceof TargetError && error.kind === 'missing')
      throw new CorruptBackupError(`The mark ${name} is missing.`, { cause: error });
    throw error;
  }
}

/**
 * Returns the contiguous log ranges of a timeline directory. See {@link contiguousLogRanges}. @throws TargetError
 */
export async function findLogRanges(target: BackupTarget, folder: string): Promise<ContiguousLogRange[]> {
  return contiguousLogRanges(target, folder, await listRestorePoints(target, folder));
}

/**
 * Returns the contiguous log ranges, newest first. Each ends at its last readable restore point, so callers
 * that select a recovery point must compare it with `marks`, as `selectRecoveryPoint` does.
 *
 * @throws TargetError
 */
export async function contiguousLogRanges(
  target: BackupTarget,
  folder: string,
  marks: readonly RestorePointFile[],
): Promise<ContiguousLogRange[]> {
  const left = [...marks];
  const stretches: ContiguousLogRange[] = [];
  while (stretches.length < stretchesMax) {
    const newest = left.at(-1);
    if (newest === undefined) break;
    try {
      const last = await requireRestorePoint(target, newest);
      const begins = left.findIndex(({ number }) => number >= last.first);
      stretches.push({ directory: folder, restorePoints: left.splice(begins), last });
    } catch (error) {
      if (!(error instanceof CorruptBackupError)) throw error;
      left.pop();
    }
  }
  return stretches;
}

/**
 * Reads consecutive restore points, newest first.
 *
 * @param marks - Oldest first. A number occurs twice if its write was retried.
 * @throws CorruptBackupError if a restore point is corrupt or a number is missing; TargetError
 */
export async function* readRestorePointsBackward(
  marks: readonly RestorePointFile[],
  read: (mark: RestorePointFile) => Promise<RestorePoint>,
): AsyncGenerator<LoadedRestorePoint, void, undefined> {
  let later: LoadedRestorePoint | undefined;
  const readOne = async (mark: RestorePointFile) => ({ ...mark, content: await read(mark) });
  for await (const mark of prefetch([...marks].reverse(), readAtOnce, readOne)) {
    if (later !== undefined && mark.number < later.number - 1 && later.number > later.content.first)
      throw missingBefore(later);
    later = mark;
    yield mark;
  }
}

function missingBefore({ name }: RestorePointFile): CorruptBackupError {
  return new CorruptBackupError(`The mark that precedes ${name} is missing.`);
}

/**
 * Returns the restore points whose files roll a backup forward to `to`, newest first.
 *
 * @param named - All restore points of the timeline, oldest first.
 * @throws CorruptBackupError if one of them is missing, corrupt or from another timeline; TargetError
 */
export async function restorePointsAfterBackup(
  backup: Manifest,
  to: Pick<RestorePointFile, 'name'>,
  named: readonly RestorePointFile[],
  read: (mark: Pick<RestorePointFile, 'name'>) => Promise<RestorePoint>,
): Promise<LoadedRestorePoint[]> {
  const last = await read(to);
  const problem = checkBackupFormat(to.name, last);
  if (problem !== null) throw new CorruptBackupError(problem);
  if (!coversRestorePoint(backup, last))
    throw new CorruptBackupError(`The log does not lead from backup ${backup.id} to ${to.name}.`);
  const own = named.slice(0, named.findIndex(({ name }) => name === to.name) + 1);
  const marks: LoadedRestorePoint[] = [];
  for await (const mark of readRestorePointsBackward(
    own.filter(({ number }) => number >= last.first),
    read,
  )) {
    if (!belongsToTimeline(mark.content, backup))
      throw new CorruptBackupError(`The mark ${mark.name} belongs to another cluster or timeline.`);
    marks.push(mark);
    // This restore point is still needed: its files may extend beyond its positions.
    if (isCoveredByBackup(mark.content, backup)) return marks;
  }
  const oldest = marks.at(-1);
  if (oldest === undefined) throw new CorruptBackupError(`The mark ${to.name} is missing.`);
  if (oldest.number > last.first) throw missingBefore(oldest);
  return marks;
}
