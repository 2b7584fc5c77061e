/**
 * Reads the rows of a backup file in slices. SQLite returns all keys and values of a slice as one
 * concatenated buffer, which is much cheaper than returning each separately.
 */
import type Database from 'better-sqlite3';
import { keyspaceEnd, type KeyRange } from '../../core/protocol/model/key-range.js';
import { contiguousRowChecksum } from '../../platform/row-checksum.js';

export interface BackupFileRow {
  epoch: number;
  seq: number;
  contentType: string;
  checksum: number;
  keyBytes: number;
  /** The bytes of the row's key, immediately followed by the bytes of its value. */
  content: Uint8Array;
}

type Columns = [
  epoch: number,
  seq: number,
  contentType: string,
  checksum: number,
  keyBytes: number,
  valueBytes: number,
];

/**
 * Approximate number of bytes to read from a backup file in one query. Rows are never split, so a query may
 * return more.
 */
export const rowReadBatchBytes = 512 * 1024;

const sliceSql = 'FROM rows WHERE id > ? AND id <= ? ORDER BY id';

export class BulkRowReader {
  private readonly headerStatement;
  private readonly contentStatement;
  private readonly lengthStatement;
  private readonly boundsStatement;

  /**
   * Creates a reader for the rows of one backup file.
   *
   * @param database - An open partition file of a backup. Its row IDs are consecutive and in key order.
   */
  constructor(database: Database.Database) {
    const columns = 'epoch, seq, content_type, checksum, length(key), length(value)';
    this.headerStatement = database.prepare<[number, number], Columns>(`SELECT ${columns} ${sliceSql}`).raw();
    const rowsSql = `SELECT key || value AS content ${sliceSql}`;
    const contentSql = `SELECT CAST(group_concat(content, '') AS BLOB) FROM (${rowsSql})`;
    this.contentStatement = database.prepare<[number, number], Uint8Array | null>(contentSql).pluck();
    const lengthSql = `SELECT length(key) + length(value) ${sliceSql}`;
    this.lengthStatement = database.prepare<[number, number], number>(lengthSql).pluck();
    const boundsSql = 'SELECT min(id), max(id) FROM rows WHERE key >= ? AND key < ?';
    this.boundsStatement = database
      .prepare<[Uint8Array, Uint8Array], [first: number | null, last: number]>(boundsSql)
      .raw();
  }

  /** Yields the rows of the backup file whose row IDs are greater than `afterId` and at most `throughId`. */
  *slice(afterId: number, throughId: number): Generator<BackupFileRow, void, undefined> {
    const bytes = this.contentStatement.get(afterId, throughId) ?? new Uint8Array(0);
    let offset = 0;
    for (const columns of this.headerStatement.all(afterId, throughId)) {
      const [epoch, seq, contentType, checksum, keyBytes, valueBytes] = columns;
      const content = bytes.subarray(offset, (offset += keyBytes + valueBytes));
      yield { epoch, seq, contentType, checksum, keyBytes, content };
    }
  }

  *range({ start, end }: KeyRange): Generator<BackupFileRow, void, undefined> {
    const [first, last] = this.boundsStatement.get(start, end ?? keyspaceEnd) ?? [null, 0];
    if (first === null) return;
    for (let after = first - 1; after < last;) {
      const through = this.endOfSlice(after, last);
      yield* this.slice(after, through);
      after = through;
    }
  }

  private endOfSlice(afterId: number, lastId: number): number {
    let id = afterId;
    let bytes = 0;
    for (const length of this.lengthStatement.iterate(afterId, lastId)) {
      id += 1;
      bytes += length;
      if (bytes >= rowReadBatchBytes) break;
    }
    return id;
  }
}

/** Returns whether the row matches its checksum. */
export function hasValidRowChecksum(partition: number, row: BackupFileRow): boolean {
  return contiguousRowChecksum(partition, row, row.keyBytes, row.content) === row.checksum;
}
