/** SQL access to the log file's tables: prepared statements, and the transaction that writes staged rows. */
import type Database from 'better-sqlite3';
import { AssertionError, assert } from '../../../core/assert.js';
import type { BootRecord, PeerBootRecord } from '../../../core/protocol/messages/log-writer-command.js';
import { maxTrackedLocalStores } from '../../../core/replication/state/peer-boot-history.js';
import {
  decodeBootRecordRow,
  decodeStoreOwnershipRow,
  decodePeerBootRow,
  decodeReplicaRow,
  decodeStoreMetadataRow,
  storeMetadataQuerySql,
  type BootRecordColumns,
  type LocalStoreMetadataRow,
  type LocalStoreOwnerRow,
  type StoreOwnershipColumns,
  type PeerBootColumns,
  type ReplicaColumns,
  type ReplicaRow,
  type StoreMetadataColumns,
} from './metadata-row-codecs.js';
import { isEmptyLogTransaction, type LogShrinkPlan, type LogTransactionRows } from './log-rows.js';
import { logMigrations } from './log-schema.js';
import { LogSync } from './log-sync.js';
import { migrateForDataFormat } from '../schema-migration.js';
import { isDiskFullError, toStorageError, withStorageError } from '../storage-error.js';

/** Number of most recent process starts that the log file keeps a record of. */
export const maxBootHistoryEntries = 64;

function prepareStatements(database: Database.Database) {
  return {
    begin: database.prepare('BEGIN IMMEDIATE'),
    commit: database.prepare('COMMIT'),
    rollback: database.prepare('ROLLBACK'),
    insertBlock: database.prepare<[number, Uint8Array]>('INSERT INTO log VALUES (?, ?)'),
    overwriteBlock: database.prepare<[Uint8Array, number]>('UPDATE log SET block = ? WHERE slot = ?'),
    moveBlock: database.prepare<[number, number]>(
      'UPDATE log SET block = (SELECT block FROM log WHERE slot = ?) WHERE slot = ?',
    ),
    deleteBlocksAfter: database.prepare<[number]>('DELETE FROM log WHERE slot > ?'),
    selectBlock: database.prepare<[number], Uint8Array>('SELECT block FROM log WHERE slot = ?').pluck(),
    putReplica: database.prepare<ReplicaColumns>(
      'INSERT OR REPLACE INTO replicas VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)',
    ),
    deleteReplica: database.prepare<[number]>('DELETE FROM replicas WHERE partition = ?'),
    putPeerBoot: database.prepare<PeerBootColumns>('INSERT OR REPLACE INTO peer_runs VALUES (?, ?, ?, ?, ?)'),
    prunePeerBoots: database.prepare<[string, string, number]>(
      `DELETE FROM peer_runs WHERE id = ? AND rowid NOT IN
        (SELECT rowid FROM peer_runs WHERE id = ? ORDER BY rowid DESC LIMIT ?)`,
    ),
    putStore: database.prepare<StoreMetadataColumns>(
      'INSERT OR REPLACE INTO store VALUES (1, ?, ?, ?, ?, ?, ?, ?, ?)',
    ),
    putOwner: database.prepare<StoreOwnershipColumns>('INSERT OR REPLACE INTO owner VALUES (1, ?, ?, ?, ?)'),
    putBoot: database.prepare<BootRecordColumns>('INSERT OR REPLACE INTO runs VALUES (?, ?, ?, ?)'),
    pruneBoots: database.prepare<[number]>('DELETE FROM runs WHERE boot_count <= ?'),
  };
}

export class LogTables {
  private readonly sync;
  private readonly statements;

  constructor(
    private readonly database: Database.Database,
    private readonly migrations = logMigrations,
  ) {
    this.sync = new LogSync(database);
    this.statements = prepareStatements(database);
  }

  /**
   * Writes the rows in one transaction that is durable on return, or does nothing if there are none. Returns
   * `full`, with the file unchanged, if the disk is full.
   *
   * @throws FileLockedError if another process is writing. Nothing was changed.
   * @throws StorageError on any other error. The process must then exit.
   */
  commit(rows: LogTransactionRows): 'done' | 'full' {
    return isEmptyLogTransaction(rows) ? 'done' : this.transact(() => this.write(rows));
  }

