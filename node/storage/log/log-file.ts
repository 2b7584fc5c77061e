/**
 * The SQLite file that stores a worker's replication logs. A client's write is durable once it is in this
 * file.
 *
 * `commit` executes a list of commands in one transaction that is durable on return. The index of entries is
 * kept in memory, and is rolled back if the transaction fails. The class is synchronous and uses no threads,
 * clocks or randomness, so the test simulator can run it on an in-memory database.
 *
 * Entries are stored in fixed-size blocks, which are overwritten for new entries. A block can be
 * overwritten when none of its entries is needed. An entry is no longer needed if it is flagged as truncated,
 * or if it precedes the start of its replica's log (columns `base_seq` and `first_record`).
 */
import path from 'node:path';
import Database from 'better-sqlite3';
import { AssertionError, assert } from '../../../core/assert.js';
import { parseEntry, type Entry } from '../../../core/protocol/wire/log-entry.js';
import type {
  LogWriterCommand,
  LogWriterResult,
  RecoveredLocalStore,
} from '../../../core/protocol/messages/log-writer-command.js';
import { isRuleEnabled } from '../../../core/safety-rules.js';
import { checksum } from '../../../platform/checksum.js';
import { LogRecordReader } from './log-record-reader.js';
import { executeLogCommand, type ReplicaLogState } from './log-commands.js';
import { logEntriesSqlView, logMigrations } from './log-schema.js';
import { LogState } from './log-state.js';
import type { LogBlockAllocator, RecordLocation } from './log-block-allocator.js';
import {
  encodeStoreMetadataRow,
  type LocalStoreMetadataRow,
  type ReplicaRow,
} from './metadata-row-codecs.js';
import { emptyLogTransactionRows, type LogTransactionRows } from './log-rows.js';
import type { CommitOutcome } from './log-thread-messages.js';
import { LogTables } from './log-tables.js';
import { migrateSchema, recreateViewIfChanged, type Migration } from '../schema-migration.js';
import { busyTimeoutMs } from '../lock-holders.js';
import {
  FileLockedError,
  StoreIdentityMismatchError,
  StorageError,
  toDatabaseOpenError,
  toStorageError,
  withStorageError,
} from '../storage-error.js';
import { enableIncrementalVacuum } from '../vacuum.js';
import { setWalSizeLimit, makeCommitsDurable } from '../wal.js';
import { sqliteApplicationIds } from '../../../platform/store-header.js';

export interface LogFileOptions {
  clusterId: string;
  /** Store ID to use if the file is new. */
  newStoreId: string;
  /** The worker that must own the store. If omitted, any owner is accepted. */
  worker?: string;
  /** Whether to verify the checksum of every entry on opening. Defaults to false. */
  verify?: boolean | 'afterUncleanEnd';
  /** Overrides the schema migrations, for tests that simulate a later release. */
  migrations?: readonly Migration[];
}

/**
 * The state of a replica as stored in the log file: its metadata and its last log position. It does not
 * include how much of the log has been applied to the key-value table.
 */
export interface LogSummary extends ReplicaRow {
  lastSeq: number;
}

/** Maximum number of log entries that one call to `LogFile.read` looks up in the index. */
const maxReadEntries = 1_024;

export class LogFile {
  readonly database: Database.Database;
  /**
   * For each partition in which corruption was found when the file was opened, the highest corrupt log
   * position.
   */
  readonly corruptSeqs: ReadonlyMap<number, number>;
  /** Number of transactions that changed something, each of which cost one fsync. */
  commitCount = 0;
  private readonly state: LogState;
  private readonly tables: LogTables;
  private readonly recordReader: LogRecordReader;
  private staged = false;
  private failed = false;

  /** Opens the log. @throws StoreIdentityMismatchError, DataLossError (a metadata row is corrupt), StorageError */
  constructor(source: Database.Database | string, options: LogFileOptions) {
    let opened: Database.Database | null = null;
    try {
      if (typeof source === 'string') source = opened = new Database(source, { timeout: busyTimeoutMs });
      this.database = source;
      configureLogDatabase(this.database);
      const { migrations = logMigrations } = options;
      migrateSchema(this.database, sqliteApplicationIds.log, migrations);
      this.tables = new LogTables(this.database, migrations);
      this.recordReader = new LogRecordReader(this.database);
      const store = this.openStore(options);
      recreateViewIfChanged(this.database, logEntriesSqlView);
      this.state = new LogState(this.tables, store, this.tables.owner());
      const verify = options.verify === true || (options.verify === 'afterUncleanEnd' && !store.endedCleanly);
      this.corruptSeqs = this.state.load(verify ? isValidEntry : null);
    } catch (error) {
      opened?.close();
      throw toDatabaseOpenError('the log file', error);
    }
  }

