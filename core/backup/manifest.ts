/**
 * What a backup is: the list of its files, and the instant that it shows. It is written when all of them lie
 * where they should, so a backup without one is none.
 */
import type { MarkedPosition } from './mark.js';
import { encodeMetadata, hasFields, isCount, isListOf, isText, isTime, parseMetadata } from './metadata.js';
import type { Check } from './metadata.js';
import { isSafePath } from './names.js';

export { BadManifest } from './metadata.js';

export interface BackupFile {
  /** Relative to the backup's own folder. */
  name: string;
  /** `partition`: rows of one partition. `tail`: what was committed from there to the mark. */
  kind: 'partition' | 'tail';
  /** Whose data counts in it. */
  partitions: number[];
  bytes: number;
  /** Of the file as it lies there, hexadecimal. */
  sha256: string;
  /** Rows, or changes. */
  rows: number;
  /** Of a partition's rows: what was committed up to here. Else 0. */
  seq: number;
}

export interface Manifest {
  format: 1;
  /** That wrote it. */
  release: string;
  clusterId: string;
  life: string;
  id: string;
  /** `partial`: it shows no one instant, or partitions are missing. Restored only by name. */
  outcome: 'good' | 'partial';
  /** Why it is partial; '' if it is not. */
  reason: string;
  /** By the wall clock of the controller. */
  begunAtMs: number;
  endedAtMs: number;
  /** Kept at least until then, whatever the schedule says; 0 if nobody asked for it. */
  keepUntilMs: number;
  /** Of the ring: what its data may contain. */
  dataFormat: number;
  partitionCount: number;
  /** No epoch that was ever given in this store is above it. */
  highestEpoch: number;
  /** The instant that it shows; null if it shows none. */
  mark: { wallMs: number } | null;
  /** How far each partition that is in it goes. */
  partitions: MarkedPosition[];
  files: BackupFile[];
  /** The public keys that encrypt the data files. Absent if there are none, and in older backups. */
  recipients?: readonly string[];
}

export const manifestFormat = 1;
const partitionsMax = 65_536;

export const isPartition: Check = (value) => isCount(value) && (value as number) < partitionsMax;
const isOneOf =
  (...words: string[]): Check =>
  (value) =>
    words.includes(value as string);

const isFile = hasFields({
  name: (name) => typeof name === 'string' && isSafePath(name) && !name.includes('/'),
  kind: isOneOf('partition', 'tail'),
  partitions: isListOf(isPartition),
  bytes: isCount,
  sha256: (hash) => typeof hash === 'string' && /^[0-9a-f]{64}$/.test(hash),
  rows: isCount,
  seq: isCount,
});

const manifestChecks: Record<string, Check> = {
  release: isText,
  clusterId: isText,
  life: isText,
  id: isText,
  outcome: isOneOf('good', 'partial'),
  reason: isText,
  begunAtMs: isTime,
  endedAtMs: isTime,
  keepUntilMs: Number.isFinite,
  dataFormat: isCount,
  partitionCount: (count) => isCount(count) && (count as number) <= partitionsMax,
  highestEpoch: isCount,
  mark: (mark) => mark === null || hasFields({ wallMs: isTime })(mark),
  partitions: isListOf(hasFields({ partition: isPartition, epoch: isCount, seq: isCount })),
  files: isListOf(isFile),
  recipients: (keys) => keys === undefined || isListOf(isText)(keys),
};

const schema = {
  subject: 'The manifest',
  format: manifestFormat,
  checks: manifestChecks,
  uncheckedMembers: [
    ...['format', 'release', 'clusterId', 'life', 'id', 'outcome', 'reason', 'begunAtMs', 'endedAtMs'],
    ...['keepUntilMs', 'dataFormat', 'partitionCount', 'highestEpoch', 'mark', 'partitions', 'files'],
  ],
};

/** Returns the content of a manifest file, including its checksum. */
export function encodeManifest(manifest: Manifest): Uint8Array {
  return encodeMetadata(manifest, 1);
}

/** Parses a manifest file. @throws BadManifest if it is corrupt or has an unsupported format. */
export function parseManifest(text: string): Manifest {
  return parseMetadata(text, schema) as Manifest;
}

export function bytesOf({ files }: Pick<Manifest, 'files'>): number {
  return files.reduce((total, { bytes }) => total + bytes, 0);
}

/** Partitions that it lacks. */
export function missingPartitions({ partitionCount, partitions }: Manifest): number[] {
  const there = new Set(partitions.map(({ partition }) => partition));
  return Array.from({ length: partitionCount }, (_, partition) => partition).filter(
    (partition) => !there.has(partition),
  );
}

/** Returns the warning for a full restore of a backup that lacks partitions, or null if it has all. */
export function missingPartitionsWarning(manifest: Manifest): string | null {
  const missing = missingPartitions(manifest);
  if (missing.length === 0) return null;
  const share = `${missing.length} of ${manifest.partitionCount} partitions`;
  return `backup ${manifest.id} is partial: ${share} are missing and will be empty: ${missing.join(' ')}`;
}
