/**
 * Room that deletions have emptied inside the table's file goes back to the disk, a little each second, while
 * the table goes on. Nobody has to stop a worker for it, and no second copy of the rows needs room.
 *
 * SQLite can move the last pages of a file to empty ones and end the file there. For that it keeps a page for
 * every 800 others which tells who points to them, from the first page of the file on (`auto_vacuum`).
 * A file that was created without `auto_vacuum` cannot shrink until it is rebuilt.
 *
 * It looks for each page in the list of all that are empty. So the more that are, the fewer are moved at
 * once: nobody waits for longer, but a file of many gigabytes takes days. Opening a file ends that sooner: it
 * is made anew then if it cannot shrink or is much too large, and has so few rows that this takes seconds.
 *
 * What was emptied a moment ago is often written to again. So the file is cut only where much of it has been
 * empty for a while, and keeps some of that. Each step is moved from the write-ahead log into the file at
 * once: what the disk has free and what is empty inside the file add up to the same room before and after.
 *
 * The log's file stays as large as it once had to be: entries are written over old ones all the time, and it
 * keeps no more than a part of the disk.
 */
import { closeSync, existsSync, fsyncSync, openSync, renameSync, rmSync, statfsSync } from 'node:fs';
import path from 'node:path';
import Database from 'better-sqlite3';
import { lockWaitMs } from '../lock-holders.js';
import { syncFolder } from '../put-aside.js';
import { isCorrupt, isFull, isLocked, storageFailure } from '../storage-error.js';

/** Of the file: where more is empty it is cut, until no more than the other is. */
const emptyShare = { most: 1 / 4, kept: 1 / 8 };
/** Less is not worth the trouble. */
const emptyBytesLeast = 64 * 1024 * 1024;
/** How often an idle file is looked at, in parts of the time that room has to have been empty. */
const looks = 6;
/** Looked through in a second, for all pages that are moved: some 50 ms. */
const searchedPages = 18_000_000;
/** With more to look through it would hardly come forward. */
const emptyBytesMost = 8 * 1024 * 1024 * 1024;
/** Moved in a second at most; less where the disk has less than so much free. */
const stepBytes = { usual: 4 * 1024 * 1024, scarce: 512 * 1024 };
const plentyBytes = 512 * 1024 * 1024;
/** For the write-ahead log, the file, and what else is written meanwhile. */
const stepsAhead = 4;
/** The table's own room has to stay above so many times the reserve: below, it is used sparingly. */
const reservesLeft = 2;
/** Rows of a file that is made anew: a second or two on most disks. */
const madeAnewBytesMax = 256 * 1024 * 1024;
/** What the disk has to have free for it, in times of those. */
const timesFree = 2;

export interface DiskRoom {
  freeBytes: number;
  /** New values are refused where there is less. */
  reserveBytes: number;
}

function numberOf(database: Database.Database, pragma: string): number {
  return database.pragma(pragma, { simple: true }) as number;
}

/** Pages that deletions have emptied: they are written to again, or given back to the disk. */
export function emptyBytes(database: Database.Database): number {
  return numberOf(database, 'freelist_count') * numberOf(database, 'page_size');
}

function fileBytes(database: Database.Database): number {
  return numberOf(database, 'page_count') * numberOf(database, 'page_size');
}

/** To be called before anything is written to a new file; others stay as they are. */
export function letShrink(database: Database.Database): void {
  if (numberOf(database, 'page_count') === 0) database.pragma('auto_vacuum = INCREMENTAL');
}

const canShrink = (database: Database.Database) => numberOf(database, 'auto_vacuum') !== 0;

/** `isGivingBack`: it was too much, and has been less since. */
export function isMuchEmpty(empty: number, whole: number, isGivingBack: boolean): boolean {
  return isGivingBack
    ? empty > emptyShare.kept * whole
    : empty > Math.max(emptyShare.most * whole, emptyBytesLeast);
}

export class TableRoom {
  private readonly canShrink: boolean;
  private lookAt = -Infinity;
  private emptySince: number | null = null;
  private isGivingBack = false;
  /** Out of the write-ahead log: else somebody reads the file, and that log would only grow. */
  private isMoved = true;

