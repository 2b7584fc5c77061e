/**
 * Positions of the readers that copy a replica's log into a backup or the log archive. They poll about once
 * per second, so compaction waits for them: otherwise a small history limit or a burst of large values would
 * leave gaps in the archive.
 */
import type { Replica } from './replica.js';

export interface ArchiveCursor {
  /** The backup or log archive reader has read all log entries up to and including this position. */
  readonly readSeq: number;
}

/**
 * Total log size per worker, in bytes, above which compaction no longer waits for backup and log archive
 * readers. It prevents a stalled reader from filling the disk.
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
