/**
 * Derives the human-readable phase, message and conditions of a KvorumCluster. The phase reflects the most
 * urgent state, and each condition has its own message.
 */
import { emptyPartitionCounts, type PartitionCounts } from '../../../core/control/status/cluster-status.js';
import type { RingRecord } from '../../../core/ring/ring-record.js';
import {
  reportedPartitionCounts,
  type ObservedCluster,
  type ObservedState,
  type ObservedWorker,
} from '../objects/observed-state.js';
import { requiresClusterKey } from '../objects/cluster-key-volume.js';
import type { RolloutPlan } from './plan-rollout.js';
import type { ScalePlan } from './plan-scale.js';
import { findClientSecurityRisk } from './client-security-status.js';
import { podFailureReason } from '../objects/pod-failure-reason.js';

export interface StatusSummaryInput {
  observation: ObservedState;
  view: ObservedCluster;
  scale: ScalePlan;
  rollout: RolloutPlan;
  /**
   * Messages about changes that could not be applied, such as rejected objects and failed volume expansions.
   */
  rejections: readonly string[];
}

export interface StatusCondition {
  type:
    | 'Ready'
    | 'Available'
    | 'Progressing'
    | 'Degraded'
    | 'FullyReplicated'
    | 'UpgradeInProgress'
    | 'Secured'
    | 'BackupHealthy';
  status: 'True' | 'False' | 'Unknown';
  reason: string;
  message: string;
}

export interface StatusSummary {
  phase: string;
  message: string;
  conditions: StatusCondition[];
}

interface PhaseText {
  phase: string;
  /** Single-word reason, for use in a condition. */
  reason: string;
  message: string;
  isProgressing: boolean;
}

export function summarizeStatus(input: StatusSummaryInput): StatusSummary {
  const phaseText = determinePhase(input);
  const degradation = findDegradation(input);
  const { rollout, observation } = input;
  const condition = (
    type: StatusCondition['type'],
    isTrue: boolean,
    reason: string,
    message: string,
  ): StatusCondition => ({ type, status: isTrue ? 'True' : 'False', reason, message });
  const upgrading = rollout.outdated.length > 0 || rollout.restarting !== null;
  return {
    phase: phaseText.phase,
    message: phaseText.message,
    conditions: [
      // Helm and other generic tools wait for this condition.
      readyCondition(input, phaseText, upgrading),
      availableCondition(input),
      observation.cluster.spec.paused && !phaseText.isProgressing
        ? condition('Progressing', false, 'Paused', 'Reconciliation is paused by spec.paused')
        : condition('Progressing', phaseText.isProgressing, phaseText.reason, phaseText.message),
      condition(
        'Degraded',
        degradation !== null,
        degradation?.reason ?? 'Healthy',
        degradation?.message ?? 'No problems detected',
      ),
      replicationCondition(input),
      condition(
        'UpgradeInProgress',
        upgrading,
        upgrading ? (rollout.stuck ? 'UpgradeStalled' : 'RollingOut') : 'UpToDate',
        upgrading ? describeUpgrade(input) : 'All workers are up to date',
      ),
      securedCondition(observation),
      backupCondition(observation),
    ],
  };
}

