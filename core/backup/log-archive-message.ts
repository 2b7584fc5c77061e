/**
 * Wire format of the controller's log archive commands and of the workers' reports.
 *
 * When the controller's connection closes, a worker keeps archiving for a while, and the next controller
 * collects the results with `gather`.
 */
import { identifierCodec, messageBytesMax, partitionCodec } from '../protocol/wire/message-fields.js';
import {
  ascii,
  boolean,
  bytes,
  list,
  optional,
  positionCodec,
  struct,
  taggedUnion,
  timeCodec,
  stringEnum,
  type Decoded,
} from '../protocol/wire/wire.js';
import { targetLocation } from './backup-message.js';

const partitionsMax = 65_536;
const rangesMax = 1_000_000;
const location = {
  ...targetLocation,
  /** Timeline number. Entries archived on another timeline are not part of this archive. */
  branch: positionCodec,
};
const positions = list(struct({ partition: partitionCodec, seq: positionCodec }), partitionsMax);

/**
 * Command to store the entries buffered for the previous controller, report all stored files, and stop
 * following the partitions.
 */
const gather = struct(location);
/**
 * Command to archive the committed entries of these partitions after the given positions. With `takesGap`,
 * the worker accepts a partition even if its log starts later, because no other replica has more.
 */
const follow = struct({
  ...location,
  items: list(struct({ partition: partitionCodec, seq: positionCodec, takesGap: boolean }), partitionsMax),
});
/** Command to close the current file once it reaches these positions, or immediately if `items` is empty. */
const seal = struct({ run: identifierCodec, items: positions });
/** Command to write a restore point. `content` is a `RestorePoint` serialized as ASCII JSON. */
const markFields = { ...location, number: positionCodec, wallMs: timeCodec, content: bytes(messageBytesMax) };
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
const findLatest = struct(location);
/** Command to end the session and discard its state. */
const end = struct({ run: identifierCodec });

export const logArchiveCommandCodec = taggedUnion({
  follow,
  seal,
  mark,
  findLatest,
  end,
  gather,
  checkedMark,
});
export type LogArchiveCommand = Decoded<typeof logArchiveCommandCodec>;
export type LogArchiveCommandOf<T extends LogArchiveCommand['type']> = Extract<
  LogArchiveCommand,
  { type: T }
>;

/** Reports the positions after which the worker archives these partitions, initially or following a gap. */
const following = struct({ run: identifierCodec, items: positions });
/** Reports that the worker's logs of these partitions start too late. Other replicas may have more. */
const short = struct({ run: identifierCodec, partitions: list(partitionCodec, partitionsMax) });
/** Reports that the worker no longer archives these partitions. */
const lost = struct({
  run: identifierCodec,
  partitions: list(partitionCodec, partitionsMax),
  reason: ascii(512),
});
/** Reports that a file has been stored in the target. */
const stored = struct({
  run: identifierCodec,
  name: ascii(255),
  bytes: positionCodec,
  sha256: ascii(64),
  rows: positionCodec,
  /** For each range, the file contains all committed entries in (`afterSeq`, `throughSeq`]. */
  ranges: list(
    struct({ partition: partitionCodec, afterSeq: positionCodec, throughSeq: positionCodec }),
    rangesMax,
  ),
});
/** Reports that files cannot be stored at the moment. The worker keeps retrying. */
const delayed = struct({ run: identifierCodec, reason: ascii(512) });
/** Response to `mark`. `reason` explains why the restore point was not written, and is '' on success. */
const marked = struct({ run: identifierCodec, number: positionCodec, reason: ascii(512) });
/** Response to `findLatest`. `reason` explains a failure, and is '' on success. */
const latest = struct({
  run: identifierCodec,
  reason: ascii(512),
  /** Highest restore point number in the target, or 0 if there is none. */
  number: positionCodec,
  /** The latest restore point, or null if there is no readable one. */
  newest: optional(
    struct({
      first: positionCodec,
      sinceMs: timeCodec,
      fromEpoch: positionCodec,
      branch: positionCodec,
      wallMs: timeCodec,
      partitions: list(struct({ seq: positionCodec, sinceSeq: positionCodec }), partitionsMax),
    }),
  ),
});
/** Response to `gather`, sent after all files have been reported. */
const gathered = struct({ run: identifierCodec });
/** Sent instead of `marked`: the restore point was not written because the previous one no longer exists. */
const broken = struct({ run: identifierCodec, number: positionCodec });
/** Sent before `marked`: the base backup is missing, or is encrypted to other recipients than the log. */
const unusableBase = struct({
  run: identifierCodec,
  id: ascii(64),
  problem: stringEnum(['missing', 'recipients']),
});

export const logArchiveReportCodec = taggedUnion({
  following,
  lost,
  stored,
  delayed,
  marked,
  latest,
  gathered,
  short,
  broken,
  unusableBase,
});
export type LogArchiveReport = Decoded<typeof logArchiveReportCodec>;
export type LogArchiveReportOf<T extends LogArchiveReport['type']> = Extract<LogArchiveReport, { type: T }>;
export type LatestRestorePoint = NonNullable<LogArchiveReportOf<'latest'>['newest']>;
