/** Messages between `LogStore` and the log's writer and reader threads. */
import type { LogTransactionRows } from './log-rows.js';
import type { RecordLocation } from './log-block-allocator.js';

export interface LogThreadData {
  path: string;
}

/** A request to the writer thread. Only one may be outstanding at a time. */
export type LogWriterRequest =
  | { type: 'commit'; rows: LogTransactionRows }
  /** Checkpoints the WAL frames that the reader thread's checkpoint left over, while no commit is running. */
  | { type: 'finishCheckpoint' };

/** Outcome of writing a transaction. `full`: the disk is full. `locked`: another process holds a lock. */
export type CommitOutcome = 'done' | 'full' | 'locked';

export type LogWriterReply =
  | { type: 'committed'; outcome: CommitOutcome; ms: number }
  /** `isComplete` is true if the entire WAL was checkpointed, so that it is reset. */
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
