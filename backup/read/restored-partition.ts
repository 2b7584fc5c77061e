/**
 * Reconstructs the state of one partition from a backup.
 *
 * A backup copies rows while writes continue, so a copied row may be outdated. The backup therefore also
 * stores the log entries that were committed during the copy. This module merges the rows with those entries,
 * and keeps the latest state of each key.
 */
import Database from 'better-sqlite3';
import type { ConsistentCutPosition } from '../../core/backup/consistent-cut.js';
import { keyspaceEnd, type KeyRange } from '../../core/protocol/model/key-range.js';
import type { Version } from '../../core/protocol/model/operation.js';
import type { LogEntryChange } from '../../core/protocol/wire/log-entry-changes.js';
import {
  idempotencyRecordChecksum,
  rowChecksum,
  type StoredIdempotencyRecord,
  type StoredRow,
  isIntactRow,
} from '../../platform/row-checksum.js';
import { CorruptBackupError } from './backup-file-downloader.js';
import { BulkRowReader } from '../format/bulk-row-reader.js';
import { addChangesSql, changeColumnsSql, latestChangesSchemaSql } from './latest-changes.js';
import {
  headColumnsSql,
  metadataColumnsSql,
  parseHeadColumns,
  parseMetadataColumns,
  toMetadataColumns,
  type HeadColumns,
  type MetadataColumns,
  type RowHead,
} from '../../platform/row-columns.js';

type ChangeColumns = [
  partition: number,
  key: Uint8Array,
  logTime: number,
  kind: string,
  value: Uint8Array,
  ...HeadColumns,
];
type IdempotencyColumns = [
  seq: number,
  epoch: number,
  idempotencyKey: string,
  kind: 'put' | 'delete',
  created: number,
  logTime: number,
  result: Uint8Array | null,
];

/** The range of all keys, including internal keys, which start with a zero byte. */
const allKeys: KeyRange = { start: Uint8Array.of(0), end: null };
const addChangeSql = addChangesSql(`VALUES (${changeColumnsSql.replace(/\w+/g, '?')})`);
const idempotencyColumns = 'seq, epoch, idempotency_key, kind, created, log_time, result';

export class RestoredPartition {
  readonly partition: number;
  readonly epoch: number;
  readonly seq: number;
  /** Timestamp of the partition's latest log entry, in milliseconds. */
  readonly logTime: number;
  /**
   * Temporary SQLite database with the changes to apply on top of the backup's rows. For each key that
   * changed after the backup started to copy the partition, it stores the latest changes.
   */
  private readonly latestChanges: Database.Database;
  /**
   * Log position at which the backup started to read the partition's rows. All later changes are replayed
   * from the log entries stored with the backup (`tails`).
   */
  private readonly baseSeq: number;

  /**
   * Reconstructs a partition from the rows in a backup and the log entries that were committed after those
   * rows were copied.
   *
   * @param rowFiles - The backup files that contain the partition's rows, in order.
   * @param tails - The backup files that contain the later log entries. They may come from several workers.
   * @param onClose - Called by `close` to release the row files.
   * @throws CorruptBackupError if log entries up to the requested position are missing.
   */
  constructor(
    { partition, epoch, seq }: ConsistentCutPosition,
    private readonly rowFiles: readonly Database.Database[],
    private readonly tails: readonly Database.Database[],
    private readonly onClose: () => void,
  ) {
    this.partition = partition;
    this.epoch = epoch;
    this.seq = seq;
    const positions = rowFiles.map((rowFile) => this.readPosition(rowFile));
    const [first] = positions;
    if (first === undefined || positions.some((position) => position.seq > seq))
      throw new CorruptBackupError(
        `The rows of partition ${partition} are missing, or newer than the backup.`,
      );
    this.baseSeq = first.seq;
    this.assertNoGaps();
    // An unnamed SQLite database spills to disk when it grows, and is deleted when it is closed.
    this.latestChanges = new Database('');
    this.latestChanges.pragma('journal_mode = OFF');
    this.latestChanges.pragma('synchronous = OFF');
    this.logTime = Math.max(first.logTime, this.loadLatestChanges());
  }

  private readPosition(rowFile: Database.Database): { seq: number; logTime: number } {
    const sql = 'SELECT partition, seq, log_time AS logTime FROM about';
    const found = rowFile.prepare<[], { partition: number; seq: number; logTime: number }>(sql).get();
    if (found?.partition !== this.partition)
      throw new CorruptBackupError(`A file of partition ${this.partition} contains a different partition.`);
    return found;
  }

  /**
   * Throws a `CorruptBackupError` if any log entry after `baseSeq`, up to the position being restored, is
   * missing from the backup.
   */
  private assertNoGaps(): void {
    const sql = 'SELECT after_seq, through_seq FROM ranges WHERE partition = ?';
    const ranges = this.tails.flatMap((tail) =>
      tail.prepare<[number], [after: number, through: number]>(sql).raw().all(this.partition),
    );
    ranges.sort((a, b) => a[0] - b[0]);
    let through = this.baseSeq;
    for (const [after, last] of ranges) if (after <= through) through = Math.max(through, last);
    if (through < this.seq) {
      const missing = `${through + 1} to ${this.seq}`;
      throw new CorruptBackupError(`Entries ${missing} of partition ${this.partition} are missing.`);
    }
  }

