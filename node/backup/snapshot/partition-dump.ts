/**
 * Copies the rows of one partition from a running worker's SQLite database into backup files.
 *
 * Each file is read in a separate transaction, because one long transaction would make SQLite's write-ahead
 * log grow. Clients keep writing meanwhile, so the files can reflect different points in time. The backup
 * therefore also contains every log entry committed since the copy began. A restore replays those entries to
 * reach a consistent state.
 *
 * Rows are read in key order, so each file covers a contiguous key range.
 */
import Database from 'better-sqlite3';
import {
  describeError,
  isCorruptionError,
  StorageError,
  toStorageError,
} from '../../storage/storage-error.js';
import { prepareKeyIndexCheck } from '../../storage/table/key-index-check.js';
import { readAllIdempotencyRecords } from '../../storage/table/idempotency-blocks.js';
import { ReplicaPositions } from '../../storage/table/replica-positions.js';
import type { TableReplica } from '../../storage/table/table-slots.js';
import { DataFileBuilder, type CompressedBackupFile } from '../data-file-builder.js';
import { runThrottled } from './cpu-throttle.js';
import { BulkRowReader, rowReadBatchBytes } from '../../../backup/format/bulk-row-reader.js';
import { isIntactRow } from '../../../platform/row-checksum.js';
import { headColumnsSql } from '../../../platform/row-columns.js';
import { rowColumnsSql, valueBytesSql } from '../../storage/table/table-schema.js';

/** A row or an index entry of this replica is corrupt, so the partition must be read from another replica. */
export class CorruptPartitionError extends Error {
  override readonly name = 'CorruptPartitionError';
}

export interface DumpedPartition {
  partition: number;
  /** The epoch (leadership term) of the last leader with which this replica synchronized its log. */
  epoch: number;
  /**
   * Sequence number of the last log entry that had been applied to the table when the partition's backup
   * started. The backup of the partition fails if the table is later found to be behind this entry.
   */
  afterSeq: number;
}

const cacheKibibytes = 8_192;

// Table names without a schema refer to the new file's temporary tables.
const lengthsSql = `SELECT length(key) + ${valueBytesSql} FROM main.rows
  WHERE slot = ? AND key > ? ORDER BY key`;
const copySql = `INSERT INTO rows (key, value, checksum, ${headColumnsSql})
  SELECT ${rowColumnsSql} FROM main.rows
  WHERE slot = ? AND key > ? ORDER BY key LIMIT ?`;
const lastKeySql = 'SELECT key FROM rows WHERE id = ?';

/**
 * Yields the backup files of a partition in key order.
 *
 * @param fileBytes - Size at which a backup file is closed and the next one is started.
 * @throws CorruptPartitionError, StorageError
 */
export async function* dumpPartition(
  tablePath: string,
  fileBytes: number,
  dumped: DumpedPartition,
): AsyncGenerator<CompressedBackupFile> {
  let after: Uint8Array | null = new Uint8Array(0);
  for (let part = 1; after !== null; part += 1) {
    const file = openFile(tablePath, fileBytes);
    const read = await readPart(file, dumped, part, after);
    after = read.lastKey;
    yield await file.seal({ partitions: [dumped.partition], seq: read.seq });
  }
}

function openFile(tablePath: string, fileBytes: number): DataFileBuilder {
  try {
    const table = new Database(tablePath, { readonly: true, fileMustExist: true });
    table.pragma(`main.cache_size = -${cacheKibibytes}`);
    return new DataFileBuilder('partition', fileBytes, table);
  } catch (error) {
    throw toStorageError('cannot open the table file for a backup', error);
  }
}

/**
 * Copies a partition's rows into one new backup file, starting after the key `after`. The returned
 * `lastKey` is the key after which the next file starts, or null if all rows have been copied.
 */
async function readPart(
  file: DataFileBuilder,
  { partition, epoch, afterSeq }: DumpedPartition,
  part: number,
  after: Uint8Array,
): Promise<{ seq: number; lastKey: Uint8Array | null }> {
  const { database } = file;
  try {
    const replica = new ReplicaPositions(database).get(partition);
    const { slot, appliedSeq: seq, appliedLogTime: logTime } = replica;
    if (seq < afterSeq) throw new StorageError(`partition ${partition} was removed from this worker`);
    database.prepare('INSERT INTO about VALUES (?, ?, ?, ?, ?)').run(partition, part, epoch, seq, logTime);
    if (part === 1) copyIdempotencyRecords(replica, database);
    const copySlice = createSliceCopier(partition, slot, file);
    let lastKey: Uint8Array | null = after;
    while (lastKey !== null && !file.isFull) {
      const from: Uint8Array = lastKey;
      lastKey = await runThrottled(() => copySlice(from));
    }
    return { seq, lastKey };
  } catch (error) {
    file.discard();
    if (error instanceof CorruptPartitionError) throw error;
    if (isCorruptionError(error)) throw new CorruptPartitionError(describeError(error));
    throw toStorageError('cannot read the table file for a backup', error);
  }
}

/**
 * Returns a function that copies the next batch of a partition's rows into a backup file and verifies their
 * checksums. The function returns the last key that it copied, or null if no rows remain.
 *
 * The copy runs inside SQLite, which is much faster than passing each row through JavaScript.
 */
function createSliceCopier(partition: number, slot: number, file: DataFileBuilder) {
  const { database } = file;
  const lengths = database.prepare<[number, Uint8Array], number>(lengthsSql).pluck();
  const copy = database.prepare<[number, Uint8Array, number]>(copySql);
  const copied = new BulkRowReader(database);
  const lastKey = database.prepare<[number], Uint8Array>(lastKeySql).pluck();
  const checkIndex = prepareKeyIndexCheck(database);

  return (after: Uint8Array): Uint8Array | null => {
    const before = file.rows;
    let bytes = 0;
    let isExhausted = true;
    for (const length of lengths.iterate(slot, after)) {
      file.countRow(length);
      bytes += length;
      isExhausted = bytes < rowReadBatchBytes && !file.isFull;
      if (!isExhausted) break;
    }
    copy.run(slot, after, file.rows - before);
    for (const row of copied.slice(before, file.rows))
      if (!isIntactRow(partition, row))
        throw new CorruptPartitionError(`a row of partition ${partition} is corrupt`);
    const last = file.rows === before ? after : (lastKey.get(file.rows) ?? after);
    for (const key of [after, last]) checkIndex(slot, key);
    return isExhausted ? null : last;
  };
}

function copyIdempotencyRecords(replica: TableReplica, table: Database.Database): void {
  const insert = table.prepare('INSERT OR IGNORE INTO replies VALUES (?, ?, ?, ?, ?, ?, ?)');
  for (const block of readAllIdempotencyRecords(table, replica)) {
    for (const { seq, epoch, idempotencyKey, kind, created, logTime, result } of block) {
      const packed = result === undefined ? null : Buffer.from(result, 'latin1');
      insert.run(seq, epoch, idempotencyKey, kind, created ? 1 : 0, logTime, packed);
    }
  }
}
