/** IPC messages between a worker and the child process that writes its part of a full backup. */
import type { BackupCommandOf, BackupReport } from '../../../core/backup/backup-message.js';

/** Identifies a backup and its location. */
export type BackupLocation = Pick<BackupCommandOf<'archive'>, 'run' | 'target' | 'directory' | 'id'>;

export type BackupWriterCommand =
  | { type: 'begin'; location: BackupLocation; worker: string; tablePath: string }
  | { type: 'archive'; partitions: number[] }
  /**
   * Announces that the worker will send the partition's entries after `afterSeq`. `readId` identifies this
   * attempt to back up the partition.
   */
  | { type: 'following'; partition: number; readId: number; epoch: number; afterSeq: number }
  /** Committed entries, encoded by `packEntryGroups`. */
  | { type: 'entries'; packed: Uint8Array }
  /** The child must discard its state for the partition. */
  | { type: 'drop'; partition: number }
  /**
   * Tells the child process to upload its remaining log entries. All entries up to the positions in `items`
   * have been sent to it.
   */
  | { type: 'finish'; round: number; items: { partition: number; epoch: number; seq: number }[] }
  | { type: 'publish'; manifest: Uint8Array }
  | { type: 'survey'; command: BackupCommandOf<'survey' | 'prune'> };

export type BackupWriterReport =
  /**
   * The child process is about to read a partition's rows, and asks for the log entries committed from now
   * on.
   */
  | { type: 'follow'; partition: number }
  /** Acknowledges that `bytes` of entries have been processed. */
  | { type: 'taken'; bytes: number }
  /**
   * A report to forward to the controller. `readId` identifies the attempt to back up a partition that the
   * report is about, or is 0 if it is about none.
   */
  | { type: 'report'; readId: number; report: BackupReport }
  /** A row does not match its checksum. */
  | { type: 'damaged'; partition: number; reason: string }
  /** The child has failed permanently. */
  | { type: 'failed'; reason: string };
