/**
 * Schema of the log file. The `log` table holds fixed-size blocks (`log-block.ts`) and has no index besides
 * its rowid, because entries are indexed in memory. The `entries` view decodes blocks and entries in SQL, so
 * that any SQLite tool can show keys and values. Kvorum itself never reads the view.
 */
import { blockBytes, logBlockFormatVersion, blockHeaderBytes, entryDescriptorBytes } from './log-block.js';
import type { Migration, SqlView } from '../schema-migration.js';
import { entryHeaderBytes } from '../../../core/protocol/wire/log-entry.js';
import { oldestSchemas } from '../../../platform/store-header.js';

/**
 * Returns SQL that decodes a big-endian integer from a blob, starting at the one-based offset `offset`. Each byte
 * is converted by finding its position in a blob of all 256 values.
 */
function numberAt(blob: string, offset: string | number, bytes: number): string {
  const parts = Array.from({ length: bytes }, (_, index) => {
    const byte = `(instr((SELECT bytes FROM byte_values), substr(${blob}, ${offset} + ${index}, 1)) - 1)`;
    return `(${byte} << ${8 * (bytes - 1 - index)})`;
  });
  return `(${parts.join(' + ')})`;
}

/** Returns SQL that decodes one byte of an entry. */
function byteAt(offset: number): string {
  return `(instr((SELECT bytes FROM byte_values), substr(entry, ${offset}, 1)) - 1)`;
}

const allBytes = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, '0')).join('');

const entryParts = `CASE ${byteAt(2)} WHEN 1 THEN 'put' WHEN 2 THEN 'delete' ELSE 'unknown' END AS kind,
    ${byteAt(3)} & 1 AS created,
    ${byteAt(4)} AS idempotency_bytes,
    ${byteAt(29)} * 256 + ${byteAt(30)} AS key_bytes,
    ${byteAt(31)} AS content_type_bytes,
    ${byteAt(32)} AS metadata_bytes`;

const keyOffset = entryHeaderBytes + 1;
const entryColumns = `SELECT partition, seq, epoch, kind, created,
  CAST(substr(entry, ${keyOffset}, key_bytes) AS TEXT) AS key,
  CAST(substr(entry, ${keyOffset} + key_bytes, content_type_bytes) AS TEXT) AS content_type,
  CAST(substr(entry, ${keyOffset} + key_bytes + content_type_bytes, idempotency_bytes) AS TEXT) AS idempotency_key,
  CASE kind WHEN 'put' THEN CAST(substr(entry,
    ${keyOffset} + key_bytes + content_type_bytes + idempotency_bytes + metadata_bytes,
    length(entry) - ${entryHeaderBytes + 4} - key_bytes - content_type_bytes - idempotency_bytes - metadata_bytes
  ) AS TEXT) END AS value,
  length(entry) AS entry_bytes
FROM parts ORDER BY partition, seq`;

/**
 * Returns a SQL expression for the offset of a field in a log entry's descriptor. Descriptors are stored
 * backwards from the end of the block.
 */
function itemField(offset: number): string {
  return `(${blockBytes + 1 + offset} - (item + 1) * ${entryDescriptorBytes})`;
}

const entryLengthSql = numberAt('block', itemField(3), 4);

/**
 * SQL expression that extracts one log entry from a group of entries that spans several blocks. The column
 * `whole` contains the concatenated data of those blocks.
 */
const multiBlockEntrySql = `substr(whole, at - ${blockHeaderBytes}, ${entryLengthSql})`;

