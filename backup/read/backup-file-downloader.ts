/**
 * Downloads backup files into a working directory, verifies their size and hash, and opens them. Corrupt
 * files are detected here, before their data is used.
 */
import { createHash } from 'node:crypto';
import { createWriteStream, rmSync } from 'node:fs';
import { mkdir, rm } from 'node:fs/promises';
import path from 'node:path';
import { pipeline } from 'node:stream/promises';
import { createGunzip } from 'node:zlib';
import Database from 'better-sqlite3';
import type { BackupFile } from '../../core/backup/manifest.js';
import { joinTargetPath } from '../../core/backup/target-layout.js';
import { AgeError } from '../../platform/age-encryption.js';
import { backupFileKinds, schemaVersion } from '../format/schema.js';
import { readDataFile } from '../format/data-files.js';
import { isMissingFileError, hashStoredFile, TargetError, type BackupTarget } from '../targets/target.js';

/** Thrown when a file of a backup or log archive is missing or corrupt. Retrying does not help. */
export class CorruptBackupError extends Error {
  override readonly name = 'CorruptBackupError';
}

type HashedFile = Pick<BackupFile, 'name' | 'sha256'>;

function hashMismatchError(name: string): CorruptBackupError {
  return new CorruptBackupError(`${name} is truncated or corrupt: its SHA-256 hash does not match.`);
}

/**
 * Checks that a file in the backup target has the expected SHA-256 hash. The file is not decrypted.
 *
 * @param file - The file's path within the backup target, and its expected hash.
 * @throws CorruptBackupError if the file is missing or has a different hash.
 * @throws TargetError if the backup target cannot be read.
 */
export async function verifyStoredFileHash(target: BackupTarget, file: HashedFile): Promise<void> {
  const { name, sha256 } = file;
  const stored = await hashStoredFile(target, name).catch((error: unknown) => {
    if (!isMissingFileError(error)) throw error;
    throw new CorruptBackupError(`${name} is missing.`, { cause: error });
  });
  if (stored !== sha256) throw hashMismatchError(name);
}

/**
 * Returns the error to report after reading a backup file failed. The file's hash is checked to decide
 * whether it is corrupt, because the original error can mislead: a corrupt encryption header, for example, is
 * reported as a wrong key.
 */
export async function classifyReadError(
  target: BackupTarget,
  file: HashedFile,
  error: unknown,
): Promise<unknown> {
  if (error instanceof TargetError && error.kind === 'unreachable') return error;
  try {
    await verifyStoredFileHash(target, file);
  } catch (failure) {
    return failure;
  }
  const { code = '', message } = error as NodeJS.ErrnoException;
  const isUndecodable = error instanceof AgeError || code.startsWith('Z_');
  if (!isUndecodable) return error;
  return new CorruptBackupError(`${file.name} cannot be decoded: ${message}.`, { cause: error });
}

export class BackupFileDownloader {
  private readonly databases = new Map<string, Database.Database>();

  /**
   * Creates an empty cache of downloaded backup files.
   *
   * @param directory - Directory of the files, relative to the backup target.
   * @param workDirectory - Local directory for downloads, which `close` removes.
   */
  constructor(
    private readonly target: BackupTarget,
    private readonly directory: string,
    private readonly workDirectory: string,
  ) {}

  /**
   * Downloads and opens a file, or returns the already open database. @throws CorruptBackupError, TargetError
   */
  async database(file: BackupFile): Promise<Database.Database> {
    const cached = this.databases.get(file.name);
    if (cached !== undefined) return cached;
    const database = new Database(await this.file(file));
    database.pragma('journal_mode = OFF');
    database.pragma('synchronous = OFF');
    this.databases.set(file.name, database);
    const kind = database.pragma('application_id', { simple: true });
    const version = database.pragma('user_version', { simple: true });
    if (kind !== backupFileKinds[file.kind] || version !== schemaVersion)
      throw new CorruptBackupError(
        `${file.name} does not have the type listed in its manifest, or was written by a later release.`,
      );
    // A tail file is queried once per partition, so index it.
    if (file.kind === 'tail')
      for (const table of ['changes', 'replies', 'ranges'])
        database.exec(`CREATE INDEX ${table}_of_partition ON ${table} (partition)`);
    return database;
  }

  /**
   * Downloads, decompresses and verifies a file, and returns its local path.
   *
   * @throws CorruptBackupError, TargetError
   */
  async file({ name, bytes, sha256 }: Pick<BackupFile, 'name' | 'bytes' | 'sha256'>): Promise<string> {
    const localPath = this.localPathOf(name);
    await mkdir(this.workDirectory, { recursive: true, mode: 0o700 });
    const hash = createHash('sha256');
    let length = 0;
    const measure = (chunk: Uint8Array) => {
      hash.update(chunk);
      length += chunk.length;
    };
    const stored = { name: joinTargetPath(this.directory, name), sha256 };
    try {
      const content = await readDataFile(this.target, stored.name, measure);
      await pipeline(content, createGunzip(), createWriteStream(localPath, { mode: 0o600 }));
    } catch (error) {
      throw await classifyReadError(this.target, stored, error);
    }
    if (length !== bytes || hash.digest('hex') !== sha256) throw hashMismatchError(stored.name);
    return localPath;
  }

  private localPathOf(name: string): string {
    return path.join(this.workDirectory, name.replace(/\.gz(\.age)?$/, '').replaceAll('/', '_'));
  }

  /** Closes and deletes the local copy of a file. */
  release(file: Pick<BackupFile, 'name'>): void {
    this.databases.get(file.name)?.close();
    this.databases.delete(file.name);
    rmSync(this.localPathOf(file.name), { force: true });
  }

  async close(): Promise<void> {
    for (const database of this.databases.values()) database.close();
    this.databases.clear();
    await rm(this.workDirectory, { recursive: true, force: true });
  }
}
