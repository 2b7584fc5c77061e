/**
 * Puts a worker's quarantined database files (files that were taken out of use but kept on disk) back into
 * use. The currently active files are quarantined in exchange. Nothing is deleted, so the swap can be
 * reversed. If the worker is running, the swap is deferred to its next start.
 */
import { existsSync } from 'node:fs';
import Database from 'better-sqlite3';
import { LogFile } from './log/log-file.js';
import { checkpointEntireWal } from './wal.js';
import {
  readUnquarantineRequest,
  quarantinedFilePath,
  writeUnquarantineRequest,
  unquarantineFiles,
  listRestorableQuarantineNumbers,
  clearUnquarantineRequest,
  isUnquarantineInterrupted,
} from './quarantine.js';
import { rejectObsoleteFiles, LocalStoreDirectory } from './local-store-directory.js';
import { describeLockHolders } from './lock-holders.js';
import { FileLockedError, StoreIdentityMismatchError, describeError } from './storage-error.js';
import type { Logger } from '../../platform/logger.js';

/** The store cannot be unquarantined, and nothing was changed. The message is meant for the user. */
export class UnquarantineError extends Error {
  override readonly name = 'UnquarantineError';
}

export interface UnquarantineResult {
  number: number;
  /** New paths of the files of the previously active store. */
  quarantinedFiles: string[];
}

/**
 * Unquarantines the store with the number `requested`, or the latest one if that is null.
 *
 * @throws UnquarantineError, or DataDirectoryLockedError if a process has locked the directory.
 */
export function unquarantine(directory: string, requested: number | null): UnquarantineResult {
  const number = resolveNumber(directory, requested);
  using storeDirectory = new LocalStoreDirectory(directory);
  let quarantinedFiles: string[] = [];
  if (!wasInterrupted(directory, number)) {
    verifyQuarantinedStore(directory, number, storeDirectory.paths.log);
    // Record the request first, so that the worker's next start finishes the operation after a crash.
    writeUnquarantineRequest(directory, number);
    quarantinedFiles = storeDirectory.quarantine('disowned');
  }
  unquarantineFiles(directory, number);
  clearUnquarantineRequest(directory);
  return { number, quarantinedFiles };
}

/**
 * Requests unquarantining at the worker's next start, and returns the store's number. @throws UnquarantineError
 */
export function requestUnquarantine(directory: string, requested: number | null): number {
  const number = resolveNumber(directory, requested);
  writeUnquarantineRequest(directory, number);
  return number;
}

/**
 * Puts quarantined database files back into use at worker startup, if an administrator has requested that.
 * Returns null if there is no such request. A request that fails with `UnquarantineError` is discarded.
 *
 * @throws UnquarantineError, or DataDirectoryLockedError if another process has locked the directory.
 */
export function runPendingUnquarantine(directory: string): UnquarantineResult | null {
  const number = readUnquarantineRequest(directory);
  if (number === null) return null;
  try {
    return unquarantine(directory, number);
  } catch (error) {
    if (error instanceof UnquarantineError) clearUnquarantineRequest(directory);
    throw error;
  }
}

/** Like {@link runPendingUnquarantine}, but logs the result or the rejection. */
export function runAndLogPendingUnquarantine(directory: string, logger: Logger): void {
  try {
    const result = runPendingUnquarantine(directory);
    if (result !== null)
      logger.warn('local store unquarantined on request', { event: 'store_unquarantined', ...result });
  } catch (error) {
    if (!(error instanceof UnquarantineError)) throw error;
    logger.error('unquarantine request rejected', { event: 'unquarantine_rejected', reason: error.message });
  }
}

/**
 * Returns the number of the quarantined store to restore: `requested`, or the latest if that is null. Call it
 * before locking the directory, because locking would create a file in a mistyped path.
 */
function resolveNumber(directory: string, requested: number | null): number {
  if (!existsSync(directory)) throw new UnquarantineError(`directory ${directory} does not exist`);
  if (requested !== null && wasInterrupted(directory, requested)) return requested;
  const numbers = listRestorableQuarantineNumbers(directory);
  const number = requested ?? numbers.at(-1);
  if (number === undefined) {
    throw new UnquarantineError(
      `no quarantined store found in ${directory}; specify the data directory of a single worker`,
    );
  }
  if (numbers.includes(number)) return number;
  const available = numbers.length === 0 ? 'none' : numbers.join(', ');
  throw new UnquarantineError(
    `quarantined store ${number} not found in ${directory} (available: ${available})`,
  );
}

/**
 * Returns whether a requested unquarantine of this store was interrupted between renaming its table file and
 * renaming its log file.
 */
function wasInterrupted(directory: string, number: number): boolean {
  return readUnquarantineRequest(directory) === number && isUnquarantineInterrupted(directory, number);
}

/**
 * Checks that quarantined database files can be put back into use. They must be readable, and must belong to
 * the same cluster and worker as the active files. If there are no active files to compare with, the worker
 * checks the ownership at its next start.
 *
 * Also checkpoints each file's SQLite WAL, so that the main file contains all of its data.
 */
function verifyQuarantinedStore(directory: string, number: number, activeLog: string): void {
  const log = quarantinedFilePath(directory, 'log.db', number);
  const table = quarantinedFilePath(directory, 'table.db', number);
  const owner = existsSync(activeLog) ? readOwner(activeLog) : null;
  try {
    rejectObsoleteFiles({ log, table });
    const { clusterId } = owner ?? readOwner(log);
    new LogFile(log, { clusterId, worker: owner?.worker, newStoreId: '' }).close();
    for (const file of [log, table]) withDatabase(file, checkpointEntireWal);
  } catch (error) {
    if (error instanceof StoreIdentityMismatchError)
      throw new UnquarantineError(error.message, { cause: error });
    if (error instanceof FileLockedError) {
      const holders = describeLockHolders(log) || describeLockHolders(table) || 'another process';
      throw new UnquarantineError(
        `quarantined store ${number} is locked by ${holders}; stop that process and retry`,
      );
    }
    const reason = describeError(error);
    throw new UnquarantineError(`quarantined store ${number} cannot be read: ${reason}`, { cause: error });
  }
}

/** Opens an existing SQLite file, returns the result of `use`, and closes the file. */
function withDatabase<T>(file: string, use: (database: Database.Database) => T): T {
  const database = new Database(file, { fileMustExist: true });
  try {
    return use(database);
  } finally {
    database.close();
  }
}

/**
 * Returns the cluster ID recorded in a log file, and the ID of the owning worker if a worker has ever used
 * it.
 */
function readOwner(file: string): { clusterId: string; worker?: string } {
  return withDatabase(file, (database) => {
    const select = (sql: string) => database.prepare<[], string>(sql).pluck().get();
    const clusterId = select('SELECT cluster_id FROM store') ?? '';
    return { clusterId, worker: select("SELECT worker FROM owner WHERE worker <> ''") };
  });
}
