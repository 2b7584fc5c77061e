/** KvorumBackup and KvorumBackupSchedule as the API server has them, with every default filled in. */
import { keepNothingMore } from '../../../core/backup/retention.js';
import type { Keep } from '../../../core/backup/retention.js';
import { parseDurationMs, SettingError } from '../../../platform/configuration/setting.js';
import type { ApiObject, Condition } from '../api/api-objects.js';
import { nameOf, uidOf } from '../api/api-objects.js';
import { checkedStatus, fieldsOf } from '../objects/untrusted-fields.js';
import type { Fields } from '../objects/untrusted-fields.js';
import { isBroughtBack } from '../objects/velero.js';

/** Waiting for another one, or under way, or over for good. */
export type BackupObjectPhase = 'Pending' | 'Running' | 'Checking' | 'Good' | 'Partial' | 'Failed';

export interface BackupStatus {
  phase: BackupObjectPhase;
  message: string;
  /** Its name within the target; '' before it was begun. */
  id: string;
  /** The instant that it shows. */
  instant: string | null;
  startedAt: string | null;
  endedAt: string | null;
  /** Of the partitions, and of the bytes written. */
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
  /** That made it; '' if a person did. */
  schedule: string;
  /** By Velero: it was carried out before. */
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
  /** Null where nobody has said: nothing is deleted then. */
  keep: Keep | null;
  /** A backup is restored to try it so often; null if nobody has said so. */
  testEveryMs: number | null;
  /** The Secret with the private key for that; '' where backups are not encrypted. */
  testIdentity: string;
  status: {
    lastTime?: string;
    nextTime?: string;
    message?: string;
    /** When one could be restored last, and when it was tried last. */
    testedTime?: string;
    testTriedTime?: string;
  };
}

export const scheduleLabel = 'kvorum.dev/schedule';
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
    status: checkedStatus(status, { strings: ['phase', 'message', 'id', 'size'] }),
  };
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

/** Null for anything else. */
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
    // The schema lets no such text through.
    if (error instanceof SettingError) return parseDurationMs(usualDeadline);
    throw error;
  }
}

export function isOver({ status }: KvorumBackup): boolean {
  return status.phase === 'Good' || status.phase === 'Partial' || status.phase === 'Failed';
}
