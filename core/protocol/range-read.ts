/**
 * Reads of many keys: of one partition a part at a time, which its replica answers at one moment; and of many
 * partitions, put together from such parts.
 */
import {
  consistency,
  detailText,
  entryBytes,
  notAppliedReason,
  optionalVersion,
  partition,
  shortText,
} from './message-fields.js';
import { endOfPrefix, placeAfter } from './key-range.js';
import type { KeyRange } from './key-range.js';
import type { Consistency, NotApplied, Version } from './operation.js';
import { boolean, bytes, list, optional, position, struct, u32, word } from './wire.js';
import type { Decoded } from './wire.js';

/** `keys`: with their versions; `values`: with these too; `count`: how many there are. */
export type Wanted = 'keys' | 'values' | 'count';

/** One partition is asked for this. */
export interface RangeRead {
  range: KeyRange;
  wanted: Wanted;
  isReverse: boolean;
  /** Keys at most; of a count, about so many are looked at. */
  limit: number;
  /** Of the values, but one at least. */
  bytesMax: number;
  consistency: Consistency;
  /** Partitions that are asked for the same in this very turn: the table reads the keys of all at once. */
  together?: readonly number[];
}

/** One key, or, without a version, all keys that begin so: one of a level further down. */
export interface RangeRow {
  key: Uint8Array;
  version: Version | null;
  contentType: string;
  /** Empty unless values were asked for. */
  value: Uint8Array;
}

/**
 * Rows in order, with none left out up to the place `next`: where to go on, or null if nothing is left. Of a
 * reverse read, that is the end of what remains.
 */
export interface RangePart {
  rows: RangeRow[];
  count: number;
  next: Uint8Array | null;
}

export type RangeOutcome = ({ type: 'found' } & RangePart) | NotApplied;

/** What the table alone shows. */
export interface TableRange extends RangePart {
  /** It shows the entries up to here, and none after. */
  appliedSeq: number;
}

/** Where a read goes on whose last row was this; null if nothing can follow. */
export function placeBehind({ key, version }: RangeRow, isReverse: boolean): Uint8Array | null {
  if (isReverse) return key;
  return version === null ? endOfPrefix(key) : placeAfter(key);
}

/** No more rows than asked for, and no more bytes of values: but one row at least, however large it is. */
export function cutPart(part: RangePart, limit: number, bytesMax: number, isReverse: boolean): RangePart {
  let bytes = 0;
  let length = 0;
  for (const { value } of part.rows) {
    bytes += value.length;
    if (length >= limit || (length > 0 && bytes > bytesMax)) break;
    length += 1;
  }
  const last = part.rows[length - 1];
  if (length === part.rows.length || last === undefined) return part;
  return { ...part, rows: part.rows.slice(0, length), next: placeBehind(last, isReverse) };
}

/** A place in a range: a key may have a byte more behind it. */
export const placeBytesMax = 1_025;
export const delimiterBytesMax = 255;
const place = bytes(placeBytesMax);
const partitionsMax = 65_536;
const rowsMax = 65_536;

/** Of the workers that lead partitions, each is asked for its own. */
export const rangeQuestionCodec = struct({
  partitions: list(struct({ partition, epoch: position }), partitionsMax),
  start: place,
  end: optional(place),
  wanted: word(['keys', 'values', 'count']),
  isReverse: boolean,
  /** Of the rows together. */
  limit: u32,
  bytesMax: u32,
  consistency,
  /** What all keys begin with, and what ends a level after that; no levels if it is empty. */
  prefix: place,
  delimiter: bytes(delimiterBytesMax),
});
export type RangeQuestion = Decoded<typeof rangeQuestionCodec>;

export const rangeAnswerCodec = struct({
  rows: list(
    struct({ key: place, version: optionalVersion, contentType: shortText, value: entryBytes }),
    rowsMax,
  ),
  count: position,
  next: optional(place),
  /** These are missing in the rest. */
  refused: list(struct({ partition, reason: notAppliedReason, detail: detailText }), partitionsMax),
  /** Of the ring that the answer was given by. */
  ringVersion: position,
});
export type RangeAnswer = Decoded<typeof rangeAnswerCodec>;
