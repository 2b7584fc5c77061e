/**
 * SQLite implementation of the `KeyValueTable` port. Writes run on a dedicated thread. Reads run synchronously on the
 * main thread, through a read-only connection.
 */
import Database from 'better-sqlite3';
import type { TableSettings } from '../../core/ring/ring-record.js';
import { assert } from '../../core/assert.js';
import type { PartitionRangeRead, TableRangeResult } from '../../core/protocol/messages/range-read.js';
import type { Row } from '../../core/protocol/model/operation.js';
import type { ReceivedSnapshotChunk, TableCleanup } from '../../core/replication/state/replica-effect.js';
import type { StoredJobs, AppliedPosition, IdempotencyRecord, KeyValueTable } from '../ports.js';
import { packEntryGroups } from './entry-batch.js';
import { StorageThread, type StoreFileOptions } from './storage-thread.js';
import type { EntryBatchToApply, ApplyOutcome, ChunkStagingOutcome } from './table/table-file.js';
import type { SnapshotChunk } from './table/partition-snapshot.js';
import type {
  TableResult,
  TableResultByRequest,
  TableReply,
  TableRequest,
  TableWriterData,
} from './table/table-thread-messages.js';
import { TableReader } from './table/table-reader.js';
import { databaseBytes } from './file-growth.js';
import { freePageBytes } from './vacuum.js';
import { SharedReadTransaction } from './table/shared-read-transaction.js';
import type { Deadline, DeadlineRead } from '../../core/replication/primary/deadline-scan.js';
import { planCaches } from '../../core/memory/memory-plan.js';

export interface TableStoreOptions extends StoreFileOptions {
  path: string;
  /**
   * Called with a partition that has corrupt rows, or with null if the file's structure is corrupt. The same
   * corruption may be reported repeatedly.
   */
  onCorruption: (partition: number | null) => void;
  /** Schedules `run` once, at the end of this event loop iteration. */
  endOfTurn: (run: () => void) => void;
  scrubRowsPerSecond?: number;
  /** How long space must be unused before it is returned to the disk, in milliseconds. */
  vacuumDelayMs: number;
}

/**
 * The types of response from the table's writer thread that indicate a write to the table file. After such a
 * response, the cached idempotency records may be outdated.
 */
const writeReplyTypes = new Set<TableReply['type']>(['applied', 'installed', 'cleaned', 'done']);

export class TableStore implements KeyValueTable {
  private readonly thread: StorageThread<TableRequest, TableReply>;
  private readonly connection: Database.Database;
  private readonly reader: TableReader;
  private readonly transaction: SharedReadTransaction;
  private readonly pending = new Map<number, (result: TableResult) => void>();
  private nextId = 1;
  private closed = false;
  private rejectClose: ((error: Error) => void) | null = null;

  private constructor(options: TableStoreOptions, onOpened: () => void, onFailure: (error: Error) => void) {
    const { path, limits, stats, scrubRowsPerSecond = null, vacuumDelayMs } = options;
    this.connection = new Database(path, { readonly: true, fileMustExist: true });
    this.connection.pragma(`cache_size = -${planCaches(limits.memoryLimit).tableReader / 1024}`);
    this.reader = new TableReader(this.connection);
    this.transaction = new SharedReadTransaction(this.connection, options.endOfTurn);
    const data: TableWriterData = { path, limits, scrubRowsPerSecond, vacuumDelayMs, stats: stats.memory };
    this.thread = new StorageThread(
      './table/table-writer.js',
      { workerData: data },
      (reply) => {
        this.transaction.end();
        if (writeReplyTypes.has(reply.type)) this.reader.changed();
        if (reply.type === 'opened') onOpened();
        else if (reply.type === 'corrupt') options.onCorruption(reply.partition);
        else if (reply.type === 'locked') options.onLocked(path, 'written');
        else this.onResult(reply);
      },
      (error) => {
        this.closed = true;
        if (this.rejectClose === null) onFailure(error);
        else this.rejectClose(error);
      },
    );
  }

  /**
   * Opens an existing table that has been recovered.
   *
   * @throws StorageError. Later failures are passed to `onFailure`.
   */
  static async open(options: TableStoreOptions): Promise<TableStore> {
    let opened = false;
    const table = await new Promise<TableStore>((resolve, reject) => {
      const onFailure = (error: Error) => (opened ? options.onFailure(error) : reject(error));
      const opening: TableStore = new TableStore(options, () => resolve(opening), onFailure);
    });
    opened = true;
    return table;
  }

  get(partition: number, key: Uint8Array, headOnly?: boolean): Row | null | 'corrupt' {
    this.transaction.begin();
    return this.reader.get(partition, key, headOnly);
  }