  /**
   * Finds the latest change of each key in the backed-up log entries, and stores it in `latestChanges`.
   * Returns the timestamp of the latest entry.
   */
  private loadLatestChanges(): number {
    this.latestChanges.exec(latestChangesSchemaSql);
    const put = this.latestChanges.prepare<ChangeColumns>(addChangeSql);
    const range = [this.partition, this.baseSeq, this.seq] as const;
    let logTime = 0;
    this.latestChanges.exec('BEGIN');
    for (const tail of this.tails) {
      const sql = `SELECT ${changeColumnsSql} FROM changes WHERE partition = ? AND seq > ? AND seq <= ?`;
      const changes = tail.prepare<[number, number, number], ChangeColumns>(sql).raw();
      for (const columns of changes.iterate(...range)) {
        put.run(...columns);
        logTime = Math.max(logTime, columns[2]);
      }
    }
    this.latestChanges.exec('COMMIT');
    return logTime;
  }

  /** Applies changes on top of the backup's data. The backup files are not modified. */
  applyChanges(
    changes: readonly Omit<LogEntryChange, 'version' | 'created'>[],
    { epoch, seq }: Version,
  ): void {
    const put = this.latestChanges.prepare<ChangeColumns>(addChangeSql);
    for (const { key, contentType, value, kind, metadata } of changes)
      put.run(this.partition, key, 0, kind, value, epoch, seq, contentType, ...toMetadataColumns(metadata));
  }

  /**
   * Yields each key in the range once: by default all keys, including internal ones. @throws CorruptBackupError
   */
  *rows({ start, end } = allKeys): Iterable<StoredRow> {
    const { partition, latestChanges } = this;
    const sql = `SELECT kind, ${metadataColumnsSql} FROM changes WHERE partition = ? AND key = ? AND seq >= ?`;
    const changesSince = latestChanges
      .prepare<[number, Uint8Array, number], [string, ...MetadataColumns]>(sql)
      .raw();
    const hasChanges = latestChanges.prepare('SELECT 1 FROM changes LIMIT 1').get() !== undefined;
    const toRow = (head: RowHead, value: Uint8Array, changes: [string, ...MetadataColumns][]): StoredRow => {
      for (const [kind, ...columns] of changes)
        if (kind === 'renew') head.metadata = parseMetadataColumns(columns);
      return { ...head, value, checksum: rowChecksum(partition, head, value) };
    };
    for (const rowFile of this.rowFiles) {
      for (const row of new BulkRowReader(rowFile).range({ start, end })) {
        const changes = hasChanges ? changesSince.all(partition, row.key, 0) : [];
        if (changes.some(([kind]) => kind !== 'renew')) continue;
        if (!isIntactRow(partition, row))
          throw new CorruptBackupError(`A row of partition ${partition} does not match its checksum.`);
        yield changes.length === 0 ? row : toRow(row, row.value, changes);
      }
    }
    const puts = latestChanges
      .prepare<[number, Uint8Array, Uint8Array], [Uint8Array, Uint8Array, ...HeadColumns]>(
        `SELECT key, value, ${headColumnsSql} FROM changes
         WHERE kind = 'put' AND partition = ? AND key >= ? AND key < ? ORDER BY key`,
      )
      .raw();
    for (const [key, value, ...columns] of puts.iterate(partition, start, end ?? keyspaceEnd)) {
      const head = parseHeadColumns(key, columns);
      yield toRow(head, value, head.metadata === undefined ? [] : changesSince.all(partition, key, head.seq));
    }
  }

  /**
   * Yields the partition's idempotency records: the stored results of recent writes, which are used to
   * deduplicate retries. Expired records are included, because the restored worker evicts them later.
   */
  *idempotencyRecords(): Iterable<StoredIdempotencyRecord> {
    const [first] = this.rowFiles;
    const before = first
      ?.prepare<[], IdempotencyColumns>(`SELECT ${idempotencyColumns} FROM replies ORDER BY seq`)
      .raw();
    let lastSeq = 0;
    for (const columns of before?.iterate() ?? []) {
      lastSeq = columns[0];
      yield this.toIdempotencyRecord(columns);
    }
    const later = this.tails.flatMap((tail) =>
      tail
        .prepare<[number, number, number], IdempotencyColumns>(
          `SELECT ${idempotencyColumns} FROM replies WHERE partition = ? AND seq > ? AND seq <= ? ORDER BY seq`,
        )
        .raw()
        .all(this.partition, this.baseSeq, this.seq),
    );
    for (const columns of later.sort((a, b) => a[0] - b[0])) {
      // Files from two workers can contain the same record.
      if (columns[0] <= lastSeq) continue;
      lastSeq = columns[0];
      yield this.toIdempotencyRecord(columns);
    }
  }

  private toIdempotencyRecord(columns: IdempotencyColumns): StoredIdempotencyRecord {
    const [seq, epoch, idempotencyKey, kind, created, logTime, result] = columns;
    const fields = { idempotencyKey, epoch, seq, kind, created: created === 1, logTime };
    const record = result === null ? fields : { ...fields, result: Buffer.from(result).toString('latin1') };
    return { ...record, checksum: idempotencyRecordChecksum(this.partition, record) };
  }

  [Symbol.dispose](): void {
    this.close();
  }

  close(): void {
    this.latestChanges.close();
    this.onClose();
  }
}
