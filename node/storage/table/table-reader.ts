/**
 * Reads from the table on any connection, with one prepared statement per operation. A row's checksum is
 * verified before its value is returned.
 */
import type Database from 'better-sqlite3';
import type { Row } from '../../../core/protocol/model/operation.js';
import type { PartitionRangeRead, TableRangeResult } from '../../../core/protocol/messages/range-read.js';
import type { StoredJobs, IdempotencyRecord } from '../../ports.js';
import { decodeStoredRows, catchCorruption } from '../storage-error.js';
import { IdempotencyReader } from './idempotency-index.js';
import { prepareKeyIndexCheck } from './key-index-check.js';
import { ReplicaPositions } from './replica-positions.js';
import { TableRangeScanner } from './table-range-scanner.js';
import { rowChecksum, xorHeadChecksum } from '../../../platform/row-checksum.js';
import { headColumnsSql, parseHeadColumns, type HeadColumns } from '../../../platform/row-columns.js';
import { largeValueSql, valueBytesSql, valueSql } from './table-schema.js';
import type { Deadline, DeadlineRead } from '../../../core/replication/primary/deadline-scan.js';
import { prepareJobReads } from './job-index.js';

/** `content` is the value, or the checksum of a large value that was not read. */
type RowColumns = [content: Uint8Array | number, checksum: number, ...HeadColumns];

const noValue = new Uint8Array(0);
/** The slot is not verified, because a row's checksum covers its partition. `get` verifies it after a miss. */
const isKeyOfPartition = 'slot = (SELECT slot FROM replicas WHERE partition = ?) AND key = ?';
const deadlinesSql = `SELECT due_at AS at, key, expires_at AS expiresAt FROM rows INDEXED BY rows_by_deadline
  WHERE slot = ? AND (due_at, key) > (?, ?) AND due_at <> 0
  ORDER BY due_at, key`;

export class TableReader {
  private readonly rowStatement;
  private readonly headStatement;
  private readonly keyStatement;
  private readonly deadlineStatement;
  private readonly sizeStatement;
  private readonly jobsOf;
  private readonly checkIndex;
  private readonly idempotencyRecords: IdempotencyReader;
  private readonly positions: ReplicaPositions;
  private readonly ranges: TableRangeScanner;

  constructor(database: Database.Database) {
    const select = <Result>(columns: string) =>
      database.prepare<[number, Uint8Array], Result>(`SELECT ${columns} FROM rows WHERE ${isKeyOfPartition}`);
    this.rowStatement = select<RowColumns>(`${valueSql}, checksum, ${headColumnsSql}`).raw();
    const valueOrChecksum = `coalesce(value, ${largeValueSql('checksum')}, 0)`;
    this.headStatement = select<RowColumns>(`${valueOrChecksum}, checksum, ${headColumnsSql}`).raw();
    this.keyStatement = select<number>('1').pluck();
    this.sizeStatement = select<number>(valueBytesSql).pluck();
    this.deadlineStatement = database.prepare<[number, number, Uint8Array], Deadline>(deadlinesSql);
    this.jobsOf = prepareJobReads(database);
    this.checkIndex = prepareKeyIndexCheck(database);
    this.positions = new ReplicaPositions(database);
    this.idempotencyRecords = new IdempotencyReader(database, this.positions);
    this.ranges = new TableRangeScanner(database, this.positions, this.checkIndex, (partition, key) =>
      this.get(partition, key),
    );
  }

  /**
   * Returns the row, or null if the key does not exist. @throws StorageError if the file cannot be read.
   */
  get(partition: number, key: Uint8Array, headOnly = false): Row | null | 'corrupt' {
    return catchCorruption(() => decodeStoredRows(() => this.readRow(partition, key, headOnly)));
  }

  private readRow(partition: number, key: Uint8Array, headOnly: boolean): Row | null | 'corrupt' {
    const found = (headOnly ? this.headStatement : this.rowStatement).get(partition, key);
    if (found === undefined) {
      this.checkIndex(this.positions.get(partition).slot, key);
      return null;
    }
    const [content, checksum, ...columns] = found;
    const head = parseHeadColumns(key, columns);
    const isRead = typeof content !== 'number';
    const actual = isRead ? rowChecksum(partition, head, content) : xorHeadChecksum(partition, head, content);
    if (actual !== checksum) return 'corrupt';
    const { epoch, seq, contentType, metadata } = head;
    return { version: { epoch, seq }, contentType, value: isRead && !headOnly ? content : noValue, metadata };
  }

  /**
   * Returns whether the index contains the key, without verifying it. @throws StorageError if the file cannot be read.
   */
  has(partition: number, key: Uint8Array): boolean | 'corrupt' {
    const found = catchCorruption(() => this.keyStatement.get(partition, key));
    return found === 'corrupt' ? found : found !== undefined;
  }

  /** Reads the rows in a key range of `partitions`. @throws StorageError if the file cannot be read. */
  readRange(partitions: readonly number[], read: PartitionRangeRead): TableRangeResult | 'corrupt' {
    return catchCorruption(() => this.ranges.read(partitions, read));
  }

  /** Reads the index of deadlines. @throws StorageError if the file cannot be read. */
  readDeadlines(partition: number, { after, through, limit }: DeadlineRead): Deadline[] | 'corrupt' {
    return catchCorruption(() => {
      const found: Deadline[] = [];
      const { slot } = this.positions.get(partition);
      for (const deadline of this.deadlineStatement.iterate(slot, after.at, after.key)) {
        found.push(deadline);
        if (found.length === limit || deadline.at > through) break;
      }
      return found;
    });
  }

  /**
   * Returns the size of a value without reading it, or 0 if the row is missing or corrupt.
   *
   * @throws StorageError if the file cannot be read.
   */
  valueBytes(partition: number, key: Uint8Array): number {
    const found = catchCorruption(() => this.sizeStatement.get(partition, key));
    return found === 'corrupt' ? 0 : (found ?? 0);
  }

  readJobs<T>(partition: number, read: (jobs: StoredJobs) => T): T | 'corrupt' {
    return catchCorruption(() => read(this.jobsOf(this.positions.get(partition).slot)));
  }

  /**
   * Returns the stored result of the write with the given idempotency key, or null if there is none.
   *
   * @throws StorageError if the file cannot be read.
   */
  getIdempotencyRecord(partition: number, idempotencyKey: string): IdempotencyRecord | null | 'corrupt' {
    return catchCorruption(() => this.idempotencyRecords.get(partition, idempotencyKey));
  }

  /** Invalidates caches. Call it after the table has been written to, before the next read. */
  changed(): void {
    this.idempotencyRecords.changed();
    this.positions.changed();
  }
}
