/**
 * Types and codecs for reading a range of keys. A partition is read in chunks, each of which is a consistent
 * read on one replica. A read across partitions merges such chunks.
 */
import {
  consistencyCodec,
  detailTextCodec,
  entryBytesCodec,
  maxPartitionsPerMessage,
  notAppliedReasonCodec,
  partitionListCodec,
  partitionNumberCodec,
  shortTextCodec,
} from '../wire/message-fields.js';
import { compareKeys, prefixUpperBound, rangeBoundAfterKey, type KeyRange } from '../model/key-range.js';
import type { Consistency, NotAppliedOutcome, Version } from '../model/operation.js';
import {
  boolean,
  bytes,
  list,
  optional,
  safeIntegerCodec,
  struct,
  u32,
  stringEnum,
  type Codec,
  type CodecValue,
  timeCodec,
} from '../wire/wire.js';
import type { RowMetadata } from '../model/row-metadata.js';

/**
 * The content of a range read: keys and versions (`keys`), also the values (`values`), or only the number of
 * keys (`count`).
 */
export type RangeProjection = 'keys' | 'values' | 'count';

/** A range read on partitions of one worker. Values and counts are read from one partition at a time. */
export interface PartitionRangeRead {
  range: KeyRange;
  wanted: RangeProjection;
  isReverse: boolean;
  /**
   * Maximum number of keys to return. If the read only counts keys, this is the approximate number of keys to
   * scan.
   */
  limit: number;
  /** Maximum total size of the values, in bytes. At least one row is returned regardless. */
  bytesMax: number;
  consistency: Consistency;
}

/**
 * One row of a key listing. It is either a key or, if `version` is null, a common prefix that represents a
 * group of keys, like a directory.
 */
export interface RangeRow {
  key: Uint8Array;
  version: Version | null;
  contentType: string;
  /** The key's value. Empty unless values were requested. */
  value: Uint8Array;
  /** See `Row.metadata`. It may lack the job state unless values were requested. */
  metadata?: RowMetadata;
  /** The remaining TTL and job delay in milliseconds, which replace `metadata` in a linearizable listing. */
  remaining?: { ttlMs: number | null; delayMs: number | null };
}

/**
 * One page of a range read, with its rows in order. `next` is the key at which the read resumes, or null if
 * nothing remains. For a reverse read, `next` is the exclusive upper bound of the remaining range. A page can
 * have fewer rows than requested even though `next` is not null.
 */
export interface RangeChunk {
  rows: RangeRow[];
  count: number;
  next: Uint8Array | null;
}

/** A partition to read, and the epoch of its primary according to the requester's ring. */
export interface PartitionEpoch {
  partition: number;
  epoch: number;
}

/** A range read that returned no rows because `partitions` could not be read. The reason is that of the first. */
export interface RangeRejection extends NotAppliedOutcome {
  partitions: readonly number[];
}

export type RangeReadOutcome = ({ type: 'found' } & RangeChunk) | RangeRejection;

/**
 * The result of reading a key range from the on-disk table, which excludes log entries that have not been
 * applied yet.
 */
export interface TableRangeResult extends RangeChunk {
  /** For each requested partition, in order, the position of the last log entry that the rows reflect. */
  appliedSeqs: readonly number[];
}

const ascending = (a: RangeRow, b: RangeRow) => compareKeys(a.key, b.key);
const descending = (a: RangeRow, b: RangeRow) => compareKeys(b.key, a.key);

/** Sorts rows by key, in place. It is fastest if `rows` consists of a few sorted runs. */
export function sortRangeRows(rows: RangeRow[], isReverse: boolean): RangeRow[] {
  return rows.sort(isReverse ? descending : ascending);
}

/**
 * Returns the range bound at which a listing resumes after this row, or null if no key can follow the row.
 */
export function resumeBoundAfterRow({ key, version }: RangeRow, isReverse: boolean): Uint8Array | null {
  if (isReverse) return key;
  return version === null ? prefixUpperBound(key) : rangeBoundAfterKey(key);
}

