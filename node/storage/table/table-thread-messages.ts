/**
 * Messages between `TableStore` and the table thread. Each request with an `id` gets exactly one response.
 */
import type { TableSettings } from '../../../core/ring/ring-record.js';
import type { Limits } from '../../../core/limits.js';
import type { ReceivedSnapshotChunk, TableCleanup } from '../../../core/replication/state/replica-effect.js';
import type { AppliedPosition } from '../../ports.js';
import type { SnapshotChunk } from './partition-snapshot.js';
import type { ApplyOutcome, ChunkStagingOutcome } from './table-file.js';

export interface TableWriterData {
  path: string;
  limits: Limits;
  /** Rows per second that the scrub verifies, or null to derive the rate from the table size. */
  scrubRowsPerSecond: number | null;
  /** How long space inside the table file must stay unused before the file is shrunk, in milliseconds. */
  vacuumDelayMs: number;
  /** The shared memory of {@link StorageStats}. */
  stats: SharedArrayBuffer;
}

export type TableRequest =
  | { type: 'apply'; id: number; settings: TableSettings; packed: ArrayBuffer }
  | { type: 'checkpoint'; id: number }
  | { type: 'openSnapshot'; id: number; partition: number }
  | { type: 'readSnapshot'; id: number; handle: number; maxBytes: number }
  | { type: 'closeSnapshot'; handle: number }
  | { type: 'stage'; id: number; partition: number; chunk: ReceivedSnapshotChunk }
  | { type: 'installSnapshot'; id: number; partition: number; stageNumber: number }
  | { type: 'cleanUp'; id: number; cleanup: TableCleanup }
  | { type: 'drop'; id: number; partition: number }
  | { type: 'close'; id: number };

export interface TableResultByRequest {
  applied: { outcome: ApplyOutcome };
  synced: { positions: AppliedPosition[] };
  snapshotOpened: { handle: number; atSeq: number };
  snapshotRead: { chunk: SnapshotChunk | 'corrupt' };
  staged: { outcome: ChunkStagingOutcome };
  /**
   * Result of installing a snapshot. `logTime` is the timestamp of the latest log entry that the snapshot
   * includes.
   */
  installed: { logTime: number };
  cleaned: { idempotencyBytes: number };
  done: object;
}

export type TableResult = {
  [K in keyof TableResultByRequest]: { type: K; id: number } & TableResultByRequest[K];
}[keyof TableResultByRequest];

export type TableReply =
  | { type: 'opened' }
  /**
   * Reports that the writer thread cannot process requests, because another process has locked the table
   * file.
   */
  | { type: 'locked' }
  | TableResult
  /**
   * Reports corruption in the table file. `partition` is the affected partition, or null if SQLite's internal
   * structures are corrupt.
   */
  | { type: 'corrupt'; partition: number | null };
