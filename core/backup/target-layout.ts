/**
 * File and directory layout of a backup target. Each cluster incarnation has its own timeline directory, so a
 * cloned or restored cluster never writes among the backups of its origin.
 *
 *   CLUSTER/TIMELINE/backups/2026-12-18T03-17-02Z/   p017-1-3fa9c1.sqlite.gz …   manifest.json, written last
 *   CLUSTER/TIMELINE/log/2026-12-18/                 14-03-07-worker-2-3fa9c1-1.sqlite.gz …
 *   CLUSTER/TIMELINE/log/marks/                      0000000042-2026-12-18T14-03-07.812Z-3fa9c1.json
 *   CLUSTER/TIMELINE/                                latest-backup.json   latest-mark.json
 *
 * Data file names contain a unique attempt ID, so a delayed upload never overwrites another file. Readers
 * therefore take the names from the manifest.
 */
import { isRuleEnabled } from '../safety-rules.js';

export const manifestFileName = 'manifest.json';
/**
 * File name to which a backup's manifest is renamed when the retention policy expires the backup. The
 * backup's data files are deleted after a grace period that starts with the rename.
 */
export const expiredManifestFileName = 'expired';

/** Files in a timeline directory that point to its latest successful backup and its latest restore point. */
export const latestPointerFileNames = { backup: 'latest-backup.json', mark: 'latest-mark.json' } as const;

const deploymentIdLength = 8;
const partitionDigits = 3;

/**
 * Returns the directory that contains a cluster's backups and log archive, relative to the backup target. A
 * restored or cloned cluster gets a different directory than the original.
 *
 * @param incarnation - ID that changes whenever the cluster is created, recovered or moved, or '' if none is
 *   recorded.
 * @param deploymentId - ID of the installation in which the cluster runs, or '' if none is configured.
 */
export function timelineDirectory(clusterId: string, incarnation: string, deploymentId: string): string {
  const hasSuffix = deploymentId !== '' && isRuleEnabled('directory-per-incarnation');
  const suffix = hasSuffix ? toSafePathSegment(`-${deploymentId.slice(0, deploymentIdLength)}`) : '';
  return `${toSafePathSegment(clusterId)}/${toSafePathSegment(incarnation === '' ? 'first' : incarnation)}${suffix}`;
}

/** Joins a directory within a target and a name. Both '' and '.' denote the target itself. */
export function joinTargetPath(directory: string, name: string): string {
  return directory === '' || directory === '.' ? name : `${directory}/${name}`;
}

/** Returns the directory of backup `id` within a timeline directory. */
export function backupDirectory(directory: string, id: string): string {
  return `${directory}/backups/${id}`;
}

export function partitionFileName(partition: number, part: number, attempt: string): string {
  return `p${String(partition).padStart(partitionDigits, '0')}-${part}-${attempt}.sqlite.gz`;
}

export function logTailFileName(worker: string, part: number, attempt: string): string {
  return `tail-${toSafePathSegment(worker)}-${part}-${attempt}.sqlite.gz`;
}

/** Returns whether this is the name of a partition file or tail file, encrypted or not. */
export function isDataFileName(name: string): boolean {
  return /^(p\d+|tail)-.*\.sqlite\.gz(\.age)?$/.test(name);
}

/** Returns the log archive directory of a timeline. See `restore-point.ts`. */
export function logArchiveDirectory(directory: string): string {
  return joinTargetPath(directory, 'log');
}

/**
 * Returns the name of a log archive file, relative to the log directory.
 *
 * @param isoTime - A time in the format of `Date.toISOString`.
 */
export function logFileName(isoTime: string, worker: string, attempt: string, part: number): string {
  const [day = '', time = ''] = isoTime.split('T');
  const second = time.replace(/\..*$/, '').replaceAll(':', '-');
  return `${day}/${second}-${toSafePathSegment(worker)}-${attempt}-${part}.sqlite.gz`;
}

const restorePointDigits = 10;

/** Returns the name of a restore point file, relative to the log directory. Names sort by `number`. */
export function restorePointFileName(number: number, isoTime: string, attempt: string): string {
  return `${restorePointFilePrefix(number)}${isoTime.replaceAll(':', '-')}-${attempt}.json`;
}

/** Returns the name prefix of the restore point with this number, relative to the log directory. */
export function restorePointFilePrefix(number: number): string {
  return `marks/${String(number).padStart(restorePointDigits, '0')}-`;
}

/** Parses the name of a restore point into its number and time. Returns null for any other file. */
export function parseRestorePointFileName(name: string): { number: number; isoTime: string } | null {
  const found = /(?:^|\/)marks\/(\d+)-(\d{4}-\d\d-\d\dT)(\d\d)-(\d\d)-([\d.]+Z)-\w+\.json$/.exec(name);
  if (found === null) return null;
  const [, number = '', day = '', hour = '', minute = '', second = ''] = found;
  return { number: Number(number), isoTime: `${day}${hour}:${minute}:${second}` };
}

/** Converts text to a path segment that is valid in every file system and object store. */
export function toSafePathSegment(text: string): string {
  const name = text.replace(/[^\w.-]/g, '_');
  return /^\.+$/.test(name) ? name.replaceAll('.', '_') : name;
}

/** Returns whether a relative path, such as one from a manifest, is certain to stay inside the target. */
export function isSafePath(path: string): boolean {
  return path.split('/').every((part) => /^[\w.-]+$/.test(part) && !/^\.+$/.test(part));
}

/**
 * Returns whether a directory's name matches one of the patterns that Kvorum uses for backups and archived
 * logs. A search for the latest backup must not skip such a directory, because it could miss newer data.
 */
export function mayContainBackups(directory: string): boolean {
  const name = directory.split('/').at(-1) ?? '';
  const isCluster = /^[0-9a-f]{32}$/.test(name);
  const isTimeline = /^(first|.+-\d+)-[0-9a-f]{8}$/.test(name);
  const isInTimeline = /[^/]\/(backups|log)$|(^|\/)log\/(marks|\d{4}-\d\d-\d\d)$/.test(directory);
  return isCluster || isTimeline || isInTimeline || isBackupId(name);
}

/** Returns the ID of a backup that started at `isoTime` (`Date.toISOString`). IDs sort chronologically. */
export function formatBackupId(isoTime: string): string {
  return isoTime.replace(/\.\d+Z$/, 'Z').replaceAll(':', '-');
}

export function isBackupId(text: string): boolean {
  return /^\d{4}-\d\d-\d\dT\d\d-\d\d-\d\dZ$/.test(text);
}
