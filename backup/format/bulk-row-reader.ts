/**
 * Reads the rows of a backup file in slices. SQLite returns all keys and values of a slice as one
 * concatenated buffer, which is much cheaper than returning each separately.
 */
import type Database from 'better-sqlite3';
import { keyspaceEnd, type KeyRange } from '../../core/protocol/model/key-range.js';
import { headColumnsSql, parseHeadColumns, type HeadColumns } from '../../platform/row-columns.js';
import type { StoredRow } from '../../platform/row-checksum.js';

type Columns = [keyBytes: number, valueBytes: number, checksum: number, ...HeadColumns];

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
    const columns = `length(key), length(value), checksum, ${headColumnsSql}`;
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
  *slice(afterId: number, throughId: number): Generator<StoredRow, void, undefined> {
    const bytes = this.contentStatement.get(afterId, throughId) ?? new Uint8Array(0);
    let offset = 0;
    for (const columns of this.headerStatement.all(afterId, throughId)) {
      const [keyBytes, valueBytes, checksum, ...head] = columns;
      const key = bytes.subarray(offset, (offset += keyBytes));
      const value = bytes.subarray(offset, (offset += valueBytes));
      const { epoch, seq, contentType, metadata } = parseHeadColumns(key, head);
      yield { key, epoch, seq, contentType, metadata, value, checksum };
    }
  }

  *range({ start, end }: KeyRange): Generator<StoredRow, void, undefined> {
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
