/**
 * The production storage engine on in-memory SQLite databases. Killing a process leaves them unchanged. A
 * power loss may revert the table to its last synced state; the log is synced on every commit.
 */
import Database from 'better-sqlite3';
import { assert } from '../../../core/assert.js';
import type { Limits } from '../../../core/limits.js';
import type { Entry } from '../../../core/protocol/wire/log-entry.js';
import type {
  LogWriterCommand,
  LogWriterResult,
} from '../../../core/protocol/messages/log-writer-command.js';
import type { Row } from '../../../core/protocol/model/operation.js';
import type { PartitionRangeRead, TableRangeResult } from '../../../core/protocol/messages/range-read.js';
import { blockBytes } from '../../../node/storage/log/log-block.js';
import { LogFile } from '../../../node/storage/log/log-file.js';
import { DataLossError, StoreIdentityMismatchError } from '../../../node/storage/storage-error.js';
import type { TableCleanup } from '../../../core/replication/state/replica-effect.js';
import { recoverLocalStore, type WorkerBootIdentity } from '../../../node/storage/crash-recovery.js';
import type { PartitionSnapshotReader } from '../../../node/storage/table/partition-snapshot.js';
import { TableFile } from '../../../node/storage/table/table-file.js';
import { freePageBytes } from '../../../node/storage/vacuum.js';
import type { StoredJobs, AppliedPosition, IdempotencyRecord } from '../../../node/ports.js';
import { corruptEntry } from '../../integration/local-store/entries.js';
import { shrinkLog } from '../../support/shrink-log.js';
import type { Random } from '../random.js';
import type {
  Ending,
  FileContent,
  LogView,
  LostWrites,
  Opened,
  StagedChunk,
  StorageEngine,
  TableView,
} from './storage-engine.js';
import { valueText } from './value-text.js';
import { valueSql } from '../../../node/storage/table/table-schema.js';
import type { Deadline, DeadlineRead } from '../../../core/replication/primary/deadline-scan.js';
import {
  metadataColumnsSql,
  parseMetadataColumns,
  type MetadataColumns,
} from '../../../platform/row-columns.js';

interface ShippingImage {
  log: Buffer;
  table: Buffer;
  corruptLogs: readonly number[];
}

type RowColumns = [key: Uint8Array, epoch: number, seq: number, value: Uint8Array, ...MetadataColumns];

const rowsOfPartition = `SELECT key, epoch, seq, ${valueSql}, ${metadataColumnsSql} FROM rows
  WHERE slot = (SELECT slot FROM replicas WHERE partition = ?)`;

export class SqliteEngine implements StorageEngine {
  private log: LogFile | null = null;
  private table: TableFile | null = null;
  private databases: { log: Database.Database; table: Database.Database };
  /** The table as of the last sync. */
  private syncedTable: Buffer | null = null;
  private unsynced = false;
  private readonly snapshots = new Map<number, PartitionSnapshotReader>();
  private snapshotHandle = 0;
  /** Whether the table may contain a corrupt row. */
  private corrupt = false;
  /** Partitions with an entry that the next start will find corrupt. */
  private corruptLogs = new Set<number>();

  constructor(
    private readonly limits: Limits,
    private readonly clusterId: string,
    private readonly newStoreId: () => string,
  ) {
    this.databases = emptyDatabases();
  }

  get storeId(): string {
    return this.log?.store.storeId ?? '';
  }

  get position(): number {
    return this.log?.position ?? 0;
  }

  execute(commands: LogWriterCommand[]): LogWriterResult[] {
    return this.openLog().commit(commands);
  }

  readLog(partition: number, fromSeq: number, bytesMax: number): Entry[] {
    return this.openLog().read(partition, fromSeq, bytesMax);
  }

  get(partition: number, key: Uint8Array, headOnly?: boolean): Row | null | 'corrupt' {
    return this.openTable().reader.get(partition, key, headOnly);
  }

  readRange(partitions: readonly number[], read: PartitionRangeRead): TableRangeResult | 'corrupt' {
    return this.openTable().reader.readRange(partitions, read);
  }

  readDeadlines(partition: number, read: DeadlineRead): Deadline[] | 'corrupt' {
    return this.openTable().reader.readDeadlines(partition, read);
  }

  valueBytes(partition: number, key: Uint8Array): number {
    return this.openTable().reader.valueBytes(partition, key);
  }

