/**
 * What the controller asks of the workers while a store is made from a backup, and how far each is. Every
 * question says all that is wanted, so it can be repeated, and come from another controller than the one
 * before.
 */
import { identifier } from '../protocol/message-fields.js';
import { ascii, list, optional, position, struct, time, u16, u32 } from '../protocol/wire.js';
import type { Decoded } from '../protocol/wire.js';

const partitions = list(u16, 65_536);
/** Of a backup within its target, and the mark up to which it is brought, as `formatInstant` writes them. */
const folder = ascii(512);

export const restoreRequest = struct({
  requestId: position,
  /** A `WantedRestore` as JSON in ASCII. */
  wanted: ascii(8_192),
  /** What this worker is to make a store of; null: it only looks for the backup. */
  order: optional(struct({ folder, epoch: position, partitions })),
});

export const restoreReport = struct({
  requestId: position,
  /** Not '': why it cannot be done, as a sentence. */
  failed: ascii(512),
  /** The backup that was begun with, or else the one that is wanted; null while it is looked for. */
  found: optional(
    struct({
      folder,
      partitionCount: u32,
      /** No epoch that was given before the backup ended is above it. */
      highestEpoch: position,
      /** The instant that it shows, and when it was finished, by the clocks of that time. */
      instantMs: time,
      endedAtMs: time,
    }),
  ),
  /** What has been begun here. */
  made: optional(
    struct({
      epoch: position,
      partitions,
      /** So many of them are loaded. */
      loaded: u32,
      /** Of the new store; '' until it is whole. */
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

const saying = ' says: ';

/** What is awaited while a worker cannot read the backup. */
export function failureText(worker: string, failed: string): string {
  return `the backup to be restored. ${worker}${saying}${failed}`;
}

/** What the worker said; null if this tells of no failure. */
export function failureIn(awaited: string): string | null {
  const at = awaited.indexOf(saying);
  return at < 0 ? null : awaited.slice(at + saying.length);
}

/** Marks a failure as permanent. It is part of the text, since released messages cannot gain fields. */
const permanentPrefix = 'Restore failed: ';

/** Returns the value of `failed` for an error that the worker does not retry. */
export function permanentFailure(reason: string): string {
  return permanentPrefix + reason;
}

export function isPermanentFailure(failed: string): boolean {
  return failed.startsWith(permanentPrefix);
}

/** Returns the reason if the controller's `awaited` text reports a permanent failure, and null otherwise. */
export function permanentFailureIn(awaited: string): string | null {
  const failed = failureIn(awaited) ?? '';
  return isPermanentFailure(failed) ? failed.slice(permanentPrefix.length) : null;
}
