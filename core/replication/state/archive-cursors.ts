/**
 * Positions of the readers that copy a replica's log into a backup or the log archive. They poll about once
 * per second, so compaction waits for them: otherwise a small history limit or a burst of large values would
 * leave gaps in the archive.
 */
import type { Replica } from './replica.js';

export interface ArchiveCursor {
  /** The reader has all entries up to and including this one. */
  readonly readSeq: number;
}

/**
 * Compaction ignores the cursors while the logs of a worker are larger than this in total, so that a stalled
 * archiver cannot fill the disk.
 */
export const archiveRetentionBytesMax = 256 * 1024 * 1024;

/** Retains the entries after the cursor until the returned function is called. */
export function retainAfter(replica: Replica, cursor: ArchiveCursor): () => void {
  const cursors = (replica.archiveCursors ??= new Set());
  cursors.add(cursor);
  return () => void cursors.delete(cursor);
}

/** Returns the position of the slowest reader, or Infinity if there is none. */
export function archivedSeq({ archiveCursors }: Replica): number {
  let least = Infinity;
  for (const { readSeq } of archiveCursors ?? []) least = Math.min(least, readSeq);
  return least;
}
