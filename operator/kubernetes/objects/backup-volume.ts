/**
 * Converts the backup location in a KvorumCluster spec to a `TargetSpec`, and mounts the backup credentials
 * and decryption key into pods.
 */
import type { V1SecretVolumeSource, V1Volume, V1VolumeMount } from '@kubernetes/client-node';
import { withEncryptionRecipients, type TargetSpec } from '../../../core/backup/target-spec.js';
import { decryptionKeyVariable } from '../../../platform/configuration/backup-decryption-key-setting.js';
import type { Json } from '../api/api-objects.js';
import type { BackupLocation } from '../schemas/cluster-backup.js';
import { backupPvcServerPort } from './object-names.js';

/** The volumes, mounts and environment variables to add to a pod. */
export interface PodMounts {
  volumes: Json<V1Volume>[];
  mounts: Json<V1VolumeMount>[];
  variables: Record<string, string>;
}

export const emptyPodMounts: PodMounts = { volumes: [], mounts: [], variables: {} };

/** Returns a volume named `name` for a Secret, and its read-only mount at `mountPath`. */
export function secretMounts(name: string, mountPath: string, secret: Json<V1SecretVolumeSource>) {
  return { volumes: [{ name, secret }], mounts: [{ name, mountPath, readOnly: true }] };
}

/**
 * Converts the backup location in `spec.backup` or `spec.restore` to a `TargetSpec`. Returns null if neither
 * a bucket nor a PVC is specified.
 *
 * @param host - The name of the Service through which workers access the PVC.
 */
export function toBackupTargetSpec(
  { s3, persistentVolumeClaim: claim }: BackupLocation,
  host: string,
  recipients: readonly string[] = [],
): TargetSpec | null {
  if (claim !== undefined) {
    const served = { name: claim.claimName, folder: claim.subPath ?? '', host, port: backupPvcServerPort };
    return withEncryptionRecipients({ claim: served }, recipients);
  }
  if (s3 === undefined) return null;
  const { bucket, prefix = '', region = '', endpoint = '' } = s3;
  return withEncryptionRecipients({ s3: { bucket, prefix, region, endpoint } }, recipients);
}

/** Mounts the Secret with the backup credentials. If `secret` is '', the pod's own identity is used. */
export function backupCredentialMounts(secret: string): PodMounts {
  if (secret === '') return emptyPodMounts;
  const directory = '/etc/kvorum/backup';
  // Optional, so that workers start without the Secret. Backups then report the missing credentials.
  const mounts = secretMounts('backup-credentials', directory, { secretName: secret, optional: true });
  return { ...mounts, variables: { KVORUM_BACKUP_CREDENTIALS: directory } };
}

/**
 * Mounts the Secret with the decryption key for backups.
 *
 * @param secret - The name of the Secret; '' mounts nothing.
 * @param optional - Whether the Secret may be created or deleted while the pod runs.
 */
export function decryptionKeyMounts(secret: string, optional = false): PodMounts {
  if (secret === '') return emptyPodMounts;
  const directory = '/etc/kvorum/backup-identity';
  // Readable only by the pod's group, to which the process belongs.
  const source = { secretName: secret, defaultMode: 0o440, ...(optional ? { optional } : {}) };
  const variables = { [decryptionKeyVariable]: directory };
  return { ...secretMounts('backup-identity', directory, source), variables };
}
