/** Pure planning functions for a cluster's backups: ordering, scheduling, retention and status. */
import type { BackupProgress } from '../../../core/backup/backup-machine.js';
import { isBackupId } from '../../../core/backup/target-layout.js';
import {
  mergeRetentionPolicies,
  type BackupRetentionGroup,
  type RetentionPolicy,
} from '../../../core/backup/retention.js';
import { nextScheduledTime, validateCronExpression } from '../../backup/cron-schedule.js';
import type { BackupFailure } from '../../metrics/backup-stats.js';
import { buildCondition, compareByCreationTime, type Condition } from '../api/api-objects.js';
import type { StatusUpdate } from '../schemas/parse-fields.js';
import {
  isBackupFinished,
  type BackupStatus,
  type KvorumBackup,
  type KvorumBackupSchedule,
} from './backup-objects.js';
import { formatTime } from '../../timestamps.js';

/**
 * Maximum delay with which a scheduled backup is still started, in milliseconds. A backup that is later than
 * this is skipped.
 */
const maxLatenessMs = 3_600_000;
/** Maximum number of failed KvorumBackup objects to retain per schedule. The latest are kept. */
const maxFailedBackups = 5;

/** Returns the oldest backup that has not been started, or null if there is none. */
export function nextPendingBackup(backups: readonly KvorumBackup[]): KvorumBackup | null {
  const waiting = backups.filter(({ status }) => (status.phase ?? 'Pending') === 'Pending');
  return waiting.sort(compareByCreationTime)[0] ?? null;
}

/** Whether a backup of the schedule is waiting to start. Another one would store the same data. */
export function hasPendingBackup({ name }: KvorumBackupSchedule, backups: readonly KvorumBackup[]): boolean {
  return (
    nextPendingBackup(backups.filter(({ schedule, isFromVelero }) => schedule === name && !isFromVelero)) !==
    null
  );
}

/** Returns the latest scheduled time that is due and has no backup yet, or null if there is none. */
export function latestDueBackupTime(schedule: KvorumBackupSchedule, wallMs: number): number | null {
  const { cron, timeZone, suspended, createdAtMs, status } = schedule;
  const recordedMs = Date.parse(status.lastScheduleTime ?? '');
  // Ignore a future `lastScheduleTime`: it came from a clock that was ahead, and would block backups until then.
  const lastRunMs = recordedMs <= wallMs ? recordedMs : Math.min(createdAtMs, wallMs);
  const last = Math.max(lastRunMs, wallMs - maxLatenessMs);
  let due: number | null = null;
  let next = nextScheduledTime(cron, timeZone, last);
  while (!suspended && next !== null && next <= wallMs) {
    due = next;
    // Runs within one minute share a backup name, so an expression with seconds needs no smaller steps.
    next = nextScheduledTime(cron, timeZone, due - (due % 60_000) + 59_000);
  }
  return due;
}

/**
 * Returns the name of the KvorumBackup object for a schedule's run at `timeMs`: `<schedule>-<YYYYMMDDhhmm>`.
 * The same run always gets the same name, so it cannot be created twice.
 */
export function scheduledBackupName({ name }: KvorumBackupSchedule, timeMs: number): string {
  return `${name}-${new Date(timeMs).toISOString().slice(0, 16).replace(/\D/g, '')}`;
}

/**
 * Merges the `retention` settings of a cluster's backup schedules into one policy. Returns null if no
 * schedule has that setting. Under the merged policy:
 *
 * - A scheduled backup follows its schedule's `retention`, even if the schedule is suspended or invalid.
 * - A backup with `retainUntil` is kept at least until that time.
 * - A backup to which neither setting applies is kept while its KvorumBackup object exists.
 * - Any other backup, such as one without a KvorumBackup object, follows the union of all `retention`
 *   settings.
 */
