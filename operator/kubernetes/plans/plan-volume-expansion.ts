/** Plans volume expansion, and describes the volumes that differ from `spec.storage`. */
import { isTerminating, nameOf, type VolumeClaim } from '../api/api-objects.js';
import { parseVolumeBytes } from '../objects/cluster-spec.js';
import { clusterObjectNames, parsePvcOrdinal } from '../objects/object-names.js';
import type { ObservedState } from '../objects/observed-state.js';

/** The expansion of one PVC. The sizes are Kubernetes quantities. */
export interface VolumeExpansion {
  claim: string;
  from: string;
  to: string;
}

export function planVolumeExpansion(observation: ObservedState): VolumeExpansion[] {
  const to = observation.cluster.spec.storage.size;
  const wanted = parseVolumeBytes(to);
  if (wanted === null) return [];
  return claimsInUse(observation).flatMap((claim) => {
    const from = requestOf(claim);
    const now = parseVolumeBytes(from) ?? wanted;
    // Kubernetes allows lowering the request of an expansion that has not succeeded.
    const isCorrection = now > wanted && capacityOf(claim) < wanted;
    return now < wanted || isCorrection ? [{ claim: nameOf(claim), from, to }] : [];
  });
}

/** Returns a message for each volume that is still smaller than the spec requests. */
export function pendingExpansions(observation: ObservedState): string[] {
  const { size } = observation.cluster.spec.storage;
  return claimsInUse(observation)
    .filter((claim) => capacityOf(claim) < (parseVolumeBytes(size) ?? 0))
    .map((claim) => {
      const { capacity, conditions = [] } = claim.status ?? {};
      const details = conditions.map(({ type = '', message = type }) => ` (${message})`).join('');
      return `PVC ${nameOf(claim)} to expand from ${capacity?.storage ?? ''} to ${size}${details}`;
    });
}

/** Returns a message for each volume that needs an administrator, because the operator cannot correct it. */
export function volumeWarnings(observation: ObservedState): string[] {
  const { size, className } = observation.cluster.spec.storage;
  return claimsInUse(observation).flatMap((claim) => {
    const subject = `PVC ${nameOf(claim)}`;
    const actualClass = claim.spec?.storageClassName ?? '';
    if (isTerminating(claim)) return [`${subject} is being deleted, and will be replaced with its pod`];
    if (className !== '' && actualClass !== className)
      return [`${subject} keeps the StorageClass "${actualClass}"; only new volumes use "${className}"`];
    const isOversized = (parseVolumeBytes(requestOf(claim)) ?? 0) > (parseVolumeBytes(size) ?? Infinity);
    return isOversized ? [`${subject} cannot shrink from ${requestOf(claim)} to ${size}`] : [];
  });
}

/** Returns the bound PVCs, except those that a scale-down has left behind. */
function claimsInUse({ claims, cluster, statefulSet }: ObservedState): VolumeClaim[] {
  const names = clusterObjectNames(cluster.name);
  const count = statefulSet?.spec?.replicas ?? 0;
  return claims.filter(
    (claim) => claim.status?.phase === 'Bound' && (parsePvcOrdinal(names, nameOf(claim)) ?? count) < count,
  );
}

function requestOf(claim: VolumeClaim): string {
  return claim.spec?.resources?.requests?.storage ?? '';
}

function capacityOf(claim: VolumeClaim): number {
  return parseVolumeBytes(claim.status?.capacity?.storage ?? '') ?? Infinity;
}
