/** Checkpoints, syncs and limits the write-ahead log (WAL) of a SQLite file. */
import { existsSync, statfsSync, statSync } from 'node:fs';
import path from 'node:path';
import type Database from 'better-sqlite3';
import { syncWal } from './log/log-sync.js';
import { FileLockedError, isDiskFullError, isLockError } from './storage-error.js';

/** How long a checkpoint waits for another reader of the file. */
const readerWaitMs = 200;
const maxLimitBytes = 64 * 1024 * 1024;
/**
 * Maximum size of a SQLite write-ahead log (WAL), as a fraction of the total disk size. It is chosen to fit
 * about three times into the disk space that a worker keeps free.
 */
const diskShare = 1 / 64;

interface CheckpointResult {
  busy: number;
  /** Total number of frames in the WAL. */
  log: number;
  checkpointed: number;
}

export function walSizeLimitForDisk(directory: string): number {
  const { blocks, bsize } = statfsSync(directory);
  return Math.floor(Math.min(maxLimitBytes, blocks * bsize * diskShare));
}

/**
 * Sets SQLite's `journal_size_limit`, so that a large WAL file is truncated when SQLite starts to reuse it.
 * Without a limit, the file would never shrink.
 */
export function setWalSizeLimit(database: Database.Database): void {
  const directory = path.dirname(database.name);
  const limit = database.memory || !existsSync(directory) ? maxLimitBytes : walSizeLimitForDisk(directory);
  database.pragma(`journal_size_limit = ${limit}`);
}

/** Returns whether the WAL of a database file exceeds its size limit. SQLite only shrinks it on a later write. */
export function isWalOversized(file: string): boolean {
  const bytes = statSync(`${file}-wal`, { throwIfNoEntry: false })?.size ?? 0;
  return bytes > walSizeLimitForDisk(path.dirname(file));
}

export function runWalCheckpoint(database: Database.Database, mode: 'PASSIVE' | 'TRUNCATE') {
  return (database.pragma(`wal_checkpoint(${mode})`) as CheckpointResult[])[0];
}

/**
 * Runs a checkpoint, and returns whether it covered the entire WAL. If the disk is full or the file is locked,
 * the frames stay in the WAL and are read from there.
 */
export function tryCheckpoint(database: Database.Database, mode: 'PASSIVE' | 'TRUNCATE'): boolean {
  try {
    const result = runWalCheckpoint(database, mode);
    // If another connection is checkpointing, SQLite reports only `busy`.
    return result?.busy === 0 && result.log === result.checkpointed;
  } catch (error) {
    if (isDiskFullError(error) || isLockError(error)) return false;
    throw error;
  }
}

/** Checkpoints the entire WAL. @throws FileLockedError if another process is reading the file. */
export function checkpointEntireWal(database: Database.Database): void {
  if (runWalCheckpoint(database, 'TRUNCATE')?.busy !== 0)
    throw new FileLockedError(`another process is reading ${database.name}`);
}

/** Checkpoints and truncates the WAL. Returns false if a reader prevents it or the disk is full. */
export function truncateWal(database: Database.Database): boolean {
  const timeoutMs = database.pragma('busy_timeout', { simple: true }) as number;
  database.pragma(`busy_timeout = ${readerWaitMs}`);
  const isTruncated = tryCheckpoint(database, 'TRUNCATE');
  database.pragma(`busy_timeout = ${timeoutMs}`);
  return isTruncated;
}

/**
 * Makes all committed SQLite transactions durable. It first tries to checkpoint the WAL into the database
 * file. The checkpoint can fail if the disk is full or another process is reading the file; the WAL file
 * itself is then synced to disk.
 */
export function makeCommitsDurable(database: Database.Database): void {
  if (!truncateWal(database)) syncWal(database);
}
