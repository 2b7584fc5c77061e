/** Statements that write and delete the table's rows. */
import type Database from 'better-sqlite3';
import type { LogEntryChange } from '../../../core/protocol/wire/log-entry-changes.js';
import { rowChecksum, type StoredRow, xorHeadChecksum } from '../../../platform/row-checksum.js';
import {
  headColumnsSql,
  metadataColumnsSql,
  metadataParametersSql,
  overwriteColumnsSql,
  parseHeadColumns,
  toMetadataColumns,
  type HeadColumns,
  type MetadataColumns,
} from '../../../platform/row-columns.js';
import { separateValueBytes } from './table-schema.js';
import { JobIndexWriter } from './job-index.js';
import { prepareKeyIndexCheck, prepareKeyWriteCheck } from './key-index-check.js';

type RowKey = [slot: number, key: Uint8Array];
type UpsertValues = [...RowKey, value: Uint8Array | null, checksum: number, ...HeadColumns];

const isRow = 'slot = ? AND key = ?';
const writtenColumns = `value, checksum, ${headColumnsSql}`;
const upsertSql = `INSERT INTO rows (slot, key, ${writtenColumns})
  VALUES (?, ?, ?, ?, ?, ?, ?, ${metadataParametersSql})
  ON CONFLICT (slot, key) DO UPDATE SET ${overwriteColumnsSql(writtenColumns)}`;
const isFirstOfSlot = 'id IN (SELECT id FROM rows WHERE slot = ? ORDER BY key LIMIT ?)';

/**
 * Writes rows together with their large values. The common statements skip a row that has a large value, and
 * are then followed by others. A trigger would add work to every write.
 */
export class TableRows {
  private readonly upsertSmall;
  private readonly upsert;
  private readonly upsertValue;
  private readonly removeSmall;
  private readonly remove;
  private readonly removeValue;
  private readonly selectHead;
  private readonly updateMetadata;
  private readonly reclaimValues;
  private readonly reclaimRows;
  private readonly jobs;
  private readonly checkIndex;
  private readonly checkWrite;

  constructor(database: Database.Database) {
    this.jobs = new JobIndexWriter(database);
    this.checkIndex = prepareKeyIndexCheck(database);
    this.checkWrite = prepareKeyWriteCheck(database);
    this.upsertSmall = database.prepare<UpsertValues>(`${upsertSql} WHERE value IS NOT NULL`);
    this.upsert = database.prepare<UpsertValues>(upsertSql);
    this.upsertValue = database.prepare<[...RowKey, number, Uint8Array]>(
      `INSERT INTO large_values VALUES ((SELECT id FROM rows WHERE ${isRow}), ?, ?)
       ON CONFLICT (id) DO UPDATE SET ${overwriteColumnsSql('checksum, value')}`,
    );
    this.removeSmall = database.prepare<RowKey>(`DELETE FROM rows WHERE ${isRow} AND value IS NOT NULL`);
    this.remove = database.prepare<RowKey>(`DELETE FROM rows WHERE ${isRow}`);
    this.removeValue = database.prepare<RowKey>(
      `DELETE FROM large_values WHERE id = (SELECT id FROM rows WHERE ${isRow})`,
    );
    const headSql = `SELECT id, checksum, ${headColumnsSql} FROM rows WHERE ${isRow}`;
    this.selectHead = database.prepare<RowKey, [number, number, ...HeadColumns]>(headSql).raw();
    this.updateMetadata = database.prepare<[number, ...MetadataColumns, number]>(
      `UPDATE rows SET (checksum, ${metadataColumnsSql}) = (?, ${metadataParametersSql}) WHERE id = ?`,
    );
    this.reclaimValues = database.prepare<[number, number]>(
      `DELETE FROM large_values WHERE ${isFirstOfSlot}`,
    );
    this.reclaimRows = database.prepare<[number, number]>(`DELETE FROM rows WHERE ${isFirstOfSlot}`);
  }

  /** Applies one change from the replication log to the copy of `partition` that is stored in `slot`. */
  applyContent(partition: number, slot: number, change: LogEntryChange): void {
    const { kind, key, version, contentType, value, metadata } = change;
    this.checkWrite(slot, key);
    if (kind === 'delete') return this.deleteRow(slot, key);
    if (kind === 'renew') return this.renew(partition, slot, change);
    const row = { key, epoch: version.epoch, seq: version.seq, contentType, metadata, value, checksum: 0 };
    row.checksum = rowChecksum(partition, row, value);
    this.putRow(partition, slot, row);
  }

  putRow(partition: number, slot: number, row: StoredRow): void {
    this.jobs.put(slot, row);
    const { key, value, checksum, epoch, seq, contentType } = row;
    const inline = value.length < separateValueBytes ? value : null;
    const values: UpsertValues = [
      slot,
      key,
      inline,
      checksum,
      epoch,
      seq,
      contentType,
      ...toMetadataColumns(row.metadata),
    ];
    if (inline !== null && this.upsertSmall.run(...values).changes > 0) return;
    this.upsert.run(...values);
    if (inline !== null) this.removeValue.run(slot, key);
    else this.upsertValue.run(slot, key, xorHeadChecksum(partition, row, checksum), value);
  }

  private deleteRow(slot: number, key: Uint8Array): void {
    this.jobs.delete(slot, key);
    if (this.removeSmall.run(slot, key).changes > 0) return;
    this.removeValue.run(slot, key);
    this.remove.run(slot, key);
  }

  /** Replaces a row's metadata. The new checksum derives from the stored one, so a corrupt row stays invalid. */
  private renew(partition: number, slot: number, { key, metadata }: LogEntryChange): void {
    const found = this.selectHead.get(slot, key);
    if (found === undefined) return;
    const [id, stored, ...columns] = found;
    const head = parseHeadColumns(key, columns);
    const valueChecksum = xorHeadChecksum(partition, head, stored);
    const checksum = xorHeadChecksum(partition, { ...head, metadata }, valueChecksum);
    this.updateMetadata.run(checksum, ...toMetadataColumns(metadata), id);
  }

  /**
   * Deletes up to `maxRows` rows of a dropped or replaced copy of a partition (`slot`), and returns how many.
   */
  reclaim(slot: number, maxRows: number): number {
    // A corrupt index entry would otherwise outlive its slot, and keep affecting searches in the adjacent ones.
    this.checkIndex(slot, new Uint8Array(0));
    // A slot has no more jobs than rows, so its index is empty when its last row is deleted.
    this.jobs.reclaim(slot, maxRows);
    this.reclaimValues.run(slot, maxRows);
    return this.reclaimRows.run(slot, maxRows).changes;
  }
}
