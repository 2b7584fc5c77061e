/** Converts the files of a current local store into the states that earlier releases leave behind. */
import { cpSync } from 'node:fs';
import path from 'node:path';
import type Database from 'better-sqlite3';
import { encodeRing } from '../../../core/protocol/wire/ring-codec.js';
import { LogFile } from '../../../node/storage/log/log-file.js';
import { encodeStoreMetadataRow } from '../../../node/storage/log/metadata-row-codecs.js';
import { parseIdempotencyBlock } from '../../../node/storage/table/idempotency-blocks.js';
import { idempotencyRecordChecksum } from '../../../platform/row-checksum.js';
import { buildRing } from '../../support/ring-builder.js';
import { crashImage, createTempDirectory, open, removeTempDirectory } from './temp-directory.js';

export interface OldLog {
  schema: number;
  /** The data format of the stored ring; null if the log has no ring. */
  ringFormat: number | null;
  hasOwnerTables: boolean;
  /** Whether the process was killed, which leaves its latest transactions in the WAL. */
  isKilled: boolean;
}

/** Creates a local store of cluster `c` in `target`, with a log in the given state. */
export async function createOldStore(target: string, state: OldLog): Promise<void> {
  const directory = createTempDirectory();
  await (await open(directory)).close();
  const log = new LogFile(path.join(directory, 'log.db'), { clusterId: 'c', newStoreId: '' });
  const { database } = log;
  database.pragma(`user_version = ${state.schema}`);
  database.pragma('wal_checkpoint(TRUNCATE)');
  if (!state.hasOwnerTables) database.exec('DROP TABLE owner; DROP TABLE runs');
  if (state.ringFormat !== null) {
    const ring = encodeRing({ ...buildRing(1, 1, 'a'), formatVersion: state.ringFormat });
    const columns = encodeStoreMetadataRow({ ...log.store, ringVersion: 1, ring });
    database.prepare('REPLACE INTO store VALUES (1, ?, ?, ?, ?, ?, ?, ?, ?)').run(...columns);
  }
  if (!state.isKilled) log.close();
  const image = crashImage(directory);
  if (state.isKilled) {
    cpSync(path.join(directory, 'log.db-shm'), path.join(image, 'log.db-shm'));
    log.close();
  }
  cpSync(image, target, { recursive: true });
  for (const temporary of [directory, image]) removeTempDirectory(temporary);
}

type Block = [partition: number, lastSeq: number, replies: string, checksum: number, slot: number];

/** Reverts a table to schema 1, in which release 0.2.0 stores each idempotency record as a row. */
export function revertToReplyRows(database: Database.Database): void {
  const sql = `SELECT partition, last_seq, replies, reply_blocks.checksum, slot FROM reply_blocks
    JOIN (SELECT partition, slot FROM replicas UNION SELECT partition, slot FROM stages) USING (slot)`;
  const insert = database.prepare('INSERT INTO replies VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?)');
  for (const [partition, lastSeq, text, sum, slot] of database.prepare<[], Block>(sql).raw().all()) {
    for (const reply of parseIdempotencyBlock(partition, lastSeq, text, sum)) {
      const { seq, epoch, idempotencyKey, kind, created, digest, logTime } = reply;
      const checksum = idempotencyRecordChecksum(partition, reply);
      insert.run(slot, seq, epoch, idempotencyKey, kind, Number(created), digest, logTime, checksum);
    }
  }
  database.exec(`DROP VIEW remembered_replies; DROP TABLE reply_blocks;
    CREATE VIEW remembered_replies AS SELECT * FROM replies; PRAGMA user_version = 1`);
}
