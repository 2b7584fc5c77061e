CREATE INDEX ready_jobs ON jobs (slot, queue, id) WHERE state = 'ready';

CREATE INDEX ready_jobs_by_age ON jobs (slot, queue, since) WHERE state = 'ready';

CREATE INDEX rows_by_deadline ON rows (slot, due_at, key) WHERE due_at <> 0;

CREATE TABLE discarded_slots (slot INTEGER PRIMARY KEY) STRICT;

CREATE TABLE job_counts (
  slot INTEGER NOT NULL,
  queue TEXT NOT NULL,
  state TEXT NOT NULL,
  count INTEGER NOT NULL,
  PRIMARY KEY (slot, queue, state)
) STRICT, WITHOUT ROWID;

CREATE TABLE jobs (
  slot INTEGER NOT NULL,
  -- The key of the job is queue || id, with one character per byte.
  queue TEXT NOT NULL,
  id TEXT NOT NULL,
  state TEXT NOT NULL,
  since REAL NOT NULL,
  PRIMARY KEY (slot, queue, id)
) STRICT, WITHOUT ROWID;

CREATE TABLE large_values (
  -- The ID of the row.
  id INTEGER PRIMARY KEY,
  -- The checksum of the value alone.
  checksum INTEGER NOT NULL,
  value BLOB NOT NULL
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

CREATE TABLE rows (
  id INTEGER PRIMARY KEY,
  slot INTEGER NOT NULL,
  key BLOB NOT NULL,
  epoch INTEGER NOT NULL,
  seq INTEGER NOT NULL,
  content_type TEXT NOT NULL,
  -- Log times in milliseconds, or 0 if the key does not expire or is not released.
  expires_at INTEGER NOT NULL,
  release_at INTEGER NOT NULL,
  job BLOB,
  checksum INTEGER NOT NULL,
  -- NULL if the value is in large_values.
  value BLOB,
  -- The earlier of the two deadlines, or 0 if there is none.
  due_at INTEGER AS (iif(expires_at = 0 OR release_at BETWEEN 1 AND expires_at, release_at, expires_at)),
  UNIQUE (slot, key)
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

CREATE TABLE store (
  id INTEGER PRIMARY KEY CHECK (id = 1),
  store_id TEXT NOT NULL,
  -- Incremented by each checkpoint, whose commit syncs all earlier transactions.
  checkpoints INTEGER NOT NULL,
  -- Number of rows in the table replicas, which reveals a missing row.
  replica_count INTEGER NOT NULL
) STRICT;

CREATE TRIGGER job_deleted AFTER DELETE ON jobs BEGIN DELETE FROM job_counts WHERE slot = old.slot AND queue = old.queue AND state = old.state AND count = 1;
  UPDATE job_counts SET count = count - 1 WHERE slot = old.slot AND queue = old.queue AND state = old.state; END;

CREATE TRIGGER job_inserted AFTER INSERT ON jobs BEGIN INSERT INTO job_counts VALUES (new.slot, new.queue, new.state, 1)
    ON CONFLICT DO UPDATE SET count = count + 1; END;

CREATE TRIGGER job_updated AFTER UPDATE ON jobs BEGIN INSERT INTO job_counts VALUES (new.slot, new.queue, new.state, 1)
    ON CONFLICT DO UPDATE SET count = count + 1; DELETE FROM job_counts WHERE slot = old.slot AND queue = old.queue AND state = old.state AND count = 1;
  UPDATE job_counts SET count = count - 1 WHERE slot = old.slot AND queue = old.queue AND state = old.state; END;

CREATE VIEW entries AS
SELECT replicas.partition, CAST(rows.key AS TEXT) AS key, rows.epoch || '-' || rows.seq AS version,
  rows.content_type, CAST(coalesce(rows.value, (SELECT value FROM large_values WHERE large_values.id = rows.id), x'') AS TEXT) AS value,
  coalesce(length(rows.value), (SELECT length(value) FROM large_values WHERE large_values.id = rows.id), 0) AS value_bytes
FROM replicas JOIN rows ON rows.slot = replicas.slot ORDER BY replicas.partition, rows.key;

CREATE VIEW remembered_replies AS
SELECT partition, value ->> 0 AS idempotency_key, (value ->> 1) || '-' || (value ->> 2) AS version,
  value ->> 3 AS kind, value ->> 4 AS created, datetime((value ->> 5) / 1000, 'unixepoch') AS log_time
FROM replicas JOIN reply_blocks USING (slot), json_each(replies) ORDER BY partition, value ->> 2;
