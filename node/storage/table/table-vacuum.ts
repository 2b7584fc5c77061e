/**
 * Shrinks the table file after deletions, in small steps, while the worker keeps running.
 *
 * It uses SQLite's incremental vacuum, which moves pages from the end of the file into free pages and then
 * truncates the file. This works only for files that were created with `auto_vacuum`.
 *
 * SQLite searches its list of free pages for every page that it moves. To keep each step short, fewer pages
 * are moved when that list is long, so shrinking by many gigabytes can take days. A file that is far too
 * large or lacks `auto_vacuum` is instead rebuilt at startup, if it has so little data that this takes only
 * seconds.
 *
 * New writes often reuse free pages. Shrinking therefore starts only after much of the file has been free for
 * a while, and leaves some free pages. Each step is followed by a WAL checkpoint, which releases the space to
 * the file system.
 */
import { existsSync, renameSync, rmSync, statfsSync } from 'node:fs';
import path from 'node:path';
import Database from 'better-sqlite3';
import { busyTimeoutMs } from '../lock-holders.js';
import { syncPath } from '../../../platform/file-sync.js';
import { isCorruptionError, isDiskFullError, isLockError, toStorageError } from '../storage-error.js';
import { runWalCheckpoint } from '../wal.js';

/**
 * Thresholds for shrinking the table file, as the fraction of the file that is free space. Shrinking starts
 * at `start` and continues until the fraction falls to `stop`.
 */
const freeShare = { start: 1 / 4, stop: 1 / 8 };
/** Minimum free space that is worth reclaiming. */
const minFreeBytes = 64 * 1024 * 1024;
/**
 * Number of times that the table file's free space is measured per `delayMs`. That delay is how long space
 * must stay unused before the file is shrunk.
 */
const checksPerDelay = 6;
/**
 * Limit on the work of one vacuum step: the number of pages moved times the length of SQLite's freelist,
 * which is searched for each page. It corresponds to about 50 ms.
 */
const maxSearchedPages = 18_000_000;
/**
 * Amount of free space in the table file above which incremental vacuum is not attempted, because SQLite's
 * freelist is then too long for it to make progress.
 */
const maxFreeBytes = 8 * 1024 * 1024 * 1024;
/**
 * Maximum number of bytes that the incremental vacuum moves per second. The `scarce` limit applies if the
 * disk has less than `lowSpaceBytes` free.
 */
const stepBytes = { normal: 4 * 1024 * 1024, scarce: 512 * 1024 };
const lowSpaceBytes = 512 * 1024 * 1024;
/**
 * Free disk space that a vacuum step requires, as a multiple of the bytes that it moves. The margin covers
 * the WAL, the table file and concurrent writes.
 */
const stepSpaceFactor = 4;
/**
 * Safety margin for shrinking the table file. A shrinking step runs only if the space left afterwards is at
 * least this many times `DiskCapacity.reserveBytes`. The space left is the free disk space plus the free
 * pages inside the file.
 */
const minReserves = 2;
/**
 * The table file is rebuilt (rewritten without its free pages) only if it holds at most this many bytes of
 * data. Rebuilding that much takes a second or two on most disks.
 */
const maxRebuildBytes = 256 * 1024 * 1024;
/** Free disk space required for a rebuild, as a multiple of the live data. */
const freeSpaceFactor = 2;

export interface DiskCapacity {
  freeBytes: number;
  /** Free space below which new values are rejected. */
  reserveBytes: number;
}

function readPragma(database: Database.Database, pragma: string): number {
  return database.pragma(pragma, { simple: true }) as number;
}

/** Returns the size of the file's free pages, which can be reused or returned to the disk. */
export function freePageBytes(database: Database.Database): number {
  return readPragma(database, 'freelist_count') * readPragma(database, 'page_size');
}

function fileBytes(database: Database.Database): number {
  return readPragma(database, 'page_count') * readPragma(database, 'page_size');
}

/** Enables incremental vacuum on a new file, before its first write. Existing files are left unchanged. */
export function enableIncrementalVacuum(database: Database.Database): void {
  if (readPragma(database, 'page_count') === 0) database.pragma('auto_vacuum = INCREMENTAL');
}

const canShrink = (database: Database.Database) => readPragma(database, 'auto_vacuum') !== 0;

/**
 * Returns whether the file has enough free space to shrink. The threshold is lower if shrinking is already in
 * progress (`isShrinking`).
 */
export function shouldVacuum(free: number, total: number, isShrinking: boolean): boolean {
  return isShrinking ? free > freeShare.stop * total : free > Math.max(freeShare.start * total, minFreeBytes);
}

