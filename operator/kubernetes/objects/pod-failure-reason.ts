/** Diagnoses why a pod is not ready, based on its Kubernetes status. */
import { configurationExitCode } from '../../../platform/configuration/configuration.js';
import {
  findPodCondition,
  isPodReady,
  uidOf,
  type ApiObject,
  type ContainerStatus,
  type Pod,
} from '../api/api-objects.js';

/**
 * Causes of failures that no object's status contains, such as the reason why a pod cannot be created. The
 * keys are pod UIDs, or come from {@link podCreationFindingKey} and {@link secretKey}. `workload-inspector.ts` collects
 * the values.
 */
export type Findings = ReadonlyMap<string, string>;

/** Returns the key in {@link Findings} for the reason why the current spec of `owner` cannot create a pod. */
export function podCreationFindingKey(owner: ApiObject, pod: string): string {
  return `${uidOf(owner)}/${owner.metadata?.generation ?? 0}/${pod}`;
}

/** Returns the key of the finding about a missing Secret. */
export function secretKey(name: string): string {
  return `secret/${name}`;
}

/** Container waiting reasons that are part of a normal startup. */
const startupReasons = new Set(['ContainerCreating', 'PodInitializing']);
/** How long a pod may stay not ready before the operator reports it as failing, in milliseconds. */
const graceMs = 120_000;
/** How long after its last exit a restarted container still counts as crashing, in milliseconds. */
const crashMs = 30_000;
const maxMessageLength = 500;

/**
 * Returns why a pod is broken, or '' if it is ready or may still become ready.
 *
 * @param finding - The cause that the Events of the pod or its PVCs report, if any.
 */
export function podFailureReason(pod: Pod, wallMs: number, finding = ''): string {
  if (isPodReady(pod)) return '';
  const {
    phase,
    reason,
    message = '',
    initContainerStatuses = [],
    containerStatuses = [],
  } = pod.status ?? {};
  // The kubelet has rejected or evicted the pod.
  if (phase === 'Failed' && reason !== undefined) return `${reason}: ${toStatusLine(message)}`;
  const reasons = [
    phase === 'Pending' ? finding : '',
    ...[...initContainerStatuses, ...containerStatuses].map((status) => containerFailure(status, wallMs)),
    schedulingFailure(pod),
  ].filter((text) => text !== '');
  if (reasons.length > 0) return reasons.join('; ');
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

/** Shortens a message from Kubernetes to one line that fits into a status. */
export function toStatusLine(text: string): string {
  return text.replaceAll(/\s+/g, ' ').trim().slice(0, maxMessageLength);
}

function schedulingFailure(pod: Pod): string {
  const { status, message, reason = '' } = findPodCondition(pod, 'PodScheduled') ?? {};
  return status === 'False' ? `it cannot be scheduled: ${toStatusLine(message ?? reason)}` : '';
}

function containerFailure(status: ContainerStatus, wallMs: number): string {
  const { state, lastState, restartCount = 0, ready } = status;
  const { reason = '', message = '' } = state?.waiting ?? {};
  const terminated = state?.terminated ?? lastState?.terminated ?? {};
  const { exitCode, reason: cause = 'Error', finishedAt, message: output = '' } = terminated;
  // With this exit code, the process has printed only the problems with its settings.
  if (exitCode === configurationExitCode && output !== '' && state?.running === undefined)
    return `a setting is invalid: ${toStatusLine(output)}`;
  const exit = exitCode === undefined ? '' : `, exit code ${exitCode} (${cause})`;
  if (reason !== '' && !startupReasons.has(reason))
    return `${reason}${message === '' ? '' : `: ${toStatusLine(message)}`}${exit}`;
  // Between two crashes, the container briefly runs.
  const isDown = state?.running === undefined || wallMs - Date.parse(finishedAt ?? '') < crashMs;
  return restartCount >= 2 && ready !== true && isDown
    ? `its container exited ${restartCount} times${exit}`
    : '';
}

/**
 * Returns the milliseconds since the pod became unready. The pod's age is not used, because a long-running
 * pod may fail a probe only briefly. Until its kubelet reports it, a pod counts from when it was scheduled.
 */
export function unreadyMs(pod: Pod, wallMs: number): number {
  const condition = findPodCondition(pod, 'Ready') ?? findPodCondition(pod, 'PodScheduled');
  const since = Date.parse(condition?.lastTransitionTime ?? pod.metadata?.creationTimestamp ?? '');
  return Number.isNaN(since) ? 0 : wallMs - since;
}
