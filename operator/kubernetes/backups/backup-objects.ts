/** Parses KvorumBackup and KvorumBackupSchedule objects and applies their defaults. */
import { keepNothingMore } from '../../../core/backup/retention.js';
import type { Keep } from '../../../core/backup/retention.js';
import { parseDurationMs, SettingError } from '../../../platform/configuration/setting.js';
import type { ApiObject, Condition } from '../api/api-objects.js';
import { nameOf, uidOf } from '../api/api-objects.js';
import { checkedStatus, fieldsOf } from '../objects/untrusted-fields.js';
import type { Fields } from '../objects/untrusted-fields.js';
import { isBroughtBack } from '../objects/velero.js';

/** Phase of a KvorumBackup. `Completed`, `Partial` and `Failed` are terminal. */
export type BackupObjectPhase = 'Pending' | 'Running' | 'Verifying' | 'Completed' | 'Partial' | 'Failed';

export interface BackupStatus {
  phase: BackupObjectPhase;
  message: string;
  /** The backup's ID in the target; '' until it has started. */
  id: string;
  /** The backup's recovery point. */
  instant: string | null;
  startedAt: string | null;
  endedAt: string | null;
  /** Completed partitions out of the total, such as `12/256`. `size` is the amount of data written. */
  progress: string;
  size: string;
  conditions: Required<Condition>[];
}

export interface KvorumBackup {
  name: string;
  uid: string;
  cluster: string;
  createdAtMs: number;
  deadlineMs: number;
  keepUntilMs: number;
  /** Name of the schedule that created the object; '' for a manual backup. */
  schedule: string;
  /** Whether Velero restored this object, which means that the backup already ran. */
  isBroughtBack: boolean;
  status: Partial<BackupStatus>;
}

export interface KvorumBackupSchedule {
  name: string;
  uid: string;
  cluster: string;
  createdAtMs: number;
  times: string;
  timeZone: string | null;
  deadline: string;
  suspended: boolean;
  /** The retention policy; null if unset, in which case none of this schedule's backups are deleted. */
  keep: Keep | null;
  /** Interval between test restores, in milliseconds; null disables them. */
  testEveryMs: number | null;
  /** Name of the Secret with the decryption key for test restores; '' if backups are not encrypted. */
  testIdentity: string;
  status: {
    lastTime?: string;
    nextTime?: string;
    message?: string;
    /** Time of the last successful test restore. `testTriedTime` is the time of the last attempt. */
    testedTime?: string;
    testTriedTime?: string;
  };
}

/** Label on a KvorumBackup with the name of the schedule that created it. */
export const scheduleLabel = 'kvorum.dev/schedule';
/** Default timeout of a backup. */
export const usualDeadline = '6h';

const textOf = (value: unknown, otherwise: string) =>
  typeof value === 'string' && value !== '' ? value : otherwise;

export function parseBackup(object: ApiObject): KvorumBackup {
  const { spec, status } = object as { spec?: unknown; status?: unknown };
  const { cluster, deadline, keepUntil } = fieldsOf(spec);
  const keepUntilMs = Date.parse(textOf(keepUntil, ''));
  return {
    ...{ name: nameOf(object), uid: uidOf(object), cluster: textOf(cluster, '') },
    createdAtMs: timeOf(object.metadata?.creationTimestamp),
    deadlineMs: durationOf(textOf(deadline, usualDeadline)),
    keepUntilMs: Number.isNaN(keepUntilMs) ? 0 : keepUntilMs,
    schedule: object.metadata?.labels?.[scheduleLabel] ?? '',
    isBroughtBack: isBroughtBack(object),
    status: withCurrentPhase(checkedStatus(status, { strings: ['phase', 'message', 'id', 'size'] })),
  };
}

/** Phase names that release 0.2.0 stored in the status, with their current names. */
const renamedPhases = new Map<unknown, BackupObjectPhase>([
  ['Checking', 'Verifying'],
  ['Good', 'Completed'],
]);

function withCurrentPhase(status: Fields): Partial<BackupStatus> {
  const phase = renamedPhases.get(status.phase);
  return phase === undefined ? status : { ...status, phase };
}

export function parseSchedule(object: ApiObject): KvorumBackupSchedule {
  const { spec, status } = object as { spec?: unknown; status?: unknown };
  const { cluster, schedule, timeZone, deadline, suspend, keep, testRestore } = fieldsOf(spec);
  return {
    ...{ name: nameOf(object), uid: uidOf(object), cluster: textOf(cluster, '') },
    createdAtMs: timeOf(object.metadata?.creationTimestamp),
    times: textOf(schedule, ''),
    timeZone: typeof timeZone === 'string' ? timeZone : null,
    deadline: textOf(deadline, usualDeadline),
    suspended: suspend === true,
    keep: keepOf(fieldsOf(keep)),
    testEveryMs: daysOrHours(fieldsOf(testRestore).every),
    testIdentity: textOf(fieldsOf(fieldsOf(testRestore).identity).secretName, ''),
    status: checkedStatus(status, {
      strings: ['lastTime', 'nextTime', 'message', 'testedTime', 'testTriedTime'],
    }),
  };
}

function keepOf(counts: Fields): Keep | null {
  const keep = { ...keepNothingMore };
  for (const name of Object.keys(keep) as (keyof Keep)[])
    if (typeof counts[name] === 'number') keep[name] = counts[name];
  return Object.values(keep).some((count) => count > 0) ? keep : null;
}

const hourMs = 3_600_000;

/** Parses a duration such as `12h` or `7d` into milliseconds. Returns null for any other value. */
function daysOrHours(value: unknown): number | null {
  const [, count, unit] = /^(\d{1,5})(h|d)$/.exec(textOf(value, '')) ?? [];
  return count === undefined ? null : Number(count) * (unit === 'd' ? 24 * hourMs : hourMs);
}

function timeOf(text: string | undefined): number {
  const time = Date.parse(text ?? '');
  return Number.isNaN(time) ? 0 : time;
}

function durationOf(text: string): number {
  try {
    return parseDurationMs(text, { min: 1, max: Number.MAX_SAFE_INTEGER });
  } catch (error) {
    // The CRD schema normally rejects an invalid duration.
    if (error instanceof SettingError) return parseDurationMs(usualDeadline);
    throw error;
  }
}

/** Whether the backup is in a terminal phase. */
export function isOver({ status }: KvorumBackup): boolean {
  return status.phase === 'Completed' || status.phase === 'Partial' || status.phase === 'Failed';
}
