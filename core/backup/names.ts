/**
 * Where things lie in a backup target. Each life of a store has a folder of its own, so that neither a copy
 * of the cluster nor a store that was restored ever writes beside the backups of its origin.
 *
 *   STORE/LIFE/backups/2026-12-18T03-17-02Z/   p017-1-3fa9c1.sqlite.gz …   manifest.json, written last
 *   STORE/LIFE/log/2026-12-18/                 14-03-07-worker-2-3fa9c1-1.sqlite.gz …
 *   STORE/LIFE/log/marks/                      0000000042-2026-12-18T14-03-07.812Z-3fa9c1.json
 *   STORE/LIFE/                                latest-backup.json   latest-mark.json
 *
 * Files of data end in a text of their own for each attempt: what arrives late lies over nothing. So readers
 * take their names from the manifest.
 */
import { holds } from '../rules.js';

export const manifestName = 'manifest.json';
/** What a manifest becomes when its backup goes: from then on the time runs after which its files follow. */
export const expiredName = 'expired';

/** Files in a timeline directory that name its newest good backup and its newest mark. */
export const pointerNames = { backup: 'latest-backup.json', mark: 'latest-mark.json' } as const;

const homeLength = 8;
const partitionDigits = 3;

/** `life`: of the ring's notes, '' if they do not say. `home`: of the ring store, '' if nobody named it. */
export function storeFolder(clusterId: string, life: string, home: string): string {
  const ofHome = home === '' || !holds('own-folder-for-each-life') ? '' : `-${home.slice(0, homeLength)}`;
  return `${safeName(clusterId)}/${safeName(life === '' ? 'first' : life)}${safeName(ofHome)}`;
}

/** Joins a directory within a target and a name. Both '' and '.' denote the target itself. */
export function pathIn(folder: string, name: string): string {
  return folder === '' || folder === '.' ? name : `${folder}/${name}`;
}

export function backupFolder(folder: string, id: string): string {
  return `${folder}/backups/${id}`;
}

export function partitionFileName(partition: number, part: number, attempt: string): string {
  return `p${String(partition).padStart(partitionDigits, '0')}-${part}-${attempt}.sqlite.gz`;
}

export function tailFileName(worker: string, part: number, attempt: string): string {
  return `tail-${safeName(worker)}-${part}-${attempt}.sqlite.gz`;
}

/** Returns whether this is the name of a partition file or tail file, encrypted or not. */
export function isDataFileName(name: string): boolean {
  return /^(p\d+|tail)-.*\.sqlite\.gz(\.age)?$/.test(name);
}

/** Of one life: the folder of what was committed since, see `log-mark.ts`. */
export function logFolder(folder: string): string {
  return pathIn(folder, 'log');
}

/** Within the log's folder. `isoTime`: as `toISOString` writes it. */
export function logFileName(isoTime: string, worker: string, attempt: string, part: number): string {
  const [day = '', time = ''] = isoTime.split('T');
  const second = time.replace(/\..*$/, '').replaceAll(':', '-');
  return `${day}/${second}-${safeName(worker)}-${attempt}-${part}.sqlite.gz`;
}

const markDigits = 10;

/** Within the log's folder. Sorted by name they are in their order. */
export function logMarkName(number: number, isoTime: string, attempt: string): string {
  return `${logMarkPrefix(number)}${isoTime.replaceAll(':', '-')}-${attempt}.json`;
}

/** Returns the start of the name of the mark with this number, relative to the log directory. */
export function logMarkPrefix(number: number): string {
  return `marks/${String(number).padStart(markDigits, '0')}-`;
}

/** Null for any other file. `isoTime`: of the instant that it marks. */
export function parseLogMarkName(name: string): { number: number; isoTime: string } | null {
  const found = /(?:^|\/)marks\/(\d+)-(\d{4}-\d\d-\d\dT)(\d\d)-(\d\d)-([\d.]+Z)-\w+\.json$/.exec(name);
  if (found === null) return null;
  const [, number = '', day = '', hour = '', minute = '', second = ''] = found;
  return { number: Number(number), isoTime: `${day}${hour}:${minute}:${second}` };
}

/** What every file system and every object store takes. */
export function safeName(text: string): string {
  const name = text.replace(/[^\w.-]/g, '_');
  return /^\.+$/.test(name) ? name.replaceAll('.', '_') : name;
}

/** A path within a target, as it may come from a manifest: nothing gets out of there. */
export function isSafePath(path: string): boolean {
  return path.split('/').every((part) => /^[\w.-]+$/.test(part) && !/^\.+$/.test(part));
}

/**
 * Returns whether a directory within a target is named like a part of the layout: a local cluster, a
 * timeline, its backups or its log. Skipping such a directory could hide a newer recovery point.
 */
export function mayContainBackups(folder: string): boolean {
  const name = folder.split('/').at(-1) ?? '';
  const isCluster = /^[0-9a-f]{32}$/.test(name);
  const isTimeline = /^(first|.+-\d+)-[0-9a-f]{8}$/.test(name);
  const isInTimeline = /[^/]\/(backups|log)$|(^|\/)log\/(marks|\d{4}-\d\d-\d\d)$/.test(folder);
  return isCluster || isTimeline || isInTimeline || isBackupId(name);
}

/** By the time at which it began, as `toISOString` writes it; sorted by name they are sorted by age. */
export function backupIdOf(isoTime: string): string {
  return isoTime.replace(/\.\d+Z$/, 'Z').replaceAll(':', '-');
}

export function isBackupId(text: string): boolean {
  return /^\d{4}-\d\d-\d\dT\d\d-\d\d-\d\dZ$/.test(text);
}
