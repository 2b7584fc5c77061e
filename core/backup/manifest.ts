/**
 * What a backup is: the list of its files, and the instant that it shows. It is written when all of them lie
 * where they should, so a backup without one is none.
 */
import type { MarkedPosition } from './mark.js';
import { isSafePath } from './names.js';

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

/** What is wrong with a manifest, as a sentence. */
export class BadManifest extends Error {
  override readonly name = 'BadManifest';
}

export const manifestFormat = 1;
const partitionsMax = 65_536;

type Fields = Record<string, unknown>;
export type Check = (value: unknown) => boolean;

export const isText: Check = (value) => typeof value === 'string';
export const isCount: Check = (value) => Number.isSafeInteger(value) && (value as number) >= 0;
export const isNumber: Check = (value) => Number.isFinite(value);
export const isPartition: Check = (value) => isCount(value) && (value as number) < partitionsMax;
const isOneOf =
  (...words: string[]): Check =>
  (value) =>
    words.includes(value as string);
export const isListOf =
  (isItem: Check): Check =>
  (value) =>
    Array.isArray(value) && value.every(isItem);

export function hasFields(checks: Record<string, Check>): Check {
  return (value) => wrongField(value, checks) === null;
}

/** The first that is not as it should be. */
export function wrongField(value: unknown, checks: Record<string, Check>): string | null {
  if (typeof value !== 'object' || value === null) return 'it';
  return Object.keys(checks).find((name) => checks[name]?.((value as Fields)[name]) !== true) ?? null;
}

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
  begunAtMs: isNumber,
  endedAtMs: isNumber,
  keepUntilMs: isNumber,
  dataFormat: isCount,
  partitionCount: (count) => isCount(count) && (count as number) <= partitionsMax,
  highestEpoch: isCount,
  mark: (mark) => mark === null || hasFields({ wallMs: isNumber })(mark),
  partitions: isListOf(hasFields({ partition: isPartition, epoch: isCount, seq: isCount })),
  files: isListOf(isFile),
  recipients: (keys) => keys === undefined || isListOf(isText)(keys),
};

/** @throws BadManifest */
export function parseManifest(text: string): Manifest {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    throw new BadManifest('The manifest is no JSON: it was cut short, or is of something else.');
  }
  const { format } = (value ?? {}) as Fields;
  if (format !== manifestFormat)
    throw new BadManifest(
      `The manifest has format ${String(format)}, and this release reads ${manifestFormat}.`,
    );
  const wrong = wrongField(value, manifestChecks);
  if (wrong !== null) throw new BadManifest(`The manifest is damaged: ${wrong} is not as it should be.`);
  return value as Manifest;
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
