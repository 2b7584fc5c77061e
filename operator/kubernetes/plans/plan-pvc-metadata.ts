/**
 * Plans changes to the labels and annotations of the workers' PVCs. The StatefulSet's claim template is
 * immutable, so new PVCs get the original metadata and are updated immediately afterwards.
 */
import { nameOf } from '../api/api-objects.js';
import type { ObservedState } from '../objects/observed-state.js';
import { omitEmpty } from '../objects/pod-builder.js';
import { desiredPvcAnnotations, managedPvcAnnotations } from '../objects/pvc-annotations.js';
import { hasVeleroExcludeLabel, veleroExcludeLabels } from '../objects/velero.js';

export interface PvcMetadataPatch {
  claim: string;
  /** A JSON merge patch, in which null removes an annotation. */
  metadata: { labels?: Record<string, string>; annotations?: Record<string, string | null> };
}

export function planPvcMetadata({ cluster, claims }: ObservedState): PvcMetadataPatch[] {
  const desired = desiredPvcAnnotations(cluster);
  return claims.flatMap((claim) => {
    const actual = claim.metadata?.annotations ?? {};
    const obsolete = managedPvcAnnotations(claim).filter((key) => !Object.hasOwn(desired, key));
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