  private openStore({ newStoreId, clusterId, worker }: LogFileOptions): LocalStoreMetadataRow {
    const found = this.tables.store();
    if (found !== null) {
      if (found.clusterId !== clusterId) {
        throw new StoreIdentityMismatchError(
          `the log belongs to cluster ${found.clusterId}, not to ${clusterId}`,
        );
      }
      if (worker !== undefined) this.assertOwnedBy(worker);
      return found;
    }
    const row: LocalStoreMetadataRow = {
      storeId: newStoreId,
      clusterId,
      bootCount: 0,
      leaseMs: 0,
      endedCleanly: true,
      ringVersion: 0,
      ring: null,
    };
    const written = this.tables.commit({ ...emptyLogTransactionRows(), store: encodeStoreMetadataRow(row) });
    if (written === 'full') throw new StorageError('not enough disk space to create the log');
    return row;
  }

  /**
   * Checks that the log file belongs to `worker`, or to no worker yet.
   * @throws StoreIdentityMismatchError if it belongs to another worker.
   */
  private assertOwnedBy(worker: string): void {
    const owner = this.tables.owner().worker;
    if (!isRuleEnabled('store-matches-worker') || owner === '' || owner === worker) return;
    throw new StoreIdentityMismatchError(
      `${path.dirname(this.database.name)} belongs to ${owner}, not to ${worker}; it was not modified. ` +
        'Start each worker with its own data directory or volume',
    );
  }

  get store(): Readonly<LocalStoreMetadataRow> {
    return this.state.store;
  }

  /**
   * A counter that grows with each durable change to the log file, and thus reveals a stale copy. See
   * `ReplicationLogStore.position`.
   */
  get position(): number {
    return this.state.position;
  }

  /**
   * Returns the in-memory log state of a partition's replica. It is not a copy, so it must not be modified.
   */
  replica(partition: number): Readonly<ReplicaLogState> | undefined {
    return this.state.replica(partition);
  }

  /** Returns the in-memory log state of all replicas, like {@link replica}. */
  replicas(): Readonly<ReplicaLogState>[] {
    return this.state.all();
  }

  /** The allocator of the file's blocks. Callers may use it only to read statistics and to shrink the file. */
  get slots(): LogBlockAllocator {
    return this.state.slots;
  }

  /** Frees the blocks of some compacted entries, as each commit does. Returns whether more remain. */
  releaseCompacted(): boolean {
    return this.state.releaseSome();
  }

  /**
   * Executes commands in one transaction that is durable on return. If the disk is full, nothing is applied
   * and every result is `full`.
   *
   * @throws StorageError on any other I/O error. The process must then exit.
   */
  commit(commands: readonly LogWriterCommand[]): LogWriterResult[] {
    const { results, rows } = this.stage(commands);
    return this.settle(this.write(rows)) ? results : commands.map(() => ({ status: 'full' }));
  }

  /**
   * First step of a log transaction: applies the commands to the in-memory state, and returns their results
   * and the database rows to write.
   *
   * The caller must write the rows, on any connection, and pass the outcome to {@link settle} before using
   * the log again. The results are valid only if that write succeeds.
   */
  stage(commands: readonly LogWriterCommand[]): { results: LogWriterResult[]; rows: LogTransactionRows } {
    return this.stageChanges(() => commands.map((command) => executeLogCommand(command, this.state)));
  }

  /**
   * Durably writes the database rows that {@link stage} returned. Returns `full`, with nothing written, if
   * the disk is full.
   * @throws FileLockedError if another process has locked the file. The write can then be retried.
   * @throws StorageError on any other error.
   */
  write(rows: LogTransactionRows): 'done' | 'full' {
    try {
      return this.tables.commit(rows);
    } catch (error) {
      this.failed = !(error instanceof FileLockedError);
      throw error;
    }
  }

  /**
   * Completes the transaction that {@link stage} started, given the outcome of writing its rows. Keeps the
   * in-memory changes if the rows were written, and otherwise rolls them back. Returns whether they were
   * kept.
   */
  settle(outcome: CommitOutcome): boolean {
    assert(this.staged, 'settle() requires a staged transaction');
    this.staged = false;
    if (outcome !== 'done') {
      this.state.rollBack();
      return false;
    }
    if (this.state.changed) this.commitCount += 1;
    this.state.commit();
    return true;
  }

  /**
   * Durably records that the worker process has started: increments the boot count, and stores the boot ID and
   * the worker that owns the file.
   *
   * @throws StorageError, even for a full disk, because a worker must not serve requests until its start is
   *   recorded.
   */
  recordBoot({ worker, bootId } = { worker: '', bootId: '' }): void {
    const bootCount = this.store.bootCount + 1;
    this.change((state) => {
      state.changeStore({ bootCount, endedCleanly: false });
      if (state.ownership.worker !== worker) state.changeOwner({ worker });
      state.saveBoot({ bootCount, bootId, startPosition: state.position });
    });
  }

  /** Records a clean shutdown in the log file. The process must not write to the file afterwards. */
  recordCleanShutdown(): void {
    this.change((state) => state.changeStore({ endedCleanly: true }));
  }

