/**
 * Reads the version history of a key from the log archive, which reaches back much further than the workers'
 * logs. Files are read lazily, newest first, so only as many are fetched as the caller consumes.
 */
import path from 'node:path';
import Database from 'better-sqlite3';
import type { RecoveryTarget } from '../../core/backup/select-recovery-point.js';
import type { ArchivedLogFile, RestorePoint } from '../../core/backup/restore-point.js';
import { logArchiveDirectory } from '../../core/backup/target-layout.js';
import { timelineTimeRange, type Timeline } from '../../core/backup/timelines.js';
import { partitionOf } from '../../core/ring/hash.js';
import type { BackupCatalog } from './backup-catalog.js';
import { BackupFileDownloader } from './backup-file-downloader.js';
import { prefetch } from './prefetch.js';
import { readRestorePointsBackward } from './restore-points.js';

export interface ArchivedVersion {
  epoch: number;
  seq: number;
  isDelete: boolean;
  contentType: string;
  value: Uint8Array;
  /** Timestamp of the replication log entry that made this change, in milliseconds. */
  logTimeMs: number;
  /** True if this version of the key had a TTL. */
  isExpiring: boolean;
}

type ChangeRow = Omit<ArchivedVersion, 'isDelete' | 'isExpiring'> & {
  kind: 'put' | 'delete';
  expiresAt: number;
};

interface SeqRange {
  afterSeq: number;
  throughSeq: number;
}

const downloadConcurrency = 4;
const rangesSql = 'SELECT after_seq AS afterSeq, through_seq AS throughSeq FROM ranges WHERE partition = ?';
const changesSql = `SELECT epoch, seq, kind, content_type AS contentType, value, log_time AS logTimeMs,
  expires_at AS expiresAt FROM changes WHERE partition = ? AND key = ? AND kind <> 'renew' ORDER BY seq DESC`;

/**
 * Yields the past versions of a key, newest first, by reading the replication logs archived in a backup
 * target. `request` selects the cluster whose logs are read.
 *
 * @param workDirectory - A private directory for decrypted files.
 * @throws BackupSelectionError; CorruptBackupError on reaching a missing or corrupt file; TargetError
 */
export async function* readArchivedVersions(
  catalog: BackupCatalog,
  request: Pick<RecoveryTarget, 'store' | 'defaultStore'>,
  key: Uint8Array,
  workDirectory: string,
): AsyncGenerator<ArchivedVersion, void, undefined> {
  const { timelines } = catalog.scope({ ...request, backup: '' });
  for (const timeline of timelines.sort((a, b) => timelineTimeRange(b).toMs - timelineTimeRange(a).toMs))
    yield* readTimelineVersions(catalog, timeline, key, path.join(workDirectory, 'history'));
}

async function* readTimelineVersions(
  { target, readRestorePoint }: BackupCatalog,
  { directory, restorePoints }: Timeline,
  key: Uint8Array,
  workDirectory: string,
): AsyncGenerator<ArchivedVersion, void, undefined> {
  const downloads = new BackupFileDownloader(target, logArchiveDirectory(directory), workDirectory);
  const supplied: SeqRange[] = [];
  let lastSeq: number | undefined;
  try {
    for await (const { content } of readRestorePointsBackward(restorePoints, readRestorePoint)) {
      const partition = partitionOf(key, content.partitions.length);
      // Files can extend beyond the latest restore point, with entries that a rollback has undone.
      lastSeq ??= (content.partitions[partition]?.[1] ?? 0) + 1;
      for (const version of await readVersions(content, partition, key, downloads, supplied)) {
        if (version.seq < lastSeq) yield version;
        lastSeq = Math.min(lastSeq, version.seq);
      }
    }
  } finally {
    await downloads.close();
  }
}

/**
 * Returns the versions in the files of a restore point, newest first. As in a restore, the newest file that has a
 * position supplies its entry.
 *
 * @param supplied - The positions that newer files have supplied. The ranges of these files are added.
 */
async function readVersions(
  { files }: RestorePoint,
  partition: number,
  key: Uint8Array,
  downloads: BackupFileDownloader,
  supplied: SeqRange[],
): Promise<ArchivedVersion[]> {
  const partitionFiles = files.filter((file) => file.partitions.includes(partition)).reverse();
  const versions: ArchivedVersion[] = [];
  const fetch = async (file: ArchivedLogFile) => ({ file, localPath: await downloads.file(file) });
  for await (const { file, localPath } of prefetch(partitionFiles, downloadConcurrency, fetch)) {
    const database = new Database(localPath, { readonly: true });
    const rows = database.prepare<[number, Uint8Array], ChangeRow>(changesSql).all(partition, key);
    const ranges = database.prepare<[number], SeqRange>(rangesSql).all(partition);
    database.close();
    downloads.release(file);
    for (const { kind, expiresAt, ...change } of rows)
      if (!supplied.some(({ afterSeq, throughSeq }) => afterSeq < change.seq && change.seq <= throughSeq))
        versions.push({ ...change, isDelete: kind === 'delete', isExpiring: expiresAt > 0 });
    supplied.push(...ranges);
  }
  return versions.sort((a, b) => b.seq - a.seq);
}
