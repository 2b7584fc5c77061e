/** IPC messages between a worker and the child process that archives its log. */
import type { LogArchiveCommandOf, LogArchiveReport } from '../../../core/backup/log-archive-message.js';

/** Identifies a log archiving session, and the backup target and directory that it writes to. */
export type LogArchiveLocation = Pick<
  LogArchiveCommandOf<'findLatest'>,
  'run' | 'target' | 'directory' | 'branch'
>;

export type LogArchiverCommand =
  | { type: 'begin'; location: LogArchiveLocation; worker: string }
  /** Committed entries, encoded by `packEntryGroups`. */
  | { type: 'entries'; packed: Uint8Array }
  /** The child must close the current file and upload it. */
  | { type: 'seal' }
  | { type: 'writeRestorePoint'; command: LogArchiveCommandOf<'writeRestorePoint'> }
  | { type: 'findLatest' }
  /**
   * Instructs the child process to upload all log entries that it has received, and then to reply with
   * `handedOver`. Sent when a new controller takes over log archiving.
   */
  | { type: 'handOver' };

export type LogArchiverReport =
  /** Acknowledges that `bytes` of entries have been processed. */
  | { type: 'taken'; bytes: number }
  | { type: 'report'; report: LogArchiveReport }
  /** The child has failed permanently. */
  | { type: 'failed'; reason: string };
