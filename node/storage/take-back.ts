/**
 * Brings a store that was put aside back under the names of the one in use, and puts that one aside. Nothing
 * is deleted, so that it can be done again the other way round. While a worker has the folder, its next start
 * is asked to do it.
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

/** Nothing was changed. The message is for the person at the terminal. */
export class TakeBackRefused extends Error {
  override readonly name = 'TakeBackRefused';
}

export interface TakenBack {
  number: number;
  /** New names of the files that were in use. */
  putAside: string[];
}

/**
 * The newest if no number is given. @throws TakeBackRefused, or StoreLocked while a process has the folder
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
  // Should this end half-way, the worker's next start finishes it.
  askForNumber(folder, number);
  return held.putAside('disowned');
}

/** For a folder that is in use. Answers the number. @throws TakeBackRefused */
export function askToTakeBack(folder: string, wanted: number | null): number {
  const number = numberIn(folder, wanted);
  askForNumber(folder, number);
  return number;
}

/**
 * At a worker's start: what was asked for while it ran, null if nothing was. It is tried once. @throws
 * TakeBackRefused, or StoreLocked if another process has the folder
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

/** The same, told in the log. */
export function takeBackIfAsked(folder: string, logger: Logger): void {
  try {
    const taken = takeBackAsAsked(folder);
    if (taken !== null) logger.warn('a store was taken back, as asked', { ...taken });
  } catch (error) {
    if (!(error instanceof TakeBackRefused)) throw error;
    logger.error('the store that was asked for is not taken back', { reason: error.message });
  }
}

/** Before the folder is taken, which would put a lock into any folder that was named by mistake. */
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

/** Between two renamings the process ended, or the machine. */
function isFinishing(folder: string, number: number): boolean {
  return askedNumber(folder) === number && isHalfBack(folder, number);
}

/**
 * That both files can be read, and belong to whom the store in use belongs to; without one the worker's start
 * compares them, and changes nothing. Then each is one file, whole without what SQLite keeps beside it.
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
