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

/**
 * Tells the controller whether a worker should keep running, is about to be restarted, or is to be removed
 * from the cluster.
 */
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
    // A host name that ends in a numeric namespace would be invalid in a URL.
    const host =
      pod?.status?.podIP ?? known?.host ?? `${id}.${view.names.workers}.${observation.cluster.namespace}.svc`;
    const zone = zoneOf(pod) ?? known?.zone ?? '';
    const desiredState = desiredStates.get(id) ?? 'stay';
    return { id, host, peerPort, clientPort, isSecure, zone, ready: worker?.podReady ?? false, desiredState };
  });
}

/**
 * Returns a function that gives the failure domain of a worker pod, or null if the pod is not scheduled yet.
 * A partition's replicas are spread across failure domains.
 *
 * The domain is the pod's zone if there are enough zones to give each replica its own. Otherwise the domain
 * is the pod's node, so that replicas that must share a zone still avoid sharing a node.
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
