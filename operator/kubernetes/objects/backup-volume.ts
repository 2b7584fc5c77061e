/**
 * Converts the backup location in a KvorumCluster spec to a `TargetSpec`, and mounts the backup credentials
 * and decryption key into pods.
 */
import type { V1Volume, V1VolumeMount } from '@kubernetes/client-node';
import { withEncryptionRecipients, type TargetSpec } from '../../../core/backup/target-spec.js';
import { decryptionKeyVariable } from '../../../platform/configuration/backup-identity-setting.js';
import type { Json } from '../api/api-objects.js';
import type { BackupLocation } from '../schemas/cluster-backup.js';
import { backupPvcServerPort } from './object-names.js';

const volume = 'backup-credentials';
const directory = '/etc/kvorum/backup';
const identityVolume = 'backup-identity';
const identityDirectory = '/etc/kvorum/backup-identity';

/** The volumes, mounts and environment variables to add to a pod. */
export interface PodMounts {
  volumes: Json<V1Volume>[];
  mounts: Json<V1VolumeMount>[];
  variables: Record<string, string>;
}

/**
 * Converts the location fields of `spec.backup` or `spec.restore` to a `TargetSpec`. Returns null if they
 * specify no location.
 *
 * @param host - The host name of the pod that serves a PVC.
 */
export function toTargetSpec(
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
  if (secret === '') return { volumes: [], mounts: [], variables: {} };
  return {
    // Optional, so that workers start without the Secret. Backups then report the missing credentials.
    volumes: [{ name: volume, secret: { secretName: secret, optional: true } }],
    mounts: [{ name: volume, mountPath: directory, readOnly: true }],
    variables: { KVORUM_BACKUP_CREDENTIALS: directory },
  };
}

/**
 * Mounts the Secret with the decryption key for backups.
 *
 * @param secret - The name of the Secret; '' mounts nothing.
 * @param optional - Whether the Secret may be created or deleted while the pod runs.
 */
export function decryptionKeyMounts(secret: string, optional = false): PodMounts {
  if (secret === '') return { volumes: [], mounts: [], variables: {} };
  const source = { secretName: secret, defaultMode: 0o440, ...(optional ? { optional } : {}) };
  return {
    // Readable only by the pod's group, to which the process belongs.
    volumes: [{ name: identityVolume, secret: source }],
    mounts: [{ name: identityVolume, mountPath: identityDirectory, readOnly: true }],
    variables: { [decryptionKeyVariable]: identityDirectory },
  };
}
