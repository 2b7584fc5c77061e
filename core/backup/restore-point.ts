/**
 * File format of restore points. A restore point is a moment to which the cluster can be restored by
 * replaying the archived log on top of a full backup.
 *
 * Each restore point records one log position per partition, and lists the log files added since the previous
 * restore point. It is written only after those files are stored. Unlisted log files are ignored.
 */
import { isRuleEnabled } from '../safety-rules.js';
import { dataFileFieldValidators, type BackupFile, type Manifest } from './manifest.js';
import {
  encodeMetadata,
  createObjectValidator,
  isNonNegativeInteger,
  createListValidator,
  isString,
  isTimestamp,
  parseMetadata,
  type Crc32,
} from './metadata-encoding.js';
import { isSafePath, timelineDirectory } from './target-layout.js';

/**
 * A file in the log archive. `name` is relative to the log directory, and `partitions` lists the partitions
 * whose entries it contains.
 */
export type ArchivedLogFile = Pick<BackupFile, 'name' | 'bytes' | 'sha256' | 'rows' | 'partitions'>;

/**
 * A partition's log position at a restore point, given by `epoch` and `seq`. The log archive contains all of
 * the partition's entries in the range (`sinceSeq`, `seq`].
 */
export type ArchivedPosition = [epoch: number, seq: number, sinceSeq: number];

/** A restore point, as stored in the backup target. */
export interface RestorePoint {
  format: 1;
  /** The Kvorum release that wrote the restore point. */
  release: string;
  /** Sequence number, one higher than that of the previous restore point. */
  number: number;
  /** Number of the earliest restore point from which the log archive continues to this one without a gap. */
  first: number;
  /**
   * Time since which the log archive has no gaps, in milliseconds since the Unix epoch. It is the time of the
   * restore point whose number is `first`.
   */
  sinceMs: number;
  /**
   * Determines on which full backups this archived log may be replayed: a backup's `highestEpoch` must be at
   * least this value. Backups with a lower value may have been taken before a data loss, and may not match
   * the log.
   */
  fromEpoch: number;
  /**
   * Number that changes whenever an administrator confirms a data loss. Restore points with different numbers
   * belong to different histories of the cluster.
   */
  branch: number;
  /**
   * Time that the restore point represents, in milliseconds since the Unix epoch on the controller's clock.
   */
  wallMs: number;
  /**
   * The cluster's data format version when the restore point was written. It determines which kinds of data
   * the archived log entries may contain.
   */
  dataFormat: number;
  /**
   * Upper bound of the replication epochs that the cluster had allocated when the restore point was written.
   */
  highestEpoch: number;
  /** Log position of each partition at this restore point, indexed by partition. */
  partitions: ArchivedPosition[];
  /** Files written since the previous restore point. */
  files: ArchivedLogFile[];
  /**
   * The cluster's directory in the backup storage (`CLUSTER/TIMELINE`) at the time of writing. It is used to
   * detect a file that was copied from another cluster.
   */
  timeline: string;
}

export const restorePointFormatVersion = 1;

const isFile = createObjectValidator({
  ...dataFileFieldValidators,
  name: (name) => typeof name === 'string' && isSafePath(name),
});

const checks = {
  release: isString,
  number: isNonNegativeInteger,
  first: isNonNegativeInteger,
  sinceMs: isTimestamp,
  fromEpoch: isNonNegativeInteger,
  branch: isNonNegativeInteger,
  wallMs: isTimestamp,
  dataFormat: isNonNegativeInteger,
  highestEpoch: isNonNegativeInteger,
  partitions: createListValidator(
    (position) => createListValidator(isNonNegativeInteger)(position) && (position as unknown[]).length === 3,
  ),
  files: createListValidator(isFile),
  timeline: isString,
};

const schema = {
  subject: 'The restore point',
  format: restorePointFormatVersion,
  checks,
};

/** Returns the content of a restore point file, including its checksum. */
export function encodeRestorePoint(restorePoint: RestorePoint, crc32: Crc32): Uint8Array {
  return encodeMetadata(restorePoint, crc32);
}

/** Parses a restore point file. @throws InvalidMetadataError if it is corrupt or has an unsupported format. */
export function parseRestorePoint(text: string, crc32: Crc32): RestorePoint {
  return parseMetadata(text, schema, crc32) as RestorePoint;
}

/**
 * Returns whether a restore point and a backup were written by the same incarnation of the same cluster. A
 * cluster starts a new incarnation when it is restored, for example.
 */
export function belongsToTimeline({ timeline }: RestorePoint, { clusterId, life }: Manifest): boolean {
  return `${timeline}-`.startsWith(`${timelineDirectory(clusterId, life, '')}-`);
}

type BaseBackup = Pick<Manifest, 'outcome' | 'partitionCount' | 'highestEpoch' | 'partitions'>;

/** Returns whether the archive contains every entry committed between the backup and the restore point. */
export function canRollForwardTo(backup: BaseBackup, { fromEpoch, partitions }: RestorePoint): boolean {
  if (backup.outcome !== 'good' || backup.partitionCount !== partitions.length) return false;
  if (!isRuleEnabled('replay-without-gaps')) return true;
  return (
    backup.highestEpoch >= fromEpoch &&
    backup.partitions.every(({ partition, seq }) => {
      const [, cutSeq = -1, sinceSeq = Infinity] = partitions[partition] ?? [];
      return sinceSeq <= seq && seq <= cutSeq;
    })
  );
}

/**
 * Returns whether a backup already contains all changes up to a restore point, in every partition that the
 * backup includes.
 */
export function isCoveredByBackup({ partitions }: RestorePoint, backup: BaseBackup): boolean {
  return backup.partitions.every(({ partition, seq }) => (partitions[partition]?.[1] ?? Infinity) <= seq);
}
