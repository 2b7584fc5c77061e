/**
 * The table file: the SQLite database that stores a worker's committed keys and values. Writes go to the
 * replication log first, and are applied to this file later, in batches.
 *
 * Applied writes are not guaranteed to be on disk until `checkpoint` is called. A crash before then can lose
 * the latest batches, but does not corrupt the file. The lost writes are still in the log.
 *
 * The class is synchronous and uses no threads, clocks or randomness.
 */
import Database from 'better-sqlite3';
import { AssertionError, assert } from '../../../core/assert.js';
import {
  changesOfContent,
  readEntryTransactionResult,
  type LogEntryChange,
} from '../../../core/protocol/wire/log-entry-changes.js';
import {
  decodeEntryContent,
  highestEntryFormat,
  isMultiKeyEntry,
  type Entry,
  toKeyString,
} from '../../../core/protocol/wire/log-entry.js';
import type { IdempotencyLimits } from '../../../core/replication/state/partition-clock.js';
import type { ReceivedSnapshotChunk, TableCleanup } from '../../../core/replication/state/replica-effect.js';
import { oldestDataFormat } from '../../../core/ring/data-format.js';
import { isRuleEnabled } from '../../../core/safety-rules.js';
import type { AppliedPosition } from '../../ports.js';
import { makeCommitsDurable, setWalSizeLimit, shrinkWal, tryCheckpoint } from '../wal.js';
import { migrateSchema, migrateForDataFormat, type Migration } from '../schema-migration.js';
import { busyTimeoutMs } from '../lock-holders.js';
import {
  isCorruptionError,
  isDiskFullError,
  isLockError,
  toDatabaseOpenError,
  toStorageError,
  withStorageError,
} from '../storage-error.js';
import { IdempotencyRecords, toIdempotencyRow } from './idempotency-records.js';
import type { IdempotencyRow } from './idempotency-blocks.js';
import { PartitionSnapshotReader } from './partition-snapshot.js';
import { TableReader } from './table-reader.js';
import { parseSnapshotChunk, toIdempotencyRecord, type SnapshotRecord } from './snapshot-record.js';
import { freePageBytes, enableIncrementalVacuum } from '../vacuum.js';
import { TableRows } from './table-rows.js';
import { tableMigrations } from './table-schema.js';
import { emptyReplica, TableSlots, type TableReplica, type StagedSnapshot } from './table-slots.js';
import { sqliteApplicationIds } from '../../../platform/store-header.js';
import { minMemoryLimit, planCaches } from '../../../core/memory/memory-plan.js';

export interface TableFileOptions {
  /** Store ID to use if the file is new. */
  newStoreId: string;
  limits: IdempotencyLimits & { memoryLimit?: number };
  /** Overrides the schema migrations, for tests that simulate a later release. */
  migrations?: readonly Migration[];
  /** Called when a write finds corruption in a partition, but can proceed. */
  onCorruption?: (partition: number) => void;
}

/** Whether a transaction is synced to disk when it commits, or only by a later checkpoint. */
type Durability = 'durable' | 'buffered';

export interface EntryBatchToApply {
  partition: number;
  entries: readonly Entry[];
}

/** Identifies one chunk of a snapshot transfer. */
type StagedChunkId = Omit<ReceivedSnapshotChunk, 'rows'>;

export type ApplyOutcome = 'applied' | 'full';
export type ChunkStagingOutcome = 'staged' | 'full' | 'malformed';

export class TableFile {
  readonly database: Database.Database;
  readonly storeId: string;
  private readonly slots: TableSlots;
  private readonly rows: TableRows;
  private readonly idempotencyRecords: IdempotencyRecords;
  /** Reads through the writable connection. */
  readonly reader: TableReader;
  private readonly migrations: readonly Migration[];
  private synced: AppliedPosition[];
  private failed = false;
  /**
   * The highest data format version whose schema migrations have been run since the file was opened. It
   * avoids running them again for every write.
   */
  private format = oldestDataFormat;

  /**
   * Opens the table. @throws StoreIdentityMismatchError, DataLossError (a partition's metadata is corrupt), StorageError
   */
  constructor(source: Database.Database | string, options: TableFileOptions) {
    let opened: Database.Database | null = null;
    try {
      if (typeof source === 'string') source = opened = new Database(source, { timeout: busyTimeoutMs });
      this.database = source;
      configure(this.database);
      const { tableWriter } = planCaches(options.limits.memoryLimit ?? minMemoryLimit);
      this.database.pragma(`cache_size = -${tableWriter / 1024}`);
      this.migrations = options.migrations ?? tableMigrations;
      migrateSchema(this.database, sqliteApplicationIds.table, this.migrations);
      this.storeId = this.openStore(options.newStoreId);
      this.slots = new TableSlots(this.database);
      this.rows = new TableRows(this.database);
      this.idempotencyRecords = new IdempotencyRecords(this.database, options.limits, options.onCorruption);
      this.reader = new TableReader(this.database);
      this.synced = this.positions();
    } catch (error) {
      opened?.close();
      throw toDatabaseOpenError('the table file', error);
    }
  }

