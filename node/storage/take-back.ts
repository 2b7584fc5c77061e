/**
 * Unquarantines a local store, and quarantines the active one in its place. Nothing is deleted, so the
 * operation can be reversed. If a worker is using the directory, the operation is deferred to its next start.
 */
import { existsSync } from 'node:fs';
import Database from 'better-sqlite3';
import { LogFile, checkpointAll } from './log/log-file.js';
import { rejectObsoleteLogFile } from './log/obsolete-log.js';
import {
  askedNumber,
  asideFile,
  askForNumber,
  bringBack,
  completeAsideNumbers,
  forgetAskedNumber,
  isHalfBack,
} from './put-aside.js';
import { StoreFolder } from './store-folder.js';
import { lockHolders } from './lock-holders.js';
import { FileLocked, ForeignStore, describeError } from './storage-error.js';
import type { Logger } from '../../platform/logger.js';

/** The store cannot be unquarantined, and nothing was changed. The message is meant for the user. */
export class TakeBackRefused extends Error {
  override readonly name = 'TakeBackRefused';
}

export interface TakenBack {
  number: number;
  /** New paths of the files of the previously active store. */
  putAside: string[];
}

/**
 * Unquarantines the store with the number `wanted`, or the latest one if that is null.
 *
 * @throws TakeBackRefused, or StoreLocked if a process has locked the directory.
 */
export function takeBack(folder: string, wanted: number | null): TakenBack {
  const number = numberIn(folder, wanted);
  const held = new StoreFolder(folder);
  try {
    const putAside = isFinishing(folder, number) ? [] : makeRoom(held, folder, number);
    bringBack(folder, number);
    forgetAskedNumber(folder);
    return { number, putAside };
  } finally {
    held.release();
  }
}

function makeRoom(held: StoreFolder, folder: string, number: number): string[] {
  prove(folder, number, held.paths.log);
  // Record the request first, so that the worker's next start finishes the operation after a crash.
  askForNumber(folder, number);
  return held.putAside('disowned');
}

/**
 * Requests unquarantining at the worker's next start, and returns the store's number. @throws TakeBackRefused
 */
export function askToTakeBack(folder: string, wanted: number | null): number {
  const number = numberIn(folder, wanted);
  askForNumber(folder, number);
  return number;
}

/**
 * Carries out a pending request at worker startup, or returns null if there is none. A rejected request is
 * not retried.
 *
 * @throws TakeBackRefused, or StoreLocked if another process has locked the directory.
 */
export function takeBackAsAsked(folder: string): TakenBack | null {
  const number = askedNumber(folder);
  if (number === null) return null;
  try {
    return takeBack(folder, number);
  } catch (error) {
    if (error instanceof TakeBackRefused) forgetAskedNumber(folder);
    throw error;
  }
}

/** Like {@link takeBackAsAsked}, but logs the result or the rejection. */
export function takeBackIfAsked(folder: string, logger: Logger): void {
  try {
    const taken = takeBackAsAsked(folder);
    if (taken !== null)
      logger.warn('a store was taken back, as asked', { event: 'store_unquarantined', ...taken });
  } catch (error) {
    if (!(error instanceof TakeBackRefused)) throw error;
    logger.error('the store that was asked for is not taken back', {
      event: 'unquarantine_rejected',
      reason: error.message,
    });
  }
}

/** Resolves the store's number. It runs before locking, which would create a file in a mistyped directory. */
function numberIn(folder: string, wanted: number | null): number {
  if (!existsSync(folder)) throw new TakeBackRefused(`there is no folder ${folder}`);
  if (wanted !== null && isFinishing(folder, wanted)) return wanted;
  const numbers = completeAsideNumbers(folder);
  const number = wanted ?? numbers.at(-1);
  if (number === undefined) {
    throw new TakeBackRefused(
      `no store was put aside in ${folder}, which has to be the folder of one worker`,
    );
  }
  if (numbers.includes(number)) return number;
  const there = numbers.length === 0 ? 'there is none' : `there are ${numbers.join(', ')}`;
  throw new TakeBackRefused(`no store was put aside in ${folder} under the number ${number}: ${there}`);
}

/** Returns whether an earlier attempt was interrupted between renaming the two files. */
function isFinishing(folder: string, number: number): boolean {
  return askedNumber(folder) === number && isHalfBack(folder, number);
}

/**
 * Verifies that both quarantined files are readable and have the same owner as the active store. Without an
 * active store, the worker's next start checks the owner and changes nothing on a mismatch. It also
 * checkpoints both files, so that each is complete without its WAL.
 */
function prove(folder: string, number: number, present: string): void {
  const log = asideFile(folder, 'log.db', number);
  const table = asideFile(folder, 'table.db', number);
  const owner = existsSync(present) ? ownerOf(present) : null;
  try {
    rejectObsoleteLogFile(log);
    const { clusterId } = owner ?? ownerOf(log);
    new LogFile(log, { clusterId, worker: owner?.worker, newStoreId: '' }).close();
    for (const file of [log, table]) makeWhole(file);
  } catch (error) {
    if (error instanceof ForeignStore) throw new TakeBackRefused(error.message, { cause: error });
    if (error instanceof FileLocked) {
      const who = lockHolders(log) || lockHolders(table) || 'another process';
      throw new TakeBackRefused(
        `${who} is at the store under the number ${number}: end that, then ask again`,
      );
    }
    const reason = describeError(error);
    throw new TakeBackRefused(`the store under the number ${number} cannot be read: ${reason}`, {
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
