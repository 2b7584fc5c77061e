/**
 * The backup that a new store is made from, and what the workers' pods need to read it. They have that only
 * while there is no store: afterwards the claim and the Secrets may go, and the field may stay.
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
  /** Of the volume with the backups; '' if they are elsewhere. */
  claimName: string;
  /** With the credentials; '' for those that backups are made with. */
  secretName: string;
  /** With the private key of backups that are encrypted; '' for others. */
  identitySecret: string;
}

function textOf(value: unknown): string {
  return typeof value === 'string' ? value : '';
}

/**
 * Null if nothing is to be restored. `backupTarget`: of the same cluster, whose volume may be the one that it
 * is restored from: then one pod hands it out for both.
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

/** Of the template for the workers' pods: they can read the backup. */
export function hasRestoreParts(source: RestoreSource, { volumes = [] }: PodSpec = {}): boolean {
  const own = [source.secretName, source.identitySecret].filter((name) => name !== '');
  return volumes.some(({ secret }) => own.includes(secret?.secretName ?? ''));
}