  private openStore(newStoreId: string): string {
    this.database.prepare('INSERT OR IGNORE INTO store VALUES (1, ?, 0, 0)').run(newStoreId);
    return this.database.prepare<[], string>('SELECT store_id FROM store').pluck().get() ?? '';
  }

  positions(): AppliedPosition[] {
    return this.slots.all().map(({ partition, appliedSeq }) => ({ partition, seq: appliedSeq }));
  }

  replica(partition: number): Readonly<TableReplica> | undefined {
    return this.slots.replica(partition);
  }

  stageOf(partition: number): Readonly<StagedSnapshot> | undefined {
    return this.slots.stage(partition);
  }

  /** Returns the partitions that have any data in the file, including staged snapshots. */
  partitions(): number[] {
    const applied = this.slots.all().map(({ partition }) => partition);
    return [...new Set([...applied, ...this.slots.stagedPartitions()])].sort((a, b) => a - b);
  }

  /**
   * Applies committed log entries to the table file in one transaction, skipping entries that were applied
   * before. If the disk is full, changes nothing and returns `full`.
   *
   * @param dataFormat - The data format version that is enabled for the cluster. The schema is migrated to it
   *   if needed.
   * @param partitionCount - Determines how many idempotency records to retain. The default retains the most.
   * @throws StorageError
   */
  apply(
    batches: readonly EntryBatchToApply[],
    dataFormat = oldestDataFormat,
    partitionCount = 1,
  ): ApplyOutcome {
    const merged = new Map<number, Entry[]>();
    for (const { partition, entries } of batches) {
      const existing = merged.get(partition);
      if (existing === undefined) merged.set(partition, [...entries]);
      else for (const entry of entries) existing.push(entry);
    }
    const fits = this.transact('cannot apply log entries to the table file', () => {
      for (const entries of merged.values())
        this.migrateFor(Math.max(dataFormat, highestEntryFormat(entries)));
      const replicas = [...merged.keys()].map((partition) => this.slots.ensureReplica(partition));
      replicas.sort((a, b) => a.slot - b.slot);
      for (const replica of replicas)
        this.applyTo(replica, merged.get(replica.partition) ?? [], partitionCount);
    });
    return fits ? 'applied' : 'full';
  }

  private migrateFor(format: number): void {
    if (format <= this.format) return;
    migrateForDataFormat(format, this.database, this.migrations);
    this.format = format;
  }

  /** Applies one partition's entries. Only the final state of each key is written, in key order. */
  private applyTo(replica: TableReplica, entries: readonly Entry[], partitionCount: number): void {
    const { partition, slot } = replica;
    const latestChanges = new Map<string, LogEntryChange>();
    const idempotencyRows: IdempotencyRow[] = [];
    for (const entry of entries) {
      if (entry.seq <= replica.appliedSeq) continue;
      const isContiguous = entry.seq === replica.appliedSeq + 1 || !isRuleEnabled('contiguous-prefix');
      assert(isContiguous, 'entries must be applied without gaps');
      const content = decodeEntryContent(entry);
      replica.appliedSeq = entry.seq;
      replica.appliedLogTime = Math.max(replica.appliedLogTime, content.logTime);
      for (const change of changesOfContent(content)) {
        const key = toKeyString(change.key);
        const renewed = change.kind === 'renew' ? latestChanges.get(key) : undefined;
        latestChanges.set(key, renewed === undefined ? change : { ...renewed, metadata: change.metadata });
      }
      if (content.idempotencyKey === '') continue;
      const result = isMultiKeyEntry(entry) ? readEntryTransactionResult(entry) : null;
      idempotencyRows.push(toIdempotencyRow(content, replica.appliedLogTime, result));
    }
    for (const key of [...latestChanges.keys()].sort()) {
      const content = latestChanges.get(key);
      if (content !== undefined) this.rows.applyContent(partition, slot, content);
    }
    this.idempotencyRecords.add(replica, idempotencyRows);
    this.idempotencyRecords.prune(replica, replica.appliedLogTime, partitionCount);
    this.slots.saveReplica(replica);
  }

