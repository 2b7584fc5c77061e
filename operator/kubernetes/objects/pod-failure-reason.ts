/** Diagnoses why a pod is not ready, based on its Kubernetes status. */
import { findPodCondition, type ContainerStatus, type Pod } from '../api/api-objects.js';
import type { ObservedWorker } from './observed-state.js';

/** Container waiting reasons that are part of a normal startup. */
const startupReasons = new Set(['ContainerCreating', 'PodInitializing']);
/** How long a worker pod may stay not ready before the operator reports it as failing, in milliseconds. */
const graceMs = 120_000;

/** Returns why a worker's pod is broken, or '' if it is ready or may still become ready. */
export function podFailureReason({ pod, podReady }: ObservedWorker, wallMs: number): string {
  if (pod === null || podReady) return '';
  for (const status of pod.status?.containerStatuses ?? []) {
    const reason = containerFailure(status);
    if (reason !== '') return reason;
  }
  const scheduled = findPodCondition(pod, 'PodScheduled');
  if (scheduled?.status === 'False')
    return `it cannot be scheduled: ${scheduled.message ?? scheduled.reason ?? ''}`;
  const ms = unreadyMs(pod, wallMs);
  return ms >= graceMs ? `it has not been ready for ${Math.round(ms / 1_000)} s` : '';
}

/** Whether the kubelet reports that all of the pod's containers have terminated and none is running again. */
export function hasPodTerminated({ status }: Pod): boolean {
  const containers = status?.containerStatuses ?? [];
  const hasTerminated = ({ state, lastState }: ContainerStatus) =>
    state?.running === undefined && (state?.terminated ?? lastState?.terminated) !== undefined;
  return containers.length > 0 && containers.every(hasTerminated);
}

function containerFailure({ state, lastState, restartCount }: ContainerStatus): string {
  const { reason = '', message = '' } = state?.waiting ?? {};
  const ended = state?.terminated ?? lastState?.terminated;
  const code = ended?.exitCode === undefined ? '' : `, exit code ${ended.exitCode}`;
  if (reason !== '' && !startupReasons.has(reason)) {
    const detail = message === '' ? '' : `: ${firstLine(message)}`;
    return `${reason}${detail}${code}`;
  }
  if ((restartCount ?? 0) >= 3 && state?.running === undefined)
    return `its container exited ${restartCount ?? 0} times${code}`;
  return '';
}

function firstLine(text: string): string {
  return (text.split('\n')[0] ?? '').slice(0, 200);
}

/**
 * Returns the milliseconds since the pod became unready. The pod's age is not used, because a long-running
 * pod may fail a probe only briefly.
 */
function unreadyMs(pod: Pod, wallMs: number): number {
  const ready = findPodCondition(pod, 'Ready');
  const since = Date.parse(ready?.lastTransitionTime ?? pod.metadata?.creationTimestamp ?? '');
  return Number.isNaN(since) ? 0 : wallMs - since;
}
