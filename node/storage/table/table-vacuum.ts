/**
 * Returns space that deletions have freed inside the table file to the disk, a little each second. The worker
 * keeps running, and no space is needed for a second copy of the rows.
 *
 * It uses SQLite's incremental vacuum, which moves the last pages of the file into free ones and truncates
 * the file. That requires pointer map pages (about one per 800), so a file that was created without
 * `auto_vacuum` cannot shrink until it is rebuilt.
 *
 * SQLite searches the freelist for each page that it moves. The longer the freelist, the fewer pages are
 * moved per step, so the pause stays constant but a file of many gigabytes takes days. As a shortcut, a file
 * that cannot shrink or is far too large is rebuilt on opening, if its rows are few enough for that to take
 * seconds.
 *
 * Recently freed pages are often reused. The file therefore shrinks only after much of it has been free for a
 * while, and retains some free pages. Each step is checkpointed immediately, so the sum of free disk space
 * and free pages stays the same.
 *
 * The log file never shrinks: its blocks are constantly reused, and it is limited to a share of the disk.
 */
import { closeSync, existsSync, fsyncSync, openSync, renameSync, rmSync, statfsSync } from 'node:fs';
import path from 'node:path';
import Database from 'better-sqlite3';
import { busyTimeoutMs } from '../lock-holders.js';
import { syncDirectory } from '../quarantine.js';
import { isCorruptionError, isDiskFullError, isLockError, toStorageError } from '../storage-error.js';

/** Free share of the file above which shrinking starts (`most`), and at which it stops (`kept`). */
const emptyShare = { most: 1 / 4, kept: 1 / 8 };
/** Minimum free space that is worth reclaiming. */
const emptyBytesLeast = 64 * 1024 * 1024;
/** Number of checks of an idle file per waiting period (`restMs`). */
const looks = 6;
/** Budget of freelist entries searched per step, over all moved pages. It takes about 50 ms. */
const searchedPages = 18_000_000;
/** Maximum free space for shrinking. With a longer freelist, progress would be negligible. */
const emptyBytesMost = 8 * 1024 * 1024 * 1024;
/**
 * Maximum number of bytes moved per second. `scarce` applies if the disk has less than `plentyBytes` free.
 */
const stepBytes = { usual: 4 * 1024 * 1024, scarce: 512 * 1024 };
const plentyBytes = 512 * 1024 * 1024;
/** Required free disk space as a multiple of one step, to cover the WAL, the file and concurrent writes. */
const stepsAhead = 4;
/** Multiple of the reserve that must remain available to the table. Below that, it has to conserve space. */
const reservesLeft = 2;
/** Maximum size of live data for rebuilding the file, which takes a second or two on most disks. */
const madeAnewBytesMax = 256 * 1024 * 1024;
/** Free disk space required for a rebuild, as a multiple of the live data. */
const timesFree = 2;

export interface DiskCapacity {
  freeBytes: number;
  /** Free space below which new values are rejected. */
  reserveBytes: number;
}

function numberOf(database: Database.Database, pragma: string): number {
  return database.pragma(pragma, { simple: true }) as number;
}

/** Returns the size of the file's free pages, which can be reused or returned to the disk. */
export function freePageBytes(database: Database.Database): number {
  return numberOf(database, 'freelist_count') * numberOf(database, 'page_size');
}

function fileBytes(database: Database.Database): number {
  return numberOf(database, 'page_count') * numberOf(database, 'page_size');
}

/** Enables incremental vacuum on a new file, before its first write. Existing files are left unchanged. */
export function enableIncrementalVacuum(database: Database.Database): void {
  if (numberOf(database, 'page_count') === 0) database.pragma('auto_vacuum = INCREMENTAL');
}

const canShrink = (database: Database.Database) => numberOf(database, 'auto_vacuum') !== 0;

/**
 * Returns whether the file has enough free space to shrink. The threshold is lower if shrinking is already in
 * progress (`isGivingBack`).
 */
export function shouldVacuum(empty: number, whole: number, isGivingBack: boolean): boolean {
  return isGivingBack
    ? empty > emptyShare.kept * whole
    : empty > Math.max(emptyShare.most * whole, emptyBytesLeast);
}

