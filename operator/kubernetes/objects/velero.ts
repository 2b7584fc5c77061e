/**
 * Integration with Velero, a Kubernetes backup tool. Excludes objects from Velero backups, and detects
 * objects that Velero has restored.
 *
 * The workers' volumes and the ring configuration (which records the disks that store each replica) must
 * match. Restoring an old version of either one causes lost quorum or stale data, so both are excluded. After
 * a disaster, the operator recreates them from the KvorumCluster, and the data is restored from a Kvorum
 * backup.
 */
import type { ApiObject } from '../api/api-objects.js';
import { commonLabels } from './object-names.js';
import { asObject } from './untrusted-fields.js';

const excludedLabel = 'velero.io/exclude-from-backup';
const restoredLabel = 'velero.io/restore-name';

/** Labels that exclude an object from Velero backups. */
export const veleroExcludeLabels: Readonly<Record<string, string>> = { [excludedLabel]: 'true' };

/** Returns the labels of the operator's own Lease and ConfigMaps, which Velero must not back up. */
export function operatorLabels(cluster: string): Record<string, string> {
  return { ...commonLabels(cluster, 'operator'), ...veleroExcludeLabels };
}

/** Whether the object has the exclusion label, with any value. A value set by the user is left unchanged. */
export function hasVeleroExcludeLabel({ metadata }: ApiObject): boolean {
  return metadata?.labels?.[excludedLabel] !== undefined;
}

/** Status message for a backup or restore object that Velero has restored. */
export const restoredByVeleroMessage =
  'This object was restored by Velero and is not run again. Create a new object to repeat the operation.';

/**
 * Whether Velero recreated the object and it has no status. Velero does not restore statuses, so a backup or
 * restore that completed long ago looks new. Running such a restore again could overwrite current values with
 * old ones.
 */
export function isRestoredByVelero(object: ApiObject): boolean {
  const { phase } = asObject(asObject(object).status);
  return object.metadata?.labels?.[restoredLabel] !== undefined && phase === undefined;
}
