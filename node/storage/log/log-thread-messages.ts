/** Messages between `LogStore` and the log's writer and reader threads. */
import type { LogShrinkPlan, LogTransactionRows } from './log-rows.js';
import type { RecordLocation } from './log-block-allocator.js';

export interface LogThreadData {
  path: string;
}

/** A request to the writer thread. Only one may be outstanding at a time. */
export type LogWriterRequest =
  | { type: 'commit'; rows: LogTransactionRows }
  | { type: 'shrink'; plan: LogShrinkPlan }
  /**
   * Asks the writer thread to complete a SQLite WAL checkpoint between two commits. It handles the part of
   * the WAL that the background checkpoint did not reach. With `shrinksWal`, most of its space is returned.
   */
  | { type: 'finishCheckpoint'; shrinksWal: boolean };

/** Outcome of writing a transaction. `full`: the disk is full. `locked`: another process holds a lock. */
export type CommitOutcome = 'done' | 'full' | 'locked';

export type LogWriterReply =
  | { type: 'committed'; outcome: CommitOutcome; ms: number }
  /**
   * The response to a WAL checkpoint request. `isComplete` is true if the entire WAL was copied into the
   * database file, so that SQLite can reuse the WAL from its start.
   */
  | { type: 'checkpointed'; isComplete: boolean };

export type LogReaderRequest =
  | {
      type: 'read';
      id: number;
      partition: number;
      fromSeq: number;
      locations: RecordLocation[];
      maxBytes: number;
    }
  /** Checkpoints as much of the WAL as possible without blocking commits. */
  | { type: 'checkpoint' };

export type LogReaderReply = { type: 'entries'; id: number; packed: ArrayBuffer } | { type: 'checkpointed' };
