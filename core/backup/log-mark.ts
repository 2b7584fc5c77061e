/**
 * A mark in the archived log: one instant up to which a backup can be brought, and the files that this takes.
 * It is to the log what the manifest is to a backup: it is written when all that it needs lies there, and
 * what no mark names does not count.
 *
 * Marks have numbers. Those from `first` on belong together: between the positions at which that one began
 * and this one no entry is missing, and the files of all of them together have them.
 */
import { holds } from '../rules.js';
import { isPartition } from './manifest.js';
import type { BackupFile, Manifest } from './manifest.js';
import { encodeMetadata, hasFields, isCount, isListOf, isText, isTime, parseMetadata } from './metadata.js';
import { isSafePath, storeFolder } from './names.js';

/** Its name is relative to the folder of the log. `partitions`: whose entries it has. */
export type LoggedFile = Pick<BackupFile, 'name' | 'bytes' | 'sha256' | 'rows' | 'partitions'>;

/** Of one partition: where it stood, and after which position the log has all of it. */
export type LoggedPosition = [epoch: number, seq: number, sinceSeq: number];

export interface LogMark {
  format: 1;
  /** That wrote it. */
  release: string;
  /** One higher than that of the mark before. */
  number: number;
  /** The first one since when nothing is missing. */
  first: number;
  /** The instant of that one. */
  sinceMs: number;
  /** Backups that know of no epoch so high are from before a loss that a person has accepted. */
  fromEpoch: number;
  /** Of the store's history: another one after each such loss. */
  branch: number;
  /** By the wall clock of the controller. */
  wallMs: number;
  /** Of the ring: what its data may contain. */
  dataFormat: number;
  /** No epoch that was given before is above it. */
  highestEpoch: number;
  /** Of all partitions, in order. */
  partitions: LoggedPosition[];
  /** Written since the mark before. */
  files: LoggedFile[];
  /** The timeline directory that the mark was written to. Marks without a checksum do not have it. */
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

/** Returns the content of a mark file in the directory `timeline`, including its checksum. */
export function encodeLogMark(mark: LogMark, timeline: string): Uint8Array {
  return encodeMetadata({ ...mark, timeline });
}

/** Parses a mark file. @throws BadManifest if it is corrupt or has an unsupported format. */
export function parseLogMark(text: string): LogMark {
  return parseMetadata(text, schema) as LogMark;
}

/** Returns false if the mark was written by another cluster or timeline than the backup. */
export function isOfTimeline({ timeline }: LogMark, { clusterId, life }: Manifest): boolean {
  return timeline === undefined || `${timeline}-`.startsWith(`${storeFolder(clusterId, life, '')}-`);
}

type Reached = Pick<Manifest, 'outcome' | 'partitionCount' | 'highestEpoch' | 'partitions'>;

/** The log has all that was committed between the backup and the mark. */
export function reachesMark(backup: Reached, { fromEpoch, partitions }: LogMark): boolean {
  if (backup.outcome !== 'good' || backup.partitionCount !== partitions.length) return false;
  if (!holds('log-without-gaps')) return true;
  return (
    backup.highestEpoch >= fromEpoch &&
    backup.partitions.every(({ partition, seq }) => {
      const [, markedSeq = -1, sinceSeq = Infinity] = partitions[partition] ?? [];
      return sinceSeq <= seq && seq <= markedSeq;
    })
  );
}

/** The backup holds all that stood before this mark: no file of this one or of an earlier one is needed. */
export function isWithinBackup({ partitions }: LogMark, backup: Pick<Manifest, 'partitions'>): boolean {
  return backup.partitions.every(({ partition, seq }) => (partitions[partition]?.[1] ?? Infinity) <= seq);
}
