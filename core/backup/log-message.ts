/**
 * Wire format of the controller's log archive commands and of the workers' reports.
 *
 * When the controller's connection closes, a worker keeps archiving for a while, and the next controller
 * collects the results with `gather`.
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
  /** ID of the archiving session, which belongs to one controller. */
  run: identifier,
  /** The backup target: a `TargetSpec` serialized as ASCII JSON. */
  target: ascii(4_096),
  /** Directory of this cluster incarnation, relative to the target. */
  folder: ascii(512),
  /** Timeline number. Entries archived on another timeline are not part of this archive. */
  branch: position,
};
const places = list(struct({ partition, seq: position }), partitionsMax);

/**
 * Command to store the entries buffered for the previous controller, report all stored files, and stop
 * following the partitions.
 */
const gather = struct(place);
/**
 * Command to archive the committed entries of these partitions after the given positions. With `takesGap`,
 * the worker accepts a partition even if its log starts later, because no other replica has more.
 */
const follow = struct({
  ...place,
  items: list(struct({ partition, seq: position, takesGap: boolean }), partitionsMax),
});
/** Command to close the current file once it reaches these positions, or immediately if `items` is empty. */
const seal = struct({ run: identifier, items: places });
/** Command to write a restore point. `content` is a `LogMark` serialized as ASCII JSON. */
const markFields = { ...place, number: position, wallMs: time, content: bytes(messageBytesMax) };
const mark = struct(markFields);
/**
 * Like `mark`, but first checks that the files on which the restore point depends still exist. Requires the
 * `rpo` capability.
 */
const checkedMark = struct({
  ...markFields,
  /** Whether the restore point continues a log range, in which case the previous one must exist. */
  continues: boolean,
  /** ID of the latest base backup, or '' if none is known. */
  base: ascii(64),
});
/** Command to look up the latest restore point. */
const look = struct(place);
/** Command to end the session and discard its state. */
const end = struct({ run: identifier });

export const logOrderCodec = tagged({ follow, seal, mark, look, end, gather, checkedMark });
export type LogOrder = Decoded<typeof logOrderCodec>;
export type LogOrderOf<T extends LogOrder['type']> = Extract<LogOrder, { type: T }>;

/** Reports the positions after which the worker archives these partitions, initially or following a gap. */
const following = struct({ run: identifier, items: places });
/** Reports that the worker's logs of these partitions start too late. Other replicas may have more. */
const short = struct({ run: identifier, partitions: list(partition, partitionsMax) });
/** Reports that the worker no longer archives these partitions. */
const lost = struct({ run: identifier, partitions: list(partition, partitionsMax), reason: ascii(512) });
/** Reports that a file has been stored in the target. */
const stored = struct({
  run: identifier,
  name: ascii(255),
  bytes: position,
  sha256: ascii(64),
  rows: position,
  /** For each range, the file contains all committed entries in (`afterSeq`, `throughSeq`]. */
  ranges: list(struct({ partition, afterSeq: position, throughSeq: position }), rangesMax),
});
/** Reports that files cannot be stored at the moment. The worker keeps retrying. */
const delayed = struct({ run: identifier, reason: ascii(512) });
/** Response to `mark`. `reason` explains why the restore point was not written, and is '' on success. */
const marked = struct({ run: identifier, number: position, reason: ascii(512) });
/** Response to `look`. `reason` explains a failure, and is '' on success. */
const looked = struct({
  run: identifier,
  reason: ascii(512),
  /** Highest restore point number in the target, or 0 if there is none. */
  number: position,
  /** The latest restore point, or null if there is no readable one. */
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
/** Response to `gather`, sent after all files have been reported. */
const gathered = struct({ run: identifier });
/** Sent instead of `marked`: the restore point was not written because the previous one no longer exists. */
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