/** Returns the key after which the next page starts; null on the last page. */
export function nextPageAfterKey({ rows, next }: RangeChunk): Uint8Array | null {
  return next === null ? null : (rows.at(-1)?.key ?? null);
}

/**
 * Truncates the result of a range read to `limit` rows and `bytesMax` bytes of values. The first row is kept
 * regardless of its size.
 */
export function truncateRangeChunk(
  part: RangeChunk,
  limit: number,
  bytesMax: number,
  isReverse: boolean,
): RangeChunk {
  let bytes = 0;
  let length = 0;
  for (const { value } of part.rows) {
    bytes += value.length;
    if (length >= limit || (length > 0 && bytes > bytesMax)) break;
    length += 1;
  }
  const last = part.rows[length - 1];
  if (length === part.rows.length || last === undefined) return part;
  return { ...part, rows: part.rows.slice(0, length), next: resumeBoundAfterRow(last, isReverse) };
}

/** Maximum length of a range bound, in bytes: the longest key plus one byte (see `rangeBoundAfterKey`). */
export const maxRangeBoundBytes = 1_025;
export const maxDelimiterBytes = 255;
const boundCodec = bytes(maxRangeBoundBytes);
const rowsMax = 65_536;
const remainingCodec = optional(struct({ ttlMs: optional(timeCodec), delayMs: optional(timeCodec) }));
/** Codec for a row. It is written by hand, because `struct` would take a large part of a listing's time. */
const rowCodec: Codec<RangeRow> = {
  write(writer, { key, version, contentType, value, remaining }) {
    boundCodec.write(writer, key);
    boolean.write(writer, version !== null);
    if (version !== null) {
      safeIntegerCodec.write(writer, version.epoch);
      safeIntegerCodec.write(writer, version.seq);
    }
    shortTextCodec.write(writer, contentType);
    entryBytesCodec.write(writer, value);
    remainingCodec.write(writer, remaining ?? null);
  },
  read: (reader) => ({
    key: boundCodec.read(reader),
    version: boolean.read(reader)
      ? { epoch: safeIntegerCodec.read(reader), seq: safeIntegerCodec.read(reader) }
      : null,
    contentType: shortTextCodec.read(reader),
    value: entryBytesCodec.read(reader),
    remaining: remainingCodec.read(reader) ?? undefined,
  }),
};

/** Codec for a partition of a range request. It is written by hand, because a request lists many of them. */
const partitionEpochCodec: Codec<PartitionEpoch> = {
  write(writer, { partition, epoch }) {
    partitionNumberCodec.write(writer, partition);
    safeIntegerCodec.write(writer, epoch);
  },
  read: (reader) => ({ partition: partitionNumberCodec.read(reader), epoch: safeIntegerCodec.read(reader) }),
};

/** Codec for a range request. Each worker is queried for the partitions that it leads. */
export const rangeRequestCodec = struct({
  partitions: list(partitionEpochCodec, maxPartitionsPerMessage),
  start: boundCodec,
  end: optional(boundCodec),
  wanted: stringEnum(['keys', 'values', 'count']),
  isReverse: boolean,
  /**
   * Maximum number of rows in the response. Like `bytesMax`, it limits the total across all requested
   * partitions.
   */
  limit: u32,
  bytesMax: u32,
  consistency: consistencyCodec,
  /**
   * The prefix that all listed keys share. Keys that contain `delimiter` after this prefix are grouped into
   * one row, like a directory. An empty `delimiter` disables grouping.
   */
  prefix: boundCodec,
  delimiter: bytes(maxDelimiterBytes),
});
export type RangeRequest = CodecValue<typeof rangeRequestCodec>;

export const rangeResponseCodec = struct({
  rows: list(rowCodec, rowsMax),
  count: safeIntegerCodec,
  next: optional(boundCodec),
  /** Partitions that could not be read and are missing from the result. */
  refused: partitionListCodec({ reason: notAppliedReasonCodec, detail: detailTextCodec }),
  /** The responder's ring version. */
  ringVersion: safeIntegerCodec,
});
export type RangeResponse = CodecValue<typeof rangeResponseCodec>;

export type RangeReadCallback = (outcome: RangeReadOutcome) => void;
