/**
 * Compacts archived log files for a point-in-time restore.
 *
 * The log entries between a full backup and the requested restore point are merged into one SQLite database,
 * which keeps only the latest change of each key. The restore then applies that database on top of the
 * backup.
 */
import { randomBytes } from 'node:crypto';
import { mkdir, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import Database from 'better-sqlite3';
import type { ArchivedLogFile, RestorePoint } from '../../core/backup/restore-point.js';
import type { Manifest } from '../../core/backup/manifest.js';
import { logArchiveDirectory } from '../../core/backup/target-layout.js';
import { backupFileKinds, schemaVersion } from '../format/schema.js';
import { CorruptBackupError, BackupFileDownloader } from './backup-file-downloader.js';
import { prefetch } from './prefetch.js';
import type { BackupTarget } from '../targets/target.js';
import { addChangesSql, changeColumnsSql, latestChangesSchemaSql } from './latest-changes.js';

export interface LogCompactionInput {
  /** Directory in the backup target that contains the timeline's backups and log archive. */
  directory: string;
  to: RestorePoint;
  /** The restore points whose log files are replayed, newest first. They span from the backup to `to`. */
  restorePoints: readonly RestorePoint[];
  backup: Pick<Manifest, 'partitions'>;
  /** Partitions to include, or null for all. */
  partitions: ReadonlySet<number> | null;
  /** Retention time of idempotency records, in milliseconds. */
  idempotencyTtlMs: number;
}

const downloadConcurrency = 8;
const cacheKibibytes = 16_384;

const schema = `
CREATE TABLE wanted (partition INTEGER PRIMARY KEY, after_seq INTEGER, through_seq INTEGER, log_time REAL);
CREATE TABLE ranges (partition INTEGER, after_seq INTEGER, through_seq INTEGER);
${latestChangesSchemaSql}
CREATE TABLE replies (partition INTEGER, seq INTEGER, epoch INTEGER, idempotency_key TEXT, kind TEXT,
  created INTEGER, log_time REAL, result BLOB);`;

const foundColumnsSql = changeColumnsSql.replace(/\w+/g, 'found.$&');
const requestedRangeSql = `CROSS JOIN wanted ON wanted.partition = found.partition
  WHERE found.seq > wanted.after_seq AND found.seq <= wanted.through_seq`;

/**
 * SQL that copies the changes in one archived log file into the compacted log, which keeps only the latest
 * change of each key.
 *
 * Files are merged newest first. Most outdated changes are then skipped, instead of being written and later
 * overwritten.
 */
const mergeChangesSql = `
INSERT INTO ranges SELECT found.partition, found.after_seq, found.through_seq FROM part.ranges AS found
  JOIN wanted ON wanted.partition = found.partition WHERE found.through_seq > wanted.after_seq;
UPDATE wanted SET log_time = max(wanted.log_time, newest.log_time) FROM
  (SELECT found.partition, max(found.log_time) AS log_time FROM part.changes AS found ${requestedRangeSql}
   GROUP BY found.partition) AS newest WHERE newest.partition = wanted.partition;
${addChangesSql(`SELECT ${foundColumnsSql} FROM part.changes AS found ${requestedRangeSql}`)};`;
const mergeIdempotencyRecordsSql = `
INSERT INTO replies SELECT found.partition, found.seq, found.epoch, found.idempotency_key, found.kind,
  found.created, found.log_time, found.result FROM part.replies AS found ${requestedRangeSql}
  AND found.log_time >= wanted.log_time - ?`;
/**
 * SQL that stops reading the positions that a file has supplied, so that each entry comes from the newest file that
 * has it. Older files can differ: they may extend beyond their restore point, with entries that a rollback has undone.
 */
const narrowRangeSql = `
UPDATE wanted SET through_seq = found.after_seq FROM part.ranges AS found WHERE found.partition = wanted.partition
  AND found.after_seq < wanted.through_seq AND found.through_seq >= wanted.through_seq`;

/**
 * Builds the compacted log in `workDirectory`. The caller must release it with `closeCompactedLog`.
 *
 * @throws CorruptBackupError, TargetError
 */
export async function compactLog(
  target: BackupTarget,
  log: LogCompactionInput,
  workDirectory: string,
): Promise<Database.Database> {
  await mkdir(workDirectory, { recursive: true, mode: 0o700 });
  const basePath = path.join(workDirectory, `log-${randomBytes(4).toString('hex')}`);
  await writeFile(`${basePath}.sqlite`, '', { mode: 0o600, flag: 'wx' });
  const compacted = new Database(`${basePath}.sqlite`);
  compacted.pragma('journal_mode = OFF');
  compacted.pragma('synchronous = OFF');
  compacted.pragma(`cache_size = -${cacheKibibytes}`);
  compacted.exec(schema);
  const insertRange = compacted.prepare('INSERT INTO wanted VALUES (?, ?, ?, 0)');
  for (const { partition, seq } of log.backup.partitions) {
    const [, throughSeq = 0] = log.to.partitions[partition] ?? [];
    if (log.partitions?.has(partition) !== false) insertRange.run(partition, seq, throughSeq);
  }
  const downloads = new BackupFileDownloader(target, logArchiveDirectory(log.directory), basePath);
  const fetch = async (file: ArchivedLogFile) => ({ file, localPath: await downloads.file(file) });
  try {
    for await (const { file, localPath } of prefetch(listLogFiles(log), downloadConcurrency, fetch)) {
      mergeFile(compacted, file.name, localPath, log.idempotencyTtlMs);
      downloads.release(file);
    }
    compacted.exec('CREATE INDEX replies_of_partition ON replies (partition)');
    compacted.exec('CREATE INDEX ranges_of_partition ON ranges (partition)');
    return compacted;
  } catch (error) {
    await closeCompactedLog(compacted);
    throw error;
  } finally {
    await downloads.close();
  }
}

/** Closes and deletes a database created by {@link compactLog}. */
export async function closeCompactedLog(compacted: Database.Database): Promise<void> {
  compacted.close();
  await rm(compacted.name, { force: true });
}

/** Returns the files that contain the requested partitions, newest first and without duplicates. */
function listLogFiles({ restorePoints, partitions }: LogCompactionInput): ArchivedLogFile[] {
  const newestFirst = restorePoints.flatMap((restorePoint) => [...restorePoint.files].reverse());
  const files = new Map(newestFirst.map((file) => [file.name, file]));
  return [...files.values()].filter(
    (file) => partitions === null || file.partitions.some((partition) => partitions.has(partition)),
  );
}

function mergeFile(
  compacted: Database.Database,
  name: string,
  localPath: string,
  idempotencyTtlMs: number,
): void {
  compacted.prepare('ATTACH ? AS part').run(localPath);
  try {
    const kind = compacted.pragma('part.application_id', { simple: true });
    const version = compacted.pragma('part.user_version', { simple: true });
    if (kind !== backupFileKinds.tail || version !== schemaVersion)
      throw new CorruptBackupError(`${name} is not a log archive file, or was written by a later release.`);
    compacted.exec(`BEGIN; ${mergeChangesSql}`);
    compacted.prepare(mergeIdempotencyRecordsSql).run(idempotencyTtlMs);
    // A file can have several ranges of a partition, and each run follows one.
    const narrowRange = compacted.prepare(narrowRangeSql);
    while (narrowRange.run().changes > 0);
    compacted.exec('COMMIT');
  } finally {
    // After a failure the transaction is still open, and the caller discards the entire database.
    if (!compacted.inTransaction) compacted.exec('DETACH part');
  }
}