export function retentionPolicy(
  schedules: readonly Pick<KvorumBackupSchedule, 'name' | 'retention'>[],
  backups: readonly Pick<KvorumBackup, 'schedule' | 'keepUntilMs' | 'status'>[],
  wallMs: number,
): RetentionPolicy | null {
  const policies = new Map(
    schedules.flatMap(({ name, retention }) => (retention === null ? [] : [[name, retention]])),
  );
  if (policies.size === 0) return null;
  const idsOf = (members: typeof backups) =>
    members.flatMap(({ status: { id } }) => (typeof id === 'string' && isBackupId(id) ? [id] : []));
  const pinned = backups.filter(({ schedule, keepUntilMs }) =>
    keepUntilMs === 0 ? !policies.has(schedule) : keepUntilMs > wallMs,
  );
  const groups: BackupRetentionGroup[] = [{ ids: idsOf(pinned), keep: null }];
  for (const [name, retention] of policies)
    groups.push({ ids: idsOf(backups.filter(({ schedule }) => schedule === name)), keep: retention });
  return { ...mergeRetentionPolicies([...policies.values()]), groups };
}

/** Returns whether a schedule is valid and not suspended. */
export function isScheduleActive({ suspended, cron, timeZone }: KvorumBackupSchedule): boolean {
  return !suspended && validateCronExpression(cron, timeZone) === '';
}

/**
 * Returns the finished, scheduled KvorumBackup objects whose stored backups have expired.
 *
 * @param expired - IDs of the backups that have expired under the retention policy.
 */
export function expiredBackupObjects(backups: readonly KvorumBackup[], expired: readonly string[]) {
  const finished = backups.filter((backup) => backup.schedule !== '' && isBackupFinished(backup));
  return finished.filter(({ status }) => expired.includes(status.id ?? ''));
}

/** Returns the failed KvorumBackup objects of each schedule, except for the latest `maxFailedBackups`. */
export function excessFailedBackups(backups: readonly KvorumBackup[]): KvorumBackup[] {
  const failed = backups.filter(({ schedule, status }) => schedule !== '' && status.phase === 'Failed');
  failed.sort((a, b) => b.createdAtMs - a.createdAtMs);
  const schedules = [...new Set(failed.map(({ schedule }) => schedule))];
  return schedules.flatMap((name) =>
    failed.filter(({ schedule }) => schedule === name).slice(maxFailedBackups),
  );
}

/** Returns the backups that started and then failed or were partial, latest first. */
export function recordedFailures(backups: readonly KvorumBackup[]): BackupFailure[] {
  return backups
    .flatMap(({ status: { phase, target, startedAt = '', message = '' } }) =>
      target !== undefined && (phase === 'Failed' || phase === 'Partial')
        ? [{ target, phase, reason: message, startedAtMs: Date.parse(startedAt) }]
        : [],
    )
    .sort((a, b) => b.startedAtMs - a.startedAtMs);
}

const optionalTime = (ms: number) => (ms === 0 ? null : formatTime(ms));

/** Builds the status of a KvorumBackup, preserving the transition times of unchanged conditions. */
export function buildBackupStatus(
  progress: BackupProgress,
  before: BackupStatus,
  wallMs: number,
): StatusUpdate<BackupStatus> {
  const { id, phase, reason, markMs, startedAtMs, endedAtMs, partitions, archived, bytes } = progress;
  const condition = (type: string, isTrue: boolean): Required<Condition> => {
    const status = endedAtMs === 0 ? 'Unknown' : isTrue ? 'True' : 'False';
    const fields = { type, status, reason: phase, message: reason, observedGeneration: 1 };
    return buildCondition(fields, before.conditions, wallMs);
  };
  return {
    ...{ id, phase, message: reason, recoveryPoint: optionalTime(markMs ?? 0) },
    ...{ startedAt: optionalTime(startedAtMs), completedAt: optionalTime(endedAtMs) },
    progress: `${archived}/${partitions}`,
    size: `${(bytes / 1e6).toFixed(1)} MB`,
    // `Complete`: all partitions are included at one consistent cut. `Verified`: it was read back from the
    // target.
    conditions: [condition('Complete', phase === 'Completed'), condition('Verified', phase !== 'Failed')],
  };
}

/** Returns the status of a backup that cannot be started or whose progress has been lost. */
export function failedBackupStatus(
  backup: KvorumBackup,
  message: string,
  wallMs: number,
): StatusUpdate<BackupStatus> {
  const failure = { status: 'False', reason: 'Failed', message, lastTransitionTime: formatTime(wallMs) };
  const conditions = (backup.status.conditions ?? []).map((condition) => ({ ...condition, ...failure }));
  return { ...backup.status, phase: 'Failed', message, completedAt: formatTime(wallMs), conditions };
}
