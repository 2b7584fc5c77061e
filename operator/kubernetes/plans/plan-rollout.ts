/**
 * Plans the rolling restart of workers after a change of the image or settings. Workers are restarted one at
 * a time, and only while the rest of the cluster is healthy:
 *
 *   idle --(a pod is outdated; all ready and in sync)--> selected --(no primaries; in sync)--> pod deleted
 *     ^                                                                                             |
 *     +------------------------- the new pod is ready and its worker is in sync --------------------+
 *
 * The selected pod is stored in an annotation on the StatefulSet, written conditionally on its
 * resourceVersion, so concurrent or restarted operators agree on one pod. If a new pod does not become ready,
 * the rollout stalls. Once a corrected template makes that pod outdated, it is replaced immediately, because
 * a pod that is down need not wait for the others.
 */
import { describeRestartBlocker } from '../../../core/control/status/restart-safety.js';
import type { WorkerId } from '../../../core/ring/ring-record.js';
import { podFailureReason } from '../objects/pod-failure-reason.js';
import {
  parseRestartAnnotation,
  type ObservedCluster,
  type ObservedState,
  type RestartTarget,
  type ObservedWorker,
} from '../objects/observed-state.js';

export type RolloutStep =
  | { type: 'mark'; mark: RestartTarget; id: WorkerId }
  | { type: 'unmark'; mark: RestartTarget }
  | { type: 'deletePod'; id: WorkerId; uid: string; resourceVersion: string; reason: string };

export interface RolloutPlan {
  /** The worker that is being restarted, if any. */
  restarting: WorkerId | null;
  /** Whether the worker that is being restarted should hand over the partitions that it leads. */
  shouldHandOver: boolean;
  steps: RolloutStep[];
  outdated: WorkerId[];
  /** The condition that the rollout is waiting for, as a message fragment; '' if there is nothing to do. */
  waitingFor: string;
  /** Whether a new pod is broken, which stalls the rollout until an administrator intervenes. */
  stuck: boolean;
}

export function planRollout(
  observation: ObservedState,
  view: ObservedCluster,
  leaving: readonly WorkerId[],
): RolloutPlan {
  const members = view.workers.filter(({ ordinal }) => ordinal < view.currentReplicas);
  const outdated = members.filter((worker) => worker.outdated === true).map(({ id }) => id);
  const plan: RolloutPlan = {
    restarting: null,
    shouldHandOver: false,
    steps: [],
    outdated,
    waitingFor: '',
    stuck: false,
  };
  const mark = parseRestartAnnotation(observation.statefulSet);
  plan.steps = members.filter((worker) => worker.outdated === true && isDown(worker)).map(deletePodStep);
  if (mark !== null) continueRestart(mark, view, members, plan);
  else if (outdated.length > 0) chooseNext(view, members, leaving, plan);
  const broken = members.find(
    (worker) => worker.outdated === false && podFailureReason(worker, observation.wallMs) !== '',
  );
  if (broken !== undefined && (outdated.length > 0 || mark !== null)) {
    plan.stuck = plan.steps.length === 0;
    const reason = podFailureReason(broken, observation.wallMs);
    plan.waitingFor = `${broken.id} is failing after the update: ${reason}`;
  }
  return plan;
}

function continueRestart(
  mark: RestartTarget,
  view: ObservedCluster,
  members: readonly ObservedWorker[],
  plan: RolloutPlan,
): void {
  const worker = members.find(({ id }) => id === mark.pod);
  if (worker === undefined) {
    plan.steps.push({ type: 'unmark', mark });
    return;
  }
  plan.restarting = worker.id;
  if (worker.uid === mark.uid) return planPodDeletion(mark, worker, view, members, plan);
  if (worker.pod === null || worker.terminating) {
    plan.waitingFor = `the pod ${worker.id} to be recreated`;
    return;
  }
  if (worker.outdated === true && !worker.podReady) {
    plan.waitingFor = `${worker.id} to be restarted again`;
    if (isDown(worker)) return;
    plan.steps.push({ type: 'mark', mark: { pod: worker.id, uid: worker.uid }, id: worker.id });
    return;
  }
  const blocker = findHealthBlocker(view, members);
  if (blocker === '') plan.steps.push({ type: 'unmark', mark });
  else plan.waitingFor = blocker;
}

