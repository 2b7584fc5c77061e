/**
 * The log file: the only thing a write waits for. `commit` runs a list of commands in one transaction that is
 * on the disk when it returns; what stands where is kept in memory and undone if the transaction fails.
 * Synchronous, and free of threads, clocks and chance, so that a simulation can run it on a database in
 * memory.
 *
 * Nothing is removed: an entry counts no more when its replica has moved past it (`base_seq`, `first_record`)
 * or when it was marked as cut, and blocks without any that counts are written over.
 */
import path from 'node:path';
import { syncWal } from './log-sync.js';
import Database from 'better-sqlite3';
import { AssertionError, assert } from '../../../core/assert.js';
import { parseEntry } from '../../../core/protocol/entry.js';
import type { Entry } from '../../../core/protocol/entry.js';
import type { LogCommand, LogResult, RecoveredStore } from '../../../core/protocol/log-command.js';
import { checksum } from '../checksum.js';
import { LogRecordReader } from './log-record-reader.js';
import { execute } from './log-rules.js';
import type { LogReplica } from './log-rules.js';
import { currentEntriesView, logMigrations } from './log-schema.js';
import { LogState } from './log-state.js';
import type { RecordPlace } from './log-slots.js';
import { storeColumns } from './log-columns.js';
import type { StoreRow } from './log-columns.js';
import { noRows } from './log-rows.js';
import type { LogRows } from './log-rows.js';
import { refuseOtherWorker } from './log-owner.js';
import { rejectObsoleteLog } from './obsolete-log.js';
import { LogTables } from './log-tables.js';
import { applicationIds, migrate, refreshView } from '../schema-migration.js';
import type { Migration } from '../schema-migration.js';
import { lockWaitMs } from '../lock-holders.js';
import { FileLocked, ForeignStore, StorageFailure, isFull, openingError } from '../storage-error.js';
import { isLocked, storageFailure } from '../storage-error.js';
import { limitWal } from '../wal-size.js';

export interface LogFileOptions {
  clusterId: string;
  /** Used if the file is new. */
  newStoreId: string;
  /** Whose store it has to be; anybody's if left out. */
  worker?: string;
  /** Whether opening proves the checksum of every entry. Never, if left out. */
  verify?: boolean | 'afterUncleanEnd';
  /** Bound on the file's size in pages, for tests of a full disk. */
  pagesMax?: number;
  /** For tests of a later release. */
  migrations?: readonly Migration[];
}

/** A replica as the log knows it, without what the table adds. */
export interface LogSummary {
  partition: number;
  syncedEpoch: number;
  baseSeq: number;
  lastSeq: number;
  commitSeq: number;
  copyNumber: number;
  lostLog: boolean;
}

/** For somebody else who reads the file. */
const readerWaitMs = 200;
/** Entries looked up in one go. */
const readEntriesMax = 1_024;

export class LogFile {
  readonly database: Database.Database;
  /** Newest corrupt position of each partition that has one; found while opening. */
  readonly corruptSeqs: ReadonlyMap<number, number>;
  /** Transactions that changed something: each cost one fsync. */
  commitCount = 0;
  private readonly state: LogState;
  private readonly tables: LogTables;
  private readonly recordReader: LogRecordReader;
  private staged = false;
  private failed = false;

  /** @throws ForeignStore, StoreLostData (a row about the store is corrupt), StorageFailure */
  constructor(source: Database.Database | string, options: LogFileOptions) {
    let opened: Database.Database | null = null;
    try {
      if (typeof source === 'string') source = opened = new Database(source, { timeout: lockWaitMs });
      this.database = source;
      rejectObsoleteLog(this.database);
      configureLog(this.database, options.pagesMax);
      const { migrations = logMigrations } = options;
      migrate(this.database, applicationIds.log, migrations);
      this.tables = new LogTables(this.database, migrations);
      this.recordReader = new LogRecordReader(this.database);
      const store = this.openStore(options);
      refreshView(this.database, currentEntriesView);
      this.state = new LogState(this.tables, store, this.tables.ownership.owner());
      const verify = options.verify === true || (options.verify === 'afterUncleanEnd' && !store.endedCleanly);
      this.corruptSeqs = this.state.load(verify ? isSound : null);
    } catch (error) {
      opened?.close();
      throw openingError('the log', error);
    }
  }

  private openStore({ newStoreId, clusterId, worker }: LogFileOptions): StoreRow {
    const found = this.tables.store();
    if (found !== null) {
      if (found.clusterId !== clusterId) {
        throw new ForeignStore(`the log is of cluster ${found.clusterId}, not of ${clusterId}`);
      }
      const folder = path.dirname(this.database.name);
      if (worker !== undefined) refuseOtherWorker(worker, this.tables.ownership.owner(), folder);
      return found;
    }
    const row: StoreRow = {
      storeId: newStoreId,
      clusterId,
      bootCount: 0,
      leaseMs: 0,
      endedCleanly: true,
      ringVersion: 0,
      ring: null,
    };
    const written = this.tables.commit({ ...noRows(), store: storeColumns(row) });
    if (written === 'full') throw new StorageFailure('no room on the disk for a new log');
    return row;
  }

