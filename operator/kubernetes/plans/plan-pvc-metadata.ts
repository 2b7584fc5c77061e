/**
 * Plans changes to the labels and annotations of the workers' PVCs. The StatefulSet's claim template is
 * immutable, so new PVCs get the original metadata and are updated immediately afterwards.
 */
import { nameOf } from '../api/api-objects.js';
import { reviewAnnotation, temporaryAnnotation } from '../objects/object-names.js';
import {
  mayHaveOnlyCopy,
  type ObservedCluster,
  type ObservedState,
  type ObservedWorker,
} from '../objects/observed-state.js';
import { omitEmpty } from '../objects/pod-builder.js';
import { desiredPvcAnnotations, managedPvcAnnotations } from '../objects/pvc-annotations.js';
import { hasVeleroExcludeLabel, veleroExcludeLabels } from '../objects/velero.js';
import { hasNewClaim } from './plan-move.js';

export interface PvcMetadataPatch {
  claim: string;
  /** A JSON merge patch, in which null removes an annotation. */
  metadata: { labels?: Record<string, string>; annotations?: Record<string, string | null> };
}

/** @param temporary - The workers that exist only for the duration of a replacement. */
export function planPvcMetadata(
  observation: ObservedState,
  view: ObservedCluster,
  temporary: readonly ObservedWorker[],
): PvcMetadataPatch[] {
  const { cluster, claims } = observation;
  return claims.flatMap((claim) => {
    const desired = desiredPvcAnnotations(cluster);
    const actual = claim.metadata?.annotations ?? {};
    const obsolete = managedPvcAnnotations(claim).filter((key) => !Object.hasOwn(desired, key));
    const worker = view.workers.find((one) => one.claim === claim);
    if (worker !== undefined) {
      const isNew = !worker.hasReplicas && hasNewClaim(worker);
      if (temporary.includes(worker) && isNew) desired[temporaryAnnotation] = 'true';
      else if (worker.ordinal < cluster.spec.workers && temporaryAnnotation in actual)
        obsolete.push(temporaryAnnotation);
      if (mayHaveOnlyCopy(observation, worker)) desired[reviewAnnotation] = 'true';
      else if (reviewAnnotation in actual) obsolete.push(reviewAnnotation);
    }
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
