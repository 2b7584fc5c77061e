/**
 * Compacts the archived log between a backup and a restore point into one database that holds only the latest
 * change of each key. The result can be read like a backup's tail file, regardless of the log's length.
 */
import { randomBytes } from 'node:crypto';
import { mkdir, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import Database from 'better-sqlite3';
import type { ArchivedLogFile, RestorePoint } from '../../core/backup/restore-point.js';
import type { Manifest } from '../../core/backup/manifest.js';
import { logArchiveDirectory } from '../../core/backup/target-layout.js';
import { fileKinds, schemaVersion } from '../format/schema.js';
import { CorruptBackupError, DownloadedFiles } from './downloaded-files.js';
import { prefetch } from './prefetch.js';
import type { BackupTarget } from '../targets/target.js';

export interface LogCompactionInput {
  /** The timeline directory. */
  folder: string;
  to: RestorePoint;
  /** All restore points from the backup up to `to`, newest first. */
  marks: readonly RestorePoint[];
  backup: Pick<Manifest, 'partitions'>;
  /** Partitions to include, or null for all. */
  partitions: ReadonlySet<number> | null;
  /** Retention time of idempotency records, in milliseconds. */
  rememberMs: number;
}

const fetchedAtOnce = 8;
const cacheKibibytes = 65_536;

const schema = `
CREATE TABLE wanted (partition INTEGER PRIMARY KEY, after_seq INTEGER, through_seq INTEGER, log_time REAL);
CREATE TABLE ranges (partition INTEGER, after_seq INTEGER, through_seq INTEGER);
CREATE TABLE changes (partition INTEGER, key BLOB, epoch INTEGER, seq INTEGER, log_time REAL, kind TEXT,
  content_type TEXT, value BLOB, PRIMARY KEY (partition, key));
CREATE TABLE replies (partition INTEGER, seq INTEGER, epoch INTEGER, idempotency_key TEXT, kind TEXT,
  created INTEGER, digest INTEGER, log_time REAL, result BLOB);`;

const ofWanted = `CROSS JOIN wanted ON wanted.partition = found.partition
  WHERE found.seq > wanted.after_seq AND found.seq <= wanted.through_seq`;

/** Merges one attached file. Files are merged newest first, so older changes rarely cause a write. */
const foldFile = `
INSERT INTO ranges SELECT found.partition, found.after_seq, found.through_seq FROM part.ranges AS found
  JOIN wanted ON wanted.partition = found.partition WHERE found.through_seq > wanted.after_seq;
UPDATE wanted SET log_time = max(wanted.log_time, newest.log_time) FROM
  (SELECT found.partition, max(found.log_time) AS log_time FROM part.changes AS found ${ofWanted}
   GROUP BY found.partition) AS newest WHERE newest.partition = wanted.partition;
INSERT INTO changes SELECT found.partition, found.key, found.epoch, found.seq, found.log_time, found.kind,
  found.content_type, found.value FROM part.changes AS found ${ofWanted}
  ON CONFLICT (partition, key) DO UPDATE SET epoch = excluded.epoch, seq = excluded.seq,
    log_time = excluded.log_time, kind = excluded.kind, content_type = excluded.content_type,
    value = excluded.value
  WHERE excluded.seq > changes.seq;`;
const foldReplies = `
INSERT INTO replies SELECT found.partition, found.seq, found.epoch, found.idempotency_key, found.kind,
  found.created, found.digest, found.log_time, found.result FROM part.replies AS found ${ofWanted}
  AND found.log_time >= wanted.log_time - ?`;

/**
 * Builds the compacted log in `workFolder`. The caller must release it with `closeCompactedLog`.
 *
 * @throws CorruptBackupError, TargetError
 */
export async function compactLog(
  target: BackupTarget,
  log: LogCompactionInput,
  workFolder: string,
): Promise<Database.Database> {
  await mkdir(workFolder, { recursive: true, mode: 0o700 });
  const own = path.join(workFolder, `log-${randomBytes(4).toString('hex')}`);
  await writeFile(`${own}.sqlite`, '', { mode: 0o600, flag: 'wx' });
  const folded = new Database(`${own}.sqlite`);
  folded.pragma('journal_mode = OFF');
  folded.pragma('synchronous = OFF');
  folded.pragma(`cache_size = -${cacheKibibytes}`);
  folded.exec(schema);
  noteWanted(folded, log);
  const fetched = new DownloadedFiles(target, logArchiveDirectory(log.folder), own);
  const fetch = async (file: ArchivedLogFile) => ({ file, place: await fetched.file(file) });
  try {
    for await (const { file, place } of prefetch(filesOf(log), fetchedAtOnce, fetch)) {
      fold(folded, file.name, place, log.rememberMs);
      fetched.release(file);
    }
    folded.exec('CREATE INDEX replies_of_partition ON replies (partition)');
    folded.exec('CREATE INDEX ranges_of_partition ON ranges (partition)');
    return folded;
  } catch (error) {
    await closeCompactedLog(folded);
    throw error;
  } finally {
    await fetched.close();
  }
}

/** Closes and deletes a database created by {@link compactLog}. */
export async function closeCompactedLog(folded: Database.Database): Promise<void> {
  folded.close();
  await rm(folded.name, { force: true });
}

function noteWanted(folded: Database.Database, { to, backup, partitions }: LogCompactionInput): void {
  const insert = folded.prepare('INSERT INTO wanted VALUES (?, ?, ?, 0)');
  for (const { partition, seq } of backup.partitions) {
    const [, markedSeq = 0] = to.partitions[partition] ?? [];
    if (partitions?.has(partition) !== false) insert.run(partition, seq, markedSeq);
  }
}

/** Returns the files that contain the requested partitions, newest first and without duplicates. */
function filesOf({ marks, partitions }: LogCompactionInput): ArchivedLogFile[] {
  const files = new Map(marks.flatMap((mark) => [...mark.files].reverse()).map((file) => [file.name, file]));
  return [...files.values()].filter(
    (file) => partitions === null || file.partitions.some((partition) => partitions.has(partition)),
  );
}

function fold(folded: Database.Database, name: string, place: string, rememberMs: number): void {
  folded.prepare('ATTACH ? AS part').run(place);
  try {
    const kind = folded.pragma('part.application_id', { simple: true });
    const version = folded.pragma('part.user_version', { simple: true });
    if (kind !== fileKinds.tail || version !== schemaVersion)
      throw new CorruptBackupError(`${name} is no part of a log, or of a later release.`);
    folded.exec(`BEGIN; ${foldFile}`);
    folded.prepare(foldReplies).run(rememberMs);
    folded.exec('COMMIT');
  } finally {
    // After a failure the transaction is still open, and the caller discards the entire database.
    if (!folded.inTransaction) folded.exec('DETACH part');
  }
}