  /** Executes one step of shrinking the file in a durable transaction. Fails like {@link commit}. */
  shrink({ moves, slotCount }: LogShrinkPlan): 'done' | 'full' {
    return this.transact(() => {
      for (const [from, to] of moves) {
        const { changes } = this.statements.moveBlock.run(from, to);
        assert(changes === 1, 'a block must move to an existing slot', { from, to });
      }
      this.statements.deleteBlocksAfter.run(slotCount);
      this.database.exec('PRAGMA incremental_vacuum');
    });
  }

  private transact(write: () => void): 'done' | 'full' {
    try {
      this.statements.begin.run();
      write();
      this.statements.commit.run();
      this.sync.sync();
      return 'done';
    } catch (error) {
      this.rollBack();
      if (isDiskFullError(error)) return 'full';
      throw error instanceof AssertionError ? error : toStorageError('commit', error);
    }
  }

  private write(rows: LogTransactionRows): void {
    const { dataFormat, slots, deletedPartitions, replicas, peerBoots, store, owner, boot } = rows;
    const { statements } = this;
    migrateForDataFormat(dataFormat, this.database, this.migrations);
    for (const { slot, isNew, block } of slots) {
      if (isNew) statements.insertBlock.run(slot, block);
      else this.overwrite(slot, block);
    }
    for (const partition of deletedPartitions) statements.deleteReplica.run(partition);
    for (const columns of replicas) statements.putReplica.run(...columns);
    for (const columns of peerBoots) {
      const [id] = columns;
      statements.putPeerBoot.run(...columns);
      statements.prunePeerBoots.run(id, id, maxTrackedLocalStores);
    }
    if (store !== null) statements.putStore.run(...store);
    if (owner !== null) statements.putOwner.run(...owner);
    if (boot === null) return;
    statements.putBoot.run(...boot);
    statements.pruneBoots.run(boot[0] - maxBootHistoryEntries);
  }

  private overwrite(slot: number, block: Uint8Array): void {
    const { changes } = this.statements.overwriteBlock.run(block, slot);
    assert(changes === 1, 'an overwritten slot must exist', { slot });
  }

  private rollBack(): void {
    if (this.database.inTransaction)
      withStorageError('cannot roll back a log transaction', () => this.statements.rollback.run());
  }

  /** Closes the file descriptor that is used to sync SQLite's WAL. Call it before closing the database. */
  close(): void {
    this.sync.close();
  }

  block(slot: number): Uint8Array | undefined {
    return this.statements.selectBlock.get(slot);
  }

  /** Iterates over all blocks of the log file in row order. Nothing may be written during the iteration. */
  slots(): IterableIterator<[slot: number, block: Uint8Array]> {
    return this.select<[number, Uint8Array]>('SELECT slot, block FROM log ORDER BY slot').iterate();
  }

  /** Returns the metadata of all replicas. @throws DataLossError if a row is corrupt. */
  replicas(): ReplicaRow[] {
    const rows = this.select<ReplicaColumns>('SELECT * FROM replicas ORDER BY partition').all();
    return rows.map((columns) => decodeReplicaRow(columns, this.database.name));
  }

  /** Returns the file's own metadata, or null if the file is new. @throws DataLossError if it is corrupt. */
  store(): LocalStoreMetadataRow | null {
    const columns = this.select<StoreMetadataColumns>(storeMetadataQuerySql).get();
    return columns === undefined ? null : decodeStoreMetadataRow(columns, this.database.name);
  }

  /** Returns which worker and deployment own the file. @throws DataLossError if the row is corrupt. */
  owner(): LocalStoreOwnerRow {
    const columns = this.select<StoreOwnershipColumns>(
      'SELECT worker, home, changes, checksum FROM owner',
    ).get();
    if (columns === undefined) return { worker: '', deploymentId: '', changes: 0 };
    return decodeStoreOwnershipRow(columns, this.database.name);
  }

  /** Returns the recorded starts of this worker's process, oldest first. Corrupt rows are omitted. */
  boots(): BootRecord[] {
    const rows = this.select<BootRecordColumns>('SELECT * FROM runs ORDER BY boot_count').all();
    return rows.flatMap((columns) => decodeBootRecordRow(columns) ?? []);
  }

  /** Returns the latest known process starts of other workers. @throws DataLossError if a row is corrupt. */
  peerBoots(): PeerBootRecord[] {
    const rows = this.select<PeerBootColumns>('SELECT * FROM peer_runs ORDER BY rowid').all();
    return rows.map((columns) => decodePeerBootRow(columns, this.database.name));
  }

  private select<Columns>(sql: string): Database.Statement<[], Columns> {
    return this.database.prepare<[], Columns>(sql).raw();
  }
}
