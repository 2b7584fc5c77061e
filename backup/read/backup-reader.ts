/**
 * Reads the data of a full backup, one partition at a time. The backup's manifest records a replication log
 * position for each partition. The reader returns the partition's state at that position.
 */
import { randomBytes } from 'node:crypto';
import path from 'node:path';
import { crc32 } from 'node:zlib';
import type Database from 'better-sqlite3';
import { parseManifest, type BackupFile, type Manifest } from '../../core/backup/manifest.js';
import { InvalidMetadataError } from '../../core/backup/metadata-encoding.js';
import type { ConsistentCutPosition } from '../../core/backup/consistent-cut.js';
import {
  expiredManifestFileName,
  manifestFileName,
  joinTargetPath,
} from '../../core/backup/target-layout.js';
import { CorruptBackupError, BackupFileDownloader } from './backup-file-downloader.js';
import { RestoredPartition } from './restored-partition.js';
import { isMissingFileError, readEntireFile, type BackupTarget } from '../targets/target.js';

/**
 * The archived log entries that a point-in-time restore replays on top of one partition of a backup.
 * - `tail`: the SQLite database that contains the entries.
 * - `position`: the log position at which the replay ends.
 */
export interface RollForwardLog {
  position: ConsistentCutPosition;
  tail: Database.Database;
}

/**
 * Reads a backup's manifest file. When a backup expires, its manifest is renamed. If the file is missing
 * under its normal name, this function therefore tries the name used for expired backups.
 */
async function readManifestFile(target: BackupTarget, directory: string): Promise<Buffer> {
  try {
    return await readEntireFile(target, joinTargetPath(directory, manifestFileName));
  } catch (error) {
    if (!isMissingFileError(error)) throw error;
    return readEntireFile(target, joinTargetPath(directory, expiredManifestFileName));
  }
}

/** Reads the partitions of one backup. */
export class BackupReader {
  private constructor(
    readonly manifest: Manifest,
    private readonly files: BackupFileDownloader,
  ) {}

  /**
   * Opens the backup in `directory`.
   *
   * @param workDirectory - Parent of the temporary directory for downloaded files, which `close` removes.
   * @throws CorruptBackupError, TargetError
   */
  static async open(target: BackupTarget, directory: string, workDirectory: string): Promise<BackupReader> {
    const downloadDirectory = path.join(workDirectory, `backup-${randomBytes(4).toString('hex')}`);
    try {
      const manifest = parseManifest((await readManifestFile(target, directory)).toString(), crc32);
      return new BackupReader(manifest, new BackupFileDownloader(target, directory, downloadDirectory));
    } catch (error) {
      if (!isMissingFileError(error) && !(error instanceof InvalidMetadataError)) throw error;
      const missing = 'Its manifest is missing, so it was never completed or has been deleted.';
      const reason = error instanceof InvalidMetadataError ? error.message : missing;
      throw new CorruptBackupError(`${directory} is not a valid backup. ${reason}`, { cause: error });
    }
  }

  /**
   * Opens a partition. The caller must close it, which deletes its downloaded row files.
   *
   * @param laterLog - Later entries to apply on top of the backup.
   * @throws CorruptBackupError, TargetError
   */
  async partition(partition: number, laterLog?: RollForwardLog): Promise<RestoredPartition> {
    const position = this.manifest.partitions.find((found) => found.partition === partition);
    if (position === undefined) throw new CorruptBackupError(`Partition ${partition} is not in this backup.`);
    const files = this.manifest.files.filter(({ partitions }) => partitions.includes(partition));
    const rowFiles = files.filter(({ kind }) => kind === 'partition');
    const tails = files.filter(({ kind }) => kind === 'tail');
    const onClose = () => rowFiles.forEach((file) => this.files.release(file));
    const [rows, changes] = [await this.open(rowFiles), await this.open(tails)];
    if (laterLog === undefined) return new RestoredPartition(position, rows, changes, onClose);
    return new RestoredPartition(laterLog.position, rows, [...changes, laterLog.tail], onClose);
  }

  private async open(files: readonly BackupFile[]): Promise<Database.Database[]> {
    const databases: Database.Database[] = [];
    for (const file of files) databases.push(await this.files.database(file));
    return databases;
  }

  async close(): Promise<void> {
    await this.files.close();
  }
}
