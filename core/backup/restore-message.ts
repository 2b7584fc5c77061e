/**
 * Messages between the controller and the workers while a cluster is restored from a backup.
 *
 * Every request carries the complete desired state, so it is idempotent and may come from a different
 * controller than the previous one.
 */
import { identifier } from '../protocol/message-fields.js';
import { ascii, list, optional, position, struct, time, u16, u32 } from '../protocol/wire.js';
import type { Decoded } from '../protocol/wire.js';

const partitions = list(u16, 65_536);
/** The recovery point (backup directory and optional restore point), as written by `formatInstant`. */
const folder = ascii(512);

export const restoreRequest = struct({
  requestId: position,
  /** The restore source: a `WantedRestore` serialized as ASCII JSON. */
  wanted: ascii(8_192),
  /** The data from which the worker must build its local store, or null to only locate the backup. */
  order: optional(struct({ folder, epoch: position, partitions })),
});

export const restoreReport = struct({
  requestId: position,
  /** Error message if the restore cannot proceed, otherwise ''. */
  failed: ascii(512),
  /** The backup already being restored, or else the requested one. Null until it has been found. */
  found: optional(
    struct({
      folder,
      partitionCount: u32,
      /** Upper bound of all epochs allocated before the backup completed. */
      highestEpoch: position,
      /** Time of the recovery point and of the backup's completion, on the original cluster's clocks. */
      instantMs: time,
      endedAtMs: time,
    }),
  ),
  /** The restore that this worker has started, or null if there is none. */
  made: optional(
    struct({
      epoch: position,
      partitions,
      /** Number of partitions loaded so far. */
      loaded: u32,
      /** ID of the new local store, or '' until it is complete. */
      storeId: identifier,
    }),
  ),
});

export type RestoreRequest = Decoded<typeof restoreRequest>;
export type RestoreOrder = NonNullable<RestoreRequest['order']>;
export type RestoreReport = Decoded<typeof restoreReport>;
export type RestoreState = Omit<RestoreReport, 'requestId'>;
export type FoundBackup = NonNullable<RestoreReport['found']>;

export function isSameOrder(one: Omit<RestoreOrder, 'folder'>, other: Omit<RestoreOrder, 'folder'>): boolean {
  return one.epoch === other.epoch && one.partitions.join() === other.partitions.join();
}

/** An error that prevents a worker from reading the backup. */
export interface RestoreFailure {
  message: string;
  /** Whether the worker has stopped retrying. */
  permanent: boolean;
}

/** Marks a failure as permanent. Part of the wire format, since released messages cannot gain fields. */
const permanentPrefix = 'Restore failed: ';

/** Returns the value of `failed` for an error that the worker does not retry. */
export function permanentFailure(reason: string): string {
  return permanentPrefix + reason;
}

export function isPermanentFailure(failed: string): boolean {
  return failed.startsWith(permanentPrefix);
}

/** Parses the `failed` field of a worker's report. */
export function parseRestoreFailure(failed: string): RestoreFailure {
  const permanent = isPermanentFailure(failed);
  return { message: permanent ? failed.slice(permanentPrefix.length) : failed, permanent };
}