  readJobs<T>(partition: number, read: (jobs: StoredJobs) => T): T | 'corrupt' {
    return this.openTable().reader.readJobs(partition, read);
  }

  has(partition: number, key: Uint8Array): boolean | 'corrupt' {
    return this.openTable().reader.has(partition, key);
  }

  getIdempotencyRecord(partition: number, idempotencyKey: string): IdempotencyRecord | null | 'corrupt' {
    return this.openTable().reader.getIdempotencyRecord(partition, idempotencyKey);
  }

  apply(batches: { partition: number; entries: readonly Entry[] }[], dataFormat: number): void {
    this.unsynced = true;
    assert(this.openTable().apply(batches, dataFormat) === 'applied', 'an in-memory database cannot be full');
  }

  checkpoint(): AppliedPosition[] {
    const positions = this.openTable().checkpoint();
    // A worker shrinks its log far less often. Doing it here exposes moved blocks to every fault.
    shrinkLog(this.openLog(), this.databases.log);
    this.markSynced();
    return positions;
  }

  openSnapshot(partition: number): { handle: number; atSeq: number } {
    const copy = this.openTable().openSnapshot(partition);
    this.snapshotHandle += 1;
    this.snapshots.set(this.snapshotHandle, copy);
    return { handle: this.snapshotHandle, atSeq: copy.atSeq };
  }

  readSnapshot(handle: number, bytesMax: number): { rows: Uint8Array; last: boolean } {
    const copy = this.snapshots.get(handle);
    assert(copy !== undefined, 'a snapshot must be open to be read');
    return copy.read(bytesMax);
  }

  closeSnapshot(handle: number): void {
    this.snapshots.get(handle)?.close();
    this.snapshots.delete(handle);
  }

  stage(partition: number, chunk: StagedChunk): 'staged' | 'malformed' {
    this.unsynced = true;
    const outcome = this.openTable().stage(partition, chunk);
    assert(outcome !== 'full', 'an in-memory database cannot be full');
    if (chunk.last) this.markSynced();
    return outcome;
  }

  installSnapshot(partition: number, stageNumber: number): number {
    this.openTable().installSnapshot(partition, stageNumber);
    this.markSynced();
    return this.openTable().replica(partition)?.appliedLogTime ?? 0;
  }

  cleanUp(cleanup: TableCleanup): void {
    if (this.openTable().cleanUp(cleanup)) this.unsynced = true;
  }

  drop(partition: number): void {
    this.unsynced = true;
    this.openTable().drop(partition);
  }

  open(run: WorkerBootIdentity): Opened {
    const newStoreId = this.newStoreId();
    try {
      const { clusterId } = this;
      this.log = new LogFile(this.databases.log, { clusterId, newStoreId, worker: run.worker, verify: true });
      const limits = this.limits;
      this.table = new TableFile(this.databases.table, { newStoreId: this.log.store.storeId, limits });
      const store = recoverLocalStore(this.log, this.table, run);
      this.corruptLogs.clear();
      this.markSynced();
      return { status: 'open', store };
    } catch (error) {
      if (error instanceof StoreIdentityMismatchError) return { status: 'foreign', reason: error.message };
      if (!(error instanceof DataLossError)) throw error;
      return { status: 'lostData', reason: error.message };
    }
  }

  end(ending: Ending, random: Random): LostWrites | null {
    for (const copy of this.snapshots.values()) copy.close();
    this.snapshots.clear();
    if (ending === 'killed' || !this.unsynced || this.syncedTable === null) return null;
    if (random.chance(0.3)) return 'kept';
    this.databases.table.close();
    this.databases.table = new Database(this.syncedTable);
    this.table = null;
    // A corrupt row reappears if the write that replaced it was lost.
    this.corrupt = true;
    return 'lost';
  }

  image(): ShippingImage {
    const { log, table } = this.databases;
    return { log: log.serialize(), table: table.serialize(), corruptLogs: [...this.corruptLogs] };
  }

  restore(image: unknown): void {
    const { log, table, corruptLogs } = image as ShippingImage;
    this.corruptLogs = new Set(corruptLogs);
    this.close();
    this.databases = { log: new Database(log), table: new Database(table) };
    this.log = null;
    this.table = null;
    this.syncedTable = null;
    this.corrupt = true;
  }

