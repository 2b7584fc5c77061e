/**
 * Plans which pods to mark as not ready, so that Services stop routing clients to them. Kubernetes takes
 * about 40 seconds to detect a node failure and keeps routing connections to its pods until then; the
 * controller detects it in 2 to 3 seconds. The operator sets the pod's `Ready` condition to False, as the
 * node controller would later. If the kubelet is alive and disagrees, it reverts the change within seconds.
 *
 * The pod of a degraded worker is marked too, which is faster than waiting for its readiness probe to fail. The
 * kubelet makes the pod ready again when the probe succeeds.
 */
import { countUnreachablePartitions } from '../../../core/control/ring/membership.js';
import { describeDegradedWorkers } from '../../../core/status-snapshot/degraded-message.js';
import { nameOf, type Condition } from '../api/api-objects.js';
import { markedNotReadyReason, type ObservedCluster, type ObservedState } from '../objects/observed-state.js';
import { formatTime } from '../../timestamps.js';

export interface PodNotReadyUpdate {
  pod: string;
  resourceVersion: string;
  /** The pod's complete list of conditions, with `Ready` updated. */
  conditions: Condition[];
}

export function planNotReadyPods(observation: ObservedState, view: ObservedCluster): PodNotReadyUpdate[] {
  const { controller, wallMs } = observation;
  if (controller?.settled !== true || controller.ring === null) return [];
  // A worker without replicas may never have started, so its silence proves nothing.
  const hosts = view.workers.filter(({ hasReplicas }) => hasReplicas);
  const reached = hosts.filter(({ worker }) => worker !== null && isReached(worker.state));
  const unreachable = countUnreachablePartitions(controller.ring, (id) =>
    reached.some(({ worker }) => worker?.id === id),
  );
  // If it reaches fewer than half of them, or no quorum, the operator itself may be the one that is partitioned.
  if (2 * reached.length < hosts.length || unreachable === controller.ring.partitions.length) return [];
  // A mark lasts for several seconds, so an operator with a lossy link could empty the Service one pod at a time.
  if (!reached.some(({ podReady, worker }) => podReady && worker?.state !== 'degraded')) return [];
  return view.workers.flatMap(({ pod, podReady, worker }) => {
    if (pod === null || !podReady || (worker?.state !== 'unreachable' && worker?.state !== 'degraded'))
      return [];
    const lost: Condition = {
      type: 'Ready',
      status: 'False',
      reason: markedNotReadyReason,
      message: describeDegradedWorkers([worker])[0] ?? 'The Kvorum operator cannot reach this worker',
      lastTransitionTime: formatTime(wallMs),
    };
    const conditions = (pod.status?.conditions ?? []).map((condition) =>
      condition.type === 'Ready' ? { ...condition, ...lost } : condition,
    );
    return [{ pod: nameOf(pod), resourceVersion: pod.metadata?.resourceVersion ?? '', conditions }];
  });
}

function isReached(state: string): boolean {
  return state !== 'unreachable' && state !== 'starting' && state !== 'suspected';
}