  private change(work: (state: LogState) => void): void {
    const { rows } = this.stageChanges(() => work(this.state));
    if (!this.settle(this.write(rows))) throw new StorageError('not enough disk space to write the log');
  }

  private stageChanges<T>(work: () => T): { results: T; rows: LogTransactionRows } {
    assert(!this.failed, 'a failed log must not be used');
    assert(!this.staged, 'the previous log transaction must be settled');
    try {
      const results = work();
      const rows = this.state.finish();
      this.staged = true;
      return { results, rows };
    } catch (error) {
      this.failed = true;
      throw error instanceof AssertionError ? error : toStorageError('commit', error);
    }
  }

  /**
   * Returns where up to `maxCount` log entries starting at `fromSeq` are stored in the file. The result is
   * empty if `fromSeq` is not in the log.
   */
  locate(partition: number, fromSeq: number, maxCount: number): RecordLocation[] {
    assert(!this.staged, 'the log must not be read while a transaction is staged');
    const replica = this.state.replica(partition);
    if (replica === undefined || fromSeq <= replica.baseSeq) return [];
    return this.state.locate(replica, fromSeq, maxCount);
  }

  /**
   * Returns entries starting at `fromSeq`, up to `maxBytes` bytes, but at least one if it exists.
   *
   * @throws StorageError
   */
  read(partition: number, fromSeq: number, maxBytes: number): Entry[] {
    return withStorageError('cannot read the log file', () => {
      const locations = this.locate(partition, fromSeq, maxReadEntries);
      return this.recordReader.read(partition, fromSeq, locations, maxBytes);
    });
  }

  summaries(): LogSummary[] {
    return this.state.all().map(({ index, ...row }) => ({ ...row, lastSeq: index.lastSeq }));
  }

  /**
   * Returns the recovered state of the log file and of all replicas, from which the worker starts.
   *
   * @param applied - Returns the last log position of a partition that has been applied to the table file.
   * @param appliedLogTime - Returns the timestamp of the log entry at that position.
   */
  recovered(
    applied: (partition: number) => number,
    appliedLogTime: (partition: number) => number = () => 0,
  ): RecoveredLocalStore {
    const { storeId, bootCount, leaseMs, ring } = this.store;
    const replicas = this.summaries().map(({ snapshotNumber: _number, firstRecord: _record, ...replica }) => {
      const { partition, baseSeq, lastSeq, lostLog } = replica;
      // After the log was lost, the rows left in the table correspond to no log position.
      const [appliedSeq, leftSeq] = lostLog ? [0, applied(partition)] : [applied(partition), 0];
      const tail = this.readRange(partition, appliedSeq + 1, lastSeq);
      const logBytes = lastSeq > baseSeq ? (this.state.loadedBytes.get(partition) ?? 0) : 0;
      return { ...replica, appliedSeq, appliedLogTime: appliedLogTime(partition), tail, leftSeq, logBytes };
    });
    const home = this.state.ownership.deploymentId;
    const runs = this.tables.boots();
    return { storeId, bootCount, leaseMs, ring, home, runs, peerBoots: this.tables.peerBoots(), replicas };
  }

  private readRange(partition: number, fromSeq: number, lastSeq: number): Entry[] {
    const entries: Entry[] = [];
    for (let seq = fromSeq; seq <= lastSeq;) {
      const batch = this.read(partition, seq, Number.MAX_SAFE_INTEGER);
      if (batch.length === 0) break;
      for (const entry of batch) entries.push(entry);
      seq += batch.length;
    }
    return entries;
  }

  /**
   * Ensures that all committed transactions survive a power loss. @throws StorageError if the disk fails.
   */
  makeDurable(): void {
    withStorageError('cannot sync the log file', () => makeCommitsDurable(this.database));
  }

  [Symbol.dispose](): void {
    this.close();
  }

  close(): void {
    this.tables.close();
    this.database.close();
  }
}

/**
 * Configures a SQLite connection to the log file.
 *
 * `synchronous` is set to FULL so that schema migrations are synced on commit, which the default in WAL mode
 * (NORMAL) would not do. After the migrations, the writer switches to NORMAL and syncs each commit itself
 * (see `log-sync.ts`).
 *
 * Automatic WAL checkpoints are disabled, because they would delay commits. They are scheduled separately
 * instead.
 */
export function configureLogDatabase(database: Database.Database): void {
  enableIncrementalVacuum(database);
  database.pragma('journal_mode = WAL');
  database.pragma('synchronous = FULL');
  database.pragma('wal_autocheckpoint = 0');
  setWalSizeLimit(database);
  database.pragma('cache_size = -4096');
}

function isValidEntry(bytes: Uint8Array, epoch: number, seq: number): boolean {
  try {
    const entry = parseEntry(bytes, checksum);
    return entry.epoch === epoch && entry.seq === seq;
  } catch {
    return false;
  }
}
