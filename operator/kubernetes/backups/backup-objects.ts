/** Parses KvorumBackup and KvorumBackupSchedule objects and applies their defaults. */
import type { z } from 'zod';
import { emptyRetentionCounts, type RetentionCounts } from '../../../core/backup/retention.js';
import { parseDurationMs, SettingError } from '../../../platform/configuration/setting.js';
import { readRequestMetadata, type ApiObject, type RequestMetadata } from '../api/api-objects.js';
import { isRestoredByVelero } from '../objects/velero.js';
import {
  backupSpec,
  backupStatus,
  defaultBackupTimeout,
  scheduleSpec,
  scheduleStatus,
} from '../schemas/backup.js';
import { parseValidFields } from '../schemas/parse-fields.js';
import { asObject } from '../objects/untrusted-fields.js';
import { parseTime } from '../../timestamps.js';

/** Phase of a KvorumBackup. `Completed`, `Partial` and `Failed` are terminal. */
export type BackupObjectPhase = 'Pending' | 'Running' | 'Verifying' | 'Completed' | 'Partial' | 'Failed';

export type BackupStatus = z.infer<typeof backupStatus> & { phase?: BackupObjectPhase | undefined };

export interface KvorumBackup extends RequestMetadata {
  timeoutMs: number;
  keepUntilMs: number;
  /** Name of the schedule that created the object; '' for a manual backup. */
  schedule: string;
  /**
   * Whether this KvorumBackup object was restored by Velero (a Kubernetes backup tool). Such an object looks
   * like a new request, but its backup ran in the past and must not run again.
   */
  isFromVelero: boolean;
  status: BackupStatus;
}

export interface KvorumBackupSchedule extends RequestMetadata {
  cron: string;
  timeZone: string | null;
  timeout: string;
  suspended: boolean;
  /** The retention policy; null if unset, in which case none of this schedule's backups are deleted. */
  retention: RetentionCounts | null;
  /** Interval between test restores, in milliseconds; null disables them. */
  testIntervalMs: number | null;
  /** Name of the Secret with the decryption key for test restores; '' if backups are not encrypted. */
  decryptionSecret: string;
  status: z.infer<typeof scheduleStatus>;
}

/** Label on a KvorumBackup with the name of the schedule that created it. */
export const scheduleLabel = 'kvorum.dev/schedule';

const [partialBackupSpec, partialScheduleSpec] = [backupSpec.partial(), scheduleSpec.partial()];

export function parseBackup(object: ApiObject): KvorumBackup {
  const { spec, status } = asObject(object);
  const { fields } = parseValidFields(partialBackupSpec, spec);
  const { cluster, timeout = defaultBackupTimeout, retainUntil } = fields;
  return {
    ...readRequestMetadata(object, cluster),
    timeoutMs: parseTimeout(timeout),
    keepUntilMs: parseTime(retainUntil),
    schedule: object.metadata?.labels?.[scheduleLabel] ?? '',
    isFromVelero: isRestoredByVelero(object),
    status: parseValidFields(backupStatus, status).fields as BackupStatus,
  };
}

export function parseSchedule(object: ApiObject): KvorumBackupSchedule {
  const { spec, status } = asObject(object);
  const { fields, isInvalid } = parseValidFields(partialScheduleSpec, spec);
  const { cluster, schedule = '', timeZone = null, timeout = defaultBackupTimeout, testRestore } = fields;
  const retention = { ...emptyRetentionCounts, ...fields.retention };
  // Applying only the valid part of a policy would delete backups that the rest retains.
  const hasPolicy = !isInvalid('retention') && Object.values(retention).some((count) => count > 0);
  return {
    ...readRequestMetadata(object, cluster),
    cron: schedule,
    timeZone,
    timeout,
    suspended: fields.suspend === true,
    retention: hasPolicy ? retention : null,
    testIntervalMs: testRestore === undefined ? null : parseDurationMs(testRestore.interval),
    decryptionSecret: testRestore?.decryptionKey?.secretName ?? '',
    status: parseValidFields(scheduleStatus, status).fields,
  };
}

function parseTimeout(text: string): number {
  try {
    return parseDurationMs(text, { min: 1, max: Number.MAX_SAFE_INTEGER });
  } catch (error) {
    // The schema accepts zero and durations that are out of range.
    if (error instanceof SettingError) return parseDurationMs(defaultBackupTimeout);
    throw error;
  }
}

/** Whether the backup is in a terminal phase. */
export function isBackupFinished({ status }: KvorumBackup): boolean {
  return status.phase === 'Completed' || status.phase === 'Partial' || status.phase === 'Failed';
}
