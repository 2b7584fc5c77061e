/**
 * Timelines in a backup target.
 *
 * A timeline is one incarnation of a cluster, with its own directory of backups and its own log archive. A
 * cluster starts a new timeline when it is restored, moved or cloned. Timelines that follow each other form
 * one history. Timelines that were written at the same time are a fork, and the user must choose one.
 */
import type { StoredBackup } from './choose-backup.js';
import { toSafePathSegment } from './target-layout.js';
import { parentTimelineDirectory, type RestorePointFile } from './recovery-window.js';

/** A backup whose manifest is missing, corrupt or of an unsupported format. */
export interface UnreadableBackup {
  folder: string;
  /** The start time according to the directory name, or null if the directory was renamed. */
  begunAtMs: number | null;
  reason: string;
}

export interface Timeline {
  /** The directory within the target, or '' for the target itself. */
  folder: string;
  /** Selects this timeline when it is given instead of a cluster ID. */
  id: string;
  /** Empty if neither a manifest nor a directory name identifies the cluster. */
  clusterId: string;
  /** Newest first. */
  backups: StoredBackup[];
  unreadable: UnreadableBackup[];
  /** All restore points that are known to have been written, readable or not, in order. */
  marks: readonly RestorePointFile[];
}

export interface TargetContents {
  /** Newest first. */
  backups: readonly StoredBackup[];
  unreadable: readonly UnreadableBackup[];
  /** By timeline directory. */
  marks: ReadonlyMap<string, readonly RestorePointFile[]>;
}

const lastSegment = (folder: string): string => folder.split('/').at(-1) ?? '';
const parentOf = (folder: string): string => folder.split('/').slice(0, -1).join('/');

/** Groups the contents of a target by timeline. */
export function groupByTimeline({ backups, unreadable, marks }: TargetContents): Timeline[] {
  const timelines: Timeline[] = [];
  const add = (folder: string, id: string, clusterId: string): Timeline => {
    const known = timelines.find(
      (one) => one.folder === folder && one.id === id && one.clusterId === clusterId,
    );
    if (known !== undefined) return known;
    const timeline = { folder, id, clusterId, backups: [], unreadable: [], marks: marks.get(folder) ?? [] };
    timelines.push(timeline);
    return timeline;
  };
  for (const backup of backups)
    add(parentTimelineDirectory(backup.folder), timelineIdOf(backup), backup.manifest.clusterId).backups.push(
      backup,
    );
  const located = (folder: string): Timeline[] => {
    const known = timelines.filter((one) => one.folder === folder);
    if (known.length > 0) return known;
    const parent = parentOf(folder);
    const sibling = timelines.find(
      (one) => folder !== '' && one.folder !== '' && parentOf(one.folder) === parent,
    );
    return [add(folder, lastSegment(folder), sibling?.clusterId ?? lastSegment(parent))];
  };
  for (const backup of unreadable)
    for (const timeline of located(parentTimelineDirectory(backup.folder))) timeline.unreadable.push(backup);
  for (const folder of marks.keys()) located(folder);
  return timelines;
}

/**
 * Returns the name of the timeline directory or, for a backup that was copied out of it, the name's prefix.
 */
function timelineIdOf({ folder, manifest }: StoredBackup): string {
  const isInTimeline = parentTimelineDirectory(folder) !== '' && lastSegment(parentOf(folder)) === 'backups';
  return isInTimeline ? lastSegment(parentTimelineDirectory(folder)) : toSafePathSegment(manifest.life);
}

/** Returns whether `selector`, a cluster ID or a timeline ID, may refer to the timeline. '' matches all. */
export function matchesTimelineSelector({ id, clusterId, backups }: Timeline, selector: string): boolean {
  if (selector === '' || selector === id || selector === clusterId) return true;
  // Without a manifest, at most the directory name of the cluster is known.
  return backups.length === 0 && (clusterId === '' || clusterId === toSafePathSegment(selector));
}

/**
 * Returns the period in which the timeline was written. File names count, so corruption does not hide a
 * fork.
 */
export function timelineTimeRange({ backups, unreadable, marks }: Timeline): {
  fromMs: number;
  toMs: number;
} {
  const times = [
    ...backups.flatMap(({ manifest }) => [manifest.begunAtMs, manifest.mark?.wallMs ?? manifest.begunAtMs]),
    ...unreadable.flatMap(({ begunAtMs }) => begunAtMs ?? []),
    ...marks.map(({ wallMs }) => wallMs),
  ];
  return {
    fromMs: times.reduce((a, b) => Math.min(a, b), Infinity),
    toMs: times.reduce((a, b) => Math.max(a, b), -Infinity),
  };
}

/**
 * Returns the timelines that compete for the state at `atMs`, or an empty list if there is no fork.
 *
 * @param timelines - The timelines of one cluster.
 */
export function findConflictingTimelines(timelines: readonly Timeline[], atMs: number): Timeline[] {
  const begun = timelines
    .map((timeline) => ({ timeline, ...timelineTimeRange(timeline) }))
    .filter(({ fromMs }) => fromMs <= atMs && fromMs < Infinity);
  const [newest] = begun.sort((a, b) => b.toMs - a.toMs);
  if (newest === undefined) return [];
  const rivals = begun.filter(
    ({ timeline, toMs }) => toMs > newest.fromMs && !isCopy(timeline, newest.timeline),
  );
  return rivals.length === 0 ? [] : [newest, ...rivals].map(({ timeline }) => timeline);
}

/**
 * Returns whether both contain files of the same timeline, as after a backup was copied within the target.
 */
function isCopy({ id: a }: Timeline, { id: b }: Timeline): boolean {
  return a === b || a.startsWith(`${b}-`) || b.startsWith(`${a}-`);
}