  /**
   * Syncs the table file to disk. Returns, for each partition, the log position up to which the applied
   * entries are now durable. If the disk is full, nothing is synced and the result of the previous call is
   * returned.
   *
   * The sync is forced by committing a small write with `synchronous = FULL`. That syncs the whole SQLite
   * WAL, including all earlier transactions.
   *
   * @throws StorageError
   */
  checkpoint(): AppliedPosition[] {
    const increment = this.database.prepare('UPDATE store SET checkpoints = checkpoints + 1');
    if (this.transact('cannot checkpoint the table file', () => increment.run(), 'durable'))
      this.synced = this.positions();
    return this.synced;
  }

  /** Opens a snapshot of a partition, which the caller must close. @throws StorageError */
  openSnapshot(partition: number): PartitionSnapshotReader {
    const replica = this.slots.replica(partition) ?? emptyReplica(partition);
    const open = () => new PartitionSnapshotReader(this.database, replica);
    return withStorageError('cannot open a partition snapshot', open);
  }

  /**
   * Stores one chunk of an incoming snapshot in a staging area, without affecting the partition's current
   * rows. Chunk 0 starts a new snapshot. After the last chunk, the staged snapshot is durable.
   *
   * @throws StorageError
   */
  stage(partition: number, chunk: ReceivedSnapshotChunk): ChunkStagingOutcome {
    const records = parseSnapshotChunk(partition, chunk.atSeq, chunk.rows);
    return records === null ? 'malformed' : this.stageRecords(partition, chunk, records);
  }

  /**
   * Stores one chunk of an incoming snapshot like {@link stage}, but takes already parsed and verified
   * records.
   */
  stageRecords(
    partition: number,
    chunkId: StagedChunkId,
    records: readonly SnapshotRecord[],
  ): ChunkStagingOutcome {
    const { number, atSeq, chunk, last } = chunkId;
    const existing = this.slots.stage(partition);
    const isNext = existing?.number === number && existing.atSeq === atSeq && existing.nextChunk === chunk;
    if (chunk !== 0 && (!isNext || existing.complete)) return 'malformed';
    const write = () => {
      const stage =
        chunk === 0 || existing === undefined ? this.slots.beginStage(partition, number, atSeq) : existing;
      this.putRecords(stage, records);
      stage.nextChunk += 1;
      stage.complete = last;
      this.slots.saveStage(stage);
    };
    const isStored = this.transact('cannot store a snapshot chunk', write, last ? 'durable' : 'buffered');
    return isStored ? 'staged' : 'full';
  }

  /**
   * Evicts expired idempotency records and discards abandoned snapshots. If the disk is full, a later call does so.
   *
   * @returns Whether anything was written or {@link reclaim} has work.
   * @throws StorageError
   */
  cleanUp({ replicas, partitionCount }: TableCleanup): boolean {
    let hasWritten = false;
    for (const { partition, logTime, keepsStage } of replicas) {
      if (!keepsStage && this.slots.stage(partition) !== undefined) this.dropStage(partition);
      const replica = this.slots.replica(partition);
      if (replica === undefined || !this.idempotencyRecords.isDue(replica, logTime, partitionCount)) continue;
      const count = replica.idempotencyCount;
      this.transact('cannot evict idempotency records', () => {
        this.idempotencyRecords.prune(replica, logTime, partitionCount);
        if (replica.idempotencyCount === count) return;
        this.slots.saveReplica(replica);
      });
      hasWritten ||= replica.idempotencyCount < count;
    }
    return hasWritten || this.slots.discardedSlot() !== undefined;
  }

  /** Total size of the idempotency records of all partitions. @throws StorageError */
  get idempotencyBytes(): number {
    return withStorageError('cannot measure the idempotency records', () => this.idempotencyRecords.bytes);
  }

  private putRecords(stage: StagedSnapshot, records: readonly SnapshotRecord[]): void {
    const idempotencyRows: IdempotencyRow[] = [];
    for (const record of records) {
      if (record.type === 'row') {
        this.rows.putRow(stage.partition, stage.slot, record);
        continue;
      }
      stage.appliedLogTime = Math.max(stage.appliedLogTime, record.logTime);
      // A record with an empty idempotency key only conveys the log time.
      if (record.idempotencyKey !== '') idempotencyRows.push(toIdempotencyRecord(record));
    }
    this.idempotencyRecords.add(stage, idempotencyRows);
  }

