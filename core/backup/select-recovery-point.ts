/**
 * Selects the backup, and the point in the archived log, from which to restore, verify or read old versions
 * of a key.
 *
 * Selection fails if the backup storage contains several matching clusters or clones, and the request does
 * not choose one. It also fails if a better match is known to have been written but is missing or unreadable.
 * It never silently falls back to older data.
 */
import { obsoleteFormatMessage, checkBackupFormat } from '../ring/data-format.js';
import type { Manifest } from './manifest.js';
import {
  findRecoveryPointAtTime,
  lastRecoveryPointBefore,
  listRecoveryWindows,
  type RecoveryPointRef,
  type ContiguousLogRange,
  type RecoveryWindow,
} from './recovery-window.js';
import {
  findConflictingTimelines,
  matchesTimelineSelector,
  timelineTimeRange,
  type Timeline,
} from './timelines.js';
import type { RestoreSpec } from './restore-spec.js';

export interface StoredBackup {
  /** The directory within the target, or '.' for the target itself. */
  directory: string;
  manifest: Manifest;
}

/** The criteria by which a recovery point is selected. */
export interface RecoveryTarget extends Pick<RestoreSpec, 'store' | 'backup' | 'at'> {
  /**
   * ID of the cluster whose backups are preferred if the request does not name a source cluster. Ignored if
   * that cluster has no backups.
   */
  defaultStore?: string;
  /**
   * True if only the keys under a prefix are restored, into a running cluster. This has two effects:
   *
   * - If `at` is not set, the latest backup is used without replaying the archived log. Replaying would
   *   repeat the change that the user wants to undo.
   * - If `at` is set but that exact time cannot be restored, an earlier point may be used.
   */
  isPrefixRestore?: boolean;
}

/**
 * The timelines in which to search for the backup to restore. A timeline is a directory with the backups and
 * archived log of one cluster. A cluster starts a new timeline when it is restored, moved or cloned.
 */
export interface CandidateTimelines {
  timelines: Timeline[];
  /** The backup that the request names, if any. */
  named?: StoredBackup;
}

/** Explains why no recovery point can be selected. */
export interface RecoverySelectionError {
  /**
   * The category of the error. `empty` means that no matching backup exists, `request` that the user must
   * change the request, and `damage` that backup data is corrupt or missing.
   */
  kind: 'empty' | 'request' | 'damage';
  refused: string;
}

/** Formats milliseconds since 1970 for messages. */
export type TimeFormat = (wallMs: number) => string;

const rangesShownMax = 10;

/**
 * Selects the timelines that match a restore request. A timeline is a directory with the backups and archived
 * log of one cluster.
 *
 * Returns an error if no backup matches. Also returns an error if the request is ambiguous, because it
 * matches several clusters, or several clones that ran at the same time.
 */
export function selectCandidateTimelines(
  all: readonly Timeline[],
  target: RecoveryTarget,
  time: TimeFormat,
): CandidateTimelines | RecoverySelectionError {
  const { store, backup, at = Infinity, defaultStore } = target;
  const selected = all.filter((timeline) => matchesTimelineSelector(timeline, store));
  const matching = backup === '' ? selected : selected.filter((timeline) => hasBackup(timeline, backup));
  if (matching.length === 0) return { kind: 'empty', refused: describeNoBackup(all, target) };
  const own = matching.filter(({ clusterId }) => clusterId === defaultStore);
  const useDefault =
    store === '' && own.some(({ backups, unreadable }) => backups.length + unreadable.length > 0);
  const timelines = useDefault
    ? matching.filter((timeline) => matchesTimelineSelector(timeline, defaultStore ?? ''))
    : matching;
  if (isOnlyObsolete(timelines)) return requestError(obsoleteFormatMessage('The backup'));
  if (backup !== '') return selectScopeByName(timelines, backup);
  const clusters = listClusterIds(timelines);
  if (clusters.length > 1) {
    const list = clusters.map((id) => {
      const periods = timelines.filter(({ clusterId }) => clusterId === id).map(timelineTimeRange);
      const lastMs = Math.max(0, ...periods.map(({ toMs }) => toMs));
      return `${id} (last written ${time(lastMs)})`;
    });
    const problem = `The target has backups of ${clusters.length} clusters.`;
    return requestError(`${problem} Select one with --source-cluster: ${list.join(', ')}.`);
  }
  const fork = findConflictingTimelines(timelines, at).map((timeline) => {
    const { fromMs, toMs } = timelineTimeRange(timeline);
    return `${timeline.id} (${time(fromMs)} to ${time(toMs)})`;
  });
  if (fork.length === 0) return { timelines };
  const problem = `${fork.length} copies of cluster ${clusters.join()} were backed up at the same time.`;
  return requestError(`${problem} Select a timeline with --source-cluster: ${fork.join(', ')}.`);
}

