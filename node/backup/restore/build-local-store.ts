/**
 * Builds a worker's database files (`log.db` and `table.db`) from a backup.
 *
 * Each partition is written in the same way as a snapshot received from another replica. The worker can
 * therefore open the files like any others. An interrupted restore skips the partitions that are already
 * complete.
 */
import { statSync } from 'node:fs';
import path from 'node:path';
import { assert } from '../../../core/assert.js';
import { rewriteTransactionResultEpoch } from '../../../core/backup/rewrite-restored-versions.js';
import type { RestoreCommand } from '../../../core/backup/restore-message.js';
import { isIntentKey } from '../../../core/protocol/model/transaction-records.js';
import { isRuleEnabled } from '../../../core/safety-rules.js';
import type { IdempotencyLimits } from '../../../core/replication/state/partition-clock.js';
import { LogFile } from '../../storage/log/log-file.js';
import { StorageError } from '../../storage/storage-error.js';
import { TableFile } from '../../storage/table/table-file.js';
import { rowChecksum, type StoredIdempotencyRecord, type StoredRow } from '../../../platform/row-checksum.js';
import {
  type SnapshotRecord,
  createLogTimestampRecord,
  toSnapshotRecord,
} from '../../storage/table/snapshot-record.js';

/** The content of one partition in a backup. See `backup/read/backup-reader.ts`. */
export interface RestoredPartition extends Disposable {
  readonly partition: number;
  readonly seq: number;
  readonly logTime: number;
  rows(): Iterable<StoredRow>;
  idempotencyRecords(): Iterable<StoredIdempotencyRecord>;
}

export interface RestoredStorePlan {
  directory: string;
  clusterId: string;
  /**
   * Random ID for the new local store (the worker's database files). Ignored when resuming with existing
   * files.
   */
  newStoreId: string;
  limits: IdempotencyLimits;
  restoreCommand: Pick<RestoreCommand, 'epoch' | 'partitions'>;
}

/**
 * Number of bytes of restored data that are buffered in memory before they are written to the database in one
 * transaction.
 */
const chunkBytes = 1024 * 1024;
/**
 * Estimated overhead of one restored row, in bytes. It is added to the size of the row's value to decide when
 * the write buffer is full.
 */
const recordBytes = 200;
/**
 * Snapshot ID under which data from a backup is written. A restore reuses the code that installs a snapshot
 * from another replica, and that code requires an ID. Real snapshots have much higher IDs, so they always
 * count as newer.
 */
const snapshotNumber = 1;

/**
 * Restores partitions from a backup into a worker's database files in `directory`. Partitions that an earlier
 * attempt has completed are skipped. Returns the store ID, which uniquely identifies this set of files.
 *
 * @throws `StorageError` if the data cannot be stored.
 */
export async function buildLocalStore(
  plan: RestoredStorePlan,
  read: (partition: number) => Promise<RestoredPartition>,
  onProgress: (count: number) => void,
): Promise<string> {
  const storeId = await writeFiles(plan, read, onProgress);
  assertWalsEmpty(plan.directory);
  return storeId;
}

async function writeFiles(
  { directory, clusterId, newStoreId, limits, restoreCommand }: RestoredStorePlan,
  read: (partition: number) => Promise<RestoredPartition>,
  onProgress: (count: number) => void,
): Promise<string> {
  using log = new LogFile(path.join(directory, 'log.db'), { clusterId, newStoreId });
  const { storeId } = log.store;
  using table = new TableFile(path.join(directory, 'table.db'), { newStoreId: storeId, limits });
  for (const [index, partition] of restoreCommand.partitions.entries()) {
    if (!isLoaded(log, table, partition, restoreCommand.epoch)) {
      using source = await read(partition);
      load(log, table, source, restoreCommand.epoch);
    }
    onProgress(index + 1);
  }
  table.makeDurable();
  log.makeDurable();
  return storeId;
}

