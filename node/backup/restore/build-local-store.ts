/**
 * Builds a worker's local store from its part of a backup. The log and table files end up in the same state
 * as after a snapshot transfer of each partition. Startup therefore needs no special handling, and an
 * interrupted restore can resume.
 */
import { statSync } from 'node:fs';
import path from 'node:path';
import { assert } from '../../../core/assert.js';
import {
  rewriteTransactionResultEpoch,
  rewriteExpiryRecordEpoch,
} from '../../../core/backup/rewrite-restored-versions.js';
import type { RestoreCommand } from '../../../core/backup/restore-message.js';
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
export interface RestoredPartition {
  readonly partition: number;
  readonly seq: number;
  readonly logTime: number;
  rows(): Iterable<StoredRow>;
  idempotencyRecords(): Iterable<StoredIdempotencyRecord>;
  close(): void;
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

/** Amount of data that is buffered and written in one transaction. */
const chunkBytes = 1024 * 1024;
/** Approximate size of a record excluding its content, in bytes. */
const recordBytes = 200;
/**
 * Snapshot number assigned to restored data, which is installed as if it were a snapshot from another
 * replica. Real snapshot transfers use much higher numbers, so they always supersede it.
 */
const snapshotNumber = 1;

/**
 * Creates the local store in `directory`, or resumes creating it, and returns its ID.
 *
 * @throws `StorageError` if the data cannot be stored.
 */
export async function buildLocalStore(
  { directory, clusterId, newStoreId, limits, restoreCommand }: RestoredStorePlan,
  read: (partition: number) => Promise<RestoredPartition>,
  onProgress: (count: number) => void,
): Promise<string> {
  const log = new LogFile(path.join(directory, 'log.db'), { clusterId, newStoreId });
  const { storeId } = log.store;
  const table = new TableFile(path.join(directory, 'table.db'), { newStoreId: storeId, limits });
  try {
    for (const [index, partition] of restoreCommand.partitions.entries()) {
      if (!isLoaded(log, table, partition, restoreCommand.epoch)) {
        const source = await read(partition);
        try {
          load(log, table, source, restoreCommand.epoch);
        } finally {
          source.close();
        }
      }
      onProgress(index + 1);
    }
    table.makeDurable();
    log.makeDurable();
  } finally {
    table.close();
    log.close();
  }
  assertWalsEmpty(directory);
  return storeId;
}

/**
 * Throws if a WAL file is not empty, which happens if the disk is full or a reader is active. Data left in it
 * would be lost, because only the main files are used.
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
 * Writes one restored partition to the log and table files. The steps are the same as for a snapshot from
 * another replica: write the rows to a staging area, reset the log to the snapshot's position, and make the
 * staged rows current.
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
  for (const { key, seq: at, contentType, value: old } of source.rows()) {
    const row = { key, epoch, seq: at, contentType, value: rewriteExpiryRecordEpoch(key, old, epoch) };
    yield { type: 'row', ...row, checksum: rowChecksum(partition, row) };
  }
  for (const record of source.idempotencyRecords()) {
    const result = record.result === undefined ? {} : { result: rewriteResult(record.result, epoch) };
    yield toSnapshotRecord(partition, { ...record, epoch, ...result });
  }
  yield createLogTimestampRecord(partition, seq, logTime);
}

/**
 * Replaces the replication epoch of the versions in a stored transaction result, which is encoded as a
 * Latin-1 string.
 */
function rewriteResult(result: string, epoch: number): string {
  return Buffer.from(rewriteTransactionResultEpoch(Buffer.from(result, 'latin1'), epoch)).toString('latin1');
}
