/**
 * Derives the human-readable phase, message and conditions of a KvorumCluster. The phase reflects the most
 * urgent state, and each condition has its own message.
 */
import { describeTooFewPartitions } from '../../../core/ring/partition-count.js';
import { describeFaultTolerance, isLessTolerant } from '../../../core/ring/fault-tolerance.js';
import { describeDegradedWorkers } from '../../../core/status-snapshot/degraded-message.js';
import type { RingRecord } from '../../../core/ring/ring-record.js';
import {
  reportedPartitionCounts,
  type ObservedState,
  type ObservedWorker,
} from '../objects/observed-state.js';
import type { ClusterPlan } from './plan-cluster.js';
import type { RolloutPlan } from './plan-rollout.js';
import { parseAccessStatus } from '../access/access-status.js';
import { pendingExpansions, volumeWarnings } from './plan-volume-expansion.js';
import { backupDependencyFailures, joinCauses, workerFailures } from './status-causes.js';

export interface StatusSummaryInput extends ClusterPlan {
  observation: ObservedState;
  /**
   * Messages about changes that could not be applied, such as rejected objects and failed volume expansions.
   */
  rejections: readonly string[];
}

export interface StatusSummary {
  phase: string;
  message: string;
  conditions: (ConditionState & { type: string })[];
}

interface Explanation {
  /** Single-word reason, for use in a condition. */
  reason: string;
  message: string;
}

interface ConditionState extends Explanation {
  status: 'True' | 'False' | 'Unknown';
}

interface PhaseText extends Explanation {
  phase: string;
  isProgressing: boolean;
}

function condition(isTrue: boolean, reason: string, message: string): ConditionState {
  return { status: isTrue ? 'True' : 'False', reason, message };
}

const starting: ConditionState = {
  status: 'Unknown',
  reason: 'Starting',
  message: 'The controller is starting',
};

export function summarizeStatus(input: StatusSummaryInput): StatusSummary {
  const { phase, reason, message: activity, isProgressing } = determinePhase(input);
  const { observation } = input;
  const degradation = findDegradation(input);
  const message = withCause(activity, input);
  // Balancing happens in the background, but it can hide a pending change or a worker that is not ready.
  const isReady =
    reason === 'Reconciled' ||
    (phase === 'Balancing' && missingWorkers(input) === '' && pendingChange(input) === null);
  const states: Record<string, ConditionState> = {
    // Helm and other generic tools wait for this condition.
    Ready: condition(isReady, isReady ? 'Ready' : reason, message),
    Available: availableCondition(observation),
    Progressing:
      observation.cluster.spec.paused && !isProgressing
        ? condition(false, 'Paused', 'Reconciliation is paused by spec.paused')
        : condition(isProgressing, reason, message),
    Degraded: degradation
      ? { ...degradation, status: 'True' }
      : isReady
        ? condition(false, 'Healthy', 'No problems detected')
        : condition(phase === 'Degraded', reason, message),
    FullyReplicated: replicationCondition(observation),
    FaultTolerant: toleranceCondition(observation),
    UpgradeInProgress: upgradeCondition(input),
    Secured: securedCondition(observation),
    BackupHealthy: backupCondition(observation),
  };
  if (input.isHibernating)
    for (const type of ['Available', 'FullyReplicated', 'FaultTolerant'])
      states[type] = condition(false, 'Hibernated', 'spec.hibernate is set');
  return { phase, message, conditions: Object.entries(states).map(([type, state]) => ({ type, ...state })) };
}

/** Appends the most important cause of failure to the message, because `kubectl get` shows no conditions. */
function withCause(
  message: string,
  { observation, view, rejections, disruptions }: StatusSummaryInput,
): string {
  const { cluster, backup, certificateProblem } = observation;
  const hasBackupFailed = cluster.spec.backup.target !== null && backup.state === 'failed';
  const [cause = ''] = [
    ...rejections,
    disruptions.blocked,
    ...degradedWorkers(observation),
    ...workerFailures(view),
    certificateProblem,
    ...backupDependencyFailures(observation),
    hasBackupFailed ? backup.message : '',
  ].filter((text) => text !== '');
  // The message of a stalled upgrade already contains the cause, without the name of the pod.
  return message.includes(cause.slice(cause.indexOf(':') + 1)) ? message : `${message} (${cause})`;
}

