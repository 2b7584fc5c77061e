/** IPC messages between a worker and the child process that writes its part of a full backup. */
import type { BackupCommandOf, BackupReport } from '../../../core/backup/backup-message.js';

/** Identifies a backup and its location. */
export type BackupLocation = Pick<BackupCommandOf<'archive'>, 'run' | 'target' | 'directory' | 'id'>;

export type BackupWriterCommand =
  | { type: 'begin'; location: BackupLocation; worker: string; tablePath: string }
  | { type: 'archive'; partitions: number[] }
  /** Entries committed after `afterSeq` will be sent from now on. `readId` identifies this read attempt. */
  | { type: 'following'; partition: number; readId: number; epoch: number; afterSeq: number }
  /** Committed entries, encoded by `packGroups`. */
  | { type: 'entries'; packed: Uint8Array }
  /** The child must discard its state for the partition. */
  | { type: 'drop'; partition: number }
  /** All entries up to these positions have been sent. */
  | { type: 'finish'; round: number; items: { partition: number; epoch: number; seq: number }[] }
  | { type: 'publish'; manifest: Uint8Array }
  | { type: 'survey'; command: BackupCommandOf<'survey' | 'prune'> };

export type BackupWriterReport =
  /** The child is about to read the partition and requests its committed entries. */
  | { type: 'follow'; partition: number }
  /** Acknowledges that `bytes` of entries have been processed. */
  | { type: 'taken'; bytes: number }
  /** A report for the controller. `readId` is the read attempt that it refers to, or 0 for none. */
  | { type: 'report'; readId: number; report: BackupReport }
  /** A row does not match its checksum. */
  | { type: 'damaged'; partition: number; reason: string }
  /** The child has failed permanently. */
  | { type: 'failed'; reason: string };