  get store(): Readonly<StoreRow> {
    return this.state.store;
  }

  /** See `Log.position`. */
  get position(): number {
    return this.state.position;
  }

  /** A replica as the file has it: to be looked at only. */
  replica(partition: number): Readonly<LogReplica> | undefined {
    return this.state.replica(partition);
  }

  /** Slots that new blocks can be written over. */
  get freeSlots(): number {
    return this.state.freeSlots;
  }

  /** Slots of entries that count, and of some that stand beside them. */
  get keptSlots(): number {
    return this.state.keptSlots;
  }

  /** Blocks written since it was asked for last. */
  takeWrittenBlocks(): number {
    return this.state.takeWrittenBlocks();
  }

  /**
   * One transaction, durable on return. With no room on the disk nothing is done and every result is `full`.
   * @throws StorageFailure on any other error of the file: the process must end.
   */
  commit(commands: readonly LogCommand[]): LogResult[] {
    const { results, rows } = this.stage(commands);
    return this.settle(this.write(rows)) ? results : commands.map(() => ({ status: 'full' }));
  }

  /**
   * Runs commands in memory. What they lead to is in the file once `rows` are written, here or by another
   * connection; {@link settle} has to hear how that went before anything else is asked of the log. Until then
   * the results are but a promise.
   */
  stage(commands: readonly LogCommand[]): { results: LogResult[]; rows: LogRows } {
    return this.begin(() => commands.map((command) => execute(command, this.state)));
  }

  /**
   * Durable on return, unless there is no room. @throws FileLocked: it can be tried again, here or by another
   * connection; StorageFailure
   */
  write(rows: LogRows): 'done' | 'full' {
    try {
      return this.tables.commit(rows);
    } catch (error) {
      this.failed = !(error instanceof FileLocked);
      throw error;
    }
  }

  /** Answers whether what was staged holds; if it could not be written it is undone. */
  settle(outcome: 'done' | 'full' | 'locked'): boolean {
    assert(this.staged, 'what is settled was staged');
    this.staged = false;
    if (outcome !== 'done') {
      this.state.revert();
      return false;
    }
    if (this.state.changed) this.commitCount += 1;
    this.state.keep();
    return true;
  }

  /**
   * Counts this run and lists it, durably, and makes the store the worker's own. @throws StorageFailure also
   * if there is no room: a run that is not counted may not answer.
   */
  startRun({ worker, runId } = { worker: '', runId: '' }): void {
    const bootCount = this.store.bootCount + 1;
    this.change((state) => {
      state.changeStore({ bootCount, endedCleanly: false });
      if (state.ownership.worker !== worker) state.changeOwner({ worker });
      state.keepRun({ bootCount, runId, begunAt: state.position });
    });
  }

  /** The last thing written by a run that ends in order. */
  endRun(): void {
    this.change((state) => state.changeStore({ endedCleanly: true }));
  }

  private change(work: (state: LogState) => void): void {
    const { rows } = this.begin(() => work(this.state));
    if (!this.settle(this.write(rows))) throw new StorageFailure('no room on the disk for the log');
  }

  private begin<T>(work: () => T): { results: T; rows: LogRows } {
    assert(!this.failed, 'a log that failed is not used again');
    assert(!this.staged, 'a log runs one transaction at a time');
    try {
      const results = work();
      const rows = this.state.finish();
      this.staged = true;
      return { results, rows };
    } catch (error) {
      this.failed = true;
      throw error instanceof AssertionError ? error : storageFailure('commit', error);
    }
  }

  /** The records of up to `countMax` entries from `fromSeq` on; none if `fromSeq` is not in the log. */
  locate(partition: number, fromSeq: number, countMax: number): RecordPlace[] {
    assert(!this.staged, 'a log is asked what it holds between two transactions');
    const replica = this.state.replica(partition);
    if (replica === undefined || fromSeq <= replica.baseSeq) return [];
    return this.state.locate(replica, fromSeq, countMax);
  }

  /**
   * Entries from `fromSeq` on, at most `bytesMax` bytes but at least one if it is there. @throws
   * StorageFailure
   */
  read(partition: number, fromSeq: number, bytesMax: number): Entry[] {
    try {
      const places = this.locate(partition, fromSeq, readEntriesMax);
      return this.recordReader.read(partition, fromSeq, places, bytesMax);
    } catch (error) {
      throw storageFailure('reading the log', error);
    }
  }

