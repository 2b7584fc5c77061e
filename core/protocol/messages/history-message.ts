/**
 * Requests and responses for the version history of a key, which is read from the retained log of its
 * partition. Any replica can respond, because committed entries never change.
 */
import {
  detailTextCodec,
  entryBytesCodec,
  keyCodec,
  optionalVersionCodec,
  partitionNumberCodec,
  shortTextCodec,
  versionCodec,
} from '../wire/message-fields.js';
import type { Entry } from '../wire/log-entry.js';
import type { NotAppliedOutcome } from '../model/operation.js';
import { boolean, list, safeIntegerCodec, struct, u32, stringEnum, type CodecValue } from '../wire/wire.js';

/** A request for the committed entries from `fromSeq` through `throughSeq`, or through the latest one. */
export interface LogRangeReadRequest {
  fromSeq: number;
  throughSeq: number;
  bytesMax: number;
}

export type LogRangeReadOutcome =
  /**
   * The result of reading a range of log entries. `entries` starts at the beginning of the range, and may end
   * early because of the request's size limit. The responding replica has the entries after `baseSeq`, up to
   * and including `lastSeq`.
   */
  { type: 'found'; entries: readonly Entry[]; baseSeq: number; lastSeq: number } | NotAppliedOutcome;

const changesMax = 1_000;

const change = struct({
  version: versionCodec,
  isDelete: boolean,
  /** True if the key did not exist before. */
  created: boolean,
  hasTtl: boolean,
  contentType: shortTextCodec,
  valueBytes: u32,
  /** The value of this version. Empty unless values were requested. */
  value: entryBytesCodec,
});
/** One version of a key in its history. */
export type HistoricalVersion = CodecValue<typeof change>;

export const historyRequestCodec = struct({
  partition: partitionNumberCodec,
  epoch: safeIntegerCodec,
  key: keyCodec,
  /** If set, only this version of the key is returned. */
  version: optionalVersionCodec,
  /**
   * Only versions at or before this log position are returned. 0 means no limit. Ignored if `version` is set.
   */
  throughSeq: safeIntegerCodec,
  limit: u32,
  hasValues: boolean,
  /** True if another replica has listed the versions after `throughSeq`, so this one must have that position. */
  isContinuation: boolean,
  /** The response ends once its values reach this size. */
  bytesMax: u32,
});
export type HistoryRequest = CodecValue<typeof historyRequestCodec>;

export const historyResponseCodec = struct({
  /** `gone` means that this replica lacks the requested version, or the log up to `nextSeq`. */
  state: stringEnum(['found', 'gone', 'refused']),
  /** The versions of the key, latest first. */
  changes: list(change, changesMax),
  /**
   * The log position to send as `throughSeq` to fetch the next page of older versions, or 0 if there
   * are none.
   */
  nextSeq: safeIntegerCodec,
  detail: detailTextCodec,
});
export type HistoryResponse = CodecValue<typeof historyResponseCodec>;

/** A history request from a client, before it is routed to a partition. */
export type HistoryQuery = Omit<HistoryRequest, 'partition' | 'epoch' | 'isContinuation' | 'bytesMax'>;

export type HistoryResult =
  | { type: 'found'; changes: readonly HistoricalVersion[]; nextSeq: number }
  | { type: 'gone' }
  | NotAppliedOutcome;

export type LogRangeReadCallback = (outcome: LogRangeReadOutcome) => void;

/** Soft limit on the total size of values in one response. At least one change is always returned. */
export const historyValueBytesMax = 4 * 1024 * 1024;
