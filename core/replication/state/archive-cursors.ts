/**
 * Tracks how far backups and log archiving have read each replication log, so that log compaction does not
 * remove entries that they still need. These readers poll only about once per second. Without this
 * protection, a burst of writes could cause entries to be compacted between two polls.
 */
import type { Replica } from './replica.js';

export interface ArchiveCursor {
  /** The backup or log archive reader has read all log entries up to and including this position. */
  readonly readSeq: number;
}

/**
 * Total size of a worker's unread entries, in bytes, above which compaction no longer waits for the backup and log
 * archive readers that lag the most.
 */
export const archiveRetentionBytesMax = 256 * 1024 * 1024;

/** Protects the log entries after `cursor` from compaction, until the returned function is called. */
export function retainLogAfterCursor(replica: Replica, cursor: ArchiveCursor): () => void {
  const cursors = (replica.archiveCursors ??= new Set());
  cursors.add(cursor);
  return () => void cursors.delete(cursor);
}

/**
 * Returns the log position of the slowest backup or log archive reader, or Infinity if there is no reader.
 */
export function slowestArchiveCursorSeq({ archiveCursors }: Replica): number {
  let least = Infinity;
  for (const { readSeq } of archiveCursors ?? []) least = Math.min(least, readSeq);
  return least;
}
