/**
 * Migrates idempotency records (stored write results, used to detect retries) when the table file is opened.
 * The old format has one row per record in the SQL table `replies`. The current format packs many records
 * into one row, called a block.
 *
 * Release 0.2.0 can write old-format rows even into a file that already uses blocks, when it recovers, copies
 * or restores a partition. That release also reads blocks, so the migration does not prevent a rollback.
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
 * Converts idempotency records from the old format (one row per record) to the current one (many records per
 * row). Each partition is converted in a separate transaction, which limits memory and disk use.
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
