/**
 * Requests and responses for reading the log entries of partitions after a given position. The caller resumes
 * from the position at which the response ends, so no entry is skipped even if the primary changes.
 */
import {
  detailTextCodec,
  entryBytesCodec,
  optionalVersionCodec,
  partitionListCodec,
  versionCodec,
} from '../wire/message-fields.js';
import type { Entry } from '../wire/log-entry.js';
import type { NotAppliedOutcome, Version } from '../model/operation.js';
import { list, safeIntegerCodec, struct, u32, stringEnum, type CodecValue } from '../wire/wire.js';

/** The position of an empty log. */
export const emptyLogPosition: Version = { epoch: 0, seq: 0 };

/** A request for the committed entries of one partition. */
export interface ChangeFeedReadRequest {
  /**
   * The log position after which entries are read. Null requests no entries, only the current end of the log.
   */
  after: Version | null;
  bytesMax: number;
}

export type ChangeFeedReadOutcome =
  /**
   * A successful read of a partition's log. The response covers all committed entries up to the log position
   * `through`, so the next read resumes after that position.
   */
  | { type: 'found'; entries: readonly Entry[]; through: Version }
  /**
   * The read cannot resume from the requested log position. Either the entries after it have been compacted,
   * or the log now has a different entry (from another epoch) at that position.
   */
  | { type: 'gone' }
  | NotAppliedOutcome;

/** Codec for a request to read changes from several partitions on one worker. */
export const changeFeedRequestCodec = struct({
  partitions: partitionListCodec({ epoch: safeIntegerCodec, after: optionalVersionCodec }),
  bytesMax: u32,
  /** Maximum time to wait for a new entry, in milliseconds. */
  waitMs: u32,
});
export type ChangeFeedRequest = CodecValue<typeof changeFeedRequestCodec>;

/** Codec for the response to a changes request. Partitions without changes are omitted. */
export const changeFeedResponseCodec = struct({
  parts: partitionListCodec({
    state: stringEnum(['found', 'gone', 'refused']),
    entries: list(entryBytesCodec, 65_536),
    through: versionCodec,
    detail: detailTextCodec,
  }),
  ringVersion: safeIntegerCodec,
});
export type ChangeFeedResponse = CodecValue<typeof changeFeedResponseCodec>;
export type PartitionChanges = ChangeFeedResponse['parts'][number];

export type ChangeFeedReadCallback = (outcome: ChangeFeedReadOutcome) => void;