const entriesViewSql = `CREATE VIEW entries AS
WITH RECURSIVE byte_values(bytes) AS MATERIALIZED (VALUES (x'${allBytes}')),
records AS MATERIALIZED (
  SELECT block, ${numberAt('block', 2, 7)} AS record, ${numberAt('block', 9, 2)} AS piece,
    ${numberAt('block', 11, 2)} AS pieces, ${numberAt('block', 13, 2)} AS items,
    ${numberAt('block', 15, 2)} AS bytes
  FROM log WHERE substr(block, 1, 1) = x'${logBlockFormatVersion.toString(16).padStart(2, '0')}'
),
items AS (
  SELECT block, record, pieces, items, 0 AS item, ${blockHeaderBytes + 1} AS at FROM records WHERE items > 0
  UNION ALL
  SELECT block, record, pieces, items, item + 1, at + ${entryLengthSql}
  FROM items WHERE item + 1 < items
),
wholes AS MATERIALIZED (
  SELECT record, CAST(group_concat(part, '') AS BLOB) AS whole FROM (
    SELECT record, substr(block, ${blockHeaderBytes + 1}, bytes) AS part FROM records WHERE pieces > 1
    ORDER BY record, piece)
  GROUP BY record
),
placed AS (
  SELECT items.record, ${numberAt('block', itemField(0), 2)} AS partition,
    ${numberAt('block', itemField(2), 1)} AS flags,
    ${numberAt('block', itemField(7), 7)} AS epoch, ${numberAt('block', itemField(14), 7)} AS seq,
    CASE pieces WHEN 1 THEN substr(block, at, ${entryLengthSql}) ELSE ${multiBlockEntrySql} END AS entry
  FROM items LEFT JOIN wholes ON wholes.record = items.record
),
parts AS (
  SELECT placed.partition, seq, epoch, entry,
    ${entryParts}
  FROM placed JOIN replicas ON replicas.partition = placed.partition
  WHERE flags = 0 AND record >= replicas.first_record AND seq > replicas.base_seq
)
${entryColumns}`;

export const logMigrations: readonly Migration[] = [
  {
    number: oldestSchemas.log,
    sql: `
CREATE TABLE store (
  id INTEGER PRIMARY KEY CHECK (id = 1),
  store_id TEXT NOT NULL,
  cluster_id TEXT NOT NULL,
  boot_count INTEGER NOT NULL,
  lease_ms INTEGER NOT NULL,
  ended_cleanly INTEGER NOT NULL,
  ring_version INTEGER NOT NULL,
  ring BLOB,
  checksum INTEGER NOT NULL
) STRICT;
CREATE TABLE replicas (
  partition INTEGER PRIMARY KEY,
  promised_epoch INTEGER NOT NULL,
  synced_epoch INTEGER NOT NULL,
  epoch_starts TEXT NOT NULL,
  base_seq INTEGER NOT NULL,
  commit_seq INTEGER NOT NULL,
  copy_number INTEGER NOT NULL,
  -- Entries of this partition in records with a lower number are dead.
  first_record INTEGER NOT NULL,
  -- The log was discarded because of corruption and has not been rebuilt.
  forgotten INTEGER NOT NULL,
  acks TEXT NOT NULL,
  checksum INTEGER NOT NULL
) STRICT;
CREATE TABLE log (
  slot INTEGER PRIMARY KEY,
  block BLOB NOT NULL
) STRICT;
CREATE TABLE peer_runs (
  id TEXT NOT NULL,
  store_id TEXT NOT NULL,
  boot_count INTEGER NOT NULL,
  boot_id TEXT NOT NULL,
  checksum INTEGER NOT NULL,
  PRIMARY KEY (id, store_id)
) STRICT;
CREATE TABLE owner (
  id INTEGER PRIMARY KEY CHECK (id = 1),
  worker TEXT NOT NULL,
  home TEXT NOT NULL,
  changes INTEGER NOT NULL,
  checksum INTEGER NOT NULL
) STRICT;
CREATE TABLE runs (
  boot_count INTEGER PRIMARY KEY,
  boot_id TEXT NOT NULL,
  -- Position of the local store when the boot started.
  begun_at INTEGER NOT NULL,
  checksum INTEGER NOT NULL
) STRICT;`,
  },
];

export const logEntriesSqlView: SqlView = { name: 'entries', sql: entriesViewSql };
