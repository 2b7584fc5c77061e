/** The annotations that `spec.storage.annotations` adds to the workers' PVCs. */
import type { VolumeClaim } from '../api/api-objects.js';
import type { KvorumCluster } from './cluster-spec.js';

/** Lists the annotations that came from the spec, so that the operator removes no others. */
const managedKeys = 'kvorum.dev/managed-annotations';

export function desiredPvcAnnotations({ spec }: KvorumCluster): Record<string, string> {
  const keys = Object.keys(spec.pvcAnnotations).sort();
  return keys.length === 0 ? {} : { ...spec.pvcAnnotations, [managedKeys]: keys.join() };
}

/** Returns the keys of the annotations that the operator has added to a PVC. */
export function managedPvcAnnotations({ metadata }: VolumeClaim): string[] {
  const keys = metadata?.annotations?.[managedKeys];
  return keys === undefined ? [] : [...keys.split(','), managedKeys];
}
