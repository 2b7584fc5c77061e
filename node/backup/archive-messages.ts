/** What a worker and the child that archives its partitions say to each other. */
import type { BackupOrderOf, BackupReport } from '../../core/backup/backup-message.js';

/** Which backup, and where it goes. */
export type BackupPlace = Pick<BackupOrderOf<'archive'>, 'run' | 'target' | 'folder' | 'id'>;

export type ToArchiver =
  | { type: 'begin'; place: BackupPlace; worker: string; tablePath: string }
  | { type: 'archive'; partitions: number[] }
  /** From now on the child is sent what is committed after `afterSeq`. `turn`: of this reading of it. */
  | { type: 'following'; partition: number; turn: number; epoch: number; afterSeq: number }
  /** As `packGroups` packs them: all of them committed. */
  | { type: 'entries'; packed: Uint8Array }
  /** What it has of the partition is of no use. */
  | { type: 'drop'; partition: number }
  /** All up to there was sent. */
  | { type: 'finish'; round: number; items: { partition: number; epoch: number; seq: number }[] }
  | { type: 'publish'; manifest: Uint8Array }
  | { type: 'survey'; order: BackupOrderOf<'survey' | 'prune'> };

export type FromArchiver =
  /** It is about to read the partition. */
  | { type: 'follow'; partition: number }
  /** So many bytes of entries have been dealt with. */
  | { type: 'taken'; bytes: number }
  /** `turn`: of the reading that this is about; 0 if it is about none. */
  | { type: 'report'; turn: number; report: BackupReport }
  /** A row does not match its checksum. */
  | { type: 'damaged'; partition: number; reason: string }
  /** It can do nothing more. */
  | { type: 'failed'; reason: string };
