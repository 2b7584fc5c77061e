/**
 * Wire format for key restores, in which a worker writes keys from a backup into its own running cluster as a
 * client would. The worker stops when the controller that sent the command disconnects. The next controller
 * resumes the restore, possibly on another worker.
 */
import { identifier, key } from '../protocol/message-fields.js';
import {
  ascii,
  boolean,
  list,
  optional,
  position,
  struct,
  tagged,
  time,
  u32,
  word,
} from '../protocol/wire.js';
import type { Decoded } from '../protocol/wire.js';

/** Maximum number of sample keys in each list of a report. */
export const namedMax = 10;
const names = list(key, namedMax);

const work = struct({
  /** ID of this attempt at the restore. */
  run: identifier,
  /** The restore source: a `WantedRestore` serialized as ASCII JSON. */
  wanted: ascii(8_192),
  /** Point in time to restore, in milliseconds since the Unix epoch. Null selects the latest backup. */
  atMs: optional(time),
  /** Prefix of the keys to restore. */
  prefix: key,
  /** Whether an existing key with a different value is kept or overwritten. */
  existing: word(['keep', 'replace']),
  isDryRun: boolean,
  /** Number of the backup's partitions that earlier attempts have completed. */
  from: u32,
});

export const keyRestoreOrderCodec = tagged({ work, end: struct({ run: identifier }) });
export type KeyRestoreOrder = Decoded<typeof keyRestoreOrderCodec>;
export type KeyRestoreWork = Extract<KeyRestoreOrder, { type: 'work' }>;

/** Progress report, sent every second and when the restore completes. */
export const keyRestoreReport = struct({
  run: identifier,
  /** `waiting` means that the restore is blocked by a problem that may be temporary. */
  state: word(['working', 'waiting', 'done', 'failed']),
  /** Message that explains why the restore is waiting or has failed. */
  reason: ascii(512),
  /** Backup ID, or '' until the backup has been found. */
  id: ascii(64),
  instantMs: optional(time),
  partitions: u32,
  done: u32,
  /**
   * Key counts since this attempt started. `ended` counts expired keys. For the other fields, see
   * `node/service/import/row-writer.ts`.
   */
  counts: struct({
    created: position,
    replaced: position,
    equal: position,
    kept: position,
    ownerless: position,
    ended: position,
  }),
  /** Samples of the keys that were created or overwritten (`changed`), and that differ but were `kept`. */
  changed: names,
  kept: names,
});
export type KeyRestoreReport = Decoded<typeof keyRestoreReport>;
export type KeyCounts = KeyRestoreReport['counts'];

export const noKeys: KeyCounts = { created: 0, replaced: 0, equal: 0, kept: 0, ownerless: 0, ended: 0 };

/** Adds two sets of key counts, field by field. */
export function sumOf(one: KeyCounts, other: KeyCounts): KeyCounts {
  return {
    created: one.created + other.created,
    replaced: one.replaced + other.replaced,
    equal: one.equal + other.equal,
    kept: one.kept + other.kept,
    ownerless: one.ownerless + other.ownerless,
    ended: one.ended + other.ended,
  };
}
