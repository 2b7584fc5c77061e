/** Finds the backups and restore points in a target. Unrelated files and directories are ignored. */
import { basename, dirname } from 'node:path/posix';
import { crc32 } from 'node:zlib';
import type { StoredBackup } from '../../core/backup/select-recovery-point.js';
import { parseManifest, type Manifest } from '../../core/backup/manifest.js';
import { ObsoleteMetadataError, InvalidMetadataError } from '../../core/backup/metadata-encoding.js';
import * as names from '../../core/backup/target-layout.js';
import { parentTimelineDirectory, type RestorePointFile } from '../../core/backup/recovery-window.js';
import type { BackupTargetContents, UnreadableBackup } from '../../core/backup/timelines.js';
import { readLatestPointer } from '../format/latest-pointer.js';
import { sortRestorePoints, parseRestorePointFile } from './restore-points.js';
import { isMissingFileError, readEntireFile, type BackupTarget } from '../targets/target.js';

export interface BackupTargetScan extends BackupTargetContents {
  backups: StoredBackup[];
  /** Messages about problems in the backup target that do not prevent a restore. */
  warnings: string[];
}

/** File names by directory. */
type Listing = Map<string, Set<string>>;

/**
 * Lists the target and reads all manifests and pointers.
 *
 * @param prefix - Limits the scan to names with this prefix.
 * @throws {@link TargetError} if the target cannot be read.
 */
export async function scanBackupTarget(target: BackupTarget, prefix = ''): Promise<BackupTargetScan> {
  const listing: Listing = new Map();
  for await (const { name } of target.list(prefix)) addFile(listing, name);
  const warnings: string[] = [];
  const pointedTo = await followPointers(target, listing, warnings);
  const backups: StoredBackup[] = [];
  const unreadable: UnreadableBackup[] = [];
  const restorePoints = new Map<string, RestorePointFile[]>();
  for (const [directory, files] of listing) {
    const found = [...files].flatMap((name) => parseRestorePointFile(`${directory}/${name}`) ?? []);
    const timeline = parentTimelineDirectory(directory);
    const isLog = found.length > 0 && directory === `${names.logArchiveDirectory(timeline)}/marks`;
    const skip = (reason: string) => warnings.push(`skipped ${directory}: ${reason}`);
    const isBackup = files.has(names.manifestFileName) && looksLikeBackup(directory, files);
    if (!isBackup && !files.has(names.expiredManifestFileName) && [...files].some(names.isDataFileName))
      skip('it has no manifest, so the backup is running, was interrupted or is corrupt');
    if (!isLog && !isBackup) continue;
    if (directory !== '.' && !names.isSafePath(directory)) {
      skip('directory names may contain only letters, digits, "_", "." and "-"');
    } else if (isLog) {
      restorePoints.set(timeline, sortRestorePoints(found));
    } else {
      const backup = await readBackup(target, directory, files, pointedTo.has(directory));
      if (backup === null) continue;
      if ('manifest' in backup) backups.push(backup);
      else if (isCertainlyBackup(directory, files)) unreadable.push(backup);
      else skip('it has no backup files or usable manifest');
    }
  }
  backups.sort((a, b) => b.manifest.startedAtMs - a.manifest.startedAtMs);
  return { backups, unreadable, restorePoints, warnings };
}

function addFile(listing: Listing, name: string): void {
  listing.set(dirname(name), (listing.get(dirname(name)) ?? new Set<string>()).add(basename(name)));
}

/**
 * Reads the pointer files of a backup target, which name each cluster's latest backup and latest restore
 * point. Adds the named files to `listing`, and returns their directories.
 *
 * A named file is added even if it no longer exists. Reading it then fails, which reveals that it was
 * deleted.
 */
