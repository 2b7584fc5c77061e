/**
 * Format of a restore point in the log archive: a consistent cut to which a backup can be rolled forward, and
 * the log files needed for that. Like a backup's manifest, it is written only after all of its files are in
 * the target. Files that no restore point lists are ignored.
 *
 * Restore points are numbered. Those from `first` onwards form a contiguous log range: together, their files
 * contain every entry from the start of the range up to the latest cut.
 */
import { holds } from '../rules.js';
import { isPartition } from './manifest.js';
import type { BackupFile, Manifest } from './manifest.js';
import { encodeMetadata, hasFields, isCount, isListOf, isText, isTime, parseMetadata } from './metadata.js';
import { isSafePath, storeFolder } from './names.js';

/**
 * A file in the log archive. `name` is relative to the log directory, and `partitions` lists the partitions
 * whose entries it contains.
 */
export type LoggedFile = Pick<BackupFile, 'name' | 'bytes' | 'sha256' | 'rows' | 'partitions'>;

/** A partition's position at the cut. The archive contains all of its entries after `sinceSeq`. */
export type LoggedPosition = [epoch: number, seq: number, sinceSeq: number];

/** A restore point, as stored in the backup target. */
export interface LogMark {
  format: 1;
  /** The Kvorum release that wrote the restore point. */
  release: string;
  /** Sequence number, one higher than that of the previous restore point. */
  number: number;
  /** Number of the first restore point in this contiguous log range. */
  first: number;
  /** Wall-clock time of restore point `first`. */
  sinceMs: number;
  /** Minimum `highestEpoch` of a base backup. Backups below it may predate an accepted data loss. */
  fromEpoch: number;
  /** Timeline number, which changes after each accepted data loss. */
  branch: number;
  /** Time of the cut on the controller's wall clock, in milliseconds since the Unix epoch. */
  wallMs: number;
  /** The ring's data format version, which determines what the entries may contain. */
  dataFormat: number;
  /** Upper bound of all epochs allocated so far. */
  highestEpoch: number;
  /** Positions of all partitions, indexed by partition. */
  partitions: LoggedPosition[];
  /** Files written since the previous restore point. */
  files: LoggedFile[];
  /** The timeline directory that the restore point was written to. Absent in files without a checksum. */
  timeline?: string;
}

export const logMarkFormat = 1;

const isFile = hasFields({
  name: (name) => typeof name === 'string' && isSafePath(name),
  partitions: isListOf(isPartition),
  bytes: isCount,
  sha256: (hash) => typeof hash === 'string' && /^[0-9a-f]{64}$/.test(hash),
  rows: isCount,
});

const checks = {
  release: isText,
  number: isCount,
  first: isCount,
  sinceMs: isTime,
  fromEpoch: isCount,
  branch: isCount,
  wallMs: isTime,
  dataFormat: isCount,
  highestEpoch: isCount,
  partitions: isListOf((place) => isListOf(isCount)(place) && (place as unknown[]).length === 3),
  files: isListOf(isFile),
  timeline: (timeline: unknown) => timeline === undefined || isText(timeline),
};

const schema = {
  subject: 'The mark',
  format: logMarkFormat,
  checks,
  uncheckedMembers: [
    ...['format', 'release', 'number', 'first', 'sinceMs', 'fromEpoch', 'branch', 'wallMs', 'dataFormat'],
    ...['highestEpoch', 'partitions', 'files'],
  ],
};

/** Returns the content of a restore point file in the directory `timeline`, including its checksum. */
export function encodeLogMark(mark: LogMark, timeline: string): Uint8Array {
  return encodeMetadata({ ...mark, timeline });
}

/** Parses a restore point file. @throws BadManifest if it is corrupt or has an unsupported format. */
export function parseLogMark(text: string): LogMark {
  return parseMetadata(text, schema) as LogMark;
}

/** Returns false if the restore point was written by a different cluster or timeline than the backup. */
export function isOfTimeline({ timeline }: LogMark, { clusterId, life }: Manifest): boolean {
  return timeline === undefined || `${timeline}-`.startsWith(`${storeFolder(clusterId, life, '')}-`);
}

type Reached = Pick<Manifest, 'outcome' | 'partitionCount' | 'highestEpoch' | 'partitions'>;

/** Returns whether the archive contains every entry committed between the backup and the restore point. */
export function reachesMark(backup: Reached, { fromEpoch, partitions }: LogMark): boolean {
  if (backup.outcome !== 'good' || backup.partitionCount !== partitions.length) return false;
  if (!holds('replay-without-gaps')) return true;
  return (
    backup.highestEpoch >= fromEpoch &&
    backup.partitions.every(({ partition, seq }) => {
      const [, markedSeq = -1, sinceSeq = Infinity] = partitions[partition] ?? [];
      return sinceSeq <= seq && seq <= markedSeq;
    })
  );
}

/**
 * Returns whether the backup is at or beyond the restore point in all of its partitions. If so, it needs no
 * file of this or an earlier restore point.
 */
export function isWithinBackup({ partitions }: LogMark, backup: Pick<Manifest, 'partitions'>): boolean {
  return backup.partitions.every(({ partition, seq }) => (partitions[partition]?.[1] ?? Infinity) <= seq);
}
