/**
 * Wire format for log archiving, which continuously copies committed log entries to the backup storage.
 * Defines the controller's commands and the workers' reports.
 *
 * If the controller disconnects, a worker keeps archiving for a limited time. The next controller sends the
 * `handOver` command to learn which files were stored.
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
 * Command that a newly started controller sends to take over log archiving from the previous controller. The
 * worker uploads its buffered log entries, reports the files that it has stored, and stops archiving.
 */
const handOver = struct(location);
/**
 * Command that makes a worker start archiving the committed log entries of each listed partition, beginning
 * after sequence number `seq`.
 *
 * If the worker has already compacted some of these entries, it rejects the partition. If the item's
 * `takesGap` flag is set, it skips the missing entries instead. The controller sets the flag when no other
 * replica can provide them.
 */
const follow = struct({ ...location, items: list(startPosition, partitionsMax) });
/**
 * Command that makes a worker close and upload the log archive file that it is writing. The worker first
 * waits until the file contains each partition in `items` up to sequence number `seq`. If `items` is empty,
 * it does not wait.
 */
const seal = struct({ run: identifierCodec, items: positions });
/**
 * Command that makes a worker write a restore point, after checking that the files needed to restore to it
 * still exist.
 */
const writeRestorePoint = struct({
  ...location,
  number: safeIntegerCodec,
  wallMs: timeCodec,
  /** A `RestorePoint` as ASCII JSON. */
  content: bytes(messageBytesMax),
  /**
   * True if the log archive has no gap between the previous restore point and this one. The worker then
   * checks that the previous restore point's file still exists.
   */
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
  findLatest,
  end,
  handOver,
  writeRestorePoint,
});
export type LogArchiveCommand = CodecValue<typeof logArchiveCommandCodec>;
export type LogArchiveCommandOf<T extends LogArchiveCommand['type']> = Extract<
  LogArchiveCommand,
  { type: T }
>;

/**
 * A worker's report that it has started to archive the log of each partition in `items`, beginning after
 * sequence number `seq`. The worker sends the report again whenever it has to skip missing entries.
 */
const following = struct({ run: identifierCodec, items: positions });
/**
 * Reports that the worker cannot archive the listed partitions, because its logs no longer contain the
 * requested entries. Other replicas may still have them.
 */
const entriesCompacted = struct({ run: identifierCodec, partitions });
/** Reports that the worker has stopped archiving the listed partitions, so that they must be reassigned. */
const lost = struct({ run: identifierCodec, partitions, reason: ascii(512) });
/** Reports that a file has been stored in the target. */
const stored = struct({
  run: identifierCodec,
  name: ascii(255),
  bytes: safeIntegerCodec,
  sha256: ascii(64),
  rows: safeIntegerCodec,
  /**
   * The log entries in the file. Each item covers one partition's committed entries with sequence numbers
   * greater than `afterSeq`, up to and including `throughSeq`.
   */
  ranges: list(
    struct({ partition: partitionNumberCodec, afterSeq: safeIntegerCodec, throughSeq: safeIntegerCodec }),
    rangesMax,
  ),
});
/** Reports that files cannot be stored at the moment. The worker keeps retrying. */
const delayed = struct({ run: identifierCodec, reason: ascii(512) });
/** Response to a command to write a restore point. `reason` is the error message, or '' on success. */
const restorePointResult = struct({ run: identifierCodec, number: safeIntegerCodec, reason: ascii(512) });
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
      partitions: list(
        struct({ epoch: safeIntegerCodec, seq: safeIntegerCodec, sinceSeq: safeIntegerCodec }),
        partitionsMax,
      ),
      /** The log positions of the complete backups that are ahead of the restore point. */
      backupPositions: list(
        struct({ partition: partitionNumberCodec, epoch: safeIntegerCodec, seq: safeIntegerCodec }),
        32 * partitionsMax,
      ),
    }),
  ),
});
/**
 * A worker's final response to the `handOver` command. It signals that the worker has reported every log
 * archive file that it stored for the previous controller.
 */
const handedOver = struct({ run: identifierCodec });
/**
 * Reports that a restore point was not written, because the previous one is missing from the backup target.
 */
const previousPointMissing = struct({ run: identifierCodec, number: safeIntegerCodec });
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
  restorePointResult,
  latest,
  handedOver,
  entriesCompacted,
  previousPointMissing,
  unusableBase,
});
export type LogArchiveReport = CodecValue<typeof logArchiveReportCodec>;
export type LogArchiveReportOf<T extends LogArchiveReport['type']> = Extract<LogArchiveReport, { type: T }>;
export type LatestRestorePoint = NonNullable<LogArchiveReportOf<'latest'>['newest']>;
