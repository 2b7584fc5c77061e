/**
 * Computes the points in time to which a cluster can be restored: the cut of each backup, and any time
 * between a backup and the latest restore point that the log archive reaches from it. Times that are
 * ambiguous or fall into a gap are rejected.
 */
import type { StoredBackup } from './choose-backup.js';
import { coversRestorePoint, type RestorePoint } from './restore-point.js';
import { logArchiveDirectory } from './target-layout.js';

/** A restore point, as described by its file name. */
export interface RestorePointFile {
  /** File name, relative to the target. */
  name: string;
  number: number;
  wallMs: number;
}

/** A contiguous log range: restore points with no entries missing between them. */
export interface ContiguousLogRange {
  /** The timeline directory. */
  folder: string;
  /** Restore points, oldest first. */
  marks: readonly RestorePointFile[];
  /** Content of the last restore point. */
  last: RestorePoint;
}

/** A recovery window. For a backup without a log archive, both bounds are the time of its cut. */
export interface RecoveryWindow {
  fromMs: number;
  toMs: number;
}

/** A recovery point: a base backup, optionally rolled forward to a restore point. */
export interface RecoveryPointRef {
  backup: StoredBackup;
  /** Restore point up to which the log is replayed, or null if the backup alone is sufficient. */
  mark: RestorePointFile | null;
  wallMs: number;
}

const upToMark = '@';

/** Returns the timeline directory that contains the backup directory `folder`, relative to the target. */
export function parentTimelineDirectory(folder: string): string {
  return folder.split('/').slice(0, -2).join('/');
}

const instantOf = ({ manifest }: StoredBackup): number => manifest.mark?.wallMs ?? 0;

/** Returns the backups that can be rolled forward to the last restore point of the range, newest first. */
function basesOf(
  { folder, marks, last }: ContiguousLogRange,
  backups: readonly StoredBackup[],
): StoredBackup[] {
  const [oldest] = marks;
  // Retention prunes the start of the log, and keeps weekly and monthly backups that are older than the rest.
  const keptFromMs = oldest !== undefined && oldest.number > last.first ? oldest.wallMs : -Infinity;
  const own = backups.filter(
    (backup) => parentTimelineDirectory(backup.folder) === folder && instantOf(backup) >= keptFromMs,
  );
  return own
    .filter(({ manifest }) => manifest.mark !== null && coversRestorePoint(manifest, last))
    .sort((a, b) => instantOf(b) - instantOf(a));
}

function rangeOf(stretch: ContiguousLogRange, backups: readonly StoredBackup[]): RecoveryWindow | null {
  const oldest = basesOf(stretch, backups).at(-1);
  if (oldest === undefined) return null;
  return { fromMs: instantOf(oldest), toMs: Math.max(instantOf(oldest), stretch.last.wallMs) };
}

/** Returns all recovery windows, sorted by end time. */
export function listRecoveryWindows(
  backups: readonly StoredBackup[],
  stretches: readonly ContiguousLogRange[],
): RecoveryWindow[] {
  const ranges = stretches.flatMap((stretch) => rangeOf(stretch, backups) ?? []);
  const reached = new Set(stretches.flatMap((stretch) => basesOf(stretch, backups)));
  const others = backups.filter(({ manifest }) => manifest.outcome === 'good' && manifest.mark !== null);
  const alone = others
    .filter((backup) => !reached.has(backup))
    .map((backup) => ({ fromMs: instantOf(backup), toMs: instantOf(backup) }));
  return [...ranges, ...alone].sort((a, b) => a.toMs - b.toMs);
}

/** Returns the last recovery point up to `atMs`, or null if that time is outside all recovery ranges. */
export function recoveryPointAt(
  backups: readonly StoredBackup[],
  stretches: readonly ContiguousLogRange[],
  atMs: number,
): RecoveryPointRef | null {
  // A backup can lead to several log ranges, for example if the cluster was idle when the log restarted.
  const candidates = stretches.flatMap((stretch) => {
    const range = rangeOf(stretch, backups);
    const base = basesOf(stretch, backups).find((backup) => instantOf(backup) <= atMs);
    if (range === null || base === undefined) return [];
    const mark = stretch.marks.findLast(({ wallMs }) => wallMs <= atMs);
    return { instant: broughtTo(base, mark), isInRange: atMs <= range.toMs };
  });
  const [latest] = candidates.sort((a, b) => b.instant.wallMs - a.instant.wallMs);
  if (latest !== undefined && candidates.some(({ isInRange }) => isInRange)) return latest.instant;
  const exact = backups.find((backup) => backup.manifest.outcome === 'good' && instantOf(backup) === atMs);
  return exact === undefined ? null : broughtTo(exact, undefined);
}

/** Returns the latest recovery point at or before `atMs`, or null if there is none. */
export function lastRecoveryPointBefore(
  backups: readonly StoredBackup[],
  stretches: readonly ContiguousLogRange[],
  atMs: number,
): RecoveryPointRef | null {
  const begun = listRecoveryWindows(backups, stretches).filter(({ fromMs }) => fromMs <= atMs);
  if (begun.length === 0) return null;
  return recoveryPointAt(backups, stretches, Math.max(...begun.map(({ toMs }) => Math.min(toMs, atMs))));
}

function broughtTo(backup: StoredBackup, mark: RestorePointFile | undefined): RecoveryPointRef {
  const wallMs = instantOf(backup);
  if (mark === undefined || mark.wallMs <= wallMs) return { backup, mark: null, wallMs };
  return { backup, mark, wallMs: mark.wallMs };
}

/**
 * Formats a recovery point as the backup's directory, followed by `@` and the name of the restore point if
 * there is one.
 */
export function formatRecoveryPoint({ backup, mark }: Pick<RecoveryPointRef, 'backup' | 'mark'>): string {
  if (mark === null) return backup.folder;
  return `${backup.folder}${upToMark}${mark.name.split('/').at(-1) ?? ''}`;
}

/** Parses the output of {@link formatRecoveryPoint}. `mark` is relative to the target, or null if absent. */
export function parseRecoveryPoint(text: string): { folder: string; mark: string | null } {
  const at = text.indexOf(upToMark);
  if (at < 0) return { folder: text, mark: null };
  const folder = text.slice(0, at);
  return {
    folder,
    mark: `${logArchiveDirectory(parentTimelineDirectory(folder))}/marks/${text.slice(at + 1)}`,
  };
}
