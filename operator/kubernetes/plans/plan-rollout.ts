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
import { describeRestartBlocker, describeSpaceBlocker } from '../../../core/control/status/restart-safety.js';
import type { RingRecord, WorkerId } from '../../../core/ring/ring-record.js';
import { findPodCondition } from '../api/api-objects.js';
import {
  parseRestartAnnotation,
  type ObservedCluster,
  type ObservedState,
  type PodRestartTarget,
  type ObservedWorker,
} from '../objects/observed-state.js';
import { unreadyMs } from '../objects/pod-failure-reason.js';

/** Time for a container restart or a node reboot, in milliseconds. */
const recoveryMs = 300_000;

/**
 * One Kubernetes API write in a rolling restart of the workers. `select` records the next pod to restart in
 * an annotation on the StatefulSet, and `deselect` clears that annotation. `deletePod` deletes a pod so that
 * it is recreated.
 */
export type RolloutStep =
  | { type: 'select' | 'deselect'; target: PodRestartTarget }
  | { type: 'deletePod'; id: WorkerId; uid: string; resourceVersion: string; reason: string };

export interface RolloutPlan {
  /** The worker that is being restarted, if any. */
  restarting: WorkerId | null;
  /** Whether the worker that is being restarted should hand over the partitions that it leads. */
  shouldHandOver: boolean;
  steps: RolloutStep[];
  outdated: WorkerId[];
  /**
   * Text for the cluster status that describes what the rolling restart is waiting for, such as `the pod
   * kv-worker-1 to be recreated`. It is '' if no restart is needed.
   */
  waitingFor: string;
  /** Whether a new pod is broken, which stalls the rollout until an administrator intervenes. */
  stuck: boolean;
}

export function planRollout(
  observation: ObservedState,
  view: ObservedCluster,
  leaving: readonly WorkerId[],
): RolloutPlan {
  const target = parseRestartAnnotation(observation.statefulSet);
  const members = view.workers.slice(0, view.currentReplicas);
  const outdated = members.filter((worker) => worker.outdated === true).map(({ id }) => id);
  const scope: RolloutScope = {
    members: members.filter((worker) => worker.id === target?.pod || !isWaitingForCapacity(worker)),
    fullyReplicated: view.fullyReplicated,
    hasAllReplicas: observation.controller?.hasAllReplicas === true,
    ring: observation.controller?.ring ?? null,
  };
  // Until the cluster has been created, a pod that is not ready serves no clients and need not wait either.
  const isIdle = ({ podReady, markedNotReady, terminating }: ObservedWorker) =>
    observation.controller?.isRingAbsent === true && !podReady && !markedNotReady && !terminating;
  const steps = members
    .filter((worker) => worker.outdated === true && (isDown(worker) || isIdle(worker)))
    .filter((worker) => worker.id === target?.pod || !isSpared(worker, scope, observation.wallMs))
    .map(deletePodStep);
  const plan: RolloutPlan = {
    restarting: null,
    shouldHandOver: false,
    steps,
    outdated,
    waitingFor: '',
    stuck: false,
  };
  if (target !== null) continueRestart(target, scope, plan);
  else if (outdated.length > 0) chooseNext(scope, leaving, plan);
  const broken = scope.members.find(
    (worker) => (worker.outdated === false || worker.pod === null) && worker.failure !== '',
  );
  if (broken !== undefined && (outdated.length > 0 || target !== null)) {
    plan.stuck = plan.steps.length === 0;
    plan.waitingFor = `${broken.id} is failing after the update: ${broken.failure}`;
  }
  return plan;
}

/**
 * Whether an outdated pod that is down gets time to recover, because no pod with the current template runs. The
 * time is limited, because those pods can be down for another reason, and the template may be the remedy.
 */
