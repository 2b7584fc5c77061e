/**
 * What the controller orders of the workers that make a backup, and what they report. A backup belongs to one
 * stream of one controller: when that ends, the worker drops what it has, and the controller gives its
 * partitions to others.
 */
import { identifier, messageBytesMax, partition } from '../protocol/message-fields.js';
import { ascii, bytes, list, optional, position, struct, tagged, time, u32, word } from '../protocol/wire.js';
import type { Decoded } from '../protocol/wire.js';

const partitionsMax = 65_536;
const filesMax = 1_000_000;
const partitions = list(partition, partitionsMax);
const place = {
  /** One backup of one controller. */
  run: identifier,
  /** A `TargetSpec` as JSON in ASCII. */
  target: ascii(4_096),
  /** Of this life of the store, within the target. */
  folder: ascii(512),
};
/** Of the backup. */
const id = ascii(64);

const file = struct({
  name: ascii(255),
  kind: word(['partition', 'tail']),
  partitions,
  bytes: position,
  sha256: ascii(64),
  rows: position,
  seq: position,
});

/** Write the rows of these partitions, and from now on what is committed in them. */
const archive = struct({ ...place, id, partitions });
/**
 * Write what was committed up to these positions, which may be ahead of this replica. 0: up to what it has.
 */
const finish = struct({
  run: identifier,
  round: u32,
  items: list(struct({ partition, seq: position }), partitionsMax),
});
/** See whether these files lie there as they should, then write the manifest. */
const publish = struct({ ...place, id, manifest: bytes(messageBytesMax) });
/** It is over: forget it. */
const end = struct({ run: identifier });
const counts = { last: u32, hourly: u32, daily: u32, weekly: u32, monthly: u32, yearly: u32 };
/** Lists the backups of this cluster incarnation. Only controllers that predate `prune` set `keep`. */
const survey = struct({
  ...place,
  wallMs: time,
  /** The ID of the backup in progress; '' if there is none. */
  busy: id,
  keep: optional(struct(counts)),
  /** Length of the point-in-time recovery window; null leaves the log archive untouched. */
  logMs: optional(time),
});
/** Applies a `RetentionPolicy`, then responds like `survey`. Requires the `rpo` capability. */
const prune = struct({
  ...place,
  wallMs: time,
  busy: id,
  logMs: optional(time),
  keep: struct({
    ...counts,
    groups: list(struct({ ids: list(id, filesMax), keep: optional(struct(counts)) }), filesMax),
  }),
});

export const backupOrderCodec = tagged({ archive, finish, publish, end, survey, prune });
export type BackupOrder = Decoded<typeof backupOrderCodec>;
export type BackupOrderOf<T extends BackupOrder['type']> = Extract<BackupOrder, { type: T }>;

/** All files with rows of one partition. */
const archived = struct({ run: identifier, partition, files: list(file, filesMax) });
/** They have to be read anew, here or elsewhere. */
const lost = struct({ run: identifier, partitions, reason: ascii(512) });
/** How far what was committed is written, and all files that it is in. */
const finished = struct({
  run: identifier,
  round: u32,
  items: list(struct({ partition, epoch: position, seq: position }), partitionsMax),
  files: list(file, filesMax),
});
/** `reason`: why there is no manifest; '' if there is. */
const published = struct({ run: identifier, reason: ascii(512) });
/** What the newest backups are. `reason`: why nobody can tell; '' if this is all. */
const surveyed = struct({
  run: identifier,
  reason: ascii(512),
  backups: list(
    struct({
      id,
      outcome: word(['good', 'partial']),
      begunAtMs: time,
      endedAtMs: time,
      keepUntilMs: time,
      markMs: optional(time),
      bytes: position,
    }),
    10_000,
  ),
  /** Whose manifests were deleted. */
  expired: list(id, 10_000),
});

export const backupReportCodec = tagged({ archived, lost, finished, published, surveyed });
export type BackupReport = Decoded<typeof backupReportCodec>;
export type BackupReportOf<T extends BackupReport['type']> = Extract<BackupReport, { type: T }>;
export type BackupSummary = BackupReportOf<'surveyed'>['backups'][number];

const reasonMax = 512;

/** As a message can carry it. */
export function reasonText(reason: string): string {
  return reason.replace(/[^ -~]/g, '?').slice(0, reasonMax);
}
