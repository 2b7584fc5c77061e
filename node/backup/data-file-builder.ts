/** Builds backup data files in memory and serializes them in one piece, without writing to the worker's disk. */
import { promisify } from 'node:util';
import { gzip } from 'node:zlib';
import Database from 'better-sqlite3';
import { backupFileKinds, backupFileSchemas, schemaVersion } from '../../backup/format/schema.js';
import type { BackupFile } from '../../core/backup/manifest.js';
import { StorageError } from '../storage/storage-error.js';

const pageBytes = 4_096;
const rowOverheadBytes = 40;
/** Gzip options for backup files. Higher levels cost more CPU time than they save in upload time. */
const compression = { level: 1 };
const compress = promisify(gzip);

/** A complete, compressed data file that is ready for upload. */
export interface CompressedBackupFile extends Omit<BackupFile, 'name' | 'sha256' | 'bytes'> {
  content: Uint8Array;
}

/** A data file that is being built in memory. */
export class DataFileBuilder {
  readonly database: Database.Database;
  rows = 0;
  /** Estimated size, accurate enough to decide when the file is full. */
  private estimatedBytes = 0;
  private readonly schemaName: 'main' | 'temp';

  /**
   * Creates an empty backup file as an in-memory SQLite database.
   *
   * @param reader - An optional connection to the database that is being backed up. It may be read-only. If
   *   given, the backup file is built in temporary tables of this connection, so that SQLite can copy rows
   *   directly. Closing the file also closes the connection.
   */
  constructor(
    private readonly kind: keyof typeof backupFileSchemas,
    private readonly maxBytes: number,
    reader?: Database.Database,
  ) {
    this.database = reader ?? new Database(':memory:');
    this.schemaName = reader === undefined ? 'main' : 'temp';
    this.database.pragma('temp_store = MEMORY');
    this.database.pragma(`${this.schemaName}.journal_mode = OFF`);
    this.database.pragma(`${this.schemaName}.application_id = ${backupFileKinds[kind]}`);
    this.database.pragma(`${this.schemaName}.user_version = ${schemaVersion}`);
    const schema = backupFileSchemas[kind];
    this.database.exec(reader === undefined ? schema : schema.replaceAll('CREATE ', 'CREATE TEMP '));
    this.database.exec('BEGIN');
  }

  /** Records an added row. `bytes` is the size of its key and value. */
  countRow(bytes: number): void {
    this.rows += 1;
    this.countBytes(bytes);
  }

  /** Adds to the size estimate without counting a row. */
  countBytes(bytes: number): void {
    const total = bytes + rowOverheadBytes;
    this.estimatedBytes += total > pageBytes ? Math.ceil(total / pageBytes) * pageBytes : total;
  }

  get isFull(): boolean {
    return this.estimatedBytes >= this.maxBytes;
  }

  /**
   * Checks the file's integrity, then serializes and compresses it.
   *
   * @throws StorageError if the file is corrupt, for example because of faulty memory.
   */
  async seal(metadata: Pick<BackupFile, 'partitions' | 'seq'>): Promise<CompressedBackupFile> {
    const { database, kind, rows, schemaName } = this;
    database.exec('COMMIT');
    const state = database.pragma(`${schemaName}.integrity_check`, { simple: true });
    const countSql = `SELECT count(*) FROM ${schemaName}.${kind === 'partition' ? 'rows' : 'changes'}`;
    const counted = database.prepare<[], number>(countSql).pluck().get();
    if (state !== 'ok' || counted !== rows) {
      this.discard();
      throw new StorageError(`backup file failed its in-memory integrity check: ${String(state)}`);
    }
    const image = database.serialize({ attached: schemaName });
    this.discard();
    const content = await compress(image, compression);
    return { kind, rows, content, ...metadata };
  }

  discard(): void {
    if (this.database.open) this.database.close();
  }
}
