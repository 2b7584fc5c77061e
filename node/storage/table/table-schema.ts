/**
 * SQL schema of the table file, which stores a worker's committed keys and values.
 *
 * The file can hold several copies of a partition. Each copy has a number, its "slot", which is stored in
 * each of its rows. An incoming snapshot is written to a new slot, and is installed by making that slot the
 * partition's current one. Rows of obsolete slots are then deleted in the background.
 *
 * The SQL views show the contents of each partition in human-readable form.
 */
import type { Migration } from '../schema-migration.js';
import { oldestSchemas } from '../../../platform/store-header.js';

const replyBlocksSql = `
CREATE TABLE reply_blocks (
  id INTEGER PRIMARY KEY,
  slot INTEGER NOT NULL,
  -- Position and log time of the latest idempotency record in the block.
  last_seq INTEGER NOT NULL,
  log_time REAL NOT NULL,
  reply_count INTEGER NOT NULL,
  -- A four-byte hash of each idempotency key.
  hashes BLOB NOT NULL,
  replies TEXT NOT NULL,
  checksum INTEGER NOT NULL,
  UNIQUE (slot, last_seq)
) STRICT;
CREATE VIEW remembered_replies AS
SELECT partition, value ->> 0 AS idempotency_key, (value ->> 1) || '-' || (value ->> 2) AS version,
  value ->> 3 AS kind, value ->> 4 AS created, datetime((value ->> 5) / 1000, 'unixepoch') AS log_time
FROM replicas JOIN reply_blocks USING (slot), json_each(replies) ORDER BY partition, value ->> 2;`;

export const tableMigrations: readonly Migration[] = [
  {
    number: oldestSchemas.table,
    sql: `
CREATE TABLE store (
  id INTEGER PRIMARY KEY CHECK (id = 1),
  store_id TEXT NOT NULL,
  -- Incremented by each checkpoint, whose commit syncs all earlier transactions.
  checkpoints INTEGER NOT NULL
) STRICT;
CREATE TABLE replicas (
  partition INTEGER PRIMARY KEY,
  slot INTEGER NOT NULL,
  applied_seq INTEGER NOT NULL,
  applied_log_time REAL NOT NULL,
  reply_count INTEGER NOT NULL,
  copy_number INTEGER NOT NULL,
  checksum INTEGER NOT NULL
) STRICT;
CREATE TABLE stages (
  partition INTEGER PRIMARY KEY,
  number INTEGER NOT NULL,
  slot INTEGER NOT NULL,
  at_seq INTEGER NOT NULL,
  next_chunk INTEGER NOT NULL,
  complete INTEGER NOT NULL,
  applied_log_time REAL NOT NULL,
  reply_count INTEGER NOT NULL,
  checksum INTEGER NOT NULL
) STRICT;
CREATE TABLE discarded_slots (slot INTEGER PRIMARY KEY) STRICT;
CREATE TABLE rows (
  id INTEGER PRIMARY KEY,
  slot INTEGER NOT NULL,
  key BLOB NOT NULL,
  epoch INTEGER NOT NULL,
  seq INTEGER NOT NULL,
  content_type TEXT NOT NULL,
  checksum INTEGER NOT NULL,
  value BLOB NOT NULL,
  UNIQUE (slot, key)
) STRICT;
CREATE VIEW entries AS
SELECT replicas.partition, CAST(rows.key AS TEXT) AS key, rows.epoch || '-' || rows.seq AS version,
  rows.content_type, CAST(rows.value AS TEXT) AS value, length(rows.value) AS value_bytes
FROM replicas JOIN rows ON rows.slot = replicas.slot ORDER BY replicas.partition, rows.key;
${replyBlocksSql}`,
  },
];
