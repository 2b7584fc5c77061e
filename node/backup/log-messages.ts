/** What a worker and the child that archives its log say to each other. */
import type { LogOrderOf, LogReport } from '../../core/backup/log-message.js';

/** Which archive, and where it goes. */
export type LogPlace = Pick<LogOrderOf<'look'>, 'run' | 'target' | 'folder' | 'branch'>;

export type ToLogArchiver =
  | { type: 'begin'; place: LogPlace; worker: string }
  /** As `packGroups` packs them: all of them committed. */
  | { type: 'entries'; packed: Uint8Array }
  /** What it was sent becomes a file now. */
  | { type: 'seal' }
  | { type: 'mark'; order: LogOrderOf<'mark' | 'checkedMark'> }
  | { type: 'look' }
  /** Tell when all that it was sent is stored. */
  | { type: 'gather' };

export type FromLogArchiver =
  /** So many bytes of entries have been dealt with. */
  | { type: 'taken'; bytes: number }
  | { type: 'report'; report: LogReport }
  /** It can do nothing more. */
  | { type: 'failed'; reason: string };