function degradedWorkers({ controller }: ObservedState): string[] {
  return describeDegradedWorkers(controller?.status.workers ?? []);
}

function determinePhase(input: StatusSummaryInput): PhaseText {
  const { observation, view, scale, rollout } = input;
  const { cluster, controller } = observation;
  const counts = reportedPartitionCounts(controller);
  const [problem] = cluster.problems;
  if (problem !== undefined) return steadyPhase('InvalidSpec', problem);
  if (observation.keyProblem !== '' && (observation.statefulSet === null || controller === null))
    return steadyPhase('Blocked', describeMissingKey(observation), 'NoClusterKey');
  if (input.isHibernating)
    return observation.pods.length > 0
      ? waitingPhase('Hibernating', 'the workers to stop')
      : steadyPhase(
          'Hibernated',
          'All workers are stopped, and their volumes are kept: spec.hibernate is set',
        );
  if (controller === null) return waitingPhase('Starting', 'the controller to start');
  if (controller.haltReason !== '') return steadyPhase('ControllerHalted', controller.haltReason);
  const failure = restoreFailure(observation);
  if (failure !== null) return steadyPhase('RestoreFailed', failure.message);
  if (controller.ring === null || counts.total === 0) return creatingPhase(input);
  if (counts.withoutQuorum > 0) {
    const first = controller.ring.partitions.every(({ epoch }) => epoch === 0);
    if (first) return creatingPhase(input);
    const unavailable = waitingPhase('Unavailable', controller.status.waitingFor);
    return { ...unavailable, reason: 'PartitionsWithoutQuorum' };
  }
  if (rollout.stuck) return steadyPhase('UpgradeStalled', rollout.waitingFor);
  if (isUpgrading(rollout)) return progressingPhase('Upgrading', describeUpgrade(input));
  const { message: replacing, isOptional = false } = input.replacement;
  if (replacing !== '' && !isOptional) return progressingPhase('Replacing', replacing);
  if (scale.leaving.length > 0 || scale.shrinks) return drainingPhase(input);
  const degraded = degradedWorkers(observation);
  if (degraded.length > 0) return steadyPhase('Degraded', joinCauses(degraded), 'WorkersDegraded');
  const waitingFor = view.workers.filter(({ ordinal, podReady }) => ordinal < scale.wanted && !podReady);
  const isScalingUp = view.workers.length < scale.wanted || waitingFor.some(isJoining);
  if (isScalingUp) return waitingPhase('ScalingUp', `${missingWorkers(input)} to become ready`);
  if (counts.underReplicated > 0) return waitingPhase('Repairing', controller.status.waitingFor);
  if (isOptional) return progressingPhase('Balancing', replacing);
  if (counts.moving > 0) return waitingPhase('Balancing', `${counts.moving} partitions to move`);
  if (waitingFor.length > 0) {
    const message = `All partitions are fully replicated, but these workers are not ready: ${missingWorkers(input)}`;
    return steadyPhase('Degraded', message, 'WorkersMissing');
  }
  const pending = pendingChange(input);
  if (pending !== null) return pending;
  const phase = cluster.spec.paused ? 'Paused' : 'Running';
  const available = `All ${counts.total} partitions are available`;
  const warning =
    counts.lowReplicationFactor > 0
      ? describeLowReplication(controller.ring)
      : describeTooFewPartitions(counts.total, scale.wanted);
  return steadyPhase(
    phase,
    available + (warning === null ? ' and fully replicated' : `, but ${warning}`),
    'Reconciled',
  );
}

