/** SQL access to the log file's tables: prepared statements, and the transaction that writes staged rows. */
import type Database from 'better-sqlite3';
import { AssertionError, assert } from '../../../core/assert.js';
import type { PeerBoot } from '../../../core/protocol/messages/log-command.js';
import { maxTrackedLocalStores } from '../../../core/replication/state/peer-boot-history.js';
import {
  decodePeerBootRow,
  decodeReplicaRow,
  decodeStoreRow,
  type PeerColumns,
  type ReplicaColumns,
  type ReplicaRow,
  type StoreColumns,
  type LocalStoreMetadataRow,
} from './log-columns.js';
import { LogIdentity } from './log-identity.js';
import { isEmpty, type LogRows } from './log-rows.js';
import { logMigrations } from './log-schema.js';
import { LogSync } from './log-sync.js';
import { migrateForDataFormat } from '../schema-migration.js';
import { isDiskFullError, toStorageError, withStorageError } from '../storage-error.js';

export class LogTables {
  private readonly beginStatement;
  private readonly commitStatement;
  private readonly rollbackStatement;
  private readonly insertStatement;
  private readonly overwriteStatement;
  private readonly blockStatement;
  private readonly replicaStatement;
  private readonly deleteReplicaStatement;
  private readonly peerStatement;
  private readonly prunePeersStatement;
  private readonly storeStatement;
  private readonly sync;
  readonly ownership: LogIdentity;

  constructor(
    private readonly database: Database.Database,
    private readonly migrations = logMigrations,
  ) {
    this.sync = new LogSync(database);
    this.ownership = new LogIdentity(database);
    this.beginStatement = database.prepare('BEGIN IMMEDIATE');
    this.commitStatement = database.prepare('COMMIT');
    this.rollbackStatement = database.prepare('ROLLBACK');
    this.insertStatement = database.prepare<[number, Uint8Array]>('INSERT INTO log VALUES (?, ?)');
    this.overwriteStatement = database.prepare<[Uint8Array, number]>(
      'UPDATE log SET block = ? WHERE slot = ?',
    );
    this.blockStatement = database
      .prepare<[number], Uint8Array>('SELECT block FROM log WHERE slot = ?')
      .pluck();
    this.replicaStatement = database.prepare<ReplicaColumns>(
      'INSERT OR REPLACE INTO replicas VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)',
    );
    this.deleteReplicaStatement = database.prepare<[number]>('DELETE FROM replicas WHERE partition = ?');
    this.peerStatement = database.prepare<PeerColumns>(
      'INSERT OR REPLACE INTO peer_runs VALUES (?, ?, ?, ?, ?)',
    );
    this.prunePeersStatement = database.prepare<[string, string, number]>(
      `DELETE FROM peer_runs WHERE id = ? AND rowid NOT IN
        (SELECT rowid FROM peer_runs WHERE id = ? ORDER BY rowid DESC LIMIT ?)`,
    );
    this.storeStatement = database.prepare<StoreColumns>(
      'INSERT OR REPLACE INTO store VALUES (1, ?, ?, ?, ?, ?, ?, ?, ?)',
    );
  }

  /**
   * Writes the rows in one transaction that is durable on return, or does nothing if there are none. Returns
   * `full`, with the file unchanged, if the disk is full.
   *
   * @throws FileLockedError if another process is writing. Nothing was changed.
   * @throws StorageError on any other error. The process must then exit.
   */
  commit(rows: LogRows): 'done' | 'full' {
    if (isEmpty(rows)) return 'done';
    try {
      this.beginStatement.run();
      this.write(rows);
      this.commitStatement.run();
      this.sync.sync();
      return 'done';
    } catch (error) {
      this.rollBack();
      if (isDiskFullError(error)) return 'full';
      throw error instanceof AssertionError ? error : toStorageError('commit', error);
    }
  }

  private write(rows: LogRows): void {
    const { dataFormat, slots, deletedPartitions, replicas, peerBoots, store, owner, boot } = rows;
    migrateForDataFormat(dataFormat, this.database, this.migrations);
    for (const { slot, isNew, block } of slots) {
      if (isNew) this.insertStatement.run(slot, block);
      else this.overwrite(slot, block);
    }
    for (const partition of deletedPartitions) this.deleteReplicaStatement.run(partition);
    for (const columns of replicas) this.replicaStatement.run(...columns);
    for (const columns of peerBoots) {
      const [id] = columns;
      this.peerStatement.run(...columns);
      this.prunePeersStatement.run(id, id, maxTrackedLocalStores);
    }
    if (store !== null) this.storeStatement.run(...store);
    this.ownership.write(owner, boot);
  }

  private overwrite(slot: number, block: Uint8Array): void {
    const { changes } = this.overwriteStatement.run(block, slot);
    assert(changes === 1, 'an overwritten slot must exist', { slot });
  }

  private rollBack(): void {
    if (this.database.inTransaction)
      withStorageError('cannot roll back a log transaction', () => this.rollbackStatement.run());
  }

  /** Closes the WAL descriptor. Call it before closing the database. */
  close(): void {
    this.sync.close();
  }

  block(slot: number): Uint8Array | undefined {
    return this.blockStatement.get(slot);
  }

  /** Iterates over all blocks of the log file in row order. Nothing may be written during the iteration. */
  slots(): IterableIterator<[slot: number, block: Uint8Array]> {
    return this.database
      .prepare<[], [number, Uint8Array]>('SELECT slot, block FROM log ORDER BY slot')
      .raw()
      .iterate();
  }

  /** Returns all replica rows. Like `store` and `peerBoots`, it throws `DataLossError` for a corrupt row. */
  replicas(): ReplicaRow[] {
    const rows = this.database.prepare<[], ReplicaColumns>('SELECT * FROM replicas ORDER BY partition').raw();
    return rows.all().map((columns) => decodeReplicaRow(columns, this.database.name));
  }

  store(): LocalStoreMetadataRow | null {
    const sql = `SELECT store_id, cluster_id, boot_count, lease_ms, ended_cleanly, ring_version, ring, checksum
      FROM store`;
    const columns = this.database.prepare<[], StoreColumns>(sql).raw().get();
    return columns === undefined ? null : decodeStoreRow(columns, this.database.name);
  }

  peerBoots(): PeerBoot[] {
    const rows = this.database.prepare<[], PeerColumns>('SELECT * FROM peer_runs ORDER BY rowid').raw();
    return rows.all().map((columns) => decodePeerBootRow(columns, this.database.name));
  }
}
