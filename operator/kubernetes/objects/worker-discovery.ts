/**
 * Builds the controller's list of expected workers and their addresses. It uses pod IPs instead of DNS names:
 * Kubernetes reports the IP of a recreated pod within a second, while DNS caches keep returning the old one.
 */
import type { RingMember, WorkerId } from '../../../core/ring/ring-record.js';
import type { ExpectedWorker } from '../../ports.js';
import { clientPort, peerPort, workerName } from './object-names.js';
import { locateWorker, type ObservedCluster, type ObservedState } from './observed-state.js';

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
  evictable: readonly WorkerId[],
): ExpectedWorker[] {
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
    const location = locateWorker(observation, id, pod);
    const desiredState = desiredStates.get(id) ?? 'stay';
    return {
      id,
      host,
      peerPort,
      clientPort,
      isSecure,
      ...location,
      ready: worker?.podReady ?? false,
      desiredState,
      isEvictable: evictable.includes(id),
    };
  });
}