/** Describes the part of the spec that is not in effect yet, or returns null if all of it is. */
function pendingChange({ observation, view, unapplied }: StatusSummaryInput): PhaseText | null {
  const objects =
    view.revisionKnown || unapplied.length > 0 ? unapplied : [`StatefulSet ${view.names.workers}`];
  const changes = [
    ...objects.map((object) => `${object} to reflect the latest spec`),
    ...pendingExpansions(observation),
    ...(observation.certificateProblem === '' ? [] : ['the serving certificate']),
  ];
  if (changes.length === 0) return null;
  const message = `Waiting for ${joinCauses(changes)}`;
  return observation.cluster.spec.paused
    ? steadyPhase('Paused', `${message}; spec.paused is set`)
    : { ...progressingPhase('Updating', message), reason: 'Pending' };
}

function isUpgrading({ outdated, restarting }: RolloutPlan): boolean {
  return outdated.length > 0 || restarting !== null;
}

function describeMissingKey({ keyProblem }: ObservedState): string {
  return `No workers are started or restarted until the cluster key is available: ${keyProblem}`;
}

/**
 * Returns the warning for a cluster whose replication factor is so low that losing a worker may lose data or
 * block writes.
 */
function describeLowReplication({ replicationFactor }: RingRecord): string {
  return `each partition has only ${replicationFactor === 1 ? '1 replica' : `${replicationFactor} replicas`}`;
}

/**
 * Returns whether a worker is new and still starting up. Such a worker stores no replicas yet, and has not
 * failed. Being unreachable does not count as failure while the worker has a pod that is neither failing nor
 * terminating, because a recreated pod is reported as unreachable until its first heartbeat.
 */
function isJoining({ hasReplicas, worker, pod, terminating, failure, hasFailed }: ObservedWorker): boolean {
  if (hasReplicas || terminating || hasFailed || failure !== '') return false;
  return worker?.state !== 'unreachable' || pod !== null;
}

/**
 * Builds the phase, reason and message for a KvorumCluster status, with `isProgressing` set to false. Use it
 * when no operation, such as scaling or an upgrade, is making progress.
 */
function steadyPhase(phase: string, message: string, reason = phase): PhaseText {
  return { phase, reason, message, isProgressing: false };
}

function progressingPhase(phase: string, message: string): PhaseText {
  return { phase, reason: phase, message, isProgressing: true };
}

function waitingPhase(phase: string, waitingFor: string | null): PhaseText {
  return progressingPhase(phase, `Waiting for ${waitingFor ?? 'the controller'}`);
}

/** Describes a permanent failure of `spec.restore`, if there is one. */
function restoreFailure({ controller }: ObservedState): Explanation | null {
  const failure = controller?.ring === null ? controller.status.restoreFailure : undefined;
  return failure?.permanent === true ? { reason: 'RestoreFailed', message: failure.message } : null;
}

function creatingPhase({ observation }: StatusSummaryInput): PhaseText {
  return waitingPhase('Creating', observation.controller?.status.waitingFor ?? 'workers');
}

function drainingPhase({ scale, view, observation }: StatusSummaryInput): PhaseText {
  const leaving = view.workers.flatMap(({ id, worker }) =>
    scale.leaving.includes(id) ? (worker ?? []) : [],
  );
  const replicas = leaving.reduce((sum, worker) => sum + worker.replicas + worker.learners, 0);
  if (observation.cluster.spec.paused) return steadyPhase('Paused', 'Scaling down is paused by spec.paused');
  const message =
    scale.leaving.length === 0
      ? `Scaling down to ${scale.replicas} workers`
      : `Waiting for ${replicas} replicas on ${scale.leaving.join(', ')} to move to other workers`;
  return progressingPhase('Draining', message);
}

function missingWorkers({ view, scale }: StatusSummaryInput): string {
  const missing: string[] = [];
  for (let ordinal = 0; ordinal < scale.wanted; ordinal += 1) {
    if (view.workers[ordinal]?.podReady !== true) missing.push(`${view.names.workers}-${ordinal}`);
  }
  return missing.join(', ');
}

function describeUpgrade({ rollout, view, observation }: StatusSummaryInput): string {
  const total = view.workers.length;
  const done = total - rollout.outdated.length;
  const head = `${done} of ${total} workers are up to date`;
  if (observation.cluster.spec.paused) return `${head}; spec.paused is set`;
  return rollout.waitingFor === '' ? head : `${head}; waiting for ${rollout.waitingFor}`;
}