  /**
   * Durably replaces the partition's rows with the staged snapshot. Returns `full` if nothing was changed
   * because the disk is full.
   *
   * @throws StorageError
   */
  installSnapshot(partition: number, stageNumber: number): 'installed' | 'full' {
    const stage = this.slots.stage(partition);
    const installed = this.slots.replica(partition)?.snapshotNumber === stageNumber;
    if (stage?.number !== stageNumber && installed) return 'installed';
    assert(stage?.number === stageNumber, 'the snapshot to install must be staged');
    assert(
      stage.complete || !isRuleEnabled('snapshot-before-log'),
      'a staged snapshot must be complete before it is installed',
    );
    this.idempotencyRecords.invalidate(partition);
    const install = () => this.slots.installSnapshot(stage);
    return this.transact('cannot install a partition snapshot', install, 'durable') ? 'installed' : 'full';
  }

  /**
   * Drops a partition's rows and any staged snapshot of it. Returns `full` if the disk is full.
   *
   * @throws StorageError
   */
  drop(partition: number): 'dropped' | 'full' {
    this.idempotencyRecords.invalidate(partition);
    const drop = () => {
      this.slots.dropStage(partition);
      this.slots.dropReplica(partition);
    };
    return this.transact('cannot drop a partition from the table file', drop) ? 'dropped' : 'full';
  }

  dropStage(partition: number): void {
    this.transact('cannot drop a staged snapshot', () => this.slots.dropStage(partition));
  }

  /**
   * Deletes up to `maxRows` rows left over from dropped or replaced partitions, and returns whether more may
   * remain.
   *
   * @throws StorageError
   */
  reclaim(maxRows: number): boolean {
    const slot = this.slots.discardedSlot();
    if (slot === undefined) return false;
    const fits = this.transact('cannot delete obsolete rows from the table file', () => {
      const removed = this.rows.reclaim(slot, maxRows) || this.idempotencyRecords.reclaim(slot, maxRows);
      if (removed === 0) this.slots.release(slot);
    });
    return fits && this.slots.discardedSlot() !== undefined;
  }

  /**
   * Runs `work` in a transaction. Returns false if it was rolled back because the disk is full.
   *
   * @throws FileLockedError, after which it can be retried.
   */
  private transact(operation: string, work: () => unknown, durability: Durability = 'buffered'): boolean {
    assert(!this.failed, 'a failed table must not be used');
    try {
      if (durability === 'durable') this.database.pragma('synchronous = FULL');
      this.database.exec('BEGIN IMMEDIATE');
      work();
      this.database.exec('COMMIT');
      this.reader.changed();
      return true;
    } catch (error) {
      // The transaction never started.
      if (isLockError(error) && !this.database.inTransaction) throw toStorageError(operation, error);
      this.failed = true;
      if (this.database.inTransaction) this.database.exec('ROLLBACK');
      if (!isDiskFullError(error) && !isCorruptionError(error))
        throw error instanceof AssertionError ? error : toStorageError(operation, error);
      this.slots.load();
      this.idempotencyRecords.clearCache();
      this.format = oldestDataFormat;
      this.failed = false;
      if (isCorruptionError(error)) throw toStorageError(operation, error);
      return false;
    } finally {
      if (durability === 'durable') this.database.pragma('synchronous = NORMAL');
    }
  }

  get freeBytes(): number {
    return freePageBytes(this.database);
  }

  /**
   * Checkpoints the WAL without blocking, so that it can be reset instead of growing. Returns whether the
   * checkpoint was complete. @throws StorageError
   */
  checkpointWal(): boolean {
    return withStorageError('cannot checkpoint the write-ahead log', () =>
      tryCheckpoint(this.database, 'PASSIVE'),
    );
  }

  /** Returns most of the WAL's space to the disk. Returns false if this must be retried. @throws StorageError */
  shrinkWal(): boolean {
    return withStorageError('cannot shrink the write-ahead log', () => shrinkWal(this.database));
  }

  /** Ensures that all applied entries survive a power loss. @throws StorageError if the disk fails. */
  makeDurable(): void {
    withStorageError('cannot sync the table file', () => makeCommitsDurable(this.database));
    this.synced = this.positions();
  }

  [Symbol.dispose](): void {
    this.close();
  }

  close(): void {
    this.database.close();
  }
}

function configure(database: Database.Database): void {
  enableIncrementalVacuum(database);
  database.pragma('journal_mode = WAL');
  database.pragma('synchronous = NORMAL');
  database.pragma('wal_autocheckpoint = 10000');
  setWalSizeLimit(database);
}
