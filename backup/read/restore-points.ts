/** Reads the restore points in the log archive of one timeline. */
import { isOfTimeline, isWithinBackup, parseLogMark, reachesMark } from '../../core/backup/log-mark.js';
import type { LogMark } from '../../core/backup/log-mark.js';
import { BadManifest } from '../../core/backup/manifest.js';
import type { Manifest } from '../../core/backup/manifest.js';
import { logFolder, parseLogMarkName } from '../../core/backup/names.js';
import type { LogStretch, NamedMark } from '../../core/backup/restorable.js';
import { backupFormatProblem } from '../../core/ring/data-format.js';
import { DamagedBackup } from './downloaded-files.js';
import { inAdvance } from './prefetch.js';
import { readWhole, TargetFailure } from '../targets/target.js';
import type { Target } from '../targets/target.js';

export interface ReadMark extends NamedMark {
  content: LogMark;
}

const readAtOnce = 16;
/** Limits the reads for an archive with very many gaps. Older ranges are ignored. */
const stretchesMax = 1_000;

/** Returns the number and time in a restore point's file name, or null for any other file. */
export function namedMark(name: string): NamedMark | null {
  const parsed = parseLogMarkName(name);
  const wallMs = Date.parse(parsed?.isoTime ?? '');
  return parsed === null || Number.isNaN(wallMs) ? null : { name, number: parsed.number, wallMs };
}

/** Sorts restore points in place, oldest first. */
export function inMarkOrder(marks: NamedMark[]): NamedMark[] {
  return marks.sort((a, b) => a.number - b.number || a.wallMs - b.wallMs);
}

/** Lists the restore points of a timeline directory, oldest first. @throws TargetFailure */
export async function findMarks(target: Target, folder: string): Promise<NamedMark[]> {
  const found: NamedMark[] = [];
  for await (const { name } of target.list(`${logFolder(folder)}/marks/`)) {
    const mark = namedMark(name);
    if (mark !== null) found.push(mark);
  }
  return inMarkOrder(found);
}

/** Reads a restore point and checks that it matches its file name. @throws BadManifest, TargetFailure */
export async function readMark(target: Target, { name }: Pick<NamedMark, 'name'>): Promise<LogMark> {
  const mark = parseLogMark((await readWhole(target, name)).toString());
  const named = namedMark(name);
  if (named?.number === mark.number && named.wallMs === Math.trunc(mark.wallMs)) return mark;
  throw new BadManifest('The mark does not match its file name.');
}

/**
 * Like {@link readMark}, but throws `DamagedBackup` if the restore point is missing or corrupt.
 *
 * @throws DamagedBackup, TargetFailure
 */
export async function requireMark(target: Target, { name }: Pick<NamedMark, 'name'>): Promise<LogMark> {
  try {
    return await readMark(target, { name });
  } catch (error) {
    if (error instanceof BadManifest) throw new DamagedBackup(`${name}: ${error.message}`, { cause: error });
    if (error instanceof TargetFailure && error.kind === 'missing')
      throw new DamagedBackup(`The mark ${name} is missing.`, { cause: error });
    throw error;
  }
}

/**
 * Returns the contiguous log ranges of a timeline directory. See {@link stretchesIn}. @throws TargetFailure
 */
export async function findStretches(target: Target, folder: string): Promise<LogStretch[]> {
  return stretchesIn(target, folder, await findMarks(target, folder));
}

/**
 * Returns the contiguous log ranges, newest first. Each ends at its last readable restore point, so callers
 * that select a recovery point must compare it with `marks`, as `choosePoint` does.
 *
 * @throws TargetFailure
 */
export async function stretchesIn(
  target: Target,
  folder: string,
  marks: readonly NamedMark[],
): Promise<LogStretch[]> {
  const left = [...marks];
  const stretches: LogStretch[] = [];
  while (stretches.length < stretchesMax) {
    const newest = left.at(-1);
    if (newest === undefined) break;
    try {
      const last = await requireMark(target, newest);
      const begins = left.findIndex(({ number }) => number >= last.first);
      stretches.push({ folder, marks: left.splice(begins), last });
    } catch (error) {
      if (!(error instanceof DamagedBackup)) throw error;
      left.pop();
    }
  }
  return stretches;
}

/**
 * Reads consecutive restore points, newest first.
 *
 * @param marks - Oldest first. A number occurs twice if its write was retried.
 * @throws DamagedBackup if a restore point is corrupt or a number is missing; TargetFailure
 */
export async function* marksBackwards(
  marks: readonly NamedMark[],
  read: (mark: NamedMark) => Promise<LogMark>,
): AsyncGenerator<ReadMark, void, undefined> {
  let later: ReadMark | undefined;
  const readOne = async (mark: NamedMark) => ({ ...mark, content: await read(mark) });
  for await (const mark of inAdvance([...marks].reverse(), readAtOnce, readOne)) {
    if (later !== undefined && mark.number < later.number - 1 && later.number > later.content.first)
      throw missingBefore(later);
    later = mark;
    yield mark;
  }
}

function missingBefore({ name }: NamedMark): DamagedBackup {
  return new DamagedBackup(`The mark that precedes ${name} is missing.`);
}

/**
 * Returns the restore points whose files roll a backup forward to `to`, newest first.
 *
 * @param named - All restore points of the timeline, oldest first.
 * @throws DamagedBackup if one of them is missing, corrupt or from another timeline; TargetFailure
 */
export async function marksAfter(
  backup: Manifest,
  to: Pick<NamedMark, 'name'>,
  named: readonly NamedMark[],
  read: (mark: Pick<NamedMark, 'name'>) => Promise<LogMark>,
): Promise<ReadMark[]> {
  const last = await read(to);
  const problem = backupFormatProblem(to.name, last);
  if (problem !== null) throw new DamagedBackup(problem);
  if (!reachesMark(backup, last))
    throw new DamagedBackup(`The log does not lead from backup ${backup.id} to ${to.name}.`);
  const own = named.slice(0, named.findIndex(({ name }) => name === to.name) + 1);
  const marks: ReadMark[] = [];
  for await (const mark of marksBackwards(
    own.filter(({ number }) => number >= last.first),
    read,
  )) {
    if (!isOfTimeline(mark.content, backup))
      throw new DamagedBackup(`The mark ${mark.name} belongs to another cluster or timeline.`);
    marks.push(mark);
    // This restore point is still needed: its files may extend beyond its positions.
    if (isWithinBackup(mark.content, backup)) return marks;
  }
  const oldest = marks.at(-1);
  if (oldest === undefined) throw new DamagedBackup(`The mark ${to.name} is missing.`);
  if (oldest.number > last.first) throw missingBefore(oldest);
  return marks;
}
