/**
 * What a key had before: its changes, as the log of its partition still has them. What is committed never
 * changes, so any replica may tell of it.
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

/** Entries of a log that are committed: from one place to another, or to the newest. */
export interface PastRead {
  fromSeq: number;
  throughSeq: number;
  bytesMax: number;
}

export type PastOutcome =
  /** The first of them that fit. The log on this replica begins behind `baseSeq`, and ends at `lastSeq`. */
  { type: 'found'; entries: readonly Entry[]; baseSeq: number; lastSeq: number } | NotApplied;

const changesMax = 1_000;

const change = struct({
  version,
  isDelete: boolean,
  /** The key was absent before. */
  created: boolean,
  contentType: shortText,
  valueBytes: u32,
  /** Empty unless values were asked for. */
  value: entryBytes,
});
export type PastChange = Decoded<typeof change>;

export const historyQuestionCodec = struct({
  partition,
  epoch: position,
  key,
  /** This one alone. */
  version: optionalVersion,
  /** Without a version, the newest ones up to here; 0: all. */
  throughSeq: position,
  limit: u32,
  hasValues: boolean,
});
export type HistoryQuestion = Decoded<typeof historyQuestionCodec>;

export const historyAnswerCodec = struct({
  /** `gone`: this replica has forgotten that time. */
  state: word(['found', 'gone', 'refused']),
  /** The newest first. */
  changes: list(change, changesMax),
  /** Older ones may follow up to here; 0: this replica knows of none. */
  nextSeq: position,
  detail: detailText,
});
export type HistoryAnswer = Decoded<typeof historyAnswerCodec>;

/** Of a client. */
export type HistoryQuery = Omit<HistoryQuestion, 'partition' | 'epoch'>;

export type HistoryResult =
  { type: 'found'; changes: readonly PastChange[]; nextSeq: number } | { type: 'gone' } | NotApplied;
