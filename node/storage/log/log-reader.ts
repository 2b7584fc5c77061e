/**
 * Background thread that reads the replication log for replicas that are catching up. It also performs most
 * of the work of each SQLite WAL checkpoint. It has its own connection, so neither task delays a commit.
 *
 * Each read request states where the entries are stored in the file, because only the main thread has the
 * index of entries.
 */
import { parentPort, workerData } from 'node:worker_threads';
import Database from 'better-sqlite3';
import { packEntries } from '../entry-batch.js';
import type { LogReaderReply, LogReaderRequest, LogThreadData } from './log-thread-messages.js';
import { LogRecordReader } from './log-record-reader.js';
import { serveThreadRequests } from '../storage-thread.js';
import { tryCheckpoint } from '../wal.js';

const { path } = workerData as LogThreadData;
const database = new Database(path, { fileMustExist: true });
// This setting also determines which syncs a checkpoint performs.
database.pragma('synchronous = FULL');
database.pragma('cache_size = -2048');
const records = new LogRecordReader(database);

serveThreadRequests((request: LogReaderRequest) => {
  if (request.type === 'checkpoint') {
    tryCheckpoint(database, 'PASSIVE');
    return reply({ type: 'checkpointed' });
  }
  const { id, partition, fromSeq, locations, maxBytes } = request;
  const packed = packEntries(records.read(partition, fromSeq, locations, maxBytes));
  reply({ type: 'entries', id, packed }, [packed]);
});

function reply(message: LogReaderReply, transferred: ArrayBuffer[] = []): void {
  parentPort?.postMessage(message, transferred);
}
