/** Selects the pods and Secrets that `workload-inspector.ts` examines, because they may block the cluster. */
import { isTerminating, nameOf, uidOf, type Pod, type StatefulSet } from '../api/api-objects.js';
import type { ObservedCluster, ObservedState } from '../objects/observed-state.js';
import { podCreationFindingKey, secretKey } from '../objects/pod-failure-reason.js';

/** One object to examine. The result is stored in `Findings` under `key`. */
export type Inspection = { key: string } & (
  | { type: 'pendingPod'; pod: Pod }
  /** A StatefulSet lacks the pod `name`, or its PVC. */
  | { type: 'creation'; set: StatefulSet; name: string; needsPod: boolean; needsClaim: boolean }
  /** A Secret that exists is examined again only while `isSuspect` is true. */
  | { type: 'secret'; name: string; isSuspect: boolean }
);

/** Limits the API requests if many workers fail, which they usually do for the same reason. */
const maxWorkerInspections = 16;

export function planInspections(observation: ObservedState, view: ObservedCluster): Inspection[] {
  const { statefulSet, backup } = observation;
  const workers = view.workers
    .slice(0, view.currentReplicas)
    .flatMap(({ id, pod, claim }) => (statefulSet === null ? [] : inspectPod(statefulSet, id, pod, !claim)));
  const servers = observePvcServers(observation).flatMap(({ set, name, pod }) => inspectPod(set, name, pod));
  const secrets = requiredSecrets(observation).map(({ name }): Inspection => {
    const isSuspect = backup.state === 'failed' || backup.state === 'late';
    return { key: secretKey(name), type: 'secret', name, isSuspect };
  });
  return [...workers.slice(0, maxWorkerInspections), ...servers, ...secrets];
}

function inspectPod(set: StatefulSet, name: string, pod: Pod | null, needsClaim = false): Inspection[] {
  if (isTerminating(set)) return [];
  if (pod !== null && (pod.status?.phase !== 'Pending' || isTerminating(pod))) return [];
  if (pod !== null && !needsClaim) return [{ key: uidOf(pod), type: 'pendingPod', pod }];
  const key = pod === null ? podCreationFindingKey(set, name) : uidOf(pod);
  return [{ key, type: 'creation', set, name, needsPod: pod === null, needsClaim }];
}

/** Returns the backup PVC servers that should be running, each with its pod if that exists. */
export function observePvcServers({ pvcServers, pvcServerPods }: ObservedState) {
  return pvcServers
    .filter(({ spec }) => (spec?.replicas ?? 0) > 0)
    .map((set) => {
      const name = `${nameOf(set)}-0`;
      return { set, name, pod: pvcServerPods.find((pod) => nameOf(pod) === name) ?? null };
    });
}

/**
 * Returns the Secrets with S3 credentials that the cluster currently needs, each with the spec field that
 * names it. Workers start without them, so no pod reports their absence.
 */
export function requiredSecrets({ cluster, controller }: ObservedState): { field: string; name: string }[] {
  const { backup, restore } = cluster.spec;
  const isRestoring = controller?.isRingAbsent === true;
  return [
    { field: 'restore.credentials', name: isRestoring ? (restore?.secretName ?? '') : '' },
    { field: 'backup.credentials', name: backup.secret },
  ].filter(({ name }) => name !== '');
}
