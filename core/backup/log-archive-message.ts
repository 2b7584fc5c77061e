/**
 * Wire format of the controller's log archive commands and of the workers' reports.
 *
 * When the controller's connection closes, a worker keeps archiving for a while, and the next controller
 * collects the results with `gather`.
 */
import { identifierCodec, messageBytesMax, partitionNumberCodec } from '../protocol/wire/message-fields.js';
import {
  ascii,
  boolean,
  bytes,
  list,
  optional,
  safeIntegerCodec,
  struct,
  taggedUnion,
  timeCodec,
  stringEnum,
  type CodecValue,
} from '../protocol/wire/wire.js';
import { targetLocationFields } from './backup-message.js';

const partitionsMax = 65_536;
const rangesMax = 1_000_000;
const location = {
  ...targetLocationFields,
  /**
   * Identifies the cluster's current history. It changes whenever an administrator confirms a data loss, so
   * that log entries from before and after the loss are not mixed.
   */
  branch: safeIntegerCodec,
};
const partitions = list(partitionNumberCodec, partitionsMax);
const positions = list(struct({ partition: partitionNumberCodec, seq: safeIntegerCodec }), partitionsMax);
const startPosition = struct({ partition: partitionNumberCodec, seq: safeIntegerCodec, takesGap: boolean });

/**
 * Command with which a new controller takes over log archiving. The worker stores the entries that it
 * buffered for the previous controller, reports all stored files, and stops archiving its partitions.
 */
const gather = struct(location);
/**
 * Command to start archiving the committed log entries of each listed partition after position `seq`.
 *
 * A worker that has already compacted those entries rejects the partition. If `takesGap` is set, no other
 * replica has them either, and the worker continues after the gap instead.
 */
const follow = struct({ ...location, items: list(startPosition, partitionsMax) });
/**
 * Command to close and store the log file being written, as soon as it contains each listed partition up to
 * position `seq`. If `items` is empty, the file is stored immediately.
 */
const seal = struct({ run: identifierCodec, items: positions });
/** Fields of the commands that write a restore point. `content` is a `RestorePoint` as ASCII JSON. */
const markFields = {
  ...location,
  number: safeIntegerCodec,
  wallMs: timeCodec,
  content: bytes(messageBytesMax),
};
const mark = struct(markFields);
/**
 * Command to write a restore point after checking that the files on which it depends still exist. Workers
 * without the `rpo` capability are sent the `mark` command instead, which omits the check.
 */
const checkedMark = struct({
  ...markFields,
  /** Whether the restore point follows the previous one without a gap. If so, the previous one must exist. */
  continues: boolean,
  /** ID of the latest base backup, or '' if none is known. */
  base: ascii(64),
});
/** Command to look up the latest restore point. */
const findLatest = struct(location);
/** Command that ends the log archiving session. The worker discards its state for that session. */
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
export type LogArchiveCommand = CodecValue<typeof logArchiveCommandCodec>;
export type LogArchiveCommandOf<T extends LogArchiveCommand['type']> = Extract<
  LogArchiveCommand,
  { type: T }
>;

/**
 * Reports that the worker archives each listed partition after position `seq`. It is sent when archiving
 * starts, and again after a gap.
 */
const following = struct({ run: identifierCodec, items: positions });
/**
 * Reports that the worker cannot archive the listed partitions, because its logs no longer contain the
 * requested entries. Other replicas may still have them.
 */
const short = struct({ run: identifierCodec, partitions });
/** Reports that the worker has stopped archiving the listed partitions, so that they must be reassigned. */
const lost = struct({ run: identifierCodec, partitions, reason: ascii(512) });
/** Reports that a file has been stored in the target. */
const stored = struct({
  run: identifierCodec,
  name: ascii(255),
  bytes: safeIntegerCodec,
  sha256: ascii(64),
  rows: safeIntegerCodec,
  /** For each range, the file contains all committed entries in (`afterSeq`, `throughSeq`]. */
  ranges: list(
    struct({ partition: partitionNumberCodec, afterSeq: safeIntegerCodec, throughSeq: safeIntegerCodec }),
    rangesMax,
  ),
});
/** Reports that files cannot be stored at the moment. The worker keeps retrying. */
const delayed = struct({ run: identifierCodec, reason: ascii(512) });
/** Response to a command to write a restore point. `reason` is the error message, or '' on success. */
const marked = struct({ run: identifierCodec, number: safeIntegerCodec, reason: ascii(512) });
/** Response to `findLatest`. `reason` explains a failure, and is '' on success. */
const latest = struct({
  run: identifierCodec,
  reason: ascii(512),
  /** Highest restore point number in the target, or 0 if there is none. */
  number: safeIntegerCodec,
  /** Summary of the latest restore point in the backup target, or null if there is no readable one. */
  newest: optional(
    struct({
      first: safeIntegerCodec,
      sinceMs: timeCodec,
      fromEpoch: safeIntegerCodec,
      branch: safeIntegerCodec,
      wallMs: timeCodec,
      partitions: list(struct({ seq: safeIntegerCodec, sinceSeq: safeIntegerCodec }), partitionsMax),
    }),
  ),
});
/**
 * Reports that the worker has listed all log files that it archived for the previous controller. It completes
 * the `gather` command.
 */
const gathered = struct({ run: identifierCodec });
/**
 * Reports that a restore point was not written, because the previous one is missing from the backup target.
 */
const broken = struct({ run: identifierCodec, number: safeIntegerCodec });
/**
 * Reports that the archived log cannot be replayed on top of the full backup `id`. That backup is either
 * missing, or encrypted with different keys than the log.
 */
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
export type LogArchiveReport = CodecValue<typeof logArchiveReportCodec>;
export type LogArchiveReportOf<T extends LogArchiveReport['type']> = Extract<LogArchiveReport, { type: T }>;
export type LatestRestorePoint = NonNullable<LogArchiveReportOf<'latest'>['newest']>;
