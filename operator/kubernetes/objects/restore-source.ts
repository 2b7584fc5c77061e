/**
 * Interprets `spec.restore` of a KvorumCluster, which names the backup that provides a new cluster's initial
 * data. Determines the PVC and Secrets that the workers need to read that backup. They are used only while
 * the cluster is being created. Afterwards they can be deleted, even if `spec.restore` remains set.
 */
import { isJsonObject } from '../../../core/json.js';
import { formatRestoreSpec } from '../../../core/backup/restore-spec.js';
import type { ApiObject, PodSpec } from '../api/api-objects.js';
import type { ClusterSpecFields } from '../schemas/cluster.js';
import { asObject } from './untrusted-fields.js';
import { toBackupTargetSpec } from './backup-volume.js';
import { clusterObjectNames } from './object-names.js';

export interface RestoreSource {
  /** A `RestoreSpec` as JSON. */
  spec: string;
  /** Name of the PVC that contains the backups; '' if they are in S3. */
  claimName: string;
  /** Name of the Secret with the credentials; '' to use the credentials of `spec.backup`. */
  secretName: string;
  /** Name of the Secret with the decryption key; '' if the backup is not encrypted. */
  identitySecret: string;
}

/**
 * Returns the backup location and Secrets that `spec.restore` specifies, or null if it specifies no backup.
 */
export function toRestoreSource(spec: ClusterSpecFields, cluster: string): RestoreSource | null {
  const { restore = {}, backup } = spec;
  const { source = {}, credentials, decryptionKey, sourceCluster = '', backupID = '', targetTime } = restore;
  const claimName = source.persistentVolumeClaim?.claimName ?? '';
  // If backups are written to the same PVC, one pod serves both.
  const isShared = backup?.target?.persistentVolumeClaim?.claimName === claimName;
  const target = toBackupTargetSpec(source, clusterObjectNames(cluster)[isShared ? 'backups' : 'restored']);
  if (target === null) return null;
  const time = targetTime === undefined ? {} : { at: Date.parse(targetTime) };
  return {
    spec: formatRestoreSpec({ target, store: sourceCluster, backup: backupID, ...time }),
    claimName,
    secretName: credentials?.secretName ?? '',
    identitySecret: decryptionKey?.secretName ?? '',
  };
}

/**
 * Returns the validation errors in `spec.restore` of a KvorumCluster. That field is used only when the
 * cluster is first created, so callers must ignore these errors for an existing cluster.
 */
export function validateRestoreField(object: ApiObject): string[] {
  const { restore } = asObject(asObject(object).spec);
  return isJsonObject(restore) && !isJsonObject(restore.source)
    ? ['restore.source must be set; to start an empty cluster, remove restore']
    : [];
}

/** Whether a worker pod spec mounts one of the Secrets of the restore source. */
export function mountsRestoreSecrets(source: RestoreSource, { volumes = [] }: PodSpec = {}): boolean {
  const own = [source.secretName, source.identitySecret].filter((name) => name !== '');
  return volumes.some(({ secret }) => own.includes(secret?.secretName ?? ''));
}
