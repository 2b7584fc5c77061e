/**
 * Computes the points in time to which a cluster can be restored.
 *
 * Each full backup provides the moment that it captured. Replaying the archived log on top of a backup
 * provides later times, up to the last restore point before a gap in the log archive. Times that are
 * ambiguous or fall into a gap are rejected.
 */
import type { StoredBackup } from './select-recovery-point.js';
import { canRollForwardTo, type RestorePoint } from './restore-point.js';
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
  /**
   * The directory that contains this log archive and the cluster's backups, relative to the root of the
   * backup storage.
   */
  directory: string;
  /** Restore points, oldest first. */
  restorePoints: readonly RestorePointFile[];
  /** Content of the last restore point. */
  last: RestorePoint;
}

/**
 * A period of time to which the cluster can be restored. For a backup without a log archive, it is the single
 * moment that the backup captured.
 */
export interface RecoveryWindow {
  fromMs: number;
  toMs: number;
}

/** A recovery point: a base backup, optionally rolled forward to a restore point. */
export interface RecoveryPointRef {
  backup: StoredBackup;
  /**
   * Restore point up to which the archived log is replayed on top of the backup, or null if none is replayed.
   */
  restorePoint: RestorePointFile | null;
  wallMs: number;
}

const restorePointSeparator = '@';

/**
 * Returns the directory that contains all of a cluster's backups, given the directory of one backup. For
 * example, returns `CLUSTER/TIMELINE` for `CLUSTER/TIMELINE/backups/ID`.
 */
export function parentTimelineDirectory(directory: string): string {
  return directory.split('/').slice(0, -2).join('/');
}

const cutTimeOf = ({ manifest }: StoredBackup): number => manifest.mark?.wallMs ?? 0;

/**
 * Returns the full backups that can serve as the starting point for replaying the given range of the archived
 * log, newest first. A backup qualifies if the archive contains every entry from the backup to the end of the
 * range.
 */
function listBaseBackups(
  { directory, restorePoints, last }: ContiguousLogRange,
  backups: readonly StoredBackup[],
): StoredBackup[] {
  const [oldest] = restorePoints;
  // Retention prunes the start of the log, and keeps weekly and monthly backups that are older than the rest.
  const keptFromMs = oldest !== undefined && oldest.number > last.first ? oldest.wallMs : -Infinity;
  return backups
    .filter((backup) => parentTimelineDirectory(backup.directory) === directory)
    .filter((backup) => cutTimeOf(backup) >= keptFromMs)
    .filter(({ manifest }) => manifest.mark !== null && canRollForwardTo(manifest, last))
    .sort((a, b) => cutTimeOf(b) - cutTimeOf(a));
}

function recoveryWindowOf(
  logRange: ContiguousLogRange,
  backups: readonly StoredBackup[],
): RecoveryWindow | null {
  const oldest = listBaseBackups(logRange, backups).at(-1);
  if (oldest === undefined) return null;
  return { fromMs: cutTimeOf(oldest), toMs: Math.max(cutTimeOf(oldest), logRange.last.wallMs) };
}

/** Returns all recovery windows, sorted by end time. */
export function listRecoveryWindows(
  backups: readonly StoredBackup[],
  logRanges: readonly ContiguousLogRange[],
): RecoveryWindow[] {
  const ranges = logRanges.flatMap((logRange) => recoveryWindowOf(logRange, backups) ?? []);
  const reached = new Set(logRanges.flatMap((logRange) => listBaseBackups(logRange, backups)));
  const others = backups.filter(({ manifest }) => manifest.outcome === 'good' && manifest.mark !== null);
  const standalone = others
    .filter((backup) => !reached.has(backup))
    .map((backup) => ({ fromMs: cutTimeOf(backup), toMs: cutTimeOf(backup) }));
  return [...ranges, ...standalone].sort((a, b) => a.toMs - b.toMs);
}

/**
 * Returns the latest recovery point at or before `atMs`. Returns null if neither the log archive nor a backup
 * covers that time.
 */
export function findRecoveryPointAtTime(
  backups: readonly StoredBackup[],
  logRanges: readonly ContiguousLogRange[],
  atMs: number,
): RecoveryPointRef | null {
  // A backup can lead to several log ranges, for example if the cluster was idle when the log restarted.
  const candidates = logRanges.flatMap((logRange) => {
    const range = recoveryWindowOf(logRange, backups);
    const base = listBaseBackups(logRange, backups).find((backup) => cutTimeOf(backup) <= atMs);
    if (range === null || base === undefined) return [];
    const restorePoint = logRange.restorePoints.findLast(({ wallMs }) => wallMs <= atMs);
    return { point: rollForward(base, restorePoint), isInRange: atMs <= range.toMs };
  });
  const [latest] = candidates.sort((a, b) => b.point.wallMs - a.point.wallMs);
  if (latest !== undefined && candidates.some(({ isInRange }) => isInRange)) return latest.point;
  const exact = backups.find((backup) => backup.manifest.outcome === 'good' && cutTimeOf(backup) === atMs);
  return exact === undefined ? null : rollForward(exact, undefined);
}

/** Returns the latest recovery point at or before `atMs`, or null if there is none. */
export function lastRecoveryPointBefore(
  backups: readonly StoredBackup[],
  logRanges: readonly ContiguousLogRange[],
  atMs: number,
): RecoveryPointRef | null {
  const started = listRecoveryWindows(backups, logRanges).filter(({ fromMs }) => fromMs <= atMs);
  if (started.length === 0) return null;
  const latestMs = Math.max(...started.map(({ toMs }) => Math.min(toMs, atMs)));
  return findRecoveryPointAtTime(backups, logRanges, latestMs);
}

function rollForward(backup: StoredBackup, restorePoint: RestorePointFile | undefined): RecoveryPointRef {
  const wallMs = cutTimeOf(backup);
  if (restorePoint === undefined || restorePoint.wallMs <= wallMs)
    return { backup, restorePoint: null, wallMs };
  return { backup, restorePoint, wallMs: restorePoint.wallMs };
}

/**
 * Formats a recovery point as the backup's directory, followed by `@` and the name of the restore point if
 * there is one.
 */
export function formatRecoveryPoint(point: Pick<RecoveryPointRef, 'backup' | 'restorePoint'>): string {
  const { backup, restorePoint } = point;
  if (restorePoint === null) return backup.directory;
  return `${backup.directory}${restorePointSeparator}${restorePoint.name.split('/').at(-1) ?? ''}`;
}

/**
 * Parses the output of {@link formatRecoveryPoint}. `restorePoint` is the file name of the restore point
 * relative to the backup target, or null if there is none.
 */
export function parseRecoveryPoint(text: string): { directory: string; restorePoint: string | null } {
  const at = text.indexOf(restorePointSeparator);
  if (at < 0) return { directory: text, restorePoint: null };
  const directory = text.slice(0, at);
  const logDirectory = logArchiveDirectory(parentTimelineDirectory(directory));
  return { directory, restorePoint: `${logDirectory}/marks/${text.slice(at + 1)}` };
}