/** Plans the next step while the pod selected for the restart still exists. */
function planPodDeletion(
  mark: RestartTarget,
  worker: ObservedWorker,
  view: ObservedCluster,
  members: readonly ObservedWorker[],
  plan: RolloutPlan,
): void {
  if (worker.terminating) {
    plan.shouldHandOver = true;
    plan.waitingFor = `${worker.id} to terminate`;
    return;
  }
  if (worker.outdated === false) {
    plan.steps.push({ type: 'unmark', mark });
    plan.restarting = null;
    return;
  }
  plan.shouldHandOver = true;
  if (worker.outdated === null) {
    plan.waitingFor = 'the StatefulSet to observe its updated template';
    return;
  }
  const blocker = isDown(worker) ? '' : findDeletionBlocker(worker, view, members);
  plan.waitingFor = blocker === '' ? `${worker.id} to be restarted` : blocker;
  if (blocker === '' && !isDown(worker)) plan.steps.push(deletePodStep(worker));
}

function chooseNext(
  view: ObservedCluster,
  members: readonly ObservedWorker[],
  leaving: readonly WorkerId[],
  plan: RolloutPlan,
): void {
  const candidates = members.filter(
    (worker) => worker.outdated === true && !worker.terminating && !leaving.includes(worker.id),
  );
  const unready = candidates.find(
    (worker) =>
      !worker.podReady && !isDown(worker) && findHealthBlocker(view, without(worker, members)) === '',
  );
  const blocker = unready === undefined ? findHealthBlocker(view, members) : '';
  if (blocker !== '' || leaving.length > 0) {
    plan.waitingFor = blocker === '' ? `${leaving.join(', ')} to be drained` : blocker;
    return;
  }
  // Restart the worker with the fewest primaries first, so that the others can hand theirs to an updated
  // worker.
  const [next] = unready === undefined ? [...candidates].sort(compareRestartOrder) : [unready];
  if (next === undefined) return;
  plan.restarting = next.id;
  plan.waitingFor = `${next.id} to hand over its primaries`;
  plan.steps.push({ type: 'mark', mark: { pod: next.id, uid: next.uid }, id: next.id });
}

function compareRestartOrder(a: ObservedWorker, b: ObservedWorker): number {
  return (a.worker?.primaries ?? 0) - (b.worker?.primaries ?? 0) || b.ordinal - a.ordinal;
}

function without(worker: ObservedWorker, members: readonly ObservedWorker[]): ObservedWorker[] {
  return members.filter(({ id }) => id !== worker.id);
}

function deletePodStep(worker: ObservedWorker): RolloutStep {
  const resourceVersion = worker.pod?.metadata?.resourceVersion ?? '';
  const reason = isDown(worker) ? 'the pod is down and outdated' : 'the pod is outdated';
  return { type: 'deletePod', id: worker.id, uid: worker.uid, resourceVersion, reason };
}

/**
 * Whether both the controller and the kubelet report the worker as down, in which case deleting its pod is
 * safe.
 */
function isDown({ podReady, markedNotReady: withdrawn, terminating, worker }: ObservedWorker): boolean {
  if (podReady || withdrawn || terminating) return false;
  return worker === null || worker.state === 'unreachable' || worker.state === 'starting';
}

/** Returns the condition that must be met before the pod can be deleted, or '' if it can be deleted now. */
function findDeletionBlocker(
  worker: ObservedWorker,
  view: ObservedCluster,
  members: readonly ObservedWorker[],
): string {
  const blocker = findHealthBlocker(view, without(worker, members));
  if (blocker !== '') return blocker;
  const primaries = worker.worker?.primaries ?? 0;
  return primaries === 0 ? '' : `${worker.id} to hand over ${primaries} primaries`;
}

/**
 * Returns a description of the first health check that `workers` fail, or '' if all are healthy. Running an
 * outdated pod template does not count as a failure.
 */
function findHealthBlocker(view: ObservedCluster, workers: readonly ObservedWorker[]): string {
  for (const { id, pod, podReady, terminating } of workers) {
    if (pod === null) return `the pod ${id} to be created`;
    if (terminating) return `${id} to terminate`;
    if (!podReady) return `${id} to become ready`;
  }
  const known = workers.map(({ id, worker }) => ({ id, state: worker?.state ?? ('starting' as const) }));
  return describeRestartBlocker(known, view.fullyReplicated);
}
