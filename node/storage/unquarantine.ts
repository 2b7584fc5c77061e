/**
 * Unquarantines a local store, and quarantines the active one in its place. Nothing is deleted, so the
 * operation can be reversed. If a worker is using the directory, the operation is deferred to its next start.
 */
import { existsSync } from 'node:fs';
import Database from 'better-sqlite3';
import { LogFile, checkpointAll } from './log/log-file.js';
import { rejectObsoleteLogFile } from './log/obsolete-log.js';
import {
  readUnquarantineRequest,
  quarantinedFilePath,
  writeUnquarantineRequest,
  unquarantineFiles,
  completeQuarantineNumbers,
  clearUnquarantineRequest,
  isUnquarantineInterrupted,
} from './quarantine.js';
import { LocalStoreDirectory } from './local-store-directory.js';
import { describeLockHolders } from './lock-holders.js';
import { FileLockedError, ForeignStoreError, describeError } from './storage-error.js';
import type { Logger } from '../../platform/logger.js';

/** The store cannot be unquarantined, and nothing was changed. The message is meant for the user. */
export class UnquarantineError extends Error {
  override readonly name = 'UnquarantineError';
}

export interface UnquarantineResult {
  number: number;
  /** New paths of the files of the previously active store. */
  putAside: string[];
}

/**
 * Unquarantines the store with the number `wanted`, or the latest one if that is null.
 *
 * @throws UnquarantineError, or DataDirectoryLockedError if a process has locked the directory.
 */
export function unquarantine(folder: string, wanted: number | null): UnquarantineResult {
  const number = numberIn(folder, wanted);
  const held = new LocalStoreDirectory(folder);
  try {
    const putAside = isFinishing(folder, number) ? [] : makeRoom(held, folder, number);
    unquarantineFiles(folder, number);
    clearUnquarantineRequest(folder);
    return { number, putAside };
  } finally {
    held.release();
  }
}

function makeRoom(held: LocalStoreDirectory, folder: string, number: number): string[] {
  prove(folder, number, held.paths.log);
  // Record the request first, so that the worker's next start finishes the operation after a crash.
  writeUnquarantineRequest(folder, number);
  return held.putAside('disowned');
}

/**
 * Requests unquarantining at the worker's next start, and returns the store's number. @throws UnquarantineError
 */
export function requestUnquarantine(folder: string, wanted: number | null): number {
  const number = numberIn(folder, wanted);
  writeUnquarantineRequest(folder, number);
  return number;
}

/**
 * Carries out a pending request at worker startup, or returns null if there is none. A rejected request is
 * not retried.
 *
 * @throws UnquarantineError, or DataDirectoryLockedError if another process has locked the directory.
 */
export function runPendingUnquarantine(folder: string): UnquarantineResult | null {
  const number = readUnquarantineRequest(folder);
  if (number === null) return null;
  try {
    return unquarantine(folder, number);
  } catch (error) {
    if (error instanceof UnquarantineError) clearUnquarantineRequest(folder);
    throw error;
  }
}

/** Like {@link runPendingUnquarantine}, but logs the result or the rejection. */
export function runAndLogPendingUnquarantine(folder: string, logger: Logger): void {
  try {
    const taken = runPendingUnquarantine(folder);
    if (taken !== null)
      logger.warn('a store was taken back, as asked', { event: 'store_unquarantined', ...taken });
  } catch (error) {
    if (!(error instanceof UnquarantineError)) throw error;
    logger.error('the store that was asked for is not taken back', {
      event: 'unquarantine_rejected',
      reason: error.message,
    });
  }
}

/** Resolves the store's number. It runs before locking, which would create a file in a mistyped directory. */
function numberIn(folder: string, wanted: number | null): number {
  if (!existsSync(folder)) throw new UnquarantineError(`there is no folder ${folder}`);
  if (wanted !== null && isFinishing(folder, wanted)) return wanted;
  const numbers = completeQuarantineNumbers(folder);
  const number = wanted ?? numbers.at(-1);
  if (number === undefined) {
    throw new UnquarantineError(
      `no store was put aside in ${folder}, which has to be the folder of one worker`,
    );
  }
  if (numbers.includes(number)) return number;
  const there = numbers.length === 0 ? 'there is none' : `there are ${numbers.join(', ')}`;
  throw new UnquarantineError(`no store was put aside in ${folder} under the number ${number}: ${there}`);
}

/** Returns whether an earlier attempt was interrupted between renaming the two files. */
function isFinishing(folder: string, number: number): boolean {
  return readUnquarantineRequest(folder) === number && isUnquarantineInterrupted(folder, number);
}

/**
 * Verifies that both quarantined files are readable and have the same owner as the active store. Without an
 * active store, the worker's next start checks the owner and changes nothing on a mismatch. It also
 * checkpoints both files, so that each is complete without its WAL.
 */
function prove(folder: string, number: number, present: string): void {
  const log = quarantinedFilePath(folder, 'log.db', number);
  const table = quarantinedFilePath(folder, 'table.db', number);
  const owner = existsSync(present) ? ownerOf(present) : null;
  try {
    rejectObsoleteLogFile(log);
    const { clusterId } = owner ?? ownerOf(log);
    new LogFile(log, { clusterId, worker: owner?.worker, newStoreId: '' }).close();
    for (const file of [log, table]) makeWhole(file);
  } catch (error) {
    if (error instanceof ForeignStoreError) throw new UnquarantineError(error.message, { cause: error });
    if (error instanceof FileLockedError) {
      const who = describeLockHolders(log) || describeLockHolders(table) || 'another process';
      throw new UnquarantineError(
        `${who} is at the store under the number ${number}: end that, then ask again`,
      );
    }
    const reason = describeError(error);
    throw new UnquarantineError(`the store under the number ${number} cannot be read: ${reason}`, {
      cause: error,
    });
  }
}

function makeWhole(file: string): void {
  const database = new Database(file, { fileMustExist: true });
  try {
    checkpointAll(database);
  } finally {
    database.close();
  }
}

/** Returns the cluster of a log, and its worker if one has started on it. */
function ownerOf(file: string): { clusterId: string; worker?: string } {
  const database = new Database(file, { fileMustExist: true });
  try {
    const clusterId = database.prepare<[], string>('SELECT cluster_id FROM store').pluck().get() ?? '';
    const sql = "SELECT worker FROM owner WHERE worker <> ''";
    const worker = database.prepare<[], string>(sql).pluck().get();
    return worker === undefined ? { clusterId } : { clusterId, worker };
  } finally {
    database.close();
  }
}
