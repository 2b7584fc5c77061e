/**
 * Wire format for key restores. A key restore copies keys from a backup into the running cluster: one worker
 * reads the backup and writes the keys like an ordinary client.
 *
 * The worker stops if the controller disconnects. The next controller resumes the restore, possibly on
 * another worker.
 */
import { identifierCodec, keyCodec } from '../protocol/wire/message-fields.js';
import {
  ascii,
  boolean,
  list,
  optional,
  safeIntegerCodec,
  struct,
  taggedUnion,
  timeCodec,
  u32,
  stringEnum,
  type CodecValue,
} from '../protocol/wire/wire.js';

/** Maximum number of sample keys in each list of a report. */
export const maxReportedSampleKeys = 10;
const names = list(keyCodec, maxReportedSampleKeys);

const work = struct({
  /** ID of this execution of the key restore. A restore that is resumed gets a new ID. */
  run: identifierCodec,
  /** The restore source: a `RestoreSpec` serialized as ASCII JSON. */
  wanted: ascii(8_192),
  /** Point in time to restore, in milliseconds since the Unix epoch. Null selects the latest backup. */
  atMs: optional(timeCodec),
  /** Prefix of the keys to restore. */
  prefix: keyCodec,
  /** Whether an existing key with a different value is kept or overwritten. */
  existing: stringEnum(['keep', 'replace']),
  isDryRun: boolean,
  /**
   * Number of the backup's partitions that are already restored. A restore that resumes after an interruption
   * skips them.
   */
  from: u32,
});

export const keyRestoreCommandCodec = taggedUnion({ work, end: struct({ run: identifierCodec }) });
export type KeyRestoreCommand = CodecValue<typeof keyRestoreCommandCodec>;
export type KeyRestoreTask = Extract<KeyRestoreCommand, { type: 'work' }>;

/** Progress report, sent every second and when the restore completes. */
export const keyRestoreReportCodec = struct({
  run: identifierCodec,
  /** `waiting` means that the restore is blocked by a problem that may be temporary. */
  state: stringEnum(['working', 'waiting', 'done', 'failed']),
  /** Message that explains why the restore is waiting or has failed. */
  reason: ascii(512),
  /** Backup ID, or '' until the backup has been found. */
  id: ascii(64),
  instantMs: optional(timeCodec),
  partitions: u32,
  done: u32,
  /**
   * Number of keys per outcome since this execution of the restore started. `ended` counts keys that were
   * skipped because they have expired. See `node/service/import/row-writer.ts` for the other fields.
   */
  counts: struct({
    created: safeIntegerCodec,
    replaced: safeIntegerCodec,
    equal: safeIntegerCodec,
    /** Keys that were not restored because they already exist in the cluster with a different value. */
    kept: safeIntegerCodec,
    ended: safeIntegerCodec,
  }),
  /**
   * Example keys. `changed` lists keys that the restore created or overwrote. `kept` lists keys whose value
   * differs from the backup but was left unchanged.
   */
  changed: names,
  kept: names,
});
export type KeyRestoreReport = CodecValue<typeof keyRestoreReportCodec>;
export type KeyRestoreCounts = KeyRestoreReport['counts'];

export const emptyKeyRestoreCounts: KeyRestoreCounts = {
  created: 0,
  replaced: 0,
  equal: 0,
  kept: 0,
  ended: 0,
};

/** Adds two sets of key counts, field by field. */
export function addKeyRestoreCounts(one: KeyRestoreCounts, other: KeyRestoreCounts): KeyRestoreCounts {
  return {
    created: one.created + other.created,
    replaced: one.replaced + other.replaced,
    equal: one.equal + other.equal,
    kept: one.kept + other.kept,
    ended: one.ended + other.ended,
  };
}
