/**
 * Requests and responses for the version history of a key, which is read from the retained log of its
 * partition. Any replica can respond, because committed entries never change.
 */
import {
  detailText,
  entryBytes,
  key,
  optionalVersion,
  partition,
  shortText,
  version,
} from './message-fields.js';
import type { Entry } from './entry.js';
import type { NotApplied } from './operation.js';
import { boolean, list, position, struct, u32, word } from './wire.js';
import type { Decoded } from './wire.js';

/** A request for the committed entries from `fromSeq` through `throughSeq`, or through the latest one. */
export interface PastRead {
  fromSeq: number;
  throughSeq: number;
  bytesMax: number;
}

export type PastOutcome =
  /**
   * The leading entries that fit in `bytesMax`. This replica can serve the entries after `baseSeq` through
   * `lastSeq`.
   */
  { type: 'found'; entries: readonly Entry[]; baseSeq: number; lastSeq: number } | NotApplied;

const changesMax = 1_000;

const change = struct({
  version,
  isDelete: boolean,
  /** True if the key did not exist before. */
  created: boolean,
  contentType: shortText,
  valueBytes: u32,
  /** Empty unless values were requested. */
  value: entryBytes,
});
/** One version of a key in its history. */
export type PastChange = Decoded<typeof change>;

export const historyQuestionCodec = struct({
  partition,
  epoch: position,
  key,
  /** If set, only this version is returned. */
  version: optionalVersion,
  /** Without `version`, the latest changes up to this position are returned. 0 means no upper bound. */
  throughSeq: position,
  limit: u32,
  hasValues: boolean,
});
export type HistoryQuestion = Decoded<typeof historyQuestionCodec>;

export const historyAnswerCodec = struct({
  /** `gone` means that this replica has compacted the requested part of the log. */
  state: word(['found', 'gone', 'refused']),
  /** Latest first. */
  changes: list(change, changesMax),
  /** The `throughSeq` for the next page of older changes, or 0 if this replica has none. */
  nextSeq: position,
  detail: detailText,
});
export type HistoryAnswer = Decoded<typeof historyAnswerCodec>;

/** A history request from a client, before it is routed to a partition. */
export type HistoryQuery = Omit<HistoryQuestion, 'partition' | 'epoch'>;

export type HistoryResult =
  { type: 'found'; changes: readonly PastChange[]; nextSeq: number } | { type: 'gone' } | NotApplied;
