/**
 * Reads a consistent snapshot of one partition in chunks, to send it to another replica. The reader has its
 * own database connection and read transaction, so it does not block writes.
 *
 * The snapshot contains the key-value rows in key order, and then the idempotency records in log order. The
 * receiver takes the timestamp of the latest log entry from the last idempotency record. If that entry has no
 * such record, a placeholder record carries the timestamp.
 */
import Database from 'better-sqlite3';
import { Writer } from '../../../core/protocol/wire/wire.js';
import { decodeStoredRows, toStorageError } from '../storage-error.js';
import { readAllIdempotencyRecords } from './idempotency-blocks.js';
import { prepareKeyIndexCheck } from './key-index-check.js';
import { snapshotRecordCodec, createLogTimestampRecord, toSnapshotRecord } from './snapshot-record.js';
import { parseRowColumns, rowColumnsSql, type TableRowColumns } from './table-schema.js';
import type { TableReplica } from './table-slots.js';

export interface SnapshotChunk {
  rows: Uint8Array;
  last: boolean;
}

const rowsSql = `SELECT ${rowColumnsSql} FROM rows
  WHERE slot = ? AND key > ? ORDER BY key`;

export class PartitionSnapshotReader {
  readonly partition: number;
  readonly atSeq: number;
  private readonly connection: Database.Database;
  private readonly rowStatement;
  private readonly blocks;
  private readonly checkIndex;
  private readonly slot: number;
  private readonly logTime: number;
  private lastKey: Uint8Array = new Uint8Array(0);
  private lastRecordSeq = 0;
  private rowsDone = false;
  private failure: Error | null = null;

  /**
   * Opens a consistent snapshot of a partition on a second database connection. An in-memory database cannot
   * have a second connection, so it is copied instead.
   *
   * @param replica - The partition's state as of the last commit on `source`.
   */
  constructor(source: Database.Database, replica: TableReplica) {
    this.connection = source.memory
      ? new Database(source.serialize())
      : new Database(source.name, { readonly: true, fileMustExist: true });
    this.connection.pragma('cache_size = -1024');
    // The first read fixes the state that the transaction sees.
    this.connection.exec('BEGIN; SELECT 1 FROM store');
    const { connection } = this;
    ({
      partition: this.partition,
      slot: this.slot,
      appliedSeq: this.atSeq,
      appliedLogTime: this.logTime,
    } = replica);
    this.rowStatement = connection.prepare<[number, Uint8Array], TableRowColumns>(rowsSql).raw();
    this.blocks = readAllIdempotencyRecords(connection, { ...replica });
    this.checkIndex = prepareKeyIndexCheck(connection);
  }

  /** Returns the next chunk of about `maxBytes` bytes, with at least one record. @throws StorageError */
  read(maxBytes: number): SnapshotChunk {
    // The failed read may have advanced past records that it did not return.
    if (this.failure !== null) throw this.failure;
    const writer = new Writer(Math.min(maxBytes, 1 << 20) + 4_096);
    try {
      const last = decodeStoredRows(
        () => this.readRows(writer, maxBytes) && this.readIdempotencyRecords(writer, maxBytes),
      );
      return { rows: writer.take(), last };
    } catch (error) {
      this.failure = toStorageError('cannot read a partition snapshot', error);
      throw this.failure;
    }
  }

  private readRows(writer: Writer, maxBytes: number): boolean {
    if (this.rowsDone) return true;
    this.checkIndex(this.slot, this.lastKey);
    for (const columns of this.rowStatement.iterate(this.slot, this.lastKey)) {
      const row = parseRowColumns(columns);
      snapshotRecordCodec.write(writer, Object.assign(row, { type: 'row' } as const));
      this.lastKey = row.key;
      if (writer.at >= maxBytes) break;
    }
    this.checkIndex(this.slot, this.lastKey);
    this.rowsDone = writer.at < maxBytes;
    return this.rowsDone;
  }

  /**
   * Appends the partition's idempotency records to the snapshot chunk, and returns false if the chunk filled
   * up first. Records are sent individually, so that the receiver does not depend on the storage format.
   */
  private readIdempotencyRecords(writer: Writer, maxBytes: number): boolean {
    for (let next = this.blocks.next(); next.done !== true; next = this.blocks.next()) {
      for (const record of next.value) {
        snapshotRecordCodec.write(writer, toSnapshotRecord(this.partition, record));
        this.lastRecordSeq = record.seq;
      }
      if (writer.at >= maxBytes) return false;
    }
    if (this.lastRecordSeq < this.atSeq)
      snapshotRecordCodec.write(writer, createLogTimestampRecord(this.partition, this.atSeq, this.logTime));
    return true;
  }

  close(): void {
    this.connection.close();
  }
}
