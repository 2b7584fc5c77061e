/**
 * Accounts for the disk space that a SQLite checkpoint needs.
 *
 * A new page is first written to the WAL, and needs the same space again when a checkpoint copies it to the
 * database file. These pages accumulate while a long-running reader, such as a snapshot transfer, blocks
 * checkpoints. If they no longer fit, the WAL can never be reset, and the database cannot even accept deletions.
 */
import { statSync } from 'node:fs';
import type Database from 'better-sqlite3';
import { readPragma } from './vacuum.js';

/** Unit of `Stats.blocks`, regardless of the file system's block size. */
const statBlockBytes = 512;

/** Returns the size of a database in bytes, including the pages that are only in its WAL. */
export function databaseBytes(database: Database.Database): number {
  return readPragma(database, 'page_count') * readPragma(database, 'page_size');
}

/**
 * Returns the number of bytes by which the next complete checkpoint will extend a database file.
 *
 * @param sizeBytes - The size of the database, including the pages that are only in its WAL.
 */
export function pendingGrowthBytes(file: string, sizeBytes: number): number {
  try {
    return Math.max(0, sizeBytes - statSync(file).size);
  } catch {
    // If the file is inaccessible, the store's own writes will report it.
    return 0;
  }
}

/**
 * Returns the disk space that the next complete checkpoint of the table needs, in bytes.
 *
 * With overlapping readers, a partial checkpoint skips pages that have changed again. That leaves holes in the
 * file, which need space in addition to {@link pendingGrowthBytes}.
 *
 * @param sizeBytes - The size of the table, including the pages that are only in its WAL.
 */
export function tableCheckpointBytes(file: string, sizeBytes: number): number {
  const growthBytes = pendingGrowthBytes(file, sizeBytes);
  try {
    const unallocatedBytes = sizeBytes - statSync(file).blocks * statBlockBytes;
    // A compressed file also has fewer blocks than its size implies, but only pages in the WAL can be missing.
    return Math.max(growthBytes, Math.min(unallocatedBytes, statSync(`${file}-wal`).size));
  } catch {
    // If a file is inaccessible, the store's own writes will report it.
    return growthBytes;
  }
}

/**
 * Runs `write` with a limit on the size of the database. A transaction fails with `SQLITE_FULL` unless its new
 * pages fit into `availableBytes` twice: in the WAL and in the database file. Free pages can always be reused.
 */
export function withGrowthLimit<T>(database: Database.Database, availableBytes: number, write: () => T): T {
  const previous = readPragma(database, 'max_page_count');
  const newPages = Math.floor(Math.max(0, availableBytes) / (2 * readPragma(database, 'page_size')));
  database.pragma(`max_page_count = ${Math.min(previous, readPragma(database, 'page_count') + newPages)}`);
  try {
    return write();
  } finally {
    database.pragma(`max_page_count = ${previous}`);
  }
}
