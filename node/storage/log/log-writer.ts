/**
 * The log's writer thread. It commits the rows that `LogStore` has staged when an inline commit would be too
 * slow, shrinks the file and finishes checkpoints. It does not interpret the rows.
 *
 * The reader thread checkpoints most of the WAL while commits continue. This thread checkpoints the few
 * remaining frames between two commits, which lets SQLite reset the WAL. Without that step, the WAL of a busy
 * log would never be reset and would grow without limit.
 */
import { parentPort, workerData } from 'node:worker_threads';
import Database from 'better-sqlite3';
import { ThreadClock } from '../../../platform/time/thread-clock.js';
import { configureLogDatabase } from './log-file.js';
import type {
  CommitOutcome,
  LogThreadData,
  LogWriterReply,
  LogWriterRequest,
} from './log-thread-messages.js';
import { LogTables } from './log-tables.js';
import { busyTimeoutMs } from '../lock-holders.js';
import { FileLockedError, withStorageError } from '../storage-error.js';
import { serveThreadRequests } from '../storage-thread.js';
import { shrinkWal, tryCheckpoint } from '../wal.js';

const { path } = workerData as LogThreadData;
const database = new Database(path, { fileMustExist: true, timeout: busyTimeoutMs });
configureLogDatabase(database);
const tables = new LogTables(database);
const clock = new ThreadClock();

function handle(request: LogWriterRequest): LogWriterReply {
  if (request.type === 'finishCheckpoint') {
    const finish = () => tryCheckpoint(database, 'PASSIVE') && (!request.shrinksWal || shrinkWal(database));
    return { type: 'checkpointed', isComplete: withStorageError('cannot checkpoint the log file', finish) };
  }
  const startedAt = clock.now();
  const outcome = unlessLocked(() =>
    request.type === 'commit' ? tables.commit(request.rows) : tables.shrink(request.plan),
  );
  return { type: 'committed', outcome, ms: clock.since(startedAt) };
}

function unlessLocked(write: () => CommitOutcome): CommitOutcome {
  try {
    return write();
  } catch (error) {
    if (error instanceof FileLockedError) return 'locked';
    throw error;
  }
}

serveThreadRequests((request: LogWriterRequest) => parentPort?.postMessage(handle(request)));
