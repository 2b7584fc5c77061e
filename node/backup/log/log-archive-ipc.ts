/** IPC messages between a worker and the child process that archives its log. */
import type { LogOrderOf, LogReport } from '../../../core/backup/log-message.js';

/** Identifies an archiving session and its location. */
export type LogPlace = Pick<LogOrderOf<'look'>, 'run' | 'target' | 'folder' | 'branch'>;

export type ToLogArchiver =
  | { type: 'begin'; place: LogPlace; worker: string }
  /** Committed entries, encoded by `packGroups`. */
  | { type: 'entries'; packed: Uint8Array }
  /** The child must close the current file and upload it. */
  | { type: 'seal' }
  | { type: 'mark'; order: LogOrderOf<'mark' | 'checkedMark'> }
  | { type: 'look' }
  /** The child must store all entries that it has received, then report `gathered`. */
  | { type: 'gather' };

export type FromLogArchiver =
  /** Acknowledges that `bytes` of entries have been processed. */
  | { type: 'taken'; bytes: number }
  | { type: 'report'; report: LogReport }
  /** The child has failed permanently. */
  | { type: 'failed'; reason: string };
