/**
 * Plans volume expansion. The StatefulSet's claim template is immutable, so new volumes are created at the
 * original size and expanded immediately afterwards.
 */
import { nameOf } from '../api/api-objects.js';
import type { VolumeClaim } from '../api/api-objects.js';
import { quantityOf } from '../objects/cluster-spec.js';
import type { Observation } from '../objects/observation.js';
import { isSettledForVelero } from '../objects/velero.js';

/** The expansion of one PVC. The sizes are Kubernetes quantities. */
export interface Growth {
  claim: string;
  from: string;
  to: string;
}

export function planGrowth({ claims, cluster }: Observation): Growth[] {
  const to = cluster.spec.storage.size;
  const wanted = quantityOf(to);
  if (wanted === null) return [];
  return claims.flatMap((claim) => {
    const from = requestOf(claim);
    const now = quantityOf(from);
    if (claim.status?.phase !== 'Bound' || now === null || now >= wanted) return [];
    return [{ claim: nameOf(claim), from, to }];
  });
}

/** Returns the names of the PVCs that lack the Velero exclusion label. */
export function unsettledClaims({ claims }: Observation): string[] {
  return claims.filter((claim) => !isSettledForVelero(claim)).map(nameOf);
}

/** Returns a message for each volume that is larger than the spec requests. Volumes are never shrunk. */
export function largerThanAsked({ claims, cluster }: Observation): string[] {
  const { size } = cluster.spec.storage;
  const wanted = quantityOf(size) ?? Infinity;
  return claims
    .filter((claim) => (quantityOf(requestOf(claim)) ?? 0) > wanted)
    .map((claim) => `PVC ${nameOf(claim)} cannot shrink from ${requestOf(claim)} to ${size}`);
}

function requestOf(claim: VolumeClaim): string {
  return claim.spec?.resources?.requests?.storage ?? '';
}

/** Returns the names of the PVCs whose requested expansion has not completed. */
export function growing({ claims }: Observation): string[] {
  return claims
    .filter((claim) => {
      const asked = quantityOf(requestOf(claim));
      const there = quantityOf(claim.status?.capacity?.storage ?? '');
      return asked !== null && there !== null && there < asked;
    })
    .map(nameOf);
}