/** Returns whether the timelines have backups in an unsupported old format, and no readable ones. */
function isOnlyObsolete(timelines: readonly Timeline[]): boolean {
  const hasObsolete = timelines.some(({ unreadable }) =>
    unreadable.some(({ isObsolete }) => isObsolete === true),
  );
  return hasObsolete && timelines.every(({ backups }) => backups.length === 0);
}

/** Returns the IDs of the clusters that these timelines belong to, sorted. */
export function listClusterIds(timelines: readonly Timeline[]): string[] {
  return [...new Set(timelines.map(({ clusterId }) => clusterId))].filter((id) => id !== '').sort();
}

function describeNoBackup(all: readonly Timeline[], { store, backup }: RecoveryTarget): string {
  const which = `${backup === '' ? '' : ` ${backup}`}${store === '' ? '' : ` of ${store}`}`;
  const [newest] = listReadableBackups(all.filter((timeline) => matchesTimelineSelector(timeline, store)));
  if (newest !== undefined)
    return `There is no finished backup${which}; the newest is ${newest.manifest.id}.`;
  const others = all.length === 0 ? '' : ` The target has backups of ${listClusterIds(all).join(', ')}.`;
  return `There is no finished backup${which}.${others}`;
}

function hasBackup({ backups, unreadable }: Timeline, name: string): boolean {
  return (
    backups.some((backup) => matchesBackupName(backup, name)) ||
    unreadable.some(({ directory }) => directory === name || directory.endsWith(`/${name}`))
  );
}

/** Returns whether `name` is the ID or the directory of the backup. */
export function matchesBackupName({ directory, manifest }: StoredBackup, name: string): boolean {
  return manifest.id === name || directory === name;
}

/**
 * Selects the timelines for a request that names a backup. The name can be ambiguous, because backup IDs are
 * timestamps, which clusters with the same schedule share.
 */
function selectScopeByName(timelines: Timeline[], name: string): CandidateTimelines | RecoverySelectionError {
  const isNamed = (backup: StoredBackup) => matchesBackupName(backup, name);
  const [named, ...others] = listReadableBackups(timelines).filter(isNamed);
  if (others.length === 0 && timelines.length === 1)
    return named === undefined ? { timelines } : { timelines, named };
  const directories = timelines
    .flatMap(({ backups, unreadable }) => [
      ...backups.filter(isNamed),
      ...unreadable.filter(({ directory }) => directory.endsWith(name)),
    ])
    .map(({ directory }) => directory);
  const problem = `Several backups are named ${name}.`;
  return requestError(`${problem} Select one with --backup: ${directories.join(', ')}.`);
}

/** Returns the readable backups of these timelines, newest first. */
export function listReadableBackups(timelines: readonly Timeline[]): StoredBackup[] {
  return timelines
    .flatMap(({ backups }) => backups)
    .sort((a, b) => b.manifest.startedAtMs - a.manifest.startedAtMs);
}

/**
 * Returns the recovery point that results from restoring a full backup without replaying any archived log.
 */
export function recoveryPointOfBackup(backup: StoredBackup): RecoveryPointRef {
  const { mark, endedAtMs } = backup.manifest;
  return { backup, restorePoint: null, wallMs: mark?.wallMs ?? endedAtMs };
}

/** Returns whether {@link selectRecoveryPoint} consults the log archive for this request. */
export function needsLogArchive({ backup, at, isPrefixRestore = false }: RecoveryTarget): boolean {
  return at !== undefined || (backup === '' && !isPrefixRestore);
}

/**
 * Selects a recovery point by its metadata. It does not check that the data files are intact.
 *
 * @param logRanges - The contiguous log ranges of the timelines in `scope`.
 */
