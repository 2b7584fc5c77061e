/**
 * SQL schema of the table file, which stores a worker's committed keys and values.
 *
 * The file can hold several copies of a partition. Each copy has a number, its "slot", which is stored in
 * each of its rows. An incoming snapshot is written to a new slot, and is installed by making that slot the
 * partition's current one. Rows of obsolete slots are then deleted in the background.
 *
 * SQLite reads and rebuilds a whole row, including its overflow pages, to update any column. Large values
 * therefore have their own table, so that the cost of a renewal does not depend on the size of the value.
 *
 * The SQL views show the contents of each partition in human-readable form.
 */
import type { Migration } from '../schema-migration.js';
import { oldestSchemas } from '../../../platform/store-header.js';
import {
  headColumnsSql,
  metadataSchemaSql,
  parseHeadColumns,
  type HeadColumns,
} from '../../../platform/row-columns.js';
import type { StoredRow } from '../../../platform/row-checksum.js';
import { jobIndexSql } from './job-index.js';

/** Size from which a value is stored in `large_values`, in bytes. */
export const separateValueBytes = 8 * 1024;

/** Returns SQL that evaluates `expression` for the large value of a row of `rows`. */
export function largeValueSql(expression: string): string {
  return `(SELECT ${expression} FROM large_values WHERE large_values.id = rows.id)`;
}

/** SQL for the value of a row of `rows`. A missing large value is empty, so the row fails its checksum. */
export const valueSql = `coalesce(rows.value, ${largeValueSql('value')}, x'')`;
/** SQL for the size of that value, which does not read it. */
export const valueBytesSql = `coalesce(length(rows.value), ${largeValueSql('length(value)')}, 0)`;

/** SQL that selects {@link TableRowColumns} from `rows`. */
export const rowColumnsSql = `key, ${valueSql}, rows.checksum, ${headColumnsSql}`;
export type TableRowColumns = [key: Uint8Array, value: Uint8Array, checksum: number, ...HeadColumns];

export function parseRowColumns([key, value, checksum, ...head]: TableRowColumns): StoredRow {
  const { epoch, seq, contentType, metadata } = parseHeadColumns(key, head);
  return { key, epoch, seq, contentType, metadata, value, checksum };
}

const replyBlocksSql = `
CREATE TABLE reply_blocks (
  id INTEGER PRIMARY KEY,
  slot INTEGER NOT NULL,
  -- Position and log time of the latest idempotency record in the block.
  last_seq INTEGER NOT NULL,
  log_time REAL NOT NULL,
  -- A four-byte hash of each idempotency key.
  hashes BLOB NOT NULL,
  header_checksum INTEGER NOT NULL,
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
  checkpoints INTEGER NOT NULL,
  -- Number of rows in the table replicas, which reveals a missing row.
  replica_count INTEGER NOT NULL
) STRICT;
CREATE TABLE replicas (
  partition INTEGER PRIMARY KEY,
  slot INTEGER NOT NULL,
  applied_seq INTEGER NOT NULL,
  applied_log_time REAL NOT NULL,
  reply_count INTEGER NOT NULL,
  reply_digest INTEGER NOT NULL,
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
  reply_digest INTEGER NOT NULL,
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
  ${metadataSchemaSql},
  checksum INTEGER NOT NULL,
  -- NULL if the value is in large_values.
  value BLOB,
  -- The earlier of the two deadlines, or 0 if there is none.
  due_at INTEGER AS (iif(expires_at = 0 OR release_at BETWEEN 1 AND expires_at, release_at, expires_at)),
  UNIQUE (slot, key)
) STRICT;
CREATE INDEX rows_by_deadline ON rows (slot, due_at, key) WHERE due_at <> 0;
CREATE TABLE large_values (
  -- The ID of the row.
  id INTEGER PRIMARY KEY,
  -- The checksum of the value alone.
  checksum INTEGER NOT NULL,
  value BLOB NOT NULL
) STRICT;
CREATE VIEW entries AS
SELECT replicas.partition, CAST(rows.key AS TEXT) AS key, rows.epoch || '-' || rows.seq AS version,
  rows.content_type, CAST(${valueSql} AS TEXT) AS value,
  ${valueBytesSql} AS value_bytes
FROM replicas JOIN rows ON rows.slot = replicas.slot ORDER BY replicas.partition, rows.key;
${jobIndexSql}
${replyBlocksSql}`,
  },
];
