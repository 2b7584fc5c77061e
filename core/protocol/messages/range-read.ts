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
} from '../wire/message-fields.js';
import type { NotAppliedOutcome } from '../model/operation.js';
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
} from '../wire/wire.js';
import { RowCursor, type RangeChunk } from '../wire/packed-rows.js';
import type { RangeQuery } from '../model/range-query.js';

/** A range read on partitions of one worker. A count reads one partition, and stops after about `limit` keys. */
export interface PartitionRangeRead extends RangeQuery {
  /** The log time of each partition, from which remaining times are computed. Without one, they are omitted. */
  logTimes?: readonly (number | null)[];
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

/** Maximum length of a range bound, in bytes: the longest key plus one byte (see `rangeBoundAfterKey`). */
export const maxRangeBoundBytes = 1_025;
export const maxDelimiterBytes = 255;
const boundCodec = bytes(maxRangeBoundBytes);

const packedRowsCodec: Codec<Uint8Array> = {
  write: (writer, packed) => entryBytesCodec.write(writer, packed),
  read(reader) {
    const rows = new RowCursor(entryBytesCodec.read(reader));
    // Malformed rows must fail here, and not in a later merge.
    while (rows.advance());
    return rows.bytes;
  },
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
  query: struct({
    range: struct({ start: boundCodec, end: optional(boundCodec) }),
    wanted: stringEnum(['keys', 'values', 'count']),
    isReverse: boolean,
    limit: u32,
    bytesMax: u32,
    consistency: consistencyCodec,
    prefix: boundCodec,
    delimiter: bytes(maxDelimiterBytes),
  }),
});
export type RangeRequest = CodecValue<typeof rangeRequestCodec>;

export const rangeResponseCodec = struct({
  packed: packedRowsCodec,
  count: safeIntegerCodec,
  next: optional(boundCodec),
  /** Partitions that could not be read and are missing from the result. */
  refused: partitionListCodec({ reason: notAppliedReasonCodec, detail: detailTextCodec }),
});
export type RangeResponse = CodecValue<typeof rangeResponseCodec>;

export type RangeReadCallback = (outcome: RangeReadOutcome) => void;
