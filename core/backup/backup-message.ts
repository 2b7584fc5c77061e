/**
 * Wire format of the controller's full backup commands and of the workers' reports.
 *
 * A backup session is one execution of a backup, and is bound to one controller connection. When the
 * connection closes, the worker discards its session state and the controller reassigns its partitions to
 * other workers.
 */
import { identifierCodec, messageBytesMax, partitionNumberCodec } from '../protocol/wire/message-fields.js';
import {
  ascii,
  bytes,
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
import { cutPositionsCodec } from './consistent-cut-message.js';

const partitionsMax = 65_536;
const filesMax = 1_000_000;
const partitions = list(partitionNumberCodec, partitionsMax);
const positions = list(struct({ partition: partitionNumberCodec, seq: safeIntegerCodec }), partitionsMax);
/** The fields that locate the files of a backup or log archive session. */
export const targetLocationFields = {
  /** ID of the backup or log archiving session. A new controller starts a new session. */
  run: identifierCodec,
  /** The backup target: a `TargetSpec` serialized as ASCII JSON. */
  target: ascii(4_096),
  /** Directory in the backup target that contains this cluster's backups and log archive. */
  directory: ascii(512),
};
/** Backup ID. */
const id = ascii(64);

const file = struct({
  name: ascii(255),
  kind: stringEnum(['partition', 'tail']),
  partitions,
  bytes: safeIntegerCodec,
  sha256: ascii(64),
  rows: safeIntegerCodec,
  seq: safeIntegerCodec,
});
const files = list(file, filesMax);

/** Command to back up the listed partitions: their current rows, and every log entry committed afterwards. */
const archive = struct({ ...targetLocationFields, id, partitions });
/**
 * Command that makes a worker finish its part of a backup. For each partition in `items`, the worker stores
 * the committed log entries up to sequence number `seq`, which its replica may not have reached yet. A `seq`
 * of 0 means the replica's current position.
 */
const finish = struct({ run: identifierCodec, round: u32, items: positions });
/** Command to check that the files listed in the manifest exist in the target, then write the manifest. */
const publish = struct({ ...targetLocationFields, id, manifest: bytes(messageBytesMax) });
/** Command that ends the backup session. The worker discards its state for that session. */
const end = struct({ run: identifierCodec });
const counts = { last: u32, hourly: u32, daily: u32, weekly: u32, monthly: u32, yearly: u32 };
/**
 * Command that makes a worker delete the backups that the retention policy no longer retains, and list the
 * remaining backups.
 */
const pruneAndList = struct({
  ...targetLocationFields,
  wallMs: timeCodec,
  /** The ID of the backup in progress; '' if there is none. */
  busy: id,
  /** The retention policy. If null, no backup is deleted. */
  keep: optional(
    struct({
      ...counts,
      groups: list(struct({ ids: list(id, filesMax), keep: optional(struct(counts)) }), filesMax),
    }),
  ),
  /** How far back point-in-time recovery must reach, in milliseconds. If null, no archived log is deleted. */
  logMs: optional(timeCodec),
});

export const backupCommandCodec = taggedUnion({ archive, finish, publish, end, pruneAndList });
export type BackupCommand = CodecValue<typeof backupCommandCodec>;
export type BackupCommandOf<T extends BackupCommand['type']> = Extract<BackupCommand, { type: T }>;

/** Reports that all rows of a partition are written, and lists the files that contain them. */
const archived = struct({ run: identifierCodec, partition: partitionNumberCodec, files });
/** Reports that these partitions failed and must be read again, by this worker or another. */
const lost = struct({ run: identifierCodec, partitions, reason: ascii(512) });
/**
 * Response to the `finish` command. It lists the last backed-up log position of each partition, and the files
 * that contain the log entries.
 */
const finished = struct({ run: identifierCodec, round: u32, items: cutPositionsCodec, files });
/** Response to `publish`. `reason` explains why the manifest was not written, and is '' on success. */
const published = struct({ run: identifierCodec, reason: ascii(512) });
const summary = struct({
  id,
  outcome: stringEnum(['good', 'partial']),
  startedAtMs: timeCodec,
  endedAtMs: timeCodec,
  keepUntilMs: timeCodec,
  markMs: optional(timeCodec),
  bytes: safeIntegerCodec,
});
/**
 * Response to `pruneAndList`: the latest backups. `reason` explains a failure, and is '' on success.
 */
const listed = struct({
  run: identifierCodec,
  reason: ascii(512),
  backups: list(summary, 10_000),
  /**
   * IDs of the backups that this command removed under the retention policy. Only their manifests are removed
   * now. Their data files are deleted later.
   */
  expired: list(id, 10_000),
});

export const backupReportCodec = taggedUnion({ archived, lost, finished, published, listed });
export type BackupReport = CodecValue<typeof backupReportCodec>;
export type BackupReportOf<T extends BackupReport['type']> = Extract<BackupReport, { type: T }>;
export type BackupSummary = CodecValue<typeof summary>;

const reasonMax = 512;

/** Makes `reason` fit into a report: replaces all but printable ASCII with `?` and truncates it. */
export function sanitizeFailureReason(reason: string): string {
  return reason.replace(/[^ -~]/g, '?').slice(0, reasonMax);
}
