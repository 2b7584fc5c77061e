/**
 * What the controller orders of the workers that archive the log, and what they report. When the stream of a
 * controller ends, a worker goes on for a while: the next controller gathers what it has.
 */
import { identifier, messageBytesMax, partition } from '../protocol/message-fields.js';
import {
  ascii,
  boolean,
  bytes,
  list,
  optional,
  position,
  struct,
  tagged,
  time,
  word,
} from '../protocol/wire.js';
import type { Decoded } from '../protocol/wire.js';

const partitionsMax = 65_536;
const rangesMax = 1_000_000;
const place = {
  /** One archive of one controller. */
  run: identifier,
  /** A `TargetSpec` as JSON in ASCII. */
  target: ascii(4_096),
  /** Of this life of the store, within the target. */
  folder: ascii(512),
  /** Of the store's history: what was archived of another one does not belong to this. */
  branch: position,
};
const places = list(struct({ partition, seq: position }), partitionsMax);

/** Store what was taken in for the controller before, tell of all that was, and follow nothing more. */
const gather = struct(place);
/**
 * From now on write what is committed in these partitions, after these positions. `takesGap`: also where the
 * log begins later here, since it does everywhere.
 */
const follow = struct({
  ...place,
  items: list(struct({ partition, seq: position, takesGap: boolean }), partitionsMax),
});
/** End the file that is being written, once it goes so far; at once where nothing is named. */
const seal = struct({ run: identifier, items: places });
/** Write this mark: a `LogMark` as JSON in ASCII. */
const markFields = { ...place, number: position, wallMs: time, content: bytes(messageBytesMax) };
const mark = struct(markFields);
/**
 * Like `mark`, but first checks that the files on which the mark depends still exist. Requires the `rpo`
 * capability.
 */
const checkedMark = struct({
  ...markFields,
  /** The mark continues a log range, so the previous mark must exist. */
  continues: boolean,
  /** The ID of the newest base backup; '' if none is known. */
  base: ascii(64),
});
/** Tell the newest mark. */
const look = struct(place);
/** It is over: forget it. */
const end = struct({ run: identifier });

export const logOrderCodec = tagged({ follow, seal, mark, look, end, gather, checkedMark });
export type LogOrder = Decoded<typeof logOrderCodec>;
export type LogOrderOf<T extends LogOrder['type']> = Extract<LogOrder, { type: T }>;

/** Here the log of these partitions begins, or goes on where it had lost some. */
const following = struct({ run: identifier, items: places });
/** Their logs begin later here: others may have more. */
const short = struct({ run: identifier, partitions: list(partition, partitionsMax) });
/** They are not followed here any more. */
const lost = struct({ run: identifier, partitions: list(partition, partitionsMax), reason: ascii(512) });
/** A file lies in the target. */
const stored = struct({
  run: identifier,
  name: ascii(255),
  bytes: position,
  sha256: ascii(64),
  rows: position,
  /** It has all that was committed in them between these positions. */
  ranges: list(struct({ partition, afterSeq: position, throughSeq: position }), rangesMax),
});
/** Nothing can be stored just now; it is tried again and again. */
const delayed = struct({ run: identifier, reason: ascii(512) });
/** `reason`: why the mark is not there; '' if it is. */
const marked = struct({ run: identifier, number: position, reason: ascii(512) });
/** `reason`: why nobody can tell; '' if this is it. */
const looked = struct({
  run: identifier,
  reason: ascii(512),
  /** The highest of all; 0 if there is none. */
  number: position,
  /** Null if there is none, or none that can be read. */
  newest: optional(
    struct({
      first: position,
      sinceMs: time,
      fromEpoch: position,
      branch: position,
      wallMs: time,
      partitions: list(struct({ seq: position, sinceSeq: position }), partitionsMax),
    }),
  ),
});
/** All that there was has been told. */
const gathered = struct({ run: identifier });
/** Sent instead of `marked`: the mark was not written because the previous mark no longer exists. */
const broken = struct({ run: identifier, number: position });
/** Sent before `marked`: the base backup is missing, or is encrypted to other recipients than the log. */
const unusableBase = struct({ run: identifier, id: ascii(64), problem: word(['missing', 'recipients']) });

export const logReportCodec = tagged({
  following,
  lost,
  stored,
  delayed,
  marked,
  looked,
  gathered,
  short,
  broken,
  unusableBase,
});
export type LogReport = Decoded<typeof logReportCodec>;
export type LogReportOf<T extends LogReport['type']> = Extract<LogReport, { type: T }>;
export type NewestMark = NonNullable<LogReportOf<'looked'>['newest']>;
