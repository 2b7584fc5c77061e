/**
 * Plans changes to the labels and annotations of the workers' PVCs. The StatefulSet's claim template is
 * immutable, so new PVCs get the original metadata and are updated immediately afterwards.
 */
import { nameOf } from '../api/api-objects.js';
import { temporaryAnnotation } from '../objects/object-names.js';
import type { ObservedCluster, ObservedState, ObservedWorker } from '../objects/observed-state.js';
import { omitEmpty } from '../objects/pod-builder.js';
import { desiredPvcAnnotations, managedPvcAnnotations } from '../objects/pvc-annotations.js';
import { hasVeleroExcludeLabel, veleroExcludeLabels } from '../objects/velero.js';

export interface PvcMetadataPatch {
  claim: string;
  /** A JSON merge patch, in which null removes an annotation. */
  metadata: { labels?: Record<string, string>; annotations?: Record<string, string | null> };
}

/** Age up to which the PVC of a temporary worker counts as created for it, and not as retained from a scale-down. */
const newClaimMs = 60_000;

/** @param temporary - The worker that exists only for the duration of a replacement. */
export function planPvcMetadata(
  { cluster, claims, wallMs }: ObservedState,
  view: ObservedCluster,
  temporary?: ObservedWorker,
): PvcMetadataPatch[] {
  const permanent = new Set(view.workers.slice(0, cluster.spec.workers).map(({ claim }) => claim));
  return claims.flatMap((claim) => {
    const desired = desiredPvcAnnotations(cluster);
    const { annotations: actual = {}, creationTimestamp = '' } = claim.metadata ?? {};
    const obsolete = managedPvcAnnotations(claim).filter((key) => !Object.hasOwn(desired, key));
    if (
      claim === temporary?.claim &&
      !temporary.hasReplicas &&
      wallMs - Date.parse(creationTimestamp) < newClaimMs
    )
      desired[temporaryAnnotation] = 'true';
    if (permanent.has(claim) && temporaryAnnotation in actual) obsolete.push(temporaryAnnotation);
    const annotations = Object.fromEntries<string | null>([
      ...obsolete.map((key) => [key, null] as const),
      ...Object.entries(desired).filter(([key, value]) => actual[key] !== value),
    ]);
    const metadata = omitEmpty({
      labels: hasVeleroExcludeLabel(claim) ? {} : veleroExcludeLabels,
      annotations,
    });
    return Object.keys(metadata).length === 0 ? [] : [{ claim: nameOf(claim), metadata }];
  });
}