  summaries(): LogSummary[] {
    return this.state.all().map((replica) => {
      const { partition, syncedEpoch, baseSeq, commitSeq, copyNumber, lostLog, places } = replica;
      return { partition, syncedEpoch, baseSeq, lastSeq: places.lastSeq, commitSeq, copyNumber, lostLog };
    });
  }

  /** What a worker starts from. `applied` says how far the table of each partition is. */
  recovered(
    applied: (partition: number) => number,
    appliedLogTime: (partition: number) => number = () => 0,
  ): RecoveredStore {
    const { storeId, bootCount, leaseMs, ring } = this.store;
    const replicas = this.state.all().map((replica) => {
      const { partition, promisedEpoch, syncedEpoch, epochStarts, baseSeq, commitSeq } = replica;
      const { lostLog, acks } = replica;
      // Rows that are left of one that was forgotten follow from nothing in the log.
      const [appliedSeq, leftSeq] = lostLog ? [0, applied(partition)] : [applied(partition), 0];
      const { lastSeq } = replica.places;
      const tail = this.readTo(partition, appliedSeq + 1, lastSeq);
      return {
        partition,
        promisedEpoch,
        syncedEpoch,
        epochStarts,
        baseSeq,
        lastSeq,
        commitSeq,
        appliedSeq,
        appliedLogTime: appliedLogTime(partition),
        tail,
        lostLog,
        leftSeq,
        logBytes: lastSeq > baseSeq ? (this.state.bytesFound.get(partition) ?? 0) : 0,
        acks,
      };
    });
    const { home } = this.state.ownership;
    const runs = this.tables.ownership.runs();
    return { storeId, bootCount, leaseMs, ring, home, runs, peerRuns: this.tables.peerRuns(), replicas };
  }

  private readTo(partition: number, fromSeq: number, lastSeq: number): Entry[] {
    const entries: Entry[] = [];
    for (let seq = fromSeq; seq <= lastSeq;) {
      const some = this.read(partition, seq, Number.MAX_SAFE_INTEGER);
      if (some.length === 0) break;
      for (const entry of some) entries.push(entry);
      seq += some.length;
    }
    return entries;
  }

  /**
   * All that was committed outlives a loss of power. @throws StorageFailure if the disk fails
   */
  makeDurable(): void {
    try {
      syncAll(this.database);
    } catch (error) {
      throw storageFailure('making the log durable', error);
    }
  }

  close(): void {
    this.tables.close();
    this.database.close();
  }
}

/**
 * FULL is set on each connection: a database in WAL mode would come with NORMAL here, which syncs nothing on
 * commit. It holds for migrations; whoever writes afterwards syncs by itself (`log-sync.ts`). Checkpoints are
 * made by whoever owns the file, off the path of a commit.
 */
export function configureLog(database: Database.Database, pagesMax?: number): void {
  database.pragma('journal_mode = WAL');
  database.pragma('synchronous = FULL');
  database.pragma('wal_autocheckpoint = 0');
  limitWal(database);
  database.pragma('cache_size = -4096');
  if (pagesMax !== undefined) database.pragma(`max_page_count = ${pagesMax}`);
}

/** All that was committed is in the file itself, and durable. @throws if somebody else has the file open */
export function checkpointAll(database: Database.Database): void {
  if (!moveAll(database)) throw new FileLocked(`another process reads ${database.name}`);
}

/**
 * Whoever reads the file, as with the `sqlite3` tool, holds on to its write-ahead log, and a full disk has no
 * room to move it to: that is synced then.
 */
export function syncAll(database: Database.Database): void {
  if (!emptyWal(database)) syncWal(database);
}

/** Gives the room of the write-ahead log back; false if somebody reads the file, or the disk is full. */
export function emptyWal(database: Database.Database): boolean {
  const timeoutMs = database.pragma('busy_timeout', { simple: true }) as number;
  database.pragma(`busy_timeout = ${readerWaitMs}`);
  const isEmptied = couldMoveAll(database);
  database.pragma(`busy_timeout = ${timeoutMs}`);
  return isEmptied;
}

function couldMoveAll(database: Database.Database): boolean {
  try {
    return moveAll(database);
  } catch (error) {
    if (isFull(error) || isLocked(error)) return false;
    throw error;
  }
}

function moveAll(database: Database.Database): boolean {
  const [outcome] = database.pragma('wal_checkpoint(TRUNCATE)') as { busy: number }[];
  return outcome?.busy === 0;
}

function isSound(bytes: Uint8Array, epoch: number, seq: number): boolean {
  try {
    const entry = parseEntry(bytes, checksum);
    return entry.epoch === epoch && entry.seq === seq;
  } catch {
    return false;
  }
}
