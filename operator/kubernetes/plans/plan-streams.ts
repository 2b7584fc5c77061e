/**
 * Who may speak with the workers: everybody, or who has the cluster key. A cluster from before there were
 * keys gets there in two rollouts, so that all workers understand each other at any time:
 *
 *   no key --(new template)--> key or plain --(all workers have had the key for a while)--> key alone
 *
 * A new cluster begins with the key alone. How far it has come stands in the StatefulSet's template.
 */
import { readinessOf } from '../api/api-objects.js';
import type { ClusterView, Observation } from '../objects/observation.js';
import { streamModeOf } from '../objects/stream-mode.js';
import type { StreamMode } from '../objects/stream-mode.js';

export function planStreams(observation: Observation, view: ClusterView): StreamMode {
  const { cluster, statefulSet } = observation;
  const now = statefulSet === null ? null : streamModeOf(statefulSet.spec?.template?.spec);
  if (cluster.spec.plainStreams) return 'either';
  // Workers can outlive their StatefulSet, and may be from before there were keys.
  if (now === null) return requiresKey(observation) ? 'secured' : 'either';
  if (now !== 'either') return now === 'plain' ? 'either' : now;
  return haveAllHadTheKey(observation, view) ? 'secured' : 'either';
}

/** Returns whether workers reject peers without the cluster key. The operator must then do so, too. */
export function requiresKey({ cluster, statefulSet, pods }: Observation): boolean {
  if (statefulSet !== null) return streamModeOf(statefulSet.spec?.template?.spec) === 'secured';
  return !cluster.spec.plainStreams && pods.every(({ spec }) => streamModeOf(spec) === 'secured');
}

function haveAllHadTheKey({ wallMs, plainGraceMs }: Observation, view: ClusterView): boolean {
  const members = view.workers.filter(({ ordinal }) => ordinal < view.currentReplicas);
  return members.every(({ pod, podReady }) => {
    if (pod === null || !podReady || streamModeOf(pod.spec) === 'plain') return false;
    const since = Date.parse(readinessOf(pod)?.lastTransitionTime ?? '');
    return wallMs - since >= plainGraceMs;
  });
}
