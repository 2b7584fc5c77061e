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
/** Space that a WAL keeps when the disk is nearly full: a fraction of its size limit, up to `maxBytes`. */
const retained = { share: 1 / 4, maxBytes: 2 * 1024 * 1024 };

type CheckpointMode = 'PASSIVE' | 'RESTART' | 'TRUNCATE';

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
  return walFileBytes(file) > walSizeLimitForDisk(path.dirname(file));
}

function walFileBytes(file: string): number {
  return statSync(`${file}-wal`, { throwIfNoEntry: false })?.size ?? 0;
}

export function runWalCheckpoint(database: Database.Database, mode: CheckpointMode) {
  return (database.pragma(`wal_checkpoint(${mode})`) as CheckpointResult[])[0];
}

/**
 * Runs a checkpoint, and returns whether it covered the entire WAL. If the disk is full or the file is locked,
 * the frames stay in the WAL and are read from there.
 */
export function tryCheckpoint(database: Database.Database, mode: CheckpointMode): boolean {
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

function checkpointAfterReaders(database: Database.Database, mode: 'RESTART' | 'TRUNCATE'): boolean {
  const timeoutMs = database.pragma('busy_timeout', { simple: true }) as number;
  database.pragma(`busy_timeout = ${readerWaitMs}`);
  const isComplete = tryCheckpoint(database, mode);
  database.pragma(`busy_timeout = ${timeoutMs}`);
  return isComplete;
}

/** Checkpoints and truncates the WAL. Returns false if a reader prevents it or the disk is full. */
export function truncateWal(database: Database.Database): boolean {
  return checkpointAfterReaders(database, 'TRUNCATE');
}

/**
 * Returns most of a checkpointed WAL's space to a nearly full disk. Another file may take that space, so the WAL
 * keeps enough for small writes. Without them, a worker could neither free space nor take part in a failover.
 *
 * @returns False if a reader, a lock or a full disk prevents it.
 */
export function shrinkWal(database: Database.Database): boolean {
  const limitBytes = walSizeLimitForDisk(path.dirname(database.name));
  const retainedBytes = Math.floor(Math.min(retained.maxBytes, retained.share * limitBytes));
  if (walFileBytes(database.name) <= retainedBytes) return true;
  if (!checkpointAfterReaders(database, 'RESTART')) return false;
  database.pragma(`journal_size_limit = ${retainedBytes}`);
  try {
    // SQLite applies the limit when a commit restarts the WAL. This one changes nothing.
    database.pragma(`user_version = ${database.pragma('user_version', { simple: true }) as number}`);
    return true;
  } catch (error) {
    if (isDiskFullError(error) || isLockError(error)) return false;
    throw error;
  } finally {
    setWalSizeLimit(database);
  }
}

/**
 * Makes all committed SQLite transactions durable. It first tries to checkpoint the WAL into the database
 * file. The checkpoint can fail if the disk is full or another process is reading the file; the WAL file
 * itself is then synced to disk.
 */
export function makeCommitsDurable(database: Database.Database): void {
  if (!truncateWal(database)) syncWal(database);
}