function isSpared({ hasReplicas, pod }: ObservedWorker, { members }: RolloutScope, wallMs: number): boolean {
  if (!hasReplicas || pod === null || unreadyMs(pod, wallMs) >= recoveryMs) return false;
  const updated = members.filter((worker) => worker.outdated === false || worker.pod === null);
  return updated.length > 0 && !updated.some((worker) => worker.podReady || isRunning(worker));
}

function isRunning({ worker }: ObservedWorker): boolean {
  return worker !== null && worker.state !== 'unreachable' && worker.state !== 'starting';
}

/** The part of the cluster that a rolling restart considers. */
interface RolloutScope {
  /** The workers of the StatefulSet whose health the restart depends on. */
  members: ObservedWorker[];
  fullyReplicated: boolean;
  hasAllReplicas: boolean;
  ring: RingRecord | null;
}

/**
 * Whether a worker stores no replicas and its pod cannot be created or scheduled. It must not block a
 * rollout, which may be what frees the quota or the node capacity that it needs.
 */
function isWaitingForCapacity({ hasReplicas, failure, pod }: ObservedWorker): boolean {
  return !hasReplicas && failure !== '' && (pod?.spec?.nodeName ?? '') === '';
}

function continueRestart(target: PodRestartTarget, scope: RolloutScope, plan: RolloutPlan): void {
  const worker = scope.members.find(({ id }) => id === target.pod);
  if (worker === undefined) {
    plan.steps.push({ type: 'deselect', target });
    return;
  }
  plan.restarting = worker.id;
  if (worker.uid === target.uid) return planPodDeletion(worker, scope, plan);
  if (worker.pod === null || worker.terminating) {
    plan.waitingFor = `the pod ${worker.id} to be recreated`;
    return;
  }
  if (worker.outdated === true && !worker.podReady) {
    plan.waitingFor = `${worker.id} to be restarted again`;
    if (isDown(worker)) return;
    plan.steps.push({ type: 'select', target: { pod: worker.id, uid: worker.uid } });
    return;
  }
  const blocker = findHealthBlocker(scope);
  if (blocker === '') plan.steps.push({ type: 'deselect', target });
  else plan.waitingFor = blocker;
}

/** Plans the next step while the pod selected for the restart still exists. */
function planPodDeletion(worker: ObservedWorker, scope: RolloutScope, plan: RolloutPlan): void {
  if (worker.terminating) {
    plan.shouldHandOver = true;
    plan.waitingFor = `${worker.id} to terminate`;
    return;
  }
  // A restart that waits for disk space gives up its turn, because the full worker may be able to restart.
  if (worker.outdated === false || (!isDown(worker) && findSpaceBlocker(worker, scope) !== '')) {
    plan.steps.push({ type: 'deselect', target: { pod: worker.id, uid: worker.uid } });
    plan.restarting = null;
    return;
  }
  // A worker that hands over accepts no replicas, and could block a repair that its restart waits for. It therefore
  // hands over only if the restart waits for nothing but lagging followers, which the handover itself causes.
  plan.shouldHandOver = findHealthBlocker({ ...scope, fullyReplicated: scope.hasAllReplicas }, worker) === '';
  if (worker.outdated === null) {
    plan.waitingFor = 'the StatefulSet to observe its updated template';
    return;
  }
  const blocker = isDown(worker) ? '' : findDeletionBlocker(worker, scope);
  plan.waitingFor = blocker === '' ? `${worker.id} to be restarted` : blocker;
  if (blocker === '' && !isDown(worker)) plan.steps.push(deletePodStep(worker));
}

