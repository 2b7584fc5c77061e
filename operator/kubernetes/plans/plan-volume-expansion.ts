/**
 * Plans volume expansion. The StatefulSet's claim template is immutable, so new volumes are created at the
 * original size and expanded immediately afterwards.
 */
import { nameOf, type VolumeClaim } from '../api/api-objects.js';
import { parseQuantity } from '../objects/cluster-spec.js';
import type { ObservedState } from '../objects/observed-state.js';
import { hasVeleroExcludeLabel } from '../objects/velero.js';

/** The expansion of one PVC. The sizes are Kubernetes quantities. */
export interface VolumeExpansion {
  claim: string;
  from: string;
  to: string;
}

export function planVolumeExpansion({ claims, cluster }: ObservedState): VolumeExpansion[] {
  const to = cluster.spec.storage.size;
  const wanted = parseQuantity(to);
  if (wanted === null) return [];
  return claims.flatMap((claim) => {
    const from = requestOf(claim);
    const now = parseQuantity(from);
    if (claim.status?.phase !== 'Bound' || now === null || now >= wanted) return [];
    return [{ claim: nameOf(claim), from, to }];
  });
}

/** Returns the names of the PVCs that lack the Velero exclusion label. */
export function unlabeledPvcs({ claims }: ObservedState): string[] {
  return claims.filter((claim) => !hasVeleroExcludeLabel(claim)).map(nameOf);
}

/** Returns a message for each volume that is larger than the spec requests. Volumes are never shrunk. */
export function oversizedVolumeWarnings({ claims, cluster }: ObservedState): string[] {
  const { size } = cluster.spec.storage;
  const wanted = parseQuantity(size) ?? Infinity;
  return claims
    .filter((claim) => (parseQuantity(requestOf(claim)) ?? 0) > wanted)
    .map((claim) => `PVC ${nameOf(claim)} cannot shrink from ${requestOf(claim)} to ${size}`);
}

function requestOf(claim: VolumeClaim): string {
  return claim.spec?.resources?.requests?.storage ?? '';
}

/** Returns the names of the PVCs whose requested expansion has not completed. */
export function expandingPvcs({ claims }: ObservedState): string[] {
  const isExpanding = (claim: VolumeClaim) => {
    const capacity = parseQuantity(claim.status?.capacity?.storage ?? '') ?? Infinity;
    return capacity < (parseQuantity(requestOf(claim)) ?? 0);
  };
  return claims.filter(isExpanding).map(nameOf);
}
