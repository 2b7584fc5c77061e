/**
 * Builds the controller's list of expected workers and their addresses. It uses pod IPs instead of DNS names:
 * Kubernetes reports the IP of a recreated pod within a second, while DNS caches keep returning the old one.
 */
import type { RingMember, WorkerId } from '../../../core/ring/ring-record.js';
import type { ExpectedWorker } from '../../ports.js';
import type { Pod } from '../api/api-objects.js';
import { clientPort, peerPort, workerName } from './object-names.js';
import type { ObservedCluster, ObservedState } from './observed-state.js';
import { replicationFactorOf } from './cluster-spec.js';

/** The desired state of a worker: stay, restart or be removed. */
export type DesiredWorkerState = ExpectedWorker['desiredState'];

/** Returns the expected workers with the ordinals from 0 to `count - 1`. */
export function listExpectedWorkers(
  observation: ObservedState,
  view: ObservedCluster,
  count: number,
  desiredStates: ReadonlyMap<WorkerId, DesiredWorkerState>,
): ExpectedWorker[] {
  const zoneOf = createZoneResolver(observation);
  const isSecure = observation.cluster.spec.tls === 'required';
  const members = observation.controller?.ring?.members ?? {};
  return Array.from({ length: count }, (_, ordinal): ExpectedWorker => {
    const id = workerName(view.names, ordinal);
    const worker = view.workers[ordinal];
    const pod = worker?.pod ?? null;
    const known: RingMember | undefined = members[id];
    const host =
      pod?.status?.podIP ?? known?.host ?? `${id}.${view.names.workers}.${observation.cluster.namespace}`;
    const zone = zoneOf(pod) ?? known?.zone ?? '';
    const desiredState = desiredStates.get(id) ?? 'stay';
    return { id, host, peerPort, clientPort, isSecure, zone, ready: worker?.podReady ?? false, desiredState };
  });
}

/**
 * Returns a function that maps a pod to its failure domain, or to null if it is not scheduled yet. The domain
 * is the node's zone if there are at least as many zones as replicas. Otherwise it is the node, because two
 * replicas on one node would be worse than two in one zone.
 */
function createZoneResolver({ zones, cluster, controller }: ObservedState) {
  const distinct = new Set([...(zones?.values() ?? [])].filter((zone) => zone !== ''));
  const replicas = replicationFactorOf(cluster.spec, controller?.ring ?? null);
  const byZone = distinct.size >= Math.max(2, replicas);
  return (pod: Pod | null): string | null => {
    const node = pod?.spec?.nodeName ?? '';
    if (node === '') return null;
    const zone = byZone ? (zones?.get(node) ?? '') : '';
    return zone === '' ? node : zone;
  };
}
