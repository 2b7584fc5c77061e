/** SQLite operations that return the free pages of a database file to the file system. */
import path from 'node:path';
import type Database from 'better-sqlite3';
import { isCorruptionError, isDiskFullError, isLockError } from './storage-error.js';
import { truncateWal } from './wal.js';

/** Largest amount of data that {@link rewriteFile} copies. That takes a second or two on most disks. */
const maxRewriteBytes = 256 * 1024 * 1024;
/** Free disk space that a rewrite requires, as a multiple of the data: a temporary copy, the WAL and a margin. */
const rewriteSpaceFactor = 3;

export function readPragma(database: Database.Database, pragma: string): number {
  return database.pragma(pragma, { simple: true }) as number;
}

/** Returns the size of the file's free pages, which can be reused or returned to the disk. */
export function freePageBytes(database: Database.Database): number {
  return readPragma(database, 'freelist_count') * readPragma(database, 'page_size');
}

/** Returns the size of the file's pages that contain data. */
export function usedPageBytes(database: Database.Database): number {
  return readPragma(database, 'page_count') * readPragma(database, 'page_size') - freePageBytes(database);
}

/** Enables incremental vacuum on a new file, before its first write. Existing files are left unchanged. */
export function enableIncrementalVacuum(database: Database.Database): void {
  if (readPragma(database, 'page_count') === 0) database.pragma('auto_vacuum = INCREMENTAL');
}

/** Returns whether `dataBytes` can be rewritten quickly, using at most `availableBytes` of disk space. */
export function canRewrite(dataBytes: number, availableBytes: number): boolean {
  return dataBytes <= maxRewriteBytes && rewriteSpaceFactor * dataBytes <= availableBytes;
}

/**
 * Rewrites the file without its free pages. This is one transaction, so it is
 * safe in a crash and does not block readers. Check {@link canRewrite} first.
 *
 * @returns False, with the file unchanged, if the disk is full or the file is locked or corrupt.
 */
export function rewriteFile(database: Database.Database): boolean {
  // The default directory for SQLite's temporary copy may be read-only or backed by memory.
  const directory = path.dirname(path.resolve(database.name));
  database.pragma(`temp_store_directory = '${directory.replaceAll("'", "''")}'`);
  try {
    database.exec('VACUUM');
    return true;
  } catch (error) {
    if (isDiskFullError(error) || isLockError(error) || isCorruptionError(error)) return false;
    throw error;
  } finally {
    database.pragma("temp_store_directory = ''");
    truncateWal(database);
  }
}
