/**
 * The storage interface behind the simulated disk: synchronous, fault-free operations on the log and table
 * files. It has two implementations: the production code on in-memory SQLite, and a faster JavaScript model
 * that can lose part of its page cache.
 */
import type { TableCleanup } from '../../../core/replication/state/replica-effect.js';
import type { Entry } from '../../../core/protocol/wire/log-entry.js';
import type {
  EpochStart,
  LogWriterCommand,
  LogWriterResult,
  RecoveredLocalStore,
} from '../../../core/protocol/messages/log-writer-command.js';
import type { Row } from '../../../core/protocol/model/operation.js';
import type { PartitionRangeRead, TableRangeResult } from '../../../core/protocol/messages/range-read.js';
import type { StoredJobs, AppliedPosition, IdempotencyRecord } from '../../../node/ports.js';
import type { WorkerBootIdentity } from '../../../node/storage/crash-recovery.js';
import type { Random } from '../random.js';
import type { Deadline, DeadlineRead } from '../../../core/replication/primary/deadline-scan.js';
import type { RowMetadata } from '../../../core/protocol/model/row-metadata.js';

export interface StagedChunk {
  number: number;
  atSeq: number;
  chunk: number;
  rows: Uint8Array;
  last: boolean;
}

/** The state of one replica's log, as exposed to checkers. */
export interface LogView {
  partition: number;
  promisedEpoch: number;
  syncedEpoch: number;
  epochStarts: readonly EpochStart[];
  baseSeq: number;
  lastSeq: number;
  /** Whether the log was discarded because of corruption. */
  lostLog: boolean;
}

export interface TableView {
  appliedSeq: number;
  /** The rows, by key as text. */
  rows: Map<string, { epoch: number; seq: number; value: string; metadata?: RowMetadata; corrupt: boolean }>;
}

/**
 * The result of opening a local store. `lostData`: the files have lost data and must be quarantined.
 * `foreign`: they belong to another worker and must not be modified.
 */
export type Opened =
  { status: 'open'; store: RecoveredLocalStore } | { status: 'lostData' | 'foreign'; reason: string };

/** The size of the live data in each file, in bytes. */
export interface FileContent {
  log: number;
  table: number;
}

/** How the process that had the files open terminated. */
export type Ending = 'killed' | 'power';

export type LostWrites = 'lost' | 'torn' | 'kept';

/** A point-in-time snapshot of the files of a local store. */
export type StorageImage = unknown;

export interface StorageEngine {
  /** The ID of the local store in the files; '' if there is none. */
  readonly storeId: string;
  /** See `ReplicationLogStore.position`. */
  readonly position: number;
  /** Runs one log transaction, which is durable on return. */
  execute(commands: LogWriterCommand[]): LogWriterResult[];
  readLog(partition: number, fromSeq: number, bytesMax: number): Entry[];

  get(partition: number, key: Uint8Array, headOnly?: boolean): Row | null | 'corrupt';
  has(partition: number, key: Uint8Array): boolean | 'corrupt';
  readDeadlines(partition: number, read: DeadlineRead): Deadline[] | 'corrupt';
  valueBytes(partition: number, key: Uint8Array): number;
  readJobs<T>(partition: number, read: (jobs: StoredJobs) => T): T | 'corrupt';
  readRange(partitions: readonly number[], read: PartitionRangeRead): TableRangeResult | 'corrupt';
  getIdempotencyRecord(partition: number, idempotencyKey: string): IdempotencyRecord | null | 'corrupt';
  apply(batches: { partition: number; entries: readonly Entry[] }[], dataFormat: number): void;
  checkpoint(): AppliedPosition[];
  openSnapshot(partition: number): { handle: number; atSeq: number };
  readSnapshot(handle: number, bytesMax: number): { rows: Uint8Array; last: boolean };
  closeSnapshot(handle: number): void;
  stage(partition: number, chunk: StagedChunk): 'staged' | 'malformed';
  /** Installs a staged snapshot, and returns the log time of its latest entry. */
  installSnapshot(partition: number, stageNumber: number): number;
  cleanUp(cleanup: TableCleanup): void;
  drop(partition: number): void;

  /**
   * Opens the files as at process start: runs recovery and increments the boot count. Creates a local store
   * if there is none.
   */
  open(run: WorkerBootIdentity): Opened;
  /** Handles process termination. A power loss randomly keeps or discards unsynced writes. */
  end(ending: Ending, random: Random): LostWrites | null;
  image(): StorageImage;
  restore(image: StorageImage): void;
  /** Deletes the files. */
  wipe(): void;
  /** Corrupts the value of one table row. Returns false if there are no rows. */
  corruptRow(random: Random): boolean;

  /**
   * Corrupts an entry in one partition's log, which the next start detects. The files must be closed. Returns
   * the partition, or null if no entry was corrupted.
   */
  corruptLog(random: Random): number | null;

  /** Returns the partitions with a corrupt log or a row checksum mismatch, as a scrub would find. */
  corruptPartitions(): number[];

  contentBytes(): FileContent;
  logView(partition: number): LogView | null;
  logEntry(partition: number, seq: number): Entry | null;
  tableView(partition: number): TableView;
}

/** A disk snapshot kept for a later rollback. */
export interface DiskSnapshot {
  image: StorageImage;
  storeId: string;
  /** The number of times the worker had started when the snapshot was taken. */
  starts: number;
}
