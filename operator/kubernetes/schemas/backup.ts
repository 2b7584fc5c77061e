/** Schemas of the KvorumBackup, KvorumBackupSchedule and KvorumRestore resources. */
import { z } from 'zod';
import {
  celRules,
  clusterName,
  conditions,
  countFieldSchema,
  decryptionKeySchema,
  timestampFieldSchema,
  unservedMessage,
} from './fields.js';

export const defaultBackupTimeout = '6h';

const unserved = { default: { message: unservedMessage } };

const timeout = z
  .string()
  .max(16)
  .regex(/^[0-9]+(ms|s|m|h)$/)
  .optional()
  .describe(`Time after which an unfinished backup fails. Defaults to ${defaultBackupTimeout}.`);

const immutable = (kind: string): [string, string] => [
  'self == oldSelf',
  `the spec of a ${kind} cannot be changed; create a new object`,
];

/** Schemas of the status fields that the KvorumBackup and KvorumRestore resources have in common. */
const operationStatus = {
  phase: z.string().describe('The current stage or, once completedAt is set, the outcome.'),
  message: z.string().describe('Details of the result, or why the operation is waiting or has failed.'),
  recoveryPoint: z.string().describe('The point in time at which the data is consistent.'),
  startedAt: z.string().describe('When the operation started.'),
  completedAt: z.string().describe('When the operation succeeded or failed.'),
  progress: z.string().describe('Completed partitions, out of all partitions.'),
  conditions,
};

export const backupSpec = z
  .object({
    cluster: clusterName,
    timeout,
    retainUntil: timestampFieldSchema
      .optional()
      .describe(
        'Retention does not delete the backup before this time. If unset, a manual backup is retained while ' +
          'this object exists.',
      ),
  })
  .meta(celRules(immutable('KvorumBackup')));

export const backupStatus = z
  .object({
    ...operationStatus,
    id: z.string().describe('ID of the backup in the target.'),
    target: z.string().describe('The location to which the backup is written.'),
    size: z.string().describe('Amount of data written.'),
  })
  .partial()
  .meta(unserved);

const retained = z.int32().min(0).max(1_000);

export const scheduleSpec = z.object({
  cluster: clusterName,
  schedule: z.string().max(100).describe('The schedule in cron format, such as "17 3 * * *".'),
  timeZone: z.string().max(64).optional().describe('Time zone, such as Europe/Berlin. Defaults to UTC.'),
  timeout,
  suspend: z.boolean().optional().describe('If true, no backups are created. Retention still applies.'),
  retention: z
    .object({
      last: retained.describe('Number of most recent successful backups to retain.'),
      hourly: retained.describe('Number of hours for which one backup each is retained.'),
      daily: retained.describe('Number of days for which one backup each is retained.'),
      weekly: retained.describe('Number of weeks for which one backup each is retained.'),
      monthly: retained.describe('Number of months for which one backup each is retained.'),
      yearly: retained.describe('Number of years for which one backup each is retained.'),
    })
    .partial()
    .optional()
    .describe(
      'Retention policy. For example, daily: 7 retains the latest successful backup of each of the last 7 ' +
        'days that have one. The latest successful backup is always retained. If unset, all are retained.',
    ),
  testRestore: z
    .object({
      interval: z
        .string()
        .max(6)
        .regex(/^[1-9][0-9]*(h|d)$/)
        .describe('Interval between test restores, such as 12h or 7d.'),
      decryptionKey: decryptionKeySchema
        .optional()
        .describe('The key for encrypted backups. Only the test restore Job mounts it.'),
    })
    .optional()
    .describe('Periodically runs a Job that restores the latest successful backup into a temporary cluster.'),
});

export const scheduleStatus = z
  .object({
    lastScheduleTime: z.string().describe('The scheduled time of the last backup.'),
    nextScheduleTime: z.string().describe('The scheduled time of the next backup.'),
    message: z.string().describe('Why the schedule is invalid, or why its test restore cannot start.'),
    lastTestTime: z.string().describe('When the last test restore succeeded or failed.'),
    lastSuccessfulTestTime: z.string().describe('When a test restore last succeeded.'),
    lastTestDigest: z.string().describe('Identifies the settings with which the last test restore ran.'),
    testMessage: z.string().describe('The result of the last test restore.'),
  })
  .partial()
  .meta(unserved);

export const restoreSpec = z
  .object({
    cluster: clusterName,
    prefix: z.string().max(1_024).describe("Prefix of the keys to restore. '' selects all keys."),
    targetTime: timestampFieldSchema
      .optional()
      .describe('The point in time to restore. Without targetTime and backupID, the latest backup is used.'),
    backupID: z.string().max(512).optional().describe('ID of a backup, such as 2026-12-18T03-17-02Z.'),
    sourceCluster: z
      .string()
      .max(128)
      .optional()
      .describe(
        'The cluster that was backed up, as NAMESPACE/NAME. Defaults to the cluster to restore into.',
      ),
    onConflict: z.enum(['skip', 'overwrite']).optional().meta({
      description: 'Whether to skip (default) or overwrite keys that currently have a different value.',
      // Bounds the estimated cost of the immutability rule.
      maxLength: 9,
    }),
    dryRun: z.boolean().optional().describe('If true, reports the result without writing any keys.'),
  })
  .meta(
    celRules(immutable('KvorumRestore'), [
      '!(has(self.targetTime) && has(self.backupID))',
      'specify either targetTime or backupID, not both',
    ]),
  );

export const restoreStatus = z
  .object({
    ...operationStatus,
    backup: z.string().describe('ID of the backup that is restored.'),
    created: countFieldSchema.describe('Keys that did not exist and were created.'),
    replaced: countFieldSchema.describe('Keys that had a different value and were overwritten.'),
    unchanged: countFieldSchema.describe('Keys that already had the value in the backup.'),
    skipped: countFieldSchema.describe('Keys that have a different value and were not overwritten.'),
    expired: countFieldSchema.describe('Keys that were not restored because their TTL has expired.'),
  })
  .partial()
  .meta(unserved);
