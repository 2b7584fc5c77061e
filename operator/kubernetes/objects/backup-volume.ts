/** Parses the backup target of a spec, and mounts the backup credentials and decryption key into pods. */
import type { V1Volume, V1VolumeMount } from '@kubernetes/client-node';
import { targetSpecOf } from '../../../core/backup/target-spec.js';
import type { TargetSpec } from '../../../core/backup/target-spec.js';
import { identityVariable } from '../../../platform/configuration/backup-identity-setting.js';
import type { Json } from '../api/api-objects.js';
import { namesOf, volumePort } from './object-names.js';
import { isFields } from './untrusted-fields.js';
import type { Fields } from './untrusted-fields.js';

const volume = 'backup-credentials';
const folder = '/etc/kvorum/backup';
const identityVolume = 'backup-identity';
const identityFolder = '/etc/kvorum/backup-identity';

/** The volumes, mounts and environment variables to add to a pod. */
export interface BackupParts {
  volumes: Json<V1Volume>[];
  mounts: Json<V1VolumeMount>[];
  variables: Record<string, string>;
}

/** Returns the PVC name in a backup or restore target, or '' if the target is not a PVC. */
export function claimNameOf(target: unknown): string {
  const { name } = ((target as Fields | undefined)?.claim ?? {}) as Fields;
  return typeof name === 'string' ? name : '';
}

/** Returns the `TargetSpec` of a PVC target. `host` is the host name of the pod that serves the volume. */
export function claimPlace(target: unknown, host: string): TargetSpec {
  const { folder } = ((target as Fields | undefined)?.claim ?? {}) as Fields;
  const within = typeof folder === 'string' ? folder : '';
  return { claim: { name: claimNameOf(target), folder: within, host, port: volumePort } };
}

/** Parses `spec.backup`. Returns null if it specifies no valid target. */
export function parseBackupTarget({ target, encryption }: Fields, cluster: string): TargetSpec | null {
  const settings = encryption ?? {};
  // Malformed encryption settings must not result in plaintext backups.
  if (!isFields(settings)) return null;
  const { recipients } = settings;
  const isClaim = claimNameOf(target) !== '';
  const place = isClaim
    ? claimPlace(target, namesOf(cluster).backups)
    : { s3: (target as Fields | null)?.s3 };
  return targetSpecOf({ ...place, recipients });
}

/** Mounts the Secret with the backup credentials. If `secret` is '', the pod's own identity is used. */
export function backupParts(secret: string): BackupParts {
  if (secret === '') return { volumes: [], mounts: [], variables: {} };
  return {
    // Optional, so that workers start without the Secret. Backups then report the missing credentials.
    volumes: [{ name: volume, secret: { secretName: secret, optional: true } }],
    mounts: [{ name: volume, mountPath: folder, readOnly: true }],
    variables: { KVORUM_BACKUP_CREDENTIALS: folder },
  };
}

/**
 * Mounts the Secret with the decryption key for backups.
 *
 * @param secret - The name of the Secret; '' mounts nothing.
 * @param optional - Whether the Secret may be created or deleted while the pod runs.
 */
export function identityParts(secret: string, optional = false): BackupParts {
  if (secret === '') return { volumes: [], mounts: [], variables: {} };
  const source = { secretName: secret, defaultMode: 0o440, ...(optional ? { optional } : {}) };
  return {
    // Readable only by the pod's group, to which the process belongs.
    volumes: [{ name: identityVolume, secret: source }],
    mounts: [{ name: identityVolume, mountPath: identityFolder, readOnly: true }],
    variables: { [identityVariable]: identityFolder },
  };
}
