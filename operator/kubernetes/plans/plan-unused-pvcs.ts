/**
 * Plans the deletion of worker PVCs that contain no data that the cluster needs, and the replacement of the
 * immutable volume claim template from which new PVCs are created.
 */
import { isDeepStrictEqual } from 'node:util';
import { isTerminating, nameOf, uidOf, type VolumeClaim } from '../api/api-objects.js';
import { parseVolumeBytes } from '../objects/cluster-spec.js';
import {
  parsePvcOrdinal,
  reviewAnnotation,
  temporaryAnnotation,
  workerName,
} from '../objects/object-names.js';
import type { ObservedCluster, ObservedState } from '../objects/observed-state.js';
import { desiredPvcAnnotations } from '../objects/pvc-annotations.js';
import { isCreatedFromCurrentStorage } from '../objects/storage-request.js';
import type { ScalePlan } from './plan-scale.js';

/** A PVC to delete. The deletion fails if the PVC has changed since it was observed. */
export type UnusedPvc = { claim: string; uid: string; resourceVersion: string } &
  /** The PVC never had a volume. Its pod, if any, is deleted too, so that both are recreated. */
  (
    | { type: 'unbound'; pod: { name: string; uid: string } | null }
    /** The PVC belongs to a worker that a scale-down has removed. */
    | { type: 'drained'; ordinal: number }
  );

/** Time that a PVC is given to bind before it is replaced, in milliseconds. */
const bindingMs = 10_000;

/**
 * Returns whether the workers' StatefulSet must be recreated, because it would create PVCs that differ from
 * `spec.storage`. The size and the annotations matter only while a worker lacks a volume, because existing
 * PVCs are updated in place. Differences that an admission webhook has introduced are accepted.
 */
export function isClaimTemplateOutdated(
  { cluster, statefulSet }: ObservedState,
  view: ObservedCluster,
  scale: ScalePlan,
): boolean {
  const template = statefulSet?.spec?.volumeClaimTemplates?.[0];
  if (statefulSet === null || template === undefined) return false;
  if (isCreatedFromCurrentStorage(cluster, statefulSet)) return false;
  const { size, className } = cluster.spec.storage;
  if ((template.spec?.storageClassName ?? '') !== className) return true;
  const bound = view.workers.slice(0, scale.replicas).filter(({ claim }) => claim?.status?.phase === 'Bound');
  const hasAnnotations = isDeepStrictEqual(
    { ...template.metadata?.annotations },
    desiredPvcAnnotations(cluster),
  );
  return bound.length < scale.replicas && !(requestsSize(template, size) && hasAnnotations);
}

export function planUnusedPvcs(observation: ObservedState, view: ObservedCluster): UnusedPvc[] {
  return [...planUnboundPvcs(observation, view), ...planDrainedPvcs(observation, view)];
}

/**
 * Selects the PVCs that were created from an earlier claim template and have never been bound, for example
 * because their StorageClass does not exist. Only PVCs that are older than the StatefulSet qualify, so a
 * replacement is never replaced again for the same spec.
 */
function planUnboundPvcs(observation: ObservedState, view: ObservedCluster): UnusedPvc[] {
  const { cluster, statefulSet, wallMs } = observation;
  const { size, className } = cluster.spec.storage;
  const setCreatedAt = Date.parse(statefulSet?.metadata?.creationTimestamp ?? '');
  return view.workers.slice(0, view.currentReplicas).flatMap(({ id, uid, pod, claim }): UnusedPvc[] => {
    if (claim === null || !isBlank(claim) || (pod?.spec?.nodeName ?? '') !== '') return [];
    const createdAt = Date.parse(claim.metadata?.creationTimestamp ?? '');
    const isCurrent = (claim.spec?.storageClassName ?? '') === className && requestsSize(claim, size);
    // Timestamps have a resolution of one second, and a current PVC of the default class looks different too.
    const isOlder = className === '' ? createdAt < setCreatedAt : createdAt <= setCreatedAt;
    if (isCurrent || !isOlder || wallMs - createdAt < bindingMs) return [];
    return [{ ...identify(claim), type: 'unbound', pod: pod === null ? null : { name: id, uid } }];
  });
}

/** Whether a PVC has no volume, and does not ask for a particular volume or for the contents of a snapshot. */
function isBlank(claim: VolumeClaim): boolean {
  const { volumeName = '', selector, dataSource, dataSourceRef } = claim.spec ?? {};
  const hasSource = volumeName !== '' || (selector ?? dataSource ?? dataSourceRef) !== undefined;
  return claim.status?.phase === 'Pending' && !hasSource && !isTerminating(claim);
}

/**
 * Selects the PVCs of removed workers if they were temporary or `spec.storage.whenScaled` is `Delete`.
 * Their data is redundant once all partitions are fully replicated on other workers, unless a data loss was
 * accepted: such a volume may then contain the only copy of the lost data.
 */
function planDrainedPvcs(observation: ObservedState, view: ObservedCluster): UnusedPvc[] {
  const { cluster, statefulSet, controller, claims, pods } = observation;
  const { storage, acceptDataLoss, workers } = cluster.spec;
  const ring = controller?.settled === true && controller.haltReason === '' ? controller.ring : null;
  if (acceptDataLoss !== '') return [];
  if (statefulSet === null || ring === null || !view.fullyReplicated) return [];
  return claims.flatMap((claim): UnusedPvc[] => {
    if (storage.whenScaled !== 'Delete' && claim.metadata?.annotations?.[temporaryAnnotation] !== 'true')
      return [];
    if (claim.metadata?.annotations?.[reviewAnnotation] === 'true') return [];
    const ordinal = parsePvcOrdinal(view.names, nameOf(claim));
    if (ordinal === null || ordinal < Math.max(workers, view.workers.length)) return [];
    const id = workerName(view.names, ordinal);
    if (isTerminating(claim) || id in ring.members || pods.some((pod) => nameOf(pod) === id)) return [];
    return [{ ...identify(claim), type: 'drained', ordinal }];
  });
}

function requestsSize({ spec }: VolumeClaim, size: string): boolean {
  const requested = parseVolumeBytes(spec?.resources?.requests?.storage ?? '');
  return requested === null || requested === parseVolumeBytes(size);
}

function identify(claim: VolumeClaim) {
  return { claim: nameOf(claim), uid: uidOf(claim), resourceVersion: claim.metadata?.resourceVersion ?? '' };
}