export class TableVacuum {
  private readonly canShrink: boolean;
  private nextCheckAt = -Infinity;
  private freeSince: number | null = null;
  private isShrinking = false;
  /**
   * Whether the WAL checkpoint after the last shrinking step was complete. An active reader can prevent that.
   * Shrinking pauses while this is false, because further steps would only grow the WAL.
   */
  private isCheckpointed = true;

  /**
   * Creates the background task that shrinks the table file.
   *
   * @param delayMs - How long space must be free before it is returned to the disk.
   */
  constructor(
    private readonly database: Database.Database,
    private readonly delayMs: number,
  ) {
    this.canShrink = canShrink(database);
  }

  /**
   * Runs one shrinking step if it is due. Call it once per second, between requests. @throws StorageError
   */
  step(now: number, disk: () => DiskCapacity): void {
    if (!this.canShrink || now < this.nextCheckAt) return;
    try {
      if (this.isCheckpointed && this.isDue(now) && !this.vacuum(disk())) this.isShrinking = false;
      if (this.isShrinking) this.checkpoint();
      else this.nextCheckAt = now + this.delayMs / checksPerDelay;
    } catch (error) {
      // Nothing was changed, and the next call retries.
      if (!isDiskFullError(error) && !isLockError(error))
        throw toStorageError('cannot vacuum the table file', error);
    }
  }

  private isDue(now: number): boolean {
    const { database, isShrinking } = this;
    const free = freePageBytes(database);
    const isWorthwhile = free < maxFreeBytes && shouldVacuum(free, fileBytes(database), isShrinking);
    this.freeSince = isWorthwhile ? (this.freeSince ?? now) : null;
    this.isShrinking = this.freeSince !== null && now - this.freeSince >= this.delayMs;
    return this.isShrinking;
  }

  /** Runs one incremental vacuum step. Returns false if the disk has too little space for its WAL frames. */
  private vacuum({ freeBytes, reserveBytes }: DiskCapacity): boolean {
    const { database } = this;
    const bytes = freeBytes < lowSpaceBytes ? stepBytes.scarce : stepBytes.normal;
    const remainingBytes = freeBytes - stepSpaceFactor * bytes;
    if (remainingBytes < 0 || remainingBytes + freePageBytes(database) < minReserves * reserveBytes)
      return false;
    const affordablePages = maxSearchedPages / readPragma(database, 'freelist_count');
    const pages = Math.min(bytes / readPragma(database, 'page_size'), affordablePages);
    database.exec(`PRAGMA incremental_vacuum(${Math.ceil(pages)})`);
    return true;
  }

  /** Checkpoints the WAL. The table file shrinks on disk only when a vacuum step is checkpointed. */
  private checkpoint(): void {
    const result = runWalCheckpoint(this.database, 'PASSIVE');
    this.isCheckpointed = result?.log === result?.checkpointed;
  }
}

/**
 * Rebuilds a table file that is far too large or cannot shrink, if that is quick and the disk has enough
 * space. Call it after recovery, while no other connection is open.
 *
 * @throws StorageError if the disk fails.
 */
export function rebuildTableFile(file: string): void {
  const temporary = `${file}.new`;
  const database = new Database(file, { timeout: busyTimeoutMs });
  try {
    // Set before the first read, so that the rebuild runs only with exclusive access and leaves no WAL
    // behind.
    database.pragma('locking_mode = EXCLUSIVE');
    const [free, total] = [freePageBytes(database), fileBytes(database)];
    if (canShrink(database) && !shouldVacuum(free, total, false)) return;
    const bytes = total - free;
    const { bavail, bsize } = statfsSync(path.dirname(file));
    if (bytes > maxRebuildBytes || bavail * bsize < freeSpaceFactor * bytes) return;
    copyTo(temporary, database);
    database.close();
    if (existsSync(`${file}-wal`)) return;
    renameSync(temporary, file);
    syncPath(path.dirname(file));
  } catch (error) {
    // Without space, with a locked file or with corruption, keep using the existing file.
    const isDiskFull = isDiskFullError(error) || (error as NodeJS.ErrnoException).code === 'ENOSPC';
    if (!isDiskFull && !isLockError(error) && !isCorruptionError(error))
      throw toStorageError('cannot rebuild the table file', error);
  } finally {
    database.close();
    rmSync(temporary, { force: true });
  }
}

/** Writes a compacted copy of the database and syncs it. */
function copyTo(temporary: string, database: Database.Database): void {
  rmSync(temporary, { force: true });
  database.pragma('auto_vacuum = INCREMENTAL');
  database.prepare('VACUUM INTO ?').run(temporary);
  const copy = new Database(temporary);
  copy.pragma('journal_mode = WAL');
  copy.close();
  syncPath(temporary, 'r+');
}