export function selectRecoveryPoint(
  scope: CandidateTimelines,
  logRanges: readonly ContiguousLogRange[],
  target: RecoveryTarget,
  time: TimeFormat,
): RecoveryPointRef | RecoverySelectionError {
  const { at = Infinity, isPrefixRestore = false } = target;
  const { timelines, named } = scope;
  if (target.backup !== '' && named === undefined) {
    const unreadable = timelines.flatMap((timeline) => timeline.unreadable);
    const found = unreadable.find(({ directory }) => directory.endsWith(target.backup));
    return corruptionError(found?.reason ?? '');
  }
  if (named !== undefined && at === Infinity) return checkSupported(recoveryPointOfBackup(named));
  const backups = named === undefined ? listReadableBackups(timelines) : [named];
  const before = lastRecoveryPointBefore(backups, logRanges, at);
  const skipped =
    (named === undefined ? findSkippedBackup(timelines, before, at) : null) ??
    (needsLogArchive(target) ? findSkippedRestorePoint(timelines, logRanges, before, at) : null);
  const isExact = at < Infinity && !isPrefixRestore;
  const point = isExact ? findRecoveryPointAtTime(backups, logRanges, at) : before;
  if (point !== null) return skipped === null ? checkSupported(point) : corruptionError(skipped);
  if (at === Infinity) return skipped === null ? noCompleteBackupError(backups) : corruptionError(skipped);
  const problem = isExact
    ? `${time(at)} cannot be restored.`
    : `Nothing to restore: no backup is as old as ${time(at)}.`;
  const ranges = `Recovery points (not verified): ${formatRecoveryWindows(listRecoveryWindows(backups, logRanges), time)}`;
  if (before === null || skipped === null) return requestError(`${problem} ${ranges}`);
  return corruptionError(`${problem} ${skipped}`);
}

const requestError = (refused: string): RecoverySelectionError => ({ kind: 'request', refused });
const corruptionError = (refused: string): RecoverySelectionError => ({ kind: 'damage', refused });

function noCompleteBackupError([newest]: readonly StoredBackup[]): RecoverySelectionError {
  const hint = newest === undefined ? '' : ` Select the partial one with --backup ${newest.manifest.id}.`;
  return requestError(`There is no complete backup.${hint}`);
}

function checkSupported(point: RecoveryPointRef): RecoveryPointRef | RecoverySelectionError {
  const { manifest } = point.backup;
  const refused = checkBackupFormat(`Backup ${manifest.id}`, manifest);
  return refused === null ? point : requestError(refused);
}

/**
 * Checks whether an unreadable backup may be closer to the requested restore time `atMs` than the backup
 * selected in `point`. If so, returns the reason why that backup is unreadable. Otherwise returns null.
 */
function findSkippedBackup(
  timelines: readonly Timeline[],
  point: RecoveryPointRef | null,
  atMs: number,
): string | null {
  if (point?.wallMs === atMs) return null;
  // Directory names have a resolution of one second.
  const afterMs = (point?.backup.manifest.startedAtMs ?? -Infinity) - 1_000;
  const skipped = timelines
    .flatMap(({ unreadable }) => unreadable)
    .find(({ startedAtMs }) => startedAtMs === null || (startedAtMs > afterMs && startedAtMs <= atMs));
  return skipped?.reason ?? null;
}

/**
 * Returns an error message if a restore point that is closer to `atMs` than the selected `point` is missing
 * or unusable. Returns null otherwise.
 */
function findSkippedRestorePoint(
  timelines: readonly Timeline[],
  logRanges: readonly ContiguousLogRange[],
  point: RecoveryPointRef | null,
  atMs: number,
): string | null {
  const reachedMs = point?.wallMs ?? -Infinity;
  if (reachedMs === atMs) return null;
  for (const { restorePoints } of timelines) {
    const index = restorePoints.findLastIndex(({ wallMs }) => wallMs <= atMs);
    const [last, next] = [restorePoints[index], restorePoints[index + 1]];
    if (last === undefined) continue;
    if (last.wallMs > reachedMs) {
      const isInRange = logRanges.some((range) => range.restorePoints.some(({ name }) => name === last.name));
      return isInRange
        ? `Restore point ${last.name} has no base backup: the backup is incomplete or missing.`
        : `Restore point ${last.name} is missing or corrupt.`;
    }
    if (next !== undefined && next.number > last.number + 1)
      return `The restore point after ${last.name} is missing.`;
  }
  return null;
}

/**
 * Formats the most recent time ranges to which the cluster can be restored, for use in a message. The text
 * ends with a full stop.
 */
export function formatRecoveryWindows(ranges: readonly RecoveryWindow[], time: TimeFormat): string {
  if (ranges.length === 0) return 'none.';
  const newest = ranges
    .slice(-rangesShownMax)
    .map(({ fromMs, toMs }) => (fromMs === toMs ? time(toMs) : `from ${time(fromMs)} to ${time(toMs)}`));
  return `${newest.join('; ')}.`;
}