/**
 * Throws if either restored SQLite database still has data in its write-ahead log (WAL) file. That happens if
 * the disk is full or another process is reading the database. The data would be lost, because the restore
 * installs only the main database files.
 */
function assertWalsEmpty(directory: string): void {
  for (const name of ['table.db-wal', 'log.db-wal']) {
    const size = statSync(path.join(directory, name), { throwIfNoEntry: false })?.size ?? 0;
    const cause = 'the disk is full, or another process is reading the file';
    if (size > 0) throw new StorageError(`${name} could not be checkpointed: ${cause}`);
  }
}

function isLoaded(log: LogFile, table: TableFile, partition: number, epoch: number): boolean {
  const isInstalled = table.replica(partition)?.snapshotNumber === snapshotNumber;
  return isInstalled && log.replica(partition)?.syncedEpoch === epoch;
}

/**
 * Writes one partition from a backup to the worker's database files. The steps are the same as for a snapshot
 * from another replica:
 *
 * 1. Write the rows to a staging area.
 * 2. Reset the replication log to the position at which the backup was taken.
 * 3. Make the staged rows the partition's current data.
 */
function load(log: LogFile, table: TableFile, source: RestoredPartition, epoch: number): void {
  const { partition, seq } = source;
  let chunk = 0;
  let records: SnapshotRecord[] = [];
  let bytes = 0;
  const stage = (last: boolean) => {
    const chunkId = { number: snapshotNumber, atSeq: seq, chunk, last };
    const outcome = table.stageRecords(partition, chunkId, records);
    if (outcome === 'full') throw new StorageError('not enough disk space to restore the backup');
    assert(outcome === 'staged', 'snapshot chunks must be staged in order');
    chunk += 1;
    records = [];
    bytes = 0;
  };
  for (const record of toSnapshotRecords(source, epoch)) {
    records.push(record);
    bytes += recordBytes + contentBytes(record);
    if (bytes >= chunkBytes) stage(false);
  }
  stage(true);
  const snapshot = { number: snapshotNumber, atSeq: seq };
  // All restored versions are in this epoch.
  const epochStarts = [{ epoch, firstSeq: 1 }];
  const [result] = log.commit([
    { type: 'sync', partition, epoch, cutTo: seq, epochStarts, entries: [], snapshot },
  ]);
  const isFull = result?.status !== 'done' || table.installSnapshot(partition, snapshotNumber) === 'full';
  if (isFull) throw new StorageError(`partition ${partition} could not be stored: ${result?.status ?? ''}`);
}

function contentBytes(record: SnapshotRecord): number {
  if (record.type === 'row') return record.value.length;
  return record.type === 'transactionReply' ? record.result.length : 0;
}

function* toSnapshotRecords(source: RestoredPartition, epoch: number): Generator<SnapshotRecord> {
  const { partition, seq, logTime } = source;
  for (const { key, seq: at, contentType, metadata, value } of source.rows()) {
    if (isIntentKey(key) && !isRuleEnabled('restore-keeps-intents')) continue;
    const row = { key, epoch, seq: at, contentType, metadata, value };
    yield { type: 'row', ...row, checksum: rowChecksum(partition, row, value) };
  }
  for (const record of source.idempotencyRecords()) {
    const result = record.result === undefined ? {} : { result: rewriteResult(record.result, epoch) };
    yield toSnapshotRecord(partition, { ...record, epoch, ...result });
  }
  yield createLogTimestampRecord(partition, seq, logTime);
}

/**
 * Rewrites a transaction result from a backup so that all key versions in it have the given `epoch`. (A key
 * version consists of an epoch and a sequence number.) The result is binary data, passed and returned as a
 * Latin-1 string.
 */
function rewriteResult(result: string, epoch: number): string {
  return Buffer.from(rewriteTransactionResultEpoch(Buffer.from(result, 'latin1'), epoch)).toString('latin1');
}