export class TableVacuum {
  private readonly canShrink: boolean;
  private lookAt = -Infinity;
  private emptySince: number | null = null;
  private isGivingBack = false;
  /**
   * Whether the last step was fully checkpointed. If not, a reader is active and more steps would grow the
   * WAL.
   */
  private isMoved = true;

  /** @param restMs - How long space must be free before it is reclaimed. */
  constructor(
    private readonly database: Database.Database,
    private readonly restMs: number,
  ) {
    this.canShrink = canShrink(database);
  }

  /**
   * Runs one shrinking step if it is due. Call it once per second, between requests. @throws StorageError
   */
  giveBack(now: number, disk: () => DiskCapacity): void {
    if (!this.canShrink || now < this.lookAt) return;
    try {
      if (this.isMoved && this.isDue(now) && !this.cut(disk())) this.isGivingBack = false;
      if (this.isGivingBack) this.move();
      else this.lookAt = now + this.restMs / looks;
    } catch (error) {
      // Nothing was changed, and the next call retries.
      if (!isDiskFullError(error) && !isLockError(error)) throw toStorageError('giving room back', error);
    }
  }

  private isDue(now: number): boolean {
    const { database, isGivingBack } = this;
    const empty = freePageBytes(database);
    const isMuch = empty < emptyBytesMost && shouldVacuum(empty, fileBytes(database), isGivingBack);
    this.emptySince = isMuch ? (this.emptySince ?? now) : null;
    this.isGivingBack = this.emptySince !== null && now - this.emptySince >= this.restMs;
    return this.isGivingBack;
  }

  /** Runs one incremental vacuum step. Returns false if the disk has too little space for its WAL frames. */
  private cut({ freeBytes, reserveBytes }: DiskCapacity): boolean {
    const { database } = this;
    const bytes = freeBytes < plentyBytes ? stepBytes.scarce : stepBytes.usual;
    const leftBytes = freeBytes - stepsAhead * bytes;
    if (leftBytes < 0 || leftBytes + freePageBytes(database) < reservesLeft * reserveBytes) return false;
    const pages = Math.min(
      bytes / numberOf(database, 'page_size'),
      searchedPages / numberOf(database, 'freelist_count'),
    );
    database.exec(`PRAGMA incremental_vacuum(${Math.ceil(pages)})`);
    return true;
  }

  /** Checkpoints the WAL, which is what actually truncates the file. */
  private move(): void {
    const [moved] = this.database.pragma('wal_checkpoint(PASSIVE)') as {
      log: number;
      checkpointed: number;
    }[];
    this.isMoved = moved?.log === moved?.checkpointed;
  }
}

/**
 * Rebuilds a table file that is far too large or cannot shrink, if that is quick and the disk has enough
 * space. Call it after recovery, while no other connection is open.
 *
 * @throws StorageError if the disk fails.
 */
export function rebuildTableFile(file: string): void {
  const beside = `${file}.new`;
  const database = new Database(file, { timeout: busyTimeoutMs });
  try {
    // Set before the first read, so that the rebuild runs only with exclusive access and leaves no WAL
    // behind.
    database.pragma('locking_mode = EXCLUSIVE');
    const [empty, whole] = [freePageBytes(database), fileBytes(database)];
    if (canShrink(database) && !shouldVacuum(empty, whole, false)) return;
    const bytes = whole - empty;
    const { bavail, bsize } = statfsSync(path.dirname(file));
    if (bytes > madeAnewBytesMax || bavail * bsize < timesFree * bytes) return;
    copyTo(beside, database);
    database.close();
    if (existsSync(`${file}-wal`)) return;
    renameSync(beside, file);
    syncDirectory(path.dirname(file));
  } catch (error) {
    // Without space, with a locked file or with corruption, keep using the existing file.
    const hasNoRoom = isDiskFullError(error) || (error as NodeJS.ErrnoException).code === 'ENOSPC';
    if (!hasNoRoom && !isLockError(error) && !isCorruptionError(error))
      throw toStorageError('making the table anew', error);
  } finally {
    database.close();
    rmSync(beside, { force: true });
  }
}

/** Writes a compacted copy of the database and syncs it. */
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
