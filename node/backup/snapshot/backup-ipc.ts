/** IPC messages between a worker and the child process that writes its part of a full backup. */
import type { BackupCommandOf, BackupReport } from '../../../core/backup/backup-message.js';

/** Identifies a backup and its location. */
export type BackupLocation = Pick<BackupCommandOf<'archive'>, 'run' | 'target' | 'directory' | 'id'>;

export type BackupWriterCommand =
  | { type: 'begin'; location: BackupLocation; worker: string; tablePath: string }
  | { type: 'archive'; partitions: number[] }
  /**
   * Tells the backup child process that the worker will now send it the partition's log entries with sequence
   * numbers above `afterSeq`. `readId` identifies this attempt to back up the partition.
   */
  | { type: 'following'; partition: number; readId: number; epoch: number; afterSeq: number }
  /** Committed entries, encoded by `packEntryGroups`. */
  | { type: 'entries'; packed: Uint8Array }
  /** The child must discard its state for the partition. */
  | { type: 'drop'; partition: number }
  /**
   * Tells the backup child process to upload the log entries that it still has buffered. `items` has, for
   * each partition, the log position at which the backup ends. The worker has already sent all entries up to
   * there.
   */
  | { type: 'finish'; round: number; items: { partition: number; epoch: number; seq: number }[] }
  | { type: 'publish'; manifest: Uint8Array }
  | { type: 'pruneAndList'; command: BackupCommandOf<'pruneAndList'> };

export type BackupWriterReport =
  /**
   * The child process is about to read a partition's rows, and asks for the log entries committed from now
   * on.
   */
  | { type: 'follow'; partition: number }
  /** Acknowledges that `bytes` of entries have been processed. */
  | { type: 'taken'; bytes: number }
  /**
   * A backup status report that the worker must forward to the controller. If the report concerns one attempt
   * to back up a partition, `readId` is the ID of that attempt. Otherwise `readId` is 0.
   */
  | { type: 'report'; readId: number; report: BackupReport }
  /** A row does not match its checksum. */
  | { type: 'damaged'; partition: number; reason: string }
  /** The child has failed permanently. */
  | { type: 'failed'; reason: string };
