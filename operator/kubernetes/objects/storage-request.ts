/**
 * Records on the workers' StatefulSet from which `spec.storage` it was created. Its volume claim template
 * does not show that, because an admission webhook may have changed the template.
 */
import { createHash } from 'node:crypto';
import type { ApiObject } from '../api/api-objects.js';
import type { KvorumCluster } from './cluster-spec.js';
import { desiredPvcAnnotations } from './pvc-annotations.js';

const requestAnnotation = 'kvorum.dev/storage-digest';

/** Returns the annotations of a new StatefulSet if `existing` is null, and otherwise those that it keeps. */
export function storageRequestAnnotations(
  cluster: KvorumCluster,
  existing: ApiObject | null,
): Record<string, string> {
  const digest = existing === null ? storageDigest(cluster) : recordedDigest(existing);
  return digest === undefined ? {} : { [requestAnnotation]: digest };
}

/** Whether `statefulSet` was created from the current `spec.storage`, so that recreating it changes nothing. */
export function isCreatedFromCurrentStorage(cluster: KvorumCluster, statefulSet: ApiObject): boolean {
  return recordedDigest(statefulSet) === storageDigest(cluster);
}

function recordedDigest({ metadata }: ApiObject): string | undefined {
  return metadata?.annotations?.[requestAnnotation];
}

function storageDigest(cluster: KvorumCluster): string {
  const { size, className } = cluster.spec.storage;
  const request = [size, className, desiredPvcAnnotations(cluster)];
  return createHash('sha256').update(JSON.stringify(request)).digest('hex').slice(0, 16);
}