function upgradeCondition(input: StatusSummaryInput): ConditionState {
  if (!isUpgrading(input.rollout)) return condition(false, 'UpToDate', 'All workers are up to date');
  return condition(true, input.rollout.stuck ? 'UpgradeStalled' : 'RollingOut', describeUpgrade(input));
}

function availableCondition({ controller }: ObservedState): ConditionState {
  if (controller === null) return starting;
  const { total, withoutQuorum } = controller.status.partitions;
  const waitingFor = controller.status.waitingFor ?? 'workers';
  if (controller.ring === null || total === 0) {
    if (controller.haltReason !== '') return condition(false, 'ControllerHalted', controller.haltReason);
    return condition(false, 'NoRing', `Waiting for ${waitingFor}`);
  }
  if (withoutQuorum > 0) {
    const message = `${withoutQuorum} of ${total} partitions are unavailable: waiting for ${waitingFor}`;
    return condition(false, 'PartitionsWithoutQuorum', message);
  }
  return condition(true, 'AllPartitionsAvailable', `All ${total} partitions are available`);
}

function replicationCondition({ controller }: ObservedState): ConditionState {
  if (controller === null) return starting;
  const { total, fullyReplicated, lowReplicationFactor, moving } = reportedPartitionCounts(controller);
  const few = lowReplicationFactor > 0 ? `; ${lowReplicationFactor} have fewer than three replicas` : '';
  const head = `${fullyReplicated} of ${total} partitions are fully replicated${few}`;
  const message = moving > 0 ? `${head}; ${moving} are moving` : head;
  if (total === 0) return condition(false, 'NoRing', message);
  const isFull = fullyReplicated === total;
  return condition(isFull, isFull ? 'AllReplicasInSync' : 'UnderReplicated', message);
}

function toleranceCondition({ controller }: ObservedState): ConditionState {
  if (controller === null) return starting;
  const { current, expected } = controller.status.faultTolerance;
  const message = describeFaultTolerance({ current, expected });
  if (isLessTolerant(current, expected)) return condition(false, 'FaultToleranceReduced', message);
  return condition(current !== 'none', current === 'none' ? 'NoRedundancy' : 'ReplicasSpread', message);
}

/** Returns the `Secured` condition, which covers both the peer port and the client port. */
function securedCondition({ cluster, pods, keyProblem, certificateProblem }: ObservedState): ConditionState {
  if (keyProblem !== '') return condition(false, 'NoClusterKey', keyProblem);
  if (pods.length === 0) return condition(false, 'Starting', 'No worker pods exist yet');
  if (certificateProblem !== '') return condition(false, 'NoCertificate', certificateProblem);
  const { auth, tls } = cluster.spec;
  const howTo = "See 'Enable authentication and TLS on an existing cluster' in docs/how-to/authentication.md";
  if (auth !== 'enforce') {
    const message = `Any client that can reach the cluster can read and write all keys: spec.clients.auth is ${auth}. ${howTo}`;
    return condition(false, 'ClientAuthNotEnforced', message);
  }
  const published = parseAccessStatus(cluster.status)?.mode ?? auth;
  if (published !== auth) {
    const message = `Workers still use auth mode ${published}: the access policy has not been published yet`;
    return condition(false, 'PolicyPending', message);
  }
  if (tls !== 'required') {
    const message = `Tokens and values may be sent in plaintext: spec.clients.tls is ${tls}. ${howTo}`;
    return condition(false, 'ClientTLSNotRequired', message);
  }
  const message = 'Peers must have the cluster key, and clients must use TLS and a token';
  return condition(true, 'AuthAndTLSEnforced', message);
}

/**
 * Returns the `BackupHealthy` condition of a KvorumCluster. A failed or overdue backup does not also set the
 * `Degraded` condition, because the cluster can serve clients without backups.
 */
