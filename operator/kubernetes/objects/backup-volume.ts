/** Where backups go, and the Secret with the credentials for that, as the workers' pods see it. */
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

export interface BackupParts {
  volumes: Json<V1Volume>[];
  mounts: Json<V1VolumeMount>[];
  variables: Record<string, string>;
}

/** '' where `target`, of a backup or a restore, names none. */
export function claimNameOf(target: unknown): string {
  const { name } = ((target as Fields | undefined)?.claim ?? {}) as Fields;
  return typeof name === 'string' ? name : '';
}

/** `host`: of the pod that hands it out. */
export function claimPlace(target: unknown, host: string): TargetSpec {
  const { folder } = ((target as Fields | undefined)?.claim ?? {}) as Fields;
  const within = typeof folder === 'string' ? folder : '';
  return { claim: { name: claimNameOf(target), folder: within, host, port: volumePort } };
}

/** Of `spec.backup` of this cluster; null if it names no place. */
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

/** `secret` empty: what the pod's own identity may do. */
export function backupParts(secret: string): BackupParts {
  if (secret === '') return { volumes: [], mounts: [], variables: {} };
  return {
    // Workers start without it; backups say then what they lack.
    volumes: [{ name: volume, secret: { secretName: secret, optional: true } }],
    mounts: [{ name: volume, mountPath: folder, readOnly: true }],
    variables: { KVORUM_BACKUP_CREDENTIALS: folder },
  };
}

/**
 * `secret`: with the private key of backups that are encrypted; '' where none is to be read. `optional`: it
 * may come and go while the pod runs.
 */
export function identityParts(secret: string, optional = false): BackupParts {
  if (secret === '') return { volumes: [], mounts: [], variables: {} };
  const source = { secretName: secret, defaultMode: 0o440, ...(optional ? { optional } : {}) };
  return {
    // Readable for the pod's group alone, which is that of the process.
    volumes: [{ name: identityVolume, secret: source }],
    mounts: [{ name: identityVolume, mountPath: identityFolder, readOnly: true }],
    variables: { [identityVariable]: identityFolder },
  };
}
