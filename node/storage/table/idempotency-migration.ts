/**
 * Moves idempotency records from the table `replies` into blocks when a file is opened.
 *
 * Release 0.2.0 writes such rows even at data format 2: when it recovers, copies or restores a partition into a
 * table to which it has not applied any entry yet. It reads blocks as well, so a rollback remains possible.
 */
import type Database from 'better-sqlite3';
import { IdempotencyBlockWriter } from './idempotency-blocks.js';
import { idempotencyRecordChecksum, type StoredIdempotencyRecord } from '../../../platform/row-checksum.js';

type LegacyRow = Omit<StoredIdempotencyRecord, 'created'> & { created: number };

const rowsSql = `SELECT idempotency_key AS idempotencyKey, epoch, seq, kind, created, digest,
  log_time AS logTime, checksum FROM replies WHERE slot = ? ORDER BY seq`;
const partitionSql = `SELECT partition FROM replicas WHERE slot = :slot
  UNION ALL SELECT partition FROM stages WHERE slot = :slot`;
const invalidateSql = `UPDATE reply_blocks SET checksum = -1
  WHERE id = (SELECT id FROM reply_blocks WHERE slot = ? AND last_seq >= ? ORDER BY last_seq LIMIT 1)`;

/**
 * Converts idempotency records from the legacy format, with one row each, to blocks. It uses one transaction
 * per stored partition, so that it needs little memory and disk space.
 */
export function migrateIdempotencyRows(database: Database.Database): void {
  const slots = database.prepare<[], number>('SELECT DISTINCT slot FROM replies').pluck().all();
  for (const slot of slots) database.transaction(() => convertSlot(database, slot)).immediate();
}

function convertSlot(database: Database.Database, slot: number): void {
  const rows = database.prepare<[number], LegacyRow>(rowsSql).all(slot);
  database.prepare('DELETE FROM replies WHERE slot = ?').run(slot);
  const partition = database.prepare<{ slot: number }, number>(partitionSql).pluck().get({ slot });
  // The slot is waiting to be reclaimed.
  if (partition === undefined) return;
  const records = rows.map((row) => ({ ...row, created: row.created === 1 }));
  new IdempotencyBlockWriter(database).add(partition, slot, records);
  // A corrupt row must stay detectable, or a retry could be applied twice.
  for (const record of records)
    if (idempotencyRecordChecksum(partition, record) !== record.checksum)
      database.prepare(invalidateSql).run(slot, record.seq);
}
