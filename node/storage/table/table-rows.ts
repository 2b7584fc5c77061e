/** Statements that write and delete the table's rows. */
import type Database from 'better-sqlite3';
import type { LogEntryChange } from '../../../core/protocol/wire/log-entry-changes.js';
import { rowChecksum, type StoredRow } from '../../../platform/row-checksum.js';

export class TableRows {
  private readonly upsert;
  private readonly remove;
  private readonly reclaimRows;

  constructor(database: Database.Database) {
    this.upsert = database.prepare<[number, Uint8Array, number, number, string, number, Uint8Array]>(
      `INSERT INTO rows (slot, key, epoch, seq, content_type, checksum, value) VALUES (?, ?, ?, ?, ?, ?, ?)
       ON CONFLICT (slot, key) DO UPDATE SET epoch = excluded.epoch, seq = excluded.seq,
         content_type = excluded.content_type, checksum = excluded.checksum, value = excluded.value`,
    );
    this.remove = database.prepare<[number, Uint8Array]>('DELETE FROM rows WHERE slot = ? AND key = ?');
    this.reclaimRows = database.prepare<[number, number]>(
      'DELETE FROM rows WHERE id IN (SELECT id FROM rows WHERE slot = ? LIMIT ?)',
    );
  }

  /**
   * Applies one put or delete from the replication log to the table file. `slot` identifies the stored copy
   * of the partition to write to.
   */
  applyContent(partition: number, slot: number, content: LogEntryChange): void {
    if (content.kind === 'delete') {
      this.remove.run(slot, content.key);
      return;
    }
    const { key, contentType, value } = content;
    const { epoch, seq } = content.version;
    const checksum = rowChecksum(partition, { key, epoch, seq, contentType, value });
    this.upsert.run(slot, key, epoch, seq, contentType, checksum, value);
  }

  putRow(slot: number, row: StoredRow): void {
    this.upsert.run(slot, row.key, row.epoch, row.seq, row.contentType, row.checksum, row.value);
  }

  /**
   * Deletes up to `maxRows` rows of a dropped or replaced copy of a partition (`slot`), and returns how many.
   */
  reclaim(slot: number, maxRows: number): number {
    return this.reclaimRows.run(slot, maxRows).changes;
  }
}