function determinePhase(input: StatusSummaryInput): PhaseText {
  const { observation, view, scale, rollout } = input;
  const { cluster, controller } = observation;
  const counts = reportedPartitionCounts(controller);
  const [problem] = cluster.problems;
  if (problem !== undefined) return stalledPhase('InvalidSpec', problem);
  if (observation.keyProblem !== '' && (observation.statefulSet === null || controller === null))
    return {
      phase: 'Blocked',
      reason: 'NoClusterKey',
      message: describeMissingKey(observation),
      isProgressing: false,
    };
  if (controller === null) return waitingPhase('Starting', 'Starting', 'the controller to start');
  if (controller.haltReason !== '') return stalledPhase('ControllerHalted', controller.haltReason);
  const failure = restoreFailure(observation);
  if (failure !== null) return { phase: 'RestoreFailed', ...failure, isProgressing: false };
  if (controller.ring === null || counts === undefined || counts.total === 0) return creatingPhase(input);
  if (counts.withoutQuorum > 0) {
    const first = controller.ring.partitions.every(({ epoch }) => epoch === 0);
    if (first) return creatingPhase(input);
    return waitingPhase('Unavailable', 'PartitionsWithoutQuorum', controller.status.waitingFor);
  }
  if (rollout.stuck) return stalledPhase('UpgradeStalled', rollout.waitingFor);
  if (rollout.outdated.length > 0 || rollout.restarting !== null) {
    return { phase: 'Upgrading', reason: 'Upgrading', message: describeUpgrade(input), isProgressing: true };
  }
  if (scale.leaving.length > 0 || scale.shrinks) return drainingPhase(input);
  const waitingFor = view.workers.filter(({ ordinal, podReady }) => ordinal < scale.wanted && !podReady);
  if (
    view.workers.length < scale.wanted ||
    waitingFor.some((worker) => isJoining(worker, observation.wallMs))
  ) {
    const missing = missingWorkers(input);
    return waitingPhase('ScalingUp', 'ScalingUp', `${missing} to become ready`);
  }
  if (counts.underReplicated > 0) return waitingPhase('Repairing', 'Repairing', controller.status.waitingFor);
  if (counts.moving > 0) return waitingPhase('Balancing', 'Balancing', `${counts.moving} partitions to move`);
  if (waitingFor.length > 0) {
    const message = `All partitions are fully replicated, but these workers are not ready: ${missingWorkers(input)}`;
    return { phase: 'Degraded', reason: 'WorkersMissing', message, isProgressing: false };
  }
  const phase = cluster.spec.paused ? 'Paused' : 'Running';
  const copies =
    counts.lowReplicationFactor > 0
      ? `, but ${describeLowReplication(controller.ring)}`
      : ' and fully replicated';
  return {
    phase,
    reason: 'Reconciled',
    message: `All ${counts.total} partitions are available${copies}`,
    isProgressing: false,
  };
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
 * Whether a worker is still joining the cluster and stores no replicas. The controller reports a previously
 * known worker as `lost` until its new pod sends a heartbeat, so any new pod that is not broken counts as
 * joining.
 */
function isJoining(view: ObservedWorker, wallMs: number): boolean {
  const { hasReplicas, worker, pod, terminating } = view;
  if (hasReplicas) return false;
  return (
    worker?.state !== 'unreachable' || (pod !== null && !terminating && podFailureReason(view, wallMs) === '')
  );
}

function stalledPhase(reason: string, message: string): PhaseText {
  return { phase: reason, reason, message, isProgressing: false };
}

function waitingPhase(phase: string, reason: string, waitingFor: string | null): PhaseText {
  return { phase, reason, message: `Waiting for ${waitingFor ?? 'the controller'}`, isProgressing: true };
}

/** Describes a permanent failure of `spec.restore`, if there is one. */
function restoreFailure({ controller }: ObservedState): { reason: string; message: string } | null {
  const failure = controller?.ring === null ? controller.status.restoreFailure : undefined;
  return failure?.permanent === true ? { reason: 'RestoreFailed', message: failure.message } : null;
}

function creatingPhase(input: StatusSummaryInput): PhaseText {
  const broken = brokenWorkers(input)[0];
  const waitingFor = input.observation.controller?.status.waitingFor ?? 'workers';
  return waitingPhase(
    'Creating',
    'Creating',
    broken === undefined ? waitingFor : `${waitingFor} (${broken})`,
  );
}

function drainingPhase({ scale, view, observation }: StatusSummaryInput): PhaseText {
  const held = view.workers.filter(({ id }) => scale.leaving.includes(id));
  const replicas = held.reduce(
    (sum, { worker }) => sum + (worker?.replicas ?? 0) + (worker?.learners ?? 0),
    0,
  );
  if (observation.cluster.spec.paused) return stalledPhase('Paused', 'Scaling down is paused by spec.paused');
  const message =
    scale.leaving.length === 0
      ? `Scaling down to ${scale.replicas} workers`
      : `Waiting for ${replicas} replicas on ${scale.leaving.join(', ')} to move to other workers`;
  return { phase: 'Draining', reason: 'Draining', message, isProgressing: true };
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

/**
 * Returns the `Ready` condition, which is true when the cluster fully matches its spec. Helm and other tools
 * that do not know the Kvorum-specific conditions wait for it.
 */
function readyCondition(
  input: StatusSummaryInput,
  phaseText: PhaseText,
  upgrading: boolean,
): StatusCondition {
  const { view, scale } = input;
  const settled =
    availableCondition(input).status === 'True' && replicationCondition(input).status === 'True';
  const present = view.workers.filter(({ podReady, ordinal }) => podReady && ordinal < scale.wanted).length;
  const isTrue = settled && !upgrading && present === scale.wanted && scale.leaving.length === 0;
  const { reason, message } = phaseText;
  return { type: 'Ready', status: isTrue ? 'True' : 'False', reason: isTrue ? 'Ready' : reason, message };
}

function availableCondition({ observation }: StatusSummaryInput): StatusCondition {
  const { controller } = observation;
  const counts: PartitionCounts | undefined = reportedPartitionCounts(controller);
  const type = 'Available';
  if (controller === null)
    return { type, status: 'Unknown', reason: 'Starting', message: 'The controller is starting' };
  if (controller.ring === null || counts === undefined || counts.total === 0) {
    if (controller.haltReason !== '')
      return { type, status: 'False', reason: 'ControllerHalted', message: controller.haltReason };
    return {
      type,
      status: 'False',
      reason: 'NoRing',
      message: `Waiting for ${controller.status.waitingFor ?? 'workers'}`,
    };
  }
  if (counts.withoutQuorum > 0) {
    const message =
      `${counts.withoutQuorum} of ${counts.total} partitions are unavailable: ` +
      `waiting for ${controller.status.waitingFor ?? 'workers'}`;
    return { type, status: 'False', reason: 'PartitionsWithoutQuorum', message };
  }
  return {
    type,
    status: 'True',
    reason: 'AllPartitionsAvailable',
    message: `All ${counts.total} partitions are available`,
  };
}

function replicationCondition({ observation }: StatusSummaryInput): StatusCondition {
  const { controller } = observation;
  const type = 'FullyReplicated';
  if (controller === null)
    return { type, status: 'Unknown', reason: 'Starting', message: 'The controller is starting' };
  const { total, fullyReplicated, lowReplicationFactor, moving } =
    reportedPartitionCounts(controller) ?? emptyPartitionCounts;
  const full = total > 0 && fullyReplicated === total;
  const few = lowReplicationFactor > 0 ? `; ${lowReplicationFactor} have fewer than three replicas` : '';
  const head = `${fullyReplicated} of ${total} partitions are fully replicated${few}`;
  const message = moving > 0 ? `${head}; ${moving} are moving` : head;
  return {
    type,
    status: full ? 'True' : 'False',
    reason: full ? 'AllReplicasInSync' : total === 0 ? 'NoRing' : 'UnderReplicated',
    message,
  };
}

/** Returns the `Secured` condition, which covers both the peer port and the client port. */
function securedCondition(observation: ObservedState): StatusCondition {
  const { pods, keyProblem } = observation;
  const insecure = (reason: string, message: string): StatusCondition => {
    return { type: 'Secured', status: 'False', reason, message };
  };
  if (keyProblem !== '') return insecure('NoClusterKey', keyProblem);
  if (pods.length === 0) return insecure('Starting', 'No worker pods exist yet');
  const plaintext = pods.filter(({ spec }) => !requiresClusterKey(spec)).length;
  if (plaintext > 0) {
    const workers = `${plaintext} of ${pods.length} workers`;
    return insecure(
      'InsecurePeersAllowed',
      `${workers} accept peers without the cluster key until they are replaced`,
    );
  }
  const risk = findClientSecurityRisk(observation);
  if (risk !== null) return insecure(risk.reason, risk.message);
  const message = 'Peers must have the cluster key, and clients must use TLS and a token';
  return { type: 'Secured', status: 'True', reason: 'AuthAndTLSEnforced', message };
}

/**
 * Returns the `BackupHealthy` condition. Serving does not depend on backups, so it never affects `Degraded`.
 */
function backupCondition({ cluster, backup: { state, message: text } }: ObservedState): StatusCondition {
  if (cluster.spec.backup.target === null) {
    const message = 'Backups are disabled: spec.backup.target is not set';
    return { type: 'BackupHealthy', status: 'False', reason: 'NoBackup', message };
  }
  const reasons = {
    good: 'Completed',
    late: 'Overdue',
    failed: 'Failed',
    none: 'NoBackup',
    unknown: 'Unknown',
  };
  const status = state === 'good' ? 'True' : state === 'unknown' ? 'Unknown' : 'False';
  return { type: 'BackupHealthy', status, reason: reasons[state], message: text };
}

/** Returns the most serious problem, for the `Degraded` condition, or null if there is none. */
function findDegradation(input: StatusSummaryInput): { reason: string; message: string } | null {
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
  const isLost = (known: ObservedWorker) =>
    known.worker?.state === 'unreachable' && !isJoining(known, observation.wallMs);
  const lost = view.workers.filter(isLost).map(({ id }) => id);
  if (lost.length > 0)
    return { reason: 'WorkersUnreachable', message: `Unreachable workers: ${lost.join(', ')}` };
  const broken = brokenWorkers(input);
  if (broken[0] !== undefined) return { reason: 'PodsNotReady', message: broken.join('; ') };
  const { certificateProblem } = observation;
  if (certificateProblem !== '') return { reason: 'NoCertificate', message: certificateProblem };
  const full = controller?.status.workers.filter(({ diskFull }) => diskFull).map(({ id }) => id) ?? [];
  if (full.length > 0) return { reason: 'DiskFull', message: `The volumes of ${full.join(', ')} are full` };
  const counts = reportedPartitionCounts(controller);
  if (counts !== undefined && counts.underReplicated > 0) {
    return {
      reason: 'UnderReplicated',
      message: `${counts.underReplicated} partitions are under-replicated`,
    };
  }
  const [rejected] = controller?.status.rejectedConfiguration ?? [];
  if (rejected !== undefined) {
    const what = rejected.kind === 'certificate' ? 'the TLS certificate' : 'all or part of the access policy';
    return { reason: 'ConfigurationRejected', message: `${rejected.worker} rejects ${what}; see its log` };
  }
  if (observation.retainedFields.length > 0) {
    const fields = observation.retainedFields.map((path) => `spec.${path}`).join(', ');
    const remedy = 'Their previous values stay in effect. Apply the manifest or run helm upgrade again';
    return { reason: 'FieldsPruned', message: `An outdated CRD removed these fields: ${fields}. ${remedy}` };
  }
  if (rejections[0] !== undefined) return { reason: 'APIRequestRejected', message: rejections.join('; ') };
  if (counts !== undefined && counts.lowReplicationFactor > 0 && controller?.ring) {
    const remedy =
      'For three replicas, run at least three workers and set spec.replicationFactor to 3 or omit it';
    return {
      reason: 'LowReplicationFactor',
      message: `The cluster matches its spec, but ${describeLowReplication(controller.ring)}. ${remedy}`,
    };
  }
  return null;
}

function brokenWorkers({ view, observation }: StatusSummaryInput): string[] {
  return view.workers.flatMap((worker: ObservedWorker) => {
    const reason = podFailureReason(worker, observation.wallMs);
    return reason === '' ? [] : [`${worker.id}: ${reason}`];
  });
}
