/**
 * Applies retention to one timeline directory of a backup target: lists its backups, and deletes the backups
 * and log archive files that are no longer needed. The retention rules are in `core/backup/retention.ts`.
 */
import { crc32 } from 'node:zlib';
import {
  sanitizeFailureReason,
  type BackupCommandOf,
  type BackupReportOf,
  type BackupSummary,
} from '../../core/backup/backup-message.js';
import { totalBackupBytes, parseManifest, type Manifest } from '../../core/backup/manifest.js';
import { ObsoleteMetadataError, InvalidMetadataError } from '../../core/backup/metadata-encoding.js';
import { canRollForwardTo } from '../../core/backup/restore-point.js';
import {
  expiredManifestFileName,
  isBackupId,
  logArchiveDirectory,
  manifestFileName,
} from '../../core/backup/target-layout.js';
import {
  isBackupDeletionDue,
  deletionGracePeriodMs,
  disabledRecoveryWindowMs,
  logRetentionCutoffMs,
  planLogDeletion,
  planRetention,
  type ArchivedLogRanges,
  type RetentionPolicy,
} from '../../core/backup/retention.js';
import { listRestorePoints, readLogRanges } from '../read/restore-points.js';
import { isMissingFileError, readEntireFile, type StoredFile, type BackupTarget } from '../targets/target.js';

interface BackupDirectory {
  id: string;
  /** Files in the directory, with names relative to it. */
  files: StoredFile[];
  /** The backup's parsed manifest, or null if there is none or this release cannot read it. */
  manifest: Manifest | null;
}

interface PruneCommand extends Omit<BackupCommandOf<'pruneAndList'>, 'type' | 'target' | 'keep'> {
  keep: RetentionPolicy | null;
}

const maxReportedBackups = 10_000;

/**
 * Applies the retention policy in `command` by deleting old backups and archived log files. Returns a report
 * that lists the remaining backups. If pruning fails, the error message is returned in the report's `reason`
 * field.
 */
export async function pruneBackups(
  target: BackupTarget,
  command: PruneCommand,
): Promise<BackupReportOf<'listed'>> {
  const { run, directory, wallMs, busy, keep, logMs } = command;
  const report = { type: 'listed' as const, run };
  const windowMs = logMs ?? disabledRecoveryWindowMs;
  try {
    const found = await listBackupDirectories(target, `${directory}/backups/`);
    const manifests = found.flatMap(({ manifest }) => manifest ?? []);
    const log = logMs === null ? undefined : await listLogArchive(target, directory, manifests, wallMs);
    const expired = keep === null ? [] : planRetention(manifests, keep, wallMs, windowMs, log);
    if (keep !== null) {
      for (const id of expired) await expireBackup(target, `${directory}/backups/${id}`);
      const others = found.filter(({ id }) => id !== busy && !expired.includes(id));
      for (const other of others)
        await deleteUnreferencedFiles(target, `${directory}/backups/${other.id}`, other, wallMs);
    }
    const kept = manifests.filter(({ id }) => !expired.includes(id));
    if (log !== undefined) {
      const neededFromMs = logRetentionCutoffMs(kept, windowMs, log);
      for (const name of planLogDeletion(log.files, neededFromMs)) await target.delete(name);
    }
    kept.sort((a, b) => b.startedAtMs - a.startedAtMs);
    const backups = kept.slice(0, maxReportedBackups).map(toBackupSummary);
    return { ...report, reason: '', backups, expired: expired.slice(0, maxReportedBackups) };
  } catch (error) {
    return { ...report, reason: sanitizeFailureReason((error as Error).message), backups: [], expired: [] };
  }
}

/**
 * Lists the files of a timeline's log archive, and its gap-free ranges.
 *
 * @param directory - The timeline directory.
 * @param backups - The backups in that directory.
 */
