/** Format of backup data files: small gzip-compressed SQLite databases that `gunzip` and `sqlite3` can open. */
import { metadataSchemaSql } from '../../platform/row-columns.js';

/**
 * SQLite `application_id` of each kind of backup file. A `partition` file ('KVpb' in ASCII) stores rows, and
 * a `tail` file ('KVpt') stores log entries.
 */
export const backupFileKinds = { partition: 0x4b567062, tail: 0x4b567074 } as const;
export const schemaVersion = 3;

/**
 * SQL condition that hides internal keys (transaction records) from the `entries` views of backup files.
 * Internal keys start with the byte 0x00.
 */
const visibleKeysSql = `substr(key, 1, 1) <> x'00'`;
const idempotencyColumns = `epoch INTEGER NOT NULL,
  idempotency_key TEXT NOT NULL,
  kind TEXT NOT NULL,
  created INTEGER NOT NULL,
  log_time REAL NOT NULL,
  -- Set only for a transaction.
  result BLOB`;

export const backupFileSchemas = {
  partition: `
CREATE TABLE about (
  partition INTEGER NOT NULL,
  part INTEGER NOT NULL,
  -- Upper bound of the epochs of all rows.
  epoch INTEGER NOT NULL,
  -- The rows reflect all entries committed up to this position.
  seq INTEGER NOT NULL,
  log_time REAL NOT NULL
) STRICT;
CREATE TABLE rows (
  id INTEGER PRIMARY KEY,
  key BLOB NOT NULL,
  epoch INTEGER NOT NULL,
  seq INTEGER NOT NULL,
  content_type TEXT NOT NULL,
  ${metadataSchemaSql},
  checksum INTEGER NOT NULL,
  value BLOB NOT NULL
) STRICT;
CREATE TABLE replies (seq INTEGER PRIMARY KEY, ${idempotencyColumns}) STRICT;
CREATE VIEW entries AS
SELECT CAST(key AS TEXT) AS key, epoch || '-' || seq AS version, content_type,
  CAST(value AS TEXT) AS value, length(value) AS value_bytes
FROM rows WHERE ${visibleKeysSql};`,
  tail: `
CREATE TABLE ranges (
  partition INTEGER NOT NULL,
  -- The file contains every entry committed in (after_seq, through_seq].
  after_seq INTEGER NOT NULL,
  through_seq INTEGER NOT NULL
) STRICT;
CREATE TABLE changes (
  id INTEGER PRIMARY KEY,
  partition INTEGER NOT NULL,
  epoch INTEGER NOT NULL,
  seq INTEGER NOT NULL,
  log_time REAL NOT NULL,
  kind TEXT NOT NULL,
  key BLOB NOT NULL,
  content_type TEXT NOT NULL,
  ${metadataSchemaSql},
  value BLOB NOT NULL
) STRICT;
CREATE TABLE replies (
  id INTEGER PRIMARY KEY,
  partition INTEGER NOT NULL,
  seq INTEGER NOT NULL,
  ${idempotencyColumns}
) STRICT;
CREATE VIEW entries AS
SELECT partition, CAST(key AS TEXT) AS key, epoch || '-' || seq AS version, kind, content_type,
  CAST(value AS TEXT) AS value, datetime(log_time / 1000, 'unixepoch') AS log_time
FROM changes WHERE ${visibleKeysSql} ORDER BY partition, seq;`,
} as const;