function chooseNext(scope: RolloutScope, leaving: readonly WorkerId[], plan: RolloutPlan): void {
  const pending = scope.members.filter(
    (worker) => worker.outdated === true && !worker.terminating && !leaving.includes(worker.id),
  );
  const candidates = pending.filter((worker) => findSpaceBlocker(worker, scope) === '');
  const space = pending.map((worker) => findSpaceBlocker(worker, scope)).find((text) => text !== '') ?? '';
  const unready = candidates.find(
    (worker) => !worker.podReady && !isDown(worker) && findHealthBlocker(scope, worker) === '',
  );
  const blocker = unready === undefined ? findHealthBlocker(scope) : '';
  if (blocker !== '' || leaving.length > 0) {
    const reason = blocker === '' ? `${leaving.join(', ')} to be drained` : blocker;
    plan.waitingFor = space === '' ? reason : `${reason}, and for ${space}`;
    return;
  }
  // Restart the worker with the fewest primaries first, so that the others can hand theirs to an updated
  // worker.
  const [next] = unready === undefined ? [...candidates].sort(compareRestartOrder) : [unready];
  if (next === undefined) {
    plan.waitingFor = space;
    return;
  }
  plan.restarting = next.id;
  plan.waitingFor = `${next.id} to hand over its primaries`;
  plan.steps.push({ type: 'select', target: { pod: next.id, uid: next.uid } });
}

function findSpaceBlocker({ id }: ObservedWorker, { ring, members }: RolloutScope): string {
  const statuses = members.flatMap(({ worker }) => worker ?? []);
  return describeSpaceBlocker([id], ring, statuses);
}

function compareRestartOrder(a: ObservedWorker, b: ObservedWorker): number {
  return (a.worker?.primaries ?? 0) - (b.worker?.primaries ?? 0) || b.ordinal - a.ordinal;
}

function deletePodStep(worker: ObservedWorker): RolloutStep {
  const resourceVersion = worker.pod?.metadata?.resourceVersion ?? '';
  const fault = worker.isDispensable ? 'degraded' : 'down';
  const reason = isDown(worker) ? `the pod is ${fault} and outdated` : 'the pod is outdated';
  return { type: 'deletePod', id: worker.id, uid: worker.uid, resourceVersion, reason };
}

/**
 * Whether both the controller and the kubelet report the worker as down, in which case deleting its pod is
 * safe. A degraded worker counts as down unless a partition needs its vote.
 */
function isDown(worker: ObservedWorker): boolean {
  if (worker.podReady || worker.markedNotReady || worker.terminating) return false;
  // The node controller also clears `Ready` if a node is silent. Only the kubelet clears `ContainersReady`.
  const mayBeServing = findPodCondition(worker.pod ?? {}, 'ContainersReady')?.status === 'True';
  return worker.isDispensable || (!isRunning(worker) && !mayBeServing);
}

/** Returns the condition that must be met before the pod can be deleted, or '' if it can be deleted now. */
function findDeletionBlocker(worker: ObservedWorker, scope: RolloutScope): string {
  const blocker = findHealthBlocker(scope, worker);
  if (blocker !== '') return blocker;
  // The only replica of a partition has no successor, so its restart causes a short outage.
  const alone = scope.ring?.partitions.filter(
    ({ primary, voters }) => primary.id === worker.id && voters.length === 1,
  );
  const primaries = (worker.worker?.primaries ?? 0) - (alone?.length ?? 0);
  return primaries <= 0 ? '' : `${worker.id} to hand over ${primaries} primaries`;
}

/**
 * Returns what a rolling restart must wait for, such as `kv-worker-1 to become ready`, or '' if the workers
 * are healthy. The worker `except` is not checked. A pod with an outdated template can still be healthy.
 */
function findHealthBlocker(scope: RolloutScope, except?: ObservedWorker): string {
  const workers = scope.members.filter(({ id }) => id !== except?.id);
  for (const { id, pod, podReady, terminating } of workers) {
    if (pod === null) return `the pod ${id} to be created`;
    if (terminating) return `${id} to terminate`;
    if (!podReady) return `${id} to become ready`;
  }
  const known = workers.map(({ id, worker }) => ({ id, state: worker?.state ?? ('starting' as const) }));
  return describeRestartBlocker(known, scope.fullyReplicated);
}
