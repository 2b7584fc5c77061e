/** Schemas of `spec.backup` and `spec.restore` of a KvorumCluster. */
import { z } from 'zod';
import { podPlacementSchema, resourcesSchema } from './cluster-pod.js';
import { celRules, decryptionKeySchema, objectNameSchema, timestampFieldSchema } from './fields.js';

const persistentVolumeClaim = z.object({
  claimName: objectNameSchema.min(1).describe('Name of a PVC in the same namespace. Any access mode works.'),
  subPath: z.string().max(512).optional().describe('Directory within the volume. Defaults to its root.'),
});

const s3 = (bucket: z.ZodString, endpoint: z.ZodString) =>
  z
    .object({
      bucket: bucket.min(3).max(63).describe('Name of the bucket.'),
      prefix: z.string().max(512).optional().describe('Prefix of all object names.'),
      region: z.string().max(64).optional().describe('Region of the bucket, such as eu-central-1.'),
      endpoint: endpoint.max(512).optional().describe('URL of an S3-compatible server. Defaults to AWS.'),
    })
    .describe('An Amazon S3 or S3-compatible bucket.');

const sourceVolume = persistentVolumeClaim.describe('The volume that contains the backups.');
const location = z.object({ s3: s3(z.string(), z.string()), persistentVolumeClaim: sourceVolume }).partial();
export type BackupLocation = z.infer<typeof location>;

const target = z
  .object({
    s3: s3(z.string().regex(/^[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]$/), z.string().regex(/^https?:\/\/[^\s]+$/)),
    persistentVolumeClaim: persistentVolumeClaim.describe(
      'A volume. It can be lost together with the Kubernetes cluster, so keep another copy elsewhere.',
    ),
  })
  .partial()
  .meta({
    description: 'Where backups are stored.',
    ...celRules([
      '!has(self.s3) || !has(self.persistentVolumeClaim)',
      'backup.target must specify either s3 or persistentVolumeClaim, not both',
    ]),
  });

/**
 * Returns the schema of a duration string, such as `60s`, that matches `pattern`. The number of digits is
 * limited so that the value in milliseconds is a safe integer.
 */
const duration = (pattern: RegExp) =>
  z
    .string()
    .max(16)
    .regex(pattern)
    .refine(
      (text) => /^(\d{1,12}s|\d{1,11}m|\d{1,9}h|\d{1,8}d)$/.test(text),
      'expected a duration of less than 100000000d',
    );

const logArchive = z
  .object({
    interval: duration(/^[0-9]+(s|m|h)$/).describe(
      'Interval between restore points, which is the recovery point objective. Defaults to 60s.',
    ),
    retention: duration(/^[0-9]+(s|m|h|d)$/).describe(
      'How far back point-in-time recovery is possible. Defaults to 7d. With 0s, only backups can be restored.',
    ),
  })
  .partial()
  .describe('Continuous archiving of committed writes to the backup target.');

const agePublicKey = z
  .string()
  .max(62)
  .regex(/^age1[02-9ac-hj-np-z]{58}$/);
const credentialsSecret = 'Name of a Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.';

export const clusterBackupSchema = z
  .object({
    target,
    credentials: z
      .object({
        secretName: objectNameSchema
          .optional()
          .describe(
            `${credentialsSecret} It is reread for each backup. Defaults to the pods' cloud identity.`,
          ),
      })
      .describe('Credentials for an S3 target.'),
    encryption: z
      .object({
        recipients: z
          .array(agePublicKey)
          .min(1)
          .max(16)
          .optional()
          .describe('The age public keys to encrypt to. Any of their private keys can decrypt the backups.'),
      })
      .describe('Backup encryption. Without it, read access to the target reveals all keys and values.'),
    logArchive,
    resources: resourcesSchema.describe(
      'Resources of the pods that serve backup PVCs. Defaults to requests of 10m and 64Mi, a memory limit of ' +
        '256Mi, and otherwise the resources of a worker.',
    ),
    testRestoreResources: resourcesSchema.describe(
      'Resources of the test restore Job. Defaults to those of a worker, with a memory limit of at least 1Gi.',
    ),
    pod: podPlacementSchema.describe(
      'Metadata and scheduling of the backup pods, which serve backup PVCs and run test restores. Each ' +
        'field replaces the same field of spec.pod.',
    ),
  })
  .partial()
  .describe('Backup settings. A KvorumBackup fails unless a target is set.');

export const clusterRestoreSchema = z
  .object({
    source: location.meta({
      description: 'Where the backups are stored.',
      ...celRules([
        'has(self.s3) != has(self.persistentVolumeClaim)',
        'restore.source must specify exactly one of s3 and persistentVolumeClaim',
      ]),
    }),
    credentials: z
      .object({ secretName: objectNameSchema.describe(credentialsSecret) })
      .describe("Credentials for the source. Defaults to backup.credentials, or the pods' cloud identity."),
    decryptionKey: decryptionKeySchema.describe(
      'The key for encrypted backups. Pods mount it only until the cluster has been restored.',
    ),
    sourceCluster: z
      .string()
      .max(128)
      .describe('The cluster that was backed up, as NAMESPACE/NAME. Required if the source has several.'),
    backupID: z
      .string()
      .max(512)
      .describe('ID of the backup, such as 2026-12-18T03-17-02Z. Defaults to the latest complete backup.'),
    targetTime: timestampFieldSchema.describe(
      'The point in time to restore, such as 2026-12-18T14:03:00Z. Defaults to the latest recovery point.',
    ),
  })
  .partial()
  .describe(
    'Creates the cluster from a backup. It has no effect on an existing cluster, so it is safe to leave it set.',
  );
