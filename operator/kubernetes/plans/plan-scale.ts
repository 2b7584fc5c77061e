/**
 * Plans the size of the workers' StatefulSet. A scale-down removes a worker only once it stores no partition
 * replicas, so workers are drained first. While the placement of replicas is unknown, no worker is removed.
 */
import type { WorkerId } from '../../../core/ring/ring-record.js';
import { nameOf } from '../api/api-objects.js';
import { parsePvcOrdinal, workerName } from '../objects/object-names.js';
import { replicaHostOrdinals, type ObservedCluster, type ObservedState } from '../objects/observed-state.js';

export interface ScalePlan {
  /** The desired number of workers; never less than the replication factor. */
  wanted: number;
  replicas: number;
  /**
   * Whether the plan reduces the StatefulSet's `spec.replicas`. Before applying such a plan, the operator
   * rereads the ring configuration to confirm that the removed workers store no data.
   */
  shrinks: boolean;
  /** The workers to drain. */
  leaving: WorkerId[];
}

/** Returns the desired number of workers; never less than the replication factor. */
export function wantedWorkers({ cluster, controller }: ObservedState): number {
  return Math.max(cluster.spec.workers, controller?.ring?.replicationFactor ?? 1);
}

/** @param minWorkers - The number of workers to keep in service even if the spec requests fewer. */
export function planScale(observation: ObservedState, view: ObservedCluster, minWorkers: number): ScalePlan {
  const { cluster, controller, statefulSet } = observation;
  const { names, currentReplicas } = view;
  const wanted = wantedWorkers(observation);
  if (cluster.spec.hibernate) return { wanted, replicas: 0, shrinks: false, leaving: [] };
  const kept = Math.max(wanted, minWorkers);
  const ring = controller?.ring ?? null;
  let needed = kept;
  if (ring !== null)
    for (const ordinal of replicaHostOrdinals(names, ring)) needed = Math.max(needed, ordinal + 1);
  // Without a ring, any worker may have replicas: keep all existing ones, and start one for every existing
  // PVC.
  else needed = Math.max(needed, currentReplicas, statefulSet === null ? volumeCount(observation, view) : 0);
  // Include drained workers for as long as they exist, so that they are not assigned new replicas.
  const existing = Math.max(needed, currentReplicas);
  const leaving = Array.from({ length: existing - kept }, (_, index) => workerName(names, kept + index));
  return { wanted, replicas: needed, shrinks: needed < currentReplicas, leaving };
}

/**
 * Returns the number of workers needed to mount all existing worker PVCs: the highest ordinal in their names,
 * plus one. It is used when a cluster is reinstalled on the volumes of a previous installation.
 */
function volumeCount({ claims }: ObservedState, { names }: ObservedCluster): number {
  const ordinals = claims.map((claim) => parsePvcOrdinal(names, nameOf(claim)));
  return Math.max(0, ...ordinals.map((ordinal) => (ordinal === null ? 0 : ordinal + 1)));
}
