/**
 * The backup manifest, which lists a backup's files and its consistent cut. It is written last, after all
 * files are in the target, so a backup without a manifest is incomplete.
 */
import type { ConsistentCutPosition } from './consistent-cut.js';
import {
  encodeMetadata,
  createObjectValidator,
  isNonNegativeInteger,
  createListValidator,
  isString,
  isTimestamp,
  parseMetadata,
  type Crc32,
  type JsonValidator,
} from './metadata-encoding.js';
import { isSafePath } from './target-layout.js';

export interface BackupFile {
  /** File name, relative to the backup's directory. */
  name: string;
  /**
   * The file's content. A `partition` file has rows of one partition. A `tail` file has log entries that were
   * committed while the backup was running.
   */
  kind: 'partition' | 'tail';
  /**
   * The partitions to restore from this file. The file may also contain data of other partitions, which a
   * restore ignores.
   */
  partitions: number[];
  bytes: number;
  /** SHA-256 of the file as stored, in hexadecimal. */
  sha256: string;
  /** Number of records in the file: rows for a `partition` file, or logged changes for a `tail` file. */
  rows: number;
  /**
   * For a file of rows, the partition's commit position when the rows were read. 0 for a file of log entries.
   */
  seq: number;
}

export interface Manifest {
  format: 1;
  /** The Kvorum release that wrote the backup. */
  release: string;
  clusterId: string;
  life: string;
  id: string;
  /**
   * `good` if the backup contains all partitions as of a single moment, and `partial` otherwise. A partial
   * backup is restored only if the user selects it by ID.
   */
  outcome: 'good' | 'partial';
  /** Reason why the backup is partial, or '' if it is complete. */
  reason: string;
  /** Start time on the controller's wall clock, in milliseconds since the Unix epoch. */
  startedAtMs: number;
  endedAtMs: number;
  /**
   * Time until which the backup is retained regardless of the retention policy, in milliseconds since the
   * Unix epoch. 0 if no such time was requested.
   */
  keepUntilMs: number;
  /**
   * The cluster's data format version at the time of the backup. It determines which kinds of data the files
   * may contain.
   */
  dataFormat: number;
  partitionCount: number;
  /**
   * Upper bound of the replication epochs that the cluster had allocated at the time of the backup. A
   * restored cluster starts above it, so that no epoch is reused.
   */
  highestEpoch: number;
  /**
   * The single moment at which the backup captured all partitions, in milliseconds since the Unix epoch. Null
   * if the partitions were captured at different moments.
   */
  mark: { wallMs: number } | null;
  /** Final log position of each partition in the backup. */
  partitions: ConsistentCutPosition[];
  files: BackupFile[];
  /** The public keys that encrypt the data files. Absent if there are none. */
  recipients?: readonly string[];
}

export const manifestFormatVersion = 1;
const partitionsMax = 65_536;

const isPartitionNumber: JsonValidator = (value) =>
  isNonNegativeInteger(value) && (value as number) < partitionsMax;
const isOneOf =
  (...words: string[]): JsonValidator =>
  (value) =>
    words.includes(value as string);

/** Validators of the fields that the file descriptions in manifests and in restore points have in common. */
export const dataFileFieldValidators: Record<string, JsonValidator> = {
  partitions: createListValidator(isPartitionNumber),
  bytes: isNonNegativeInteger,
  sha256: (hash) => typeof hash === 'string' && /^[0-9a-f]{64}$/.test(hash),
  rows: isNonNegativeInteger,
};

const isFile = createObjectValidator({
  ...dataFileFieldValidators,
  name: (name) => typeof name === 'string' && isSafePath(name) && !name.includes('/'),
  kind: isOneOf('partition', 'tail'),
  seq: isNonNegativeInteger,
});

const manifestChecks: Record<string, JsonValidator> = {
  release: isString,
  clusterId: isString,
  life: isString,
  id: isString,
  outcome: isOneOf('good', 'partial'),
  reason: isString,
  startedAtMs: isTimestamp,
  endedAtMs: isTimestamp,
  keepUntilMs: Number.isFinite,
  dataFormat: isNonNegativeInteger,
  partitionCount: (count) => isNonNegativeInteger(count) && (count as number) <= partitionsMax,
  highestEpoch: isNonNegativeInteger,
  mark: (mark) => mark === null || createObjectValidator({ wallMs: isTimestamp })(mark),
  partitions: createListValidator(
    createObjectValidator({
      partition: isPartitionNumber,
      epoch: isNonNegativeInteger,
      seq: isNonNegativeInteger,
    }),
  ),
  files: createListValidator(isFile),
  recipients: (keys) => keys === undefined || createListValidator(isString)(keys),
};

const schema = {
  subject: 'The manifest',
  format: manifestFormatVersion,
  checks: manifestChecks,
};

/** Returns the content of a manifest file, including its checksum. */
export function encodeManifest(manifest: Manifest, crc32: Crc32): Uint8Array {
  return encodeMetadata(manifest, crc32, 1);
}

/** Parses a manifest file. @throws InvalidMetadataError if it is corrupt or has an unsupported format. */
export function parseManifest(text: string, crc32: Crc32): Manifest {
  return parseMetadata(text, schema, crc32) as Manifest;
}

/** Returns the total size of a backup's files. */
export function totalBackupBytes({ files }: Pick<Manifest, 'files'>): number {
  return files.reduce((total, { bytes }) => total + bytes, 0);
}

/** Returns the numbers of the cluster's partitions that a partial backup does not contain. */
export function partitionsMissingFromBackup({ partitionCount, partitions }: Manifest): number[] {
  const present = new Set(partitions.map(({ partition }) => partition));
  return [...Array(partitionCount).keys()].filter((partition) => !present.has(partition));
}

/** Returns the warning for a full restore of a partial backup, or null if there is nothing to warn about. */
export function partialBackupWarning(manifest: Manifest): string | null {
  const missing = partitionsMissingFromBackup(manifest);
  const share = `${missing.length} of ${manifest.partitionCount} partitions`;
  const problems =
    missing.length === 0 ? [] : [`${share} are missing and will be empty: ${missing.join(' ')}`];
  if (manifest.outcome === 'partial') problems.push('cross-partition transactions may be partially applied');
  return problems.length === 0 ? null : `backup ${manifest.id} is partial: ${problems.join('; ')}`;
}
