/**
 * Parses `spec.restore`: the backup from which a new cluster is restored, and the resources that worker pods
 * need to read it. Pods reference these only until the cluster has been created. Afterwards the PVC and the
 * Secrets may be deleted, and the field may remain in the spec.
 */
import { formatWanted } from '../../../core/backup/wanted-restore.js';
import type { TargetSpec } from '../../../core/backup/target-spec.js';
import type { PodSpec } from '../api/api-objects.js';
import { claimNameOf, claimPlace } from './backup-volume.js';
import { namesOf } from './object-names.js';
import { fieldsOf } from './untrusted-fields.js';

export interface RestoreSource {
  /** A `WantedRestore` as JSON. */
  wanted: string;
  /** Name of the PVC that contains the backups; '' if they are in S3. */
  claimName: string;
  /** Name of the Secret with the credentials; '' to use the credentials of `spec.backup`. */
  secretName: string;
  /** Name of the Secret with the decryption key; '' if the backup is not encrypted. */
  identitySecret: string;
}

function textOf(value: unknown): string {
  return typeof value === 'string' ? value : '';
}

/**
 * Parses `spec.restore`. Returns null if it specifies no source.
 *
 * @param backupTarget - The cluster's `spec.backup.target`. If it uses the same PVC, one pod serves both.
 */
export function parseRestoreSource(
  value: unknown,
  backupTarget: unknown,
  cluster: string,
): RestoreSource | null {
  const { target, credentials, identity, store, backup, at } = fieldsOf(value);
  const s3 = fieldsOf(fieldsOf(target).s3);
  const [bucket, claimName] = [textOf(s3.bucket), claimNameOf(target)];
  if (bucket === '' && claimName === '') return null;
  const names = namesOf(cluster);
  const host = claimNameOf(backupTarget) === claimName ? names.backups : names.restored;
  const place: TargetSpec =
    claimName === ''
      ? {
          s3: { bucket, prefix: textOf(s3.prefix), region: textOf(s3.region), endpoint: textOf(s3.endpoint) },
        }
      : claimPlace(target, host);
  const atMs = Date.parse(textOf(at));
  const instant = Number.isNaN(atMs) ? {} : { at: atMs };
  return {
    wanted: formatWanted({ target: place, store: textOf(store), backup: textOf(backup), ...instant }),
    claimName,
    secretName: textOf(fieldsOf(credentials).secretName),
    identitySecret: textOf(fieldsOf(identity).secretName),
  };
}

/** Whether a worker pod spec mounts one of the Secrets of the restore source. */
export function hasRestoreParts(source: RestoreSource, { volumes = [] }: PodSpec = {}): boolean {
  const own = [source.secretName, source.identitySecret].filter((name) => name !== '');
  return volumes.some(({ secret }) => own.includes(secret?.secretName ?? ''));
}
