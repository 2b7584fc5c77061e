/** Lists the backups in a target, and reads each partition of a backup as of its consistent cut. */
import { randomBytes } from 'node:crypto';
import path from 'node:path';
import type Database from 'better-sqlite3';
import { BadManifest, parseManifest } from '../../core/backup/manifest.js';
import type { BackupFile, Manifest } from '../../core/backup/manifest.js';
import type { MarkedPosition } from '../../core/backup/mark.js';
import { expiredName, manifestName, pathIn } from '../../core/backup/names.js';
import { DamagedBackup, FetchedFiles } from './downloaded-files.js';
import { RestoredPartition } from './restored-partition.js';
import { scanTarget } from './scan-target.js';
import { readWhole, TargetFailure } from '../targets/target.js';
import type { Target } from '../targets/target.js';

export interface FoundBackup {
  /** The backup's directory, relative to the target. */
  folder: string;
  manifest: Manifest;
}

/** Entries committed after a backup, in the schema of a tail file, and the position that they lead to. */
export interface LogAbove {
  position: MarkedPosition;
  tail: Database.Database;
}

export interface FoundBackups {
  /** Readable backups, newest first. */
  found: FoundBackup[];
  /** Directories of backups whose manifest is corrupt or was written by a later release. */
  unreadable: string[];
}

/** Lists the backups whose paths start with `prefix`. @throws TargetFailure */
export async function findBackups(target: Target, prefix = ''): Promise<FoundBackups> {
  const { backups, unreadable } = await scanTarget(target, prefix);
  return { found: backups, unreadable: unreadable.map(({ folder }) => folder) };
}

/** Lists the readable backups, newest first. */
export async function listBackups(target: Target, prefix = ''): Promise<FoundBackup[]> {
  const { found } = await findBackups(target, prefix);
  return found;
}

/** Reads the manifest, even if the backup has expired since the caller selected it. */
async function manifestText(target: Target, folder: string): Promise<Buffer> {
  try {
    return await readWhole(target, pathIn(folder, manifestName));
  } catch (error) {
    if (!(error instanceof TargetFailure) || error.kind !== 'missing') throw error;
    return readWhole(target, pathIn(folder, expiredName));
  }
}

/** Reads the partitions of one backup. */
export class BackupReader {
  private constructor(
    readonly manifest: Manifest,
    private readonly files: FetchedFiles,
  ) {}

  /**
   * Opens the backup in `folder`.
   *
   * @param workFolder - Parent of the temporary directory for downloaded files, which `close` removes.
   * @throws DamagedBackup, TargetFailure
   */
  static async open(target: Target, folder: string, workFolder: string): Promise<BackupReader> {
    const own = path.join(workFolder, `backup-${randomBytes(4).toString('hex')}`);
    try {
      const manifest = parseManifest((await manifestText(target, folder)).toString());
      return new BackupReader(manifest, new FetchedFiles(target, folder, own));
    } catch (error) {
      const isMissing = error instanceof TargetFailure && error.kind === 'missing';
      if (!isMissing && !(error instanceof BadManifest)) throw error;
      const reason = isMissing ? 'It has no manifest, so it was never whole, or was deleted.' : error.message;
      throw new DamagedBackup(`${folder} is no backup. ${reason}`, { cause: error });
    }
  }

  /**
   * Opens a partition. The caller must close it, which deletes its downloaded row files.
   *
   * @param above - Later entries to apply on top of the backup.
   * @throws DamagedBackup, TargetFailure
   */
  async partition(partition: number, above?: LogAbove): Promise<RestoredPartition> {
    const position = this.manifest.partitions.find((found) => found.partition === partition);
    if (position === undefined) throw new DamagedBackup(`Partition ${partition} is not in this backup.`);
    const own = this.filesOf(partition);
    const parts = own.filter(({ kind }) => kind === 'partition');
    const tails = own.filter(({ kind }) => kind === 'tail');
    const closed = () => parts.forEach((file) => this.files.release(file));
    const [rows, changes] = [await this.open(parts), await this.open(tails)];
    if (above === undefined) return new RestoredPartition(position, rows, changes, closed);
    return new RestoredPartition(above.position, rows, [...changes, above.tail], closed);
  }

  private async open(files: readonly BackupFile[]): Promise<Database.Database[]> {
    const databases: Database.Database[] = [];
    for (const file of files) databases.push(await this.files.database(file));
    return databases;
  }

  private filesOf(partition: number): BackupFile[] {
    return this.manifest.files.filter(({ partitions }) => partitions.includes(partition));
  }

  async close(): Promise<void> {
    await this.files.close();
  }
}