  wipe(): void {
    this.close();
    this.corruptLogs.clear();
    this.databases = emptyDatabases();
    this.log = null;
    this.table = null;
    this.syncedTable = null;
  }

  private close(): void {
    for (const copy of this.snapshots.values()) copy.close();
    this.snapshots.clear();
    this.databases.log.close();
    this.databases.table.close();
  }

  corruptRow(random: Random): boolean {
    const database = this.databases.table;
    // A wiped disk has no schema until it is opened.
    if (database.prepare("SELECT 1 FROM sqlite_schema WHERE name = 'rows'").get() === undefined) return false;
    const ids = database
      .prepare<[], number>('SELECT id FROM rows WHERE slot IN (SELECT slot FROM replicas) ORDER BY id')
      .pluck()
      .all();
    if (ids.length === 0) return false;
    this.corrupt = true;
    database
      .prepare("UPDATE rows SET value = CAST('?' || ifnull(substr(value, 2), '') AS BLOB) WHERE id = ?")
      .run(random.pick(ids));
    return true;
  }

  corruptLog(random: Random): number | null {
    const replicas = (this.log?.summaries() ?? []).filter(({ lastSeq, baseSeq }) => lastSeq > baseSeq);
    if (replicas.length === 0) return null;
    const { partition, lastSeq, baseSeq } = random.pick(replicas);
    // Large entries that span several blocks are skipped.
    if (!corruptEntry(this.databases.log, partition, random.integer(baseSeq + 1, lastSeq))) return null;
    this.corruptLogs.add(partition);
    return partition;
  }

  corruptPartitions(): number[] {
    return [...this.corruptLogs, ...this.corruptTables()];
  }

  private corruptTables(): number[] {
    if (!this.corrupt) return [];
    // While the table is closed, any partition may be corrupt.
    if (this.table === null) return this.log?.summaries().map(({ partition }) => partition) ?? [];
    const positions = this.table.positions();
    const isCorrupt = (partition: number) =>
      [...this.tableView(partition).rows.values()].some((row) => row.corrupt);
    const found = positions.map(({ partition }) => partition).filter(isCorrupt);
    this.corrupt = found.length > 0;
    return found;
  }

  contentBytes(): FileContent {
    const { table } = this.databases;
    const pages = table.pragma('page_count', { simple: true }) as number;
    const pageBytes = table.pragma('page_size', { simple: true }) as number;
    return {
      log: (this.log?.slots.usedCount ?? 0) * blockBytes,
      table: pages * pageBytes - freePageBytes(table),
    };
  }

  logView(partition: number): LogView | null {
    const replica = this.log?.replica(partition);
    if (replica === undefined) return null;
    const { promisedEpoch, syncedEpoch, epochStarts, baseSeq, lostLog, index: places } = replica;
    return {
      lostLog,
      partition,
      promisedEpoch,
      syncedEpoch,
      epochStarts,
      baseSeq,
      lastSeq: places.lastSeq,
    };
  }

  logEntry(partition: number, seq: number): Entry | null {
    const [entry] = this.log?.read(partition, seq, 1) ?? [];
    return entry?.seq === seq ? entry : null;
  }

  tableView(partition: number): TableView {
    const rows: TableView['rows'] = new Map();
    const found = this.databases.table.prepare<[number], RowColumns>(rowsOfPartition).raw().all(partition);
    for (const [key, epoch, seq, value, ...columns] of found) {
      const text = Buffer.from(key).toString('latin1');
      const corrupt = this.table?.reader.get(partition, key) === 'corrupt';
      rows.set(text, {
        epoch,
        seq,
        value: valueText(value),
        metadata: parseMetadataColumns(columns),
        corrupt,
      });
    }
    return { appliedSeq: this.table?.replica(partition)?.appliedSeq ?? 0, rows };
  }

  private markSynced(): void {
    this.syncedTable = this.databases.table.serialize();
    this.unsynced = false;
  }

  private openLog(): LogFile {
    assert(this.log !== null, 'the store is open');
    return this.log;
  }

  private openTable(): TableFile {
    assert(this.table !== null, 'the store is open');
    return this.table;
  }
}

function emptyDatabases(): { log: Database.Database; table: Database.Database } {
  return { log: new Database(':memory:'), table: new Database(':memory:') };
}