async function listLogArchive(
  target: BackupTarget,
  directory: string,
  backups: readonly Manifest[],
  wallMs: number,
): Promise<ArchivedLogRanges & { files: StoredFile[] }> {
  const files: StoredFile[] = [];
  for await (const file of target.list(`${logArchiveDirectory(directory)}/`)) files.push(file);
  const newestMs = files.reduce((newest, { changedAtMs }) => Math.max(newest, changedAtMs), 0);
  const restorePoints = await listRestorePoints(target, directory);
  const ranges = (await readLogRanges(target, directory, restorePoints)).map(({ last }) => {
    const bases = backups.filter((backup) => canRollForwardTo(backup, last));
    return { toMs: last.wallMs, baseIds: new Set(bases.map(({ id }) => id)) };
  });
  return { files, ranges, endMs: files.length === 0 ? wallMs : Math.min(wallMs, newestMs) };
}

function toBackupSummary(manifest: Manifest): BackupSummary {
  const { id, outcome, startedAtMs, endedAtMs, keepUntilMs, mark } = manifest;
  const markMs = mark?.wallMs ?? null;
  return { id, outcome, startedAtMs, endedAtMs, keepUntilMs, markMs, bytes: totalBackupBytes(manifest) };
}

async function listBackupDirectories(target: BackupTarget, prefix: string): Promise<BackupDirectory[]> {
  const directories = new Map<string, BackupDirectory>();
  for await (const file of target.list(prefix)) {
    const [id = '', name = ''] = file.name.slice(prefix.length).split('/', 2);
    if (!isBackupId(id)) continue;
    const directory = directories.get(id) ?? { id, files: [], manifest: null };
    directory.files.push({ ...file, name });
    directories.set(id, directory);
  }
  for (const directory of directories.values()) {
    if (!directory.files.some(({ name }) => name === manifestFileName)) continue;
    directory.manifest = await readManifest(target, `${prefix}${directory.id}/${manifestFileName}`);
  }
  return [...directories.values()];
}

/**
 * Reads a backup's manifest. Returns null if it is gone or this release cannot parse it. A backup with an
 * unreadable manifest is never deleted.
 */
async function readManifest(target: BackupTarget, name: string): Promise<Manifest | null> {
  try {
    return parseManifest((await readEntireFile(target, name)).toString(), crc32);
  } catch (error) {
    // Abort the whole pass, so that the log archive of an unsupported backup is also retained.
    if (error instanceof ObsoleteMetadataError) throw error;
    // The manifest is missing if a concurrent retention pass has expired the backup.
    if (error instanceof InvalidMetadataError || isMissingFileError(error)) return null;
    throw error;
  }
}

/**
 * Marks a backup as expired by renaming its manifest. A restore that is already running can still read the
 * manifest under the new name.
 *
 * The manifest is first copied and then deleted. If the process crashes between these steps, the backup stays
 * valid until the next retention run expires it again.
 */
async function expireBackup(target: BackupTarget, directory: string): Promise<void> {
  const manifest = `${directory}/${manifestFileName}`;
  await target.put(`${directory}/${expiredManifestFileName}`, await readEntireFile(target, manifest));
  await target.delete(manifest);
}

/**
 * Deletes the unneeded files in one backup's directory: all files of an expired or unfinished backup, or
 * otherwise the files that its manifest does not list. Files are deleted only after `deletionGracePeriodMs`
 * has passed.
 */
async function deleteUnreferencedFiles(
  target: BackupTarget,
  directory: string,
  { files, manifest }: BackupDirectory,
  wallMs: number,
): Promise<void> {
  const hasManifest = files.some(({ name }) => name === manifestFileName);
  const expiredAtMs = files.find(({ name }) => name === expiredManifestFileName)?.changedAtMs ?? null;
  const newestAtMs = Math.max(...files.map(({ changedAtMs }) => changedAtMs));
  const isDue = isBackupDeletionDue({ hasManifest, expiredAtMs, newestAtMs }, wallMs);
  const dataFiles = (manifest?.files ?? []).map(({ name }) => name);
  const referenced = new Set([manifestFileName, expiredManifestFileName, ...dataFiles]);
  const isStray = ({ name, changedAtMs }: StoredFile) =>
    manifest !== null && !referenced.has(name) && wallMs - changedAtMs >= deletionGracePeriodMs;
  const obsolete = isDue ? files : files.filter(isStray);
  // Delete the `expired` file last, because it records when the grace period started.
  const rank = ({ name }: StoredFile) => Number(name === expiredManifestFileName);
  obsolete.sort((a, b) => rank(a) - rank(b));
  for (const { name } of obsolete) await target.delete(`${directory}/${name}`);
}
