/**
 * Manages a worker's data directory: locks it, and creates or quarantines the two database files (the
 * replication log and the key-value table).
 *
 * New files are created under temporary names and then renamed, the table before the log. An interrupted
 * creation therefore never leaves a log without a table. If the table alone is missing, data has been lost.
 */
import { existsSync, mkdirSync, renameSync, rmSync, statSync } from 'node:fs';
import path from 'node:path';
import Database from 'better-sqlite3';
import type { Limits } from '../../core/limits.js';
import { LogFile } from './log/log-file.js';
import { findInterruptedQuarantine, quarantineFiles, type QuarantineKind } from './quarantine.js';
import { syncPath } from '../../platform/file-sync.js';
import {
  DataLossError,
  FileLockedError,
  StoreIdentityMismatchError,
  DataDirectoryLockedError,
  toDatabaseOpenError,
  sqliteErrorCode,
} from './storage-error.js';
import { TableFile } from './table/table-file.js';
import { obsoleteFormatMessage } from '../../core/ring/data-format.js';
import { isObsoleteStoreFile } from '../../platform/store-header.js';

const sidecars = ['', '-wal', '-shm'];
const lockWaitMs = 250;

export interface StorePaths {
  log: string;
  table: string;
}

export interface LocalStoreIdentity {
  clusterId: string;
  /** Random hexadecimal ID to assign to the database files if they have to be created. Otherwise ignored. */
  newStoreId: string;
  limits: Limits;
}

export class LocalStoreDirectory {
  readonly paths: StorePaths;
  private readonly lock: Database.Database;

  /**
   * Creates the data directory if necessary, and locks it against other processes. The lock is an exclusive
   * SQLite transaction on an empty file, so it is released even if the process crashes.
   * @throws DataDirectoryLockedError if another process holds the lock.
   * @throws StoreIdentityMismatchError if the database files are in a data format that is no longer
   *   supported.
   */
  constructor(private readonly directory: string) {
    mkdirSync(directory, { recursive: true });
    this.paths = storePaths(directory);
    rejectObsoleteFiles(this.paths);
    this.lock = new Database(path.join(directory, 'lock.db'), { timeout: lockWaitMs });
    try {
      this.lock.exec('BEGIN EXCLUSIVE');
    } catch (error) {
      this.lock.close();
      if (!sqliteErrorCode(error).startsWith('SQLITE_BUSY'))
        throw toDatabaseOpenError('the lock file of the data directory', error);
      throw new DataDirectoryLockedError(`${directory} is in use by another process`);
    }
  }

  [Symbol.dispose](): void {
    this.release();
  }

  release(): void {
    this.lock.close();
  }

  /** Creates the files if neither exists. @throws DataLossError if only one of them is missing. */
  ensureFiles(identity: LocalStoreIdentity): void {
    const { log, table } = this.paths;
    if (findInterruptedQuarantine(this.directory) !== undefined) this.quarantine('disowned');
    if (existsSync(log)) {
      if (!existsSync(table)) throw new DataLossError(`${table} is missing, but the log file exists`);
      return;
    }
    for (const file of [log, table]) {
      if (!existsSync(file) && hasContent(`${file}-wal`)) {
        throw new DataLossError(`${file} is missing, but its write-ahead log exists`);
      }
    }
    if (existsSync(table) && !this.isEmptyTable(identity))
      throw new DataLossError(`${log} is missing, but the table file has data`);
    this.create(identity);
  }

  /**
   * Returns whether the table file contains no partitions. An empty table file without a log file is left by
   * a crash while the files were being created, and does not indicate data loss.
   */
  private isEmptyTable({ limits, newStoreId }: LocalStoreIdentity): boolean {
    const table = new TableFile(this.paths.table, { limits, newStoreId });
    const empty = table.partitions().length === 0;
    table.close();
    return empty;
  }

  private create({ clusterId, newStoreId, limits }: LocalStoreIdentity): void {
    const { log, table } = this.paths;
    for (const file of [log, table]) {
      for (const sidecar of sidecars) rmSync(`${file}.new${sidecar}`, { force: true });
    }
    const tableFile = new TableFile(`${table}.new`, { newStoreId, limits });
    const logFile = new LogFile(`${log}.new`, { newStoreId, clusterId });
    for (const file of [tableFile, logFile]) {
      file.makeDurable();
      file.close();
    }
    for (const sidecar of sidecars.slice(1)) rmSync(`${table}${sidecar}`, { force: true });
    renameSync(`${table}.new`, table);
    syncPath(this.directory);
    renameSync(`${log}.new`, log);
    syncPath(this.directory);
  }

  /**
   * Checks that the database files belong to this cluster and worker. A missing or unreadable log file
   * passes.
   *
   * @throws StoreIdentityMismatchError if the log file records another cluster or worker.
   */
  assertOwner(clusterId: string, worker: string): void {
    if (!existsSync(this.paths.log)) return;
    try {
      new LogFile(this.paths.log, { clusterId, worker, newStoreId: '' }).close();
    } catch (error) {
      // The owner of a locked file is unknown, so that is an error too.
      if (error instanceof StoreIdentityMismatchError || error instanceof FileLockedError) throw error;
    }
  }

  /**
   * Renames the log and table files so that they are no longer used but can be inspected, and returns their
   * new paths.
   */
  quarantine(kind: QuarantineKind): string[] {
    return quarantineFiles(this.directory, kind);
  }
}

function hasContent(file: string): boolean {
  return (statSync(file, { throwIfNoEntry: false })?.size ?? 0) > 0;
}

/** Returns the paths of the database files in a worker's data directory. */
export function storePaths(directory: string): StorePaths {
  return { log: path.join(directory, 'log.db'), table: path.join(directory, 'table.db') };
}

/**
 * Rejects database files that predate the oldest supported data format, without modifying them.
 *
 * @throws StoreIdentityMismatchError, whose message explains how to move the data.
 */
export function rejectObsoleteFiles(paths: StorePaths): void {
  const file = [paths.log, paths.table].find(isObsoleteStoreFile);
  if (file !== undefined) throw new StoreIdentityMismatchError(obsoleteFormatMessage(file));
}
