/**
 * Messages between the controller and the workers while a cluster is restored from a backup.
 *
 * Every request carries the complete desired state, so it is idempotent and may come from a different
 * controller than the previous one.
 */
import { identifierCodec } from '../protocol/wire/message-fields.js';
import {
  ascii,
  list,
  optional,
  safeIntegerCodec,
  struct,
  timeCodec,
  u16,
  u32,
  type CodecValue,
} from '../protocol/wire/wire.js';

const partitions = list(u16, 65_536);
/** The recovery point (backup directory and optional restore point), as written by `formatRecoveryPoint`. */
const folder = ascii(512);

export const restoreRequestCodec = struct({
  requestId: safeIntegerCodec,
  /** The restore source: a `RestoreSpec` serialized as ASCII JSON. */
  wanted: ascii(8_192),
  /**
   * Tells the worker to load data from a backup. `folder` identifies the backup, `partitions` lists the
   * partitions to load, and `epoch` is the replication epoch to assign to the restored data. If null, the
   * worker only locates the backup.
   */
  order: optional(struct({ folder, epoch: safeIntegerCodec, partitions })),
});

export const restoreReportCodec = struct({
  requestId: safeIntegerCodec,
  /** Error message if the restore cannot proceed, otherwise ''. */
  failed: ascii(512),
  /**
   * The backup that the worker has located, or null if it has found none yet. If a restore is already in
   * progress, this is the backup of that restore.
   */
  found: optional(
    struct({
      folder,
      partitionCount: u32,
      /**
       * Upper bound of the replication epochs that the backed-up cluster had allocated at the time being
       * restored. The restored cluster starts above it.
       */
      highestEpoch: safeIntegerCodec,
      /**
       * The point in time to which the data is restored, in milliseconds since the Unix epoch on the
       * backed-up cluster's clock.
       */
      instantMs: timeCodec,
      endedAtMs: timeCodec,
    }),
  ),
  /** The restore that this worker has started, or null if there is none. */
  made: optional(
    struct({
      epoch: safeIntegerCodec,
      partitions,
      /** Number of partitions loaded so far. */
      loaded: u32,
      /**
       * ID of the database that the worker builds from the backup (its local store), or '' until the database
       * is complete.
       */
      storeId: identifierCodec,
    }),
  ),
});

export type RestoreRequest = CodecValue<typeof restoreRequestCodec>;
export type RestoreCommand = NonNullable<RestoreRequest['order']>;
export type RestoreReport = CodecValue<typeof restoreReportCodec>;
export type RestoreState = Omit<RestoreReport, 'requestId'>;
export type RestoreSourceBackup = NonNullable<RestoreReport['found']>;

type RestoreWork = Omit<RestoreCommand, 'folder'>;

export function isSameRestoreCommand(one: RestoreWork, other: RestoreWork): boolean {
  return one.epoch === other.epoch && one.partitions.join() === other.partitions.join();
}

/** An error that prevents a worker from reading the backup. */
export interface RestoreFailure {
  message: string;
  /** Whether the worker has stopped retrying. */
  permanent: boolean;
}

/**
 * Prefix of an error message that marks a restore failure as permanent. It is part of the wire format, and
 * must not change.
 */
const permanentPrefix = 'Restore failed: ';

/** Formats a restore error for a worker's report, with a prefix that marks it as permanent (not retried). */
export function formatPermanentFailure(reason: string): string {
  return permanentPrefix + reason;
}

export function isPermanentRestoreFailure(failed: string): boolean {
  return failed.startsWith(permanentPrefix);
}

/** Parses the `failed` field of a worker's report. */
export function parseRestoreFailure(failed: string): RestoreFailure {
  const permanent = isPermanentRestoreFailure(failed);
  return { message: permanent ? failed.slice(permanentPrefix.length) : failed, permanent };
}