  /** `restMs`: how long room has to have been empty. */
  constructor(
    private readonly database: Database.Database,
    private readonly restMs: number,
  ) {
    this.canShrink = canShrink(database);
  }

  /** To be called once a second, between requests. @throws StorageFailure */
  giveBack(now: number, disk: () => DiskRoom): void {
    if (!this.canShrink || now < this.lookAt) return;
    try {
      if (this.isMoved && this.isDue(now) && !this.cut(disk())) this.isGivingBack = false;
      if (this.isGivingBack) this.move();
      else this.lookAt = now + this.restMs / looks;
    } catch (error) {
      // Nothing was done; the next second is another try.
      if (!isFull(error) && !isLocked(error)) throw storageFailure('giving room back', error);
    }
  }

  private isDue(now: number): boolean {
    const { database, isGivingBack } = this;
    const empty = emptyBytes(database);
    const isMuch = empty < emptyBytesMost && isMuchEmpty(empty, fileBytes(database), isGivingBack);
    this.emptySince = isMuch ? (this.emptySince ?? now) : null;
    this.isGivingBack = this.emptySince !== null && now - this.emptySince >= this.restMs;
    return this.isGivingBack;
  }

  /** False if the disk lacks the room to write ahead what is moved. */
  private cut({ freeBytes, reserveBytes }: DiskRoom): boolean {
    const { database } = this;
    const bytes = freeBytes < plentyBytes ? stepBytes.scarce : stepBytes.usual;
    const leftBytes = freeBytes - stepsAhead * bytes;
    if (leftBytes < 0 || leftBytes + emptyBytes(database) < reservesLeft * reserveBytes) return false;
    const pages = Math.min(
      bytes / numberOf(database, 'page_size'),
      searchedPages / numberOf(database, 'freelist_count'),
    );
    database.exec(`PRAGMA incremental_vacuum(${Math.ceil(pages)})`);
    return true;
  }

  /** The file itself becomes shorter by this. */
  private move(): void {
    const [moved] = this.database.pragma('wal_checkpoint(PASSIVE)') as {
      log: number;
      checkpointed: number;
    }[];
    this.isMoved = moved?.log === moved?.checkpointed;
  }
}

/**
 * Makes a file anew that is much too large or cannot shrink, if that is quick and there is room. To be called
 * while nobody else uses it, after it was recovered. @throws StorageFailure if the disk fails
 */
export function makeAnew(file: string): void {
  const beside = `${file}.new`;
  const database = new Database(file, { timeout: lockWaitMs });
  try {
    // Before anything is read: for who is alone at the file only, and no write-ahead log outlives it.
    database.pragma('locking_mode = EXCLUSIVE');
    const [empty, whole] = [emptyBytes(database), fileBytes(database)];
    if (canShrink(database) && !isMuchEmpty(empty, whole, false)) return;
    const bytes = whole - empty;
    const { bavail, bsize } = statfsSync(path.dirname(file));
    if (bytes > madeAnewBytesMax || bavail * bsize < timesFree * bytes) return;
    copyTo(beside, database);
    database.close();
    if (existsSync(`${file}-wal`)) return;
    renameSync(beside, file);
    syncFolder(path.dirname(file));
  } catch (error) {
    // It goes on as it is.
    const hasNoRoom = isFull(error) || (error as NodeJS.ErrnoException).code === 'ENOSPC';
    if (!hasNoRoom && !isLocked(error) && !isCorrupt(error))
      throw storageFailure('making the table anew', error);
  } finally {
    database.close();
    rmSync(beside, { force: true });
  }
}

/** Durably. */
function copyTo(beside: string, database: Database.Database): void {
  rmSync(beside, { force: true });
  database.pragma('auto_vacuum = INCREMENTAL');
  database.prepare('VACUUM INTO ?').run(beside);
  const copy = new Database(beside);
  copy.pragma('journal_mode = WAL');
  copy.close();
  const descriptor = openSync(beside, 'r+');
  try {
    fsyncSync(descriptor);
  } finally {
    closeSync(descriptor);
  }
}
