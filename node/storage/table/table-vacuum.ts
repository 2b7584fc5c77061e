/**
 * Shrinks the table file after deletions, in short steps, while the worker keeps running.
 *
 * It uses SQLite's incremental vacuum, which moves pages from the end of the file into free pages and then
 * truncates the file. SQLite searches its list of free pages for every page that it removes, so the cost per
 * page grows with the free space. Three measures keep that list short:
 *
 * - A large amount of free space is returned immediately, while the deletion is still in progress. A smaller
 *   amount is first left for new writes to reuse.
 * - The background deletion of dropped partitions waits for the vacuum (see `isBehind`).
 * - A file that has little data left is rewritten instead, which does not search the list.
 */
import { performance } from 'node:perf_hooks';
import type Database from 'better-sqlite3';
import { isDiskFullError, isLockError, toStorageError } from '../storage-error.js';
import { canRewrite, freePageBytes, readPragma, rewriteFile, usedPageBytes } from '../vacuum.js';
import { truncateWal, tryCheckpoint } from '../wal.js';

const mebibyte = 1024 * 1024;
/** Free space is left for reuse if it is less than `share` of the data, or less than `bytes`. */
const tolerated = { share: 1 / 16, bytes: 8 * mebibyte };
/** Free space that is returned without delay, however large the file is. */
const backlogBytes = 256 * mebibyte;
/** Time after which a step ends, in milliseconds. Committed entries cannot be applied during a step. */
const stepMs = 50;
/** Pause after a step, in milliseconds. It leaves most of the disk's bandwidth to client writes. */
const pauseMs = 100;
const checkIntervalMs = 1_000;
/**
 * Limit on the work of one vacuum statement: the number of pages removed times the length of the list of free
 * pages. It corresponds to at most about 5 ms.
 */
const maxSearchedPages = 2_000_000;
/** Maximum number of bytes that one step removes. `scarce` applies below `lowSpaceBytes` of free disk space. */
const stepBytes = { normal: 8 * mebibyte, scarce: mebibyte / 2 };
const lowSpaceBytes = 512 * mebibyte;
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

export interface DiskCapacity {
  freeBytes: number;
  /** Free space below which new values are rejected. */
  reserveBytes: number;
}

/** Returns how long `freeBytes` must stay unused before the file is shrunk: 0, `delayMs` or Infinity. */
export function vacuumDelay(freeBytes: number, usedBytes: number, delayMs: number): number {
  if (freeBytes >= backlogBytes) return 0;
  return freeBytes > Math.max(tolerated.share * usedBytes, tolerated.bytes) ? delayMs : Infinity;
}

export class TableVacuum {
  /** Whether the vacuum is working on so much free space that further deletions would slow it down. */
  isBehind = false;
  private freeSince: number | null = null;
  private isShrinking = false;
  /** False after a failed rewrite, which would probably fail again at the same cost. */
  private mayRewrite = true;
  /**
   * Whether the WAL checkpoint after the last step was complete. An active reader can prevent that. Shrinking
   * pauses while this is false, because further steps would only grow the WAL.
   */
  private isCheckpointed = true;

  /**
   * Creates the background task that shrinks the table file.
   *
   * @param delayMs - How long a moderate amount of space must be free before it is returned to the disk.
   */
  constructor(
    private readonly database: Database.Database,
    private readonly delayMs: number,
  ) {}

  /**
   * Runs one step if it is due. Call it between requests.
   *
   * @returns The time until the next call, in milliseconds.
   * @throws StorageError
   */
  step(now: number, disk: () => DiskCapacity): number {
    this.isBehind = false;
    try {
      // The file shrinks on disk only when a step is checkpointed.
      this.isCheckpointed ||= tryCheckpoint(this.database, 'PASSIVE');
      if (!this.isCheckpointed) return pauseMs;
      const capacity = disk();
      if (!this.isDue(now, capacity) || !this.shrink(capacity)) return checkIntervalMs;
      const free = freePageBytes(this.database);
      this.isBehind = free >= backlogBytes;
      this.isShrinking = free > 0;
      if (!this.isShrinking) this.freeSince = null;
      this.isCheckpointed = free > 0 ? tryCheckpoint(this.database, 'PASSIVE') : truncateWal(this.database);
      return pauseMs;
    } catch (error) {
      // Nothing was changed, and the next call retries.
      if (isDiskFullError(error) || isLockError(error)) return checkIntervalMs;
      throw toStorageError('cannot vacuum the table file', error);
    }
  }

  private isDue(now: number, { freeBytes, reserveBytes }: DiskCapacity): boolean {
    const { database } = this;
    // The log and the WALs cannot use the table's free pages.
    if (this.isShrinking || freeBytes < reserveBytes) return true;
    const delayMs = vacuumDelay(freePageBytes(database), usedPageBytes(database), this.delayMs);
    this.freeSince = delayMs === Infinity ? null : (this.freeSince ?? now);
    return this.freeSince !== null && now - this.freeSince >= delayMs;
  }

  /** Returns some free pages to the disk. Returns false if that is not possible now. */
  private shrink({ freeBytes, reserveBytes }: DiskCapacity): boolean {
    const { database } = this;
    const [free, used] = [freePageBytes(database), usedPageBytes(database)];
    const prefersRewrite = free > Math.max(2 * used, backlogBytes);
    if (prefersRewrite && this.mayRewrite && canRewrite(used, freeBytes - minReserves * reserveBytes)) {
      this.mayRewrite = rewriteFile(database);
      return this.mayRewrite;
    }
    const bytes = freeBytes < lowSpaceBytes ? stepBytes.scarce : stepBytes.normal;
    const remainingBytes = freeBytes - stepSpaceFactor * bytes;
    if (remainingBytes < 0 || remainingBytes + free < minReserves * reserveBytes) return false;
    database.transaction(() => this.removePages(bytes / readPragma(database, 'page_size'))).immediate();
    return true;
  }

  private removePages(pagesMax: number): void {
    const deadline = performance.now() + stepMs;
    let left = pagesMax;
    do {
      const freePages = readPragma(this.database, 'freelist_count');
      if (freePages === 0) return;
      const pages = Math.min(left, Math.ceil(maxSearchedPages / freePages));
      this.database.exec(`PRAGMA incremental_vacuum(${pages})`);
      left -= pages;
    } while (left > 0 && performance.now() < deadline);
  }
}
