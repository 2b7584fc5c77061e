/**
 * The log's writer thread. It commits the rows that `LogStore` has staged when an inline commit would be too
 * slow, and finishes checkpoints. It does not interpret the rows.
 *
 * The reader thread checkpoints most of the WAL while commits continue. This thread checkpoints the few
 * remaining frames between two commits, which lets SQLite reset the WAL. Without that step, the WAL of a busy
 * log would never be reset and would grow without limit.
 */
import { parentPort, workerData } from 'node:worker_threads';
import Database from 'better-sqlite3';
import { ThreadClock } from '../../../platform/time/thread-clock.js';
import { configureLog } from './log-file.js';
import type { LogThreadData, LogWriterReply, LogWriterRequest } from './log-messages.js';
import { LogTables } from './log-tables.js';
import type { LogRows } from './log-rows.js';
import { busyTimeoutMs } from '../lock-holders.js';
import { FileLockedError, isDiskFullError, isLockError, toStorageError } from '../storage-error.js';
import { failureMessage } from '../storage-thread.js';

interface CheckpointRow {
  busy: number;
  /** Number of frames in the WAL. `checkpointed` is how many of them are in the database file. */
  log: number;
  checkpointed: number;
}

const { path } = workerData as LogThreadData;
const database = new Database(path, { fileMustExist: true, timeout: busyTimeoutMs });
configureLog(database);
const tables = new LogTables(database);
const clock = new ThreadClock();

function handle(request: LogWriterRequest): LogWriterReply {
  if (request.type === 'finishCheckpoint') return { type: 'checkpointed', isComplete: finishCheckpoint() };
  const startedAt = clock.now();
  const outcome = commit(request.rows);
  return { type: 'committed', outcome, ms: clock.since(startedAt) };
}

function commit(rows: LogRows): 'done' | 'full' | 'locked' {
  try {
    return tables.commit(rows);
  } catch (error) {
    if (error instanceof FileLockedError) return 'locked';
    throw error;
  }
}

/** Returns whether the entire WAL was checkpointed. SQLite then resets it, unless a reader prevents that. */
function finishCheckpoint(): boolean {
  try {
    const [result] = database.pragma('wal_checkpoint(PASSIVE)') as CheckpointRow[];
    // If another connection is checkpointing, SQLite reports only `busy`.
    return result?.busy === 0 && result.log === result.checkpointed;
  } catch (error) {
    // If the disk is full, the frames stay in the WAL and are read from there.
    if (!isDiskFullError(error) && !isLockError(error)) throw toStorageError('checkpoint', error);
    return false;
  }
}

/** After reporting a failure, the thread exits. */
parentPort?.on('message', (request: LogWriterRequest) => {
  try {
    parentPort?.postMessage(handle(request));
  } catch (error) {
    parentPort?.postMessage(failureMessage(error));
    parentPort?.close();
  }
});
