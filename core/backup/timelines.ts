/**
 * Timelines in a backup target.
 *
 * A timeline is one incarnation of a cluster, with its own directory of backups and its own log archive. A
 * cluster starts a new timeline when it is restored, moved or cloned. Timelines that follow each other form
 * one history. Timelines that were written at the same time are a fork, and the user must choose one.
 */
import type { StoredBackup } from './select-recovery-point.js';
import { toSafePathSegment } from './target-layout.js';
import { parentTimelineDirectory, type RestorePointFile } from './recovery-window.js';

/** A backup whose manifest is missing, corrupt or of an unsupported format. */
export interface UnreadableBackup {
  directory: string;
  /** The start time according to the directory name, or null if the directory was renamed. */
  startedAtMs: number | null;
  reason: string;
  /** True if the backup is not corrupt, but predates the oldest supported data format. */
  isObsolete?: boolean;
}

export interface Timeline {
  /** The directory within the target, or '' for the target itself. */
  directory: string;
  /** ID of the timeline, which a user can specify in place of a cluster ID to select it. */
  id: string;
  /**
   * ID of the cluster that wrote the timeline, or '' if neither a manifest nor a directory name identifies
   * it.
   */
  clusterId: string;
  /** The timeline's backups, newest first. */
  backups: StoredBackup[];
  unreadable: UnreadableBackup[];
  /** All restore points that are known to have been written, readable or not, in order. */
  restorePoints: readonly RestorePointFile[];
}

export interface BackupTargetContents {
  /** All readable backups in the backup target, newest first. */
  backups: readonly StoredBackup[];
  unreadable: readonly UnreadableBackup[];
  /** The restore points in the backup target, by timeline directory. */
  restorePoints: ReadonlyMap<string, readonly RestorePointFile[]>;
}

const lastSegment = (directory: string): string => directory.split('/').at(-1) ?? '';
const parentOf = (directory: string): string => directory.split('/').slice(0, -1).join('/');

/** Groups the contents of a target by timeline. */
export function groupByTimeline({ backups, unreadable, restorePoints }: BackupTargetContents): Timeline[] {
  const timelines: Timeline[] = [];
  const add = (directory: string, id: string, clusterId: string): Timeline => {
    const known = timelines.find(
      (one) => one.directory === directory && one.id === id && one.clusterId === clusterId,
    );
    if (known !== undefined) return known;
    const points = restorePoints.get(directory) ?? [];
    const timeline = { directory, id, clusterId, backups: [], unreadable: [], restorePoints: points };
    timelines.push(timeline);
    return timeline;
  };
  for (const backup of backups) {
    const directory = parentTimelineDirectory(backup.directory);
    add(directory, timelineIdOf(backup), backup.manifest.clusterId).backups.push(backup);
  }
  const located = (directory: string): Timeline[] => {
    const known = timelines.filter((one) => one.directory === directory);
    if (known.length > 0) return known;
    const parent = parentOf(directory);
    const sibling = timelines.find(
      (one) => directory !== '' && one.directory !== '' && parentOf(one.directory) === parent,
    );
    return [add(directory, lastSegment(directory), sibling?.clusterId ?? lastSegment(parent))];
  };
  for (const backup of unreadable)
    for (const timeline of located(parentTimelineDirectory(backup.directory)))
      timeline.unreadable.push(backup);
  for (const directory of restorePoints.keys()) located(directory);
  return timelines;
}

/**
 * Returns the ID of a backup's timeline, which is the `TIMELINE` part of the path
 * `CLUSTER/TIMELINE/backups/ID`. If the backup was copied to a path of another form, returns the incarnation
 * ID from its manifest (`life`) instead. The original timeline ID starts with that value.
 */
function timelineIdOf({ directory, manifest }: StoredBackup): string {
  const timeline = parentTimelineDirectory(directory);
  const isInTimeline = timeline !== '' && lastSegment(parentOf(directory)) === 'backups';
  return isInTimeline ? lastSegment(timeline) : toSafePathSegment(manifest.life);
}

/** Returns whether `selector`, a cluster ID or a timeline ID, may refer to the timeline. '' matches all. */
export function matchesTimelineSelector({ id, clusterId, backups }: Timeline, selector: string): boolean {
  if (selector === '' || selector === id || selector === clusterId) return true;
  // Without a manifest, at most the directory name of the cluster is known.
  return backups.length === 0 && (clusterId === '' || clusterId === toSafePathSegment(selector));
}

/**
 * Returns the period in which a timeline's backups and restore points were written. Unreadable files count
 * too, by the times in their names, so that corruption cannot hide an overlap between timelines.
 */
export function timelineTimeRange(timeline: Timeline): { fromMs: number; toMs: number } {
  const { backups, unreadable, restorePoints } = timeline;
  const times = [
    ...backups.flatMap(({ manifest }) => [
      manifest.startedAtMs,
      manifest.mark?.wallMs ?? manifest.startedAtMs,
    ]),
    ...unreadable.flatMap(({ startedAtMs }) => startedAtMs ?? []),
    ...restorePoints.map(({ wallMs }) => wallMs),
  ];
  return {
    fromMs: times.reduce((a, b) => Math.min(a, b), Infinity),
    toMs: times.reduce((a, b) => Math.max(a, b), -Infinity),
  };
}

/**
 * Returns the timelines (backup histories of one cluster) that overlap in time, so that a restore to `atMs`
 * would be ambiguous. This happens when a clone runs alongside the original cluster. Returns an empty list if
 * there is no ambiguity.
 *
 * @param timelines - The timelines of one cluster.
 */
export function findConflictingTimelines(timelines: readonly Timeline[], atMs: number): Timeline[] {
  const started = timelines
    .map((timeline) => ({ timeline, ...timelineTimeRange(timeline) }))
    .filter(({ fromMs }) => fromMs <= atMs && fromMs < Infinity);
  const [newest] = started.sort((a, b) => b.toMs - a.toMs);
  if (newest === undefined) return [];
  const conflicting = started.filter(
    ({ timeline, toMs }) => toMs > newest.fromMs && !isCopy(timeline, newest.timeline),
  );
  return conflicting.length === 0 ? [] : [newest, ...conflicting].map(({ timeline }) => timeline);
}

/**
 * Returns whether two timelines are copies of each other, as after a backup was copied to another directory
 * of the backup target.
 */
function isCopy({ id: a }: Timeline, { id: b }: Timeline): boolean {
  return a === b || a.startsWith(`${b}-`) || b.startsWith(`${a}-`);
}
