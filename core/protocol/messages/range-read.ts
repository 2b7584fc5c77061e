/**
 * Types and codecs for reading a range of keys. A partition is read in chunks, each of which is a consistent
 * read on one replica. A read across partitions merges such chunks.
 */
import {
  consistencyCodec,
  detailTextCodec,
  entryBytesCodec,
  notAppliedReasonCodec,
  optionalVersionCodec,
  partitionListCodec,
  shortTextCodec,
} from '../wire/message-fields.js';
import { prefixUpperBound, rangeBoundAfterKey, type KeyRange } from '../model/key-range.js';
import type { Consistency, NotAppliedOutcome } from '../model/operation.js';
import {
  boolean,
  bytes,
  list,
  optional,
  safeIntegerCodec,
  struct,
  u32,
  stringEnum,
  type CodecValue,
} from '../wire/wire.js';

/**
 * The content of a range read: keys and versions (`keys`), also the values (`values`), or only the number of
 * keys (`count`).
 */
export type RangeProjection = 'keys' | 'values' | 'count';

/** A range read on one partition. */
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
  /**
   * Optimization hint: the partitions from which the caller is about to read the same key range. The storage
   * layer can then read all of them with one query.
   */
  together?: readonly number[];
}

/**
 * One row of a key listing. It is either a key or, if `version` is null, a common prefix that represents a
 * group of keys, like a directory.
 */
export type RangeRow = CodecValue<typeof rowCodec>;

/**
 * One page of a range read, with its rows in order. `next` is the key at which the read resumes, or null if
 * nothing remains. For a reverse read, `next` is the exclusive upper bound of the remaining range.
 */
export interface RangeChunk {
  rows: RangeRow[];
  count: number;
  next: Uint8Array | null;
}

export type RangeReadOutcome = ({ type: 'found' } & RangeChunk) | NotAppliedOutcome;

/**
 * The result of reading a key range from the on-disk table, which excludes log entries that have not been
 * applied yet.
 */
export interface TableRangeResult extends RangeChunk {
  /** The rows reflect exactly the log entries up to this position. */
  appliedSeq: number;
}

/**
 * Returns the range bound at which a listing resumes after this row, or null if no key can follow the row.
 */
export function resumeBoundAfterRow({ key, version }: RangeRow, isReverse: boolean): Uint8Array | null {
  if (isReverse) return key;
  return version === null ? prefixUpperBound(key) : rangeBoundAfterKey(key);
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
const rowCodec = struct({
  key: boundCodec,
  version: optionalVersionCodec,
  contentType: shortTextCodec,
  /** The key's value. Empty unless values were requested. */
  value: entryBytesCodec,
});

/** Codec for a range request. Each worker is queried for the partitions that it leads. */
export const rangeRequestCodec = struct({
  partitions: partitionListCodec({ epoch: safeIntegerCodec }),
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