  has(partition: number, key: Uint8Array): boolean | 'corrupt' {
    this.transaction.begin();
    return this.reader.has(partition, key);
  }

  readRange(partitions: readonly number[], read: PartitionRangeRead): TableRangeResult | 'corrupt' {
    this.transaction.begin();
    return this.reader.readRange(partitions, read);
  }

  readDeadlines(partition: number, read: DeadlineRead): Deadline[] | 'corrupt' {
    this.transaction.begin();
    return this.reader.readDeadlines(partition, read);
  }

  valueBytes(partition: number, key: Uint8Array): number {
    this.transaction.begin();
    return this.reader.valueBytes(partition, key);
  }

  readJobs<T>(partition: number, read: (jobs: StoredJobs) => T): T | 'corrupt' {
    this.transaction.begin();
    return this.reader.readJobs(partition, read);
  }

  getIdempotencyRecord(partition: number, idempotencyKey: string): IdempotencyRecord | null | 'corrupt' {
    this.transaction.begin();
    return this.reader.getIdempotencyRecord(partition, idempotencyKey);
  }

  /** Size of the table in bytes, including the pages that are only in its WAL. */
  get sizeBytes(): number {
    return this.connection.open ? databaseBytes(this.connection) : 0;
  }

  get emptyBytes(): number {
    return this.connection.open ? freePageBytes(this.connection) : 0;
  }

  apply(
    batches: readonly EntryBatchToApply[],
    settings: TableSettings,
    done: (outcome: ApplyOutcome) => void,
  ): void {
    const packed = packEntryGroups(batches);
    const id = this.register('applied', ({ outcome }) => done(outcome));
    this.thread.post({ type: 'apply', id, settings, packed }, [packed]);
  }

  private register<K extends keyof TableResultByRequest>(
    type: K,
    done: (result: TableResultByRequest[K]) => void,
  ): number {
    const id = this.nextId;
    this.nextId += 1;
    this.pending.set(id, (result) => {
      assert(result.type === type, 'the response type must match the request');
      done(result as TableResultByRequest[K] & TableResult);
    });
    return id;
  }

  private onResult(result: TableResult): void {
    const done = this.pending.get(result.id);
    this.pending.delete(result.id);
    done?.(result);
  }

  checkpoint(done: (synced: AppliedPosition[]) => void): void {
    this.thread.post({ type: 'checkpoint', id: this.register('synced', ({ positions }) => done(positions)) });
  }

  openSnapshot(partition: number, done: (copy: { handle: number; atSeq: number }) => void): void {
    const id = this.register('snapshotOpened', ({ handle, atSeq }) => done({ handle, atSeq }));
    this.thread.post({ type: 'openSnapshot', id, partition });
  }

  readSnapshot(handle: number, maxBytes: number, done: (chunk: SnapshotChunk | 'corrupt') => void): void {
    const id = this.register('snapshotRead', ({ chunk }) => done(chunk));
    this.thread.post({ type: 'readSnapshot', id, handle, maxBytes });
  }

  closeSnapshot(handle: number): void {
    this.thread.post({ type: 'closeSnapshot', handle });
  }

  stage(partition: number, stage: ReceivedSnapshotChunk, done: (outcome: ChunkStagingOutcome) => void): void {
    const id = this.register('staged', ({ outcome }) => done(outcome));
    // Copy the rows, which may be a view into a larger frame that would otherwise be cloned entirely.
    const rows = stage.rows.slice();
    this.thread.post({ type: 'stage', id, partition, chunk: { ...stage, rows } }, [rows.buffer]);
  }

  installSnapshot(partition: number, stageNumber: number, done: (logTime: number) => void): void {
    const id = this.register('installed', ({ logTime }) => done(logTime));
    this.thread.post({ type: 'installSnapshot', id, partition, stageNumber });
  }

  cleanUp(cleanup: TableCleanup, done: (idempotencyBytes: number) => void): void {
    const id = this.register('cleaned', ({ idempotencyBytes }) => done(idempotencyBytes));
    this.thread.post({ type: 'cleanUp', id, cleanup });
  }

  drop(partition: number, done: () => void): void {
    this.thread.post({ type: 'drop', id: this.register('done', done), partition });
  }

  /** Applies all submitted entries, syncs them and closes the file. @throws StorageError if that fails. */
  async close(): Promise<void> {
    // Close this read-only connection first, because the last connection to close must clean up the WAL.
    this.connection.close();
    try {
      if (this.closed) return;
      await new Promise<void>((resolve, reject) => {
        this.rejectClose = reject;
        this.thread.post({ type: 'close', id: this.register('done', () => resolve()) });
      });
    } finally {
      this.closed = true;
      await this.thread.end();
    }
  }
}