async function followPointers(
  target: BackupTarget,
  listing: Listing,
  warnings: string[],
): Promise<Set<string>> {
  const directories = new Set<string>();
  for (const [timeline, files] of [...listing]) {
    for (const kind of ['backup', 'mark'] as const) {
      const pointer = names.joinTargetPath(timeline, names.latestPointerFileNames[kind]);
      if (!files.has(names.latestPointerFileNames[kind]) || !names.isSafePath(pointer)) continue;
      const name = await readLatestPointer(target, pointer);
      if (name === null) {
        const subject = kind === 'mark' ? 'restore point' : kind;
        warnings.push(`${pointer} is corrupt, so a deletion of the newest ${subject} cannot be detected`);
        continue;
      }
      const directory = names.joinTargetPath(timeline, kind === 'backup' ? `backups/${name}` : 'log/marks');
      if (isOutdated(listing, kind, directory, name)) continue;
      const file = kind === 'backup' ? names.manifestFileName : name;
      // A running cluster may have written several files since the directory was listed.
      if (listing.get(directory)?.has(file) !== true)
        for await (const found of target.list(`${directory}/`)) addFile(listing, found.name);
      addFile(listing, `${directory}/${file}`);
      directories.add(directory);
    }
  }
  return directories;
}

/**
 * Returns whether a pointer file is outdated: the backup or restore point that it names has expired, or a
 * newer one exists. A failed pointer update or a downgrade can cause this.
 */
function isOutdated(listing: Listing, kind: 'backup' | 'mark', directory: string, name: string): boolean {
  if (kind === 'mark')
    return [...(listing.get(directory) ?? [])].some((other) => other > name && other.endsWith('.json'));
  if (listing.get(directory)?.has(names.expiredManifestFileName) === true) return true;
  return [...listing].some(
    ([other, files]) =>
      dirname(other) === dirname(directory) && other > directory && files.has(names.manifestFileName),
  );
}

/**
 * Returns whether a directory with a `manifest.json` is probably a Kvorum backup, and not other software's
 * data.
 */
function looksLikeBackup(directory: string, files: ReadonlySet<string>): boolean {
  return basename(dirname(directory)) === 'backups' || isCertainlyBackup(directory, files);
}

/**
 * Returns whether a directory is certainly a Kvorum backup: it is named like a backup ID, or it contains
 * backup data files. A parent directory named `backups` is not sufficient, because other software uses that
 * name too.
 */
function isCertainlyBackup(directory: string, files: ReadonlySet<string>): boolean {
  return names.isBackupId(basename(directory)) || [...files].some(names.isDataFileName);
}

/**
 * Reads and validates the manifest in a backup directory. Returns null if retention deleted the backup after
 * it was listed.
 */
async function readBackup(
  target: BackupTarget,
  directory: string,
  files: ReadonlySet<string>,
  isPointedTo: boolean,
): Promise<StoredBackup | UnreadableBackup | null> {
  const file = names.joinTargetPath(directory, names.manifestFileName);
  const unreadable = (reason: string) => ({
    directory,
    startedAtMs: parseBackupIdTime(basename(directory)),
    reason: `${file}: ${reason}`,
  });
  try {
    const manifest = parseManifest((await readEntireFile(target, file)).toString(), crc32);
    if (!isMisplaced(directory, files, manifest)) return { directory, manifest };
    return unreadable(`The manifest belongs to backup ${manifest.id} of cluster ${manifest.clusterId}.`);
  } catch (error) {
    if (error instanceof ObsoleteMetadataError) return { ...unreadable(error.message), isObsolete: true };
    if (error instanceof InvalidMetadataError) return unreadable(error.message);
    if (!isMissingFileError(error)) throw error;
    return isPointedTo ? unreadable('The manifest of the newest backup is missing.') : null;
  }
}

/**
 * Returns whether a manifest was copied into the wrong directory: the directory is not the one that it was
 * written to, and contains none of the files that it lists.
 */
function isMisplaced(directory: string, files: ReadonlySet<string>, manifest: Manifest): boolean {
  const isOriginal =
    basename(directory) === manifest.id &&
    `/${directory}`.includes(`/${names.timelineDirectory(manifest.clusterId, manifest.life, '')}`);
  return !isOriginal && manifest.files.length > 0 && !manifest.files.some(({ name }) => files.has(name));
}

function parseBackupIdTime(id: string): number | null {
  const wallMs = names.isBackupId(id) ? Date.parse(id.replace(/-(\d\d)-(\d\dZ)$/, ':$1:$2')) : NaN;
  return Number.isNaN(wallMs) ? null : wallMs;
}