function backupCondition(observation: ObservedState): ConditionState {
  const { cluster, backup } = observation;
  const { state, message } = backup;
  if (cluster.spec.backup.target === null)
    return condition(false, 'NoBackup', 'Backups are disabled: spec.backup.target is not set');
  const failures = backupDependencyFailures(observation);
  if (failures.length > 0) return condition(false, 'BackupBlocked', joinCauses(failures));
  if (state === 'unknown') return { status: 'Unknown', reason: 'Unknown', message };
  const reasons = { good: 'Completed', late: 'Overdue', failed: 'Failed', none: 'NoBackup' };
  return condition(state === 'good', reasons[state], message);
}

/** Returns the most serious problem, for the `Degraded` condition, or null if there is none. */
function findDegradation(input: StatusSummaryInput): Explanation | null {
  const { observation, view, rollout, rejections } = input;
  const { cluster, controller } = observation;
  const [problem] = cluster.problems;
  if (problem !== undefined) return { reason: 'InvalidSpec', message: problem };
  if (observation.keyProblem !== '')
    return { reason: 'NoClusterKey', message: describeMissingKey(observation) };
  if (controller !== null && controller.haltReason !== '')
    return { reason: 'ControllerHalted', message: controller.haltReason };
  const failure = restoreFailure(observation);
  if (failure !== null) return failure;
  if (rollout.stuck) return { reason: 'UpgradeStalled', message: rollout.waitingFor };
  const degraded = degradedWorkers(observation);
  const broken = [...degraded, ...workerFailures(view)];
  const lost = view.workers.filter((known) => known.worker?.state === 'unreachable' && !isJoining(known));
  if (lost.length > 0 && controller?.ring) {
    const summary = `Unreachable workers: ${lost.map(({ id }) => id).join(', ')}`;
    return { reason: 'WorkersUnreachable', message: joinCauses([summary, ...broken]) };
  }
  if (degraded.length > 0) return { reason: 'WorkersDegraded', message: joinCauses(broken) };
  if (broken.length > 0) return { reason: 'PodsNotReady', message: joinCauses(broken) };
  const { reason, message: outage } = availableCondition(observation);
  const isCreated = controller?.ring?.partitions.some(({ epoch }) => epoch > 0) === true;
  if (reason === 'PartitionsWithoutQuorum' && isCreated) return { reason, message: outage };
  const { certificateProblem } = observation;
  if (certificateProblem !== '') return { reason: 'NoCertificate', message: certificateProblem };
  const full = controller?.status.workers.filter(({ diskFull }) => diskFull).map(({ id }) => id) ?? [];
  if (full.length > 0) return { reason: 'DiskFull', message: `The volumes of ${full.join(', ')} are full` };
  const { underReplicated, lowReplicationFactor } = reportedPartitionCounts(controller);
  if (underReplicated > 0)
    return { reason: 'UnderReplicated', message: `${underReplicated} partitions are under-replicated` };
  const [rejected] = controller?.status.rejectedConfiguration ?? [];
  if (rejected !== undefined) {
    const what = rejected.kind === 'certificate' ? 'the TLS certificate' : 'all or part of the access policy';
    return { reason: 'ConfigurationRejected', message: `${rejected.worker} rejects ${what}; see its log` };
  }
  if (rejections[0] !== undefined) return { reason: 'APIRequestRejected', message: joinCauses(rejections) };
  const dependencies = backupDependencyFailures(observation);
  if (dependencies.length > 0) return { reason: 'BackupBlocked', message: joinCauses(dependencies) };
  const volumes = volumeWarnings(observation);
  if (volumes.length > 0) return { reason: 'VolumeMismatch', message: joinCauses(volumes) };
  if (lowReplicationFactor > 0 && controller?.ring) {
    const remedy =
      'For three replicas, run at least three workers and set spec.replicationFactor to 3 or omit it';
    const message = `The cluster matches its spec, but ${describeLowReplication(controller.ring)}. ${remedy}`;
    return { reason: 'LowReplicationFactor', message };
  }
  const tolerance = toleranceCondition(observation);
  return tolerance.reason === 'FaultToleranceReduced' && isCreated ? tolerance : null;
}
