/**
 * Builds the controller's part of a cluster snapshot for the status page. The caller adds what the state
 * machine does not track: disks, write latency and events.
 */
import type {
  ClusterSummary,
  ClusterSnapshot,
  ClusterHealth,
  PartitionSnapshot,
  RestartSafetySnapshot,
  WorkerSnapshot,
} from '../../status-snapshot/cluster-snapshot.js';
import { encodePartitionSnapshot } from '../../status-snapshot/partition-encoding.js';
import { isLessTolerant } from '../../ring/fault-tolerance.js';
import { safeReplicationFactor } from '../../ring/replication-factor.js';
import {
  commitQuorumSize,
  type ReplicaIdentity,
  type PartitionRecord,
  type WorkerId,
} from '../../ring/ring-record.js';
import {
  isPartitionMoving,
  partitionState,
  formatPartitionCount,
  buildClusterStatus,
  type ClusterStatus,
  type WorkerStatus,
} from './cluster-status.js';
import { liveVoters, servingPrimaryReport, type PlannerInput } from '../planning/planner-input.js';
import type { ControllerStatusInput } from './controller-status-input.js';
import { listActiveOperations } from './active-operations.js';
import { assessRestartSafety } from './restart-safety.js';

export type ControllerStatusSnapshot = Pick<ClusterSnapshot, 'workers' | 'ages' | 'partitions' | 'works'> & {
  head: Omit<ClusterSummary, 'controller' | 'active' | 'remainingMs' | 'heartbeatTimeoutMs'>;
};

export function buildStatusSnapshot(controllerView: ControllerStatusInput): ControllerStatusSnapshot {
  const status = buildClusterStatus(controllerView);
  const { view } = controllerView;
  const partitions = view === null ? [] : partitionSnapshots(controllerView, view, status.workers);
  const lags = view === null ? new Map<WorkerId, Lag>() : lagsOf(view);
  const safety = new Map(
    assessRestartSafety(controllerView, status).map(({ id, ...restart }) => [id, restart]),
  );
  const workers = status.workers.map((worker) =>
    workerSnapshot(worker, lags.get(worker.id), safety.get(worker.id) ?? unknownSafety),
  );
  const ages = workers.map(({ id }) => {
    const worker = controllerView.workers.get(id);
    if (worker === undefined || worker.storeId === '') return null;
    return Math.round(controllerView.now - worker.lastSeenAt);
  });
  return {
    head: buildSummary(controllerView, status, partitions),
    workers,
    ages,
    partitions: partitions.map(encodePartitionSnapshot),
    works: view === null ? [] : listActiveOperations(view, controllerView.batches),
  };
}

function buildSummary(
  controllerView: ControllerStatusInput,
  status: ClusterStatus,
  partitions: PartitionSnapshot[],
): ControllerStatusSnapshot['head'] {
  const { ringVersion, epochCounter, partitionCount, replicationFactor, message, waitingFor } = status;
  const { clusterId } = controllerView.topology;
  const head = { clusterId, ringVersion, epochCounter, partitionCount, replicationFactor };
  const has = (...states: PartitionSnapshot['state'][]) =>
    partitions.some((partition) => states.includes(partition.state));
  let condition: ClusterHealth = 'healthy';
  if (controllerView.halted !== '') condition = 'stopped';
  else if (partitions.length === 0 || has('new')) condition = 'starting';
  else if (has('noQuorum', 'leaderless')) condition = 'unavailable';
  else if (status.workers.some(({ state, diskFull }) => state === 'degraded' || diskFull))
    condition = 'degraded';
  else if (has('under')) condition = 'repairing';
  else if (has('unreported')) condition = 'starting';
  else if (has('few')) condition = 'lowReplicationFactor';
  const text = { message, waitingFor, ...overrideMessage(partitions, condition) };
  const { current, expected } = status.faultTolerance;
  if (condition === 'healthy' && isLessTolerant(current, expected)) {
    condition = 'degraded';
    text.message += `; cannot tolerate the loss of a ${expected}`;
  }
  return { ...head, ...text, condition, counts: status.partitions, faultTolerance: status.faultTolerance };
}

/**
 * Returns more specific status text for the status page in two cases: partitions are failing over, or the
 * controller is waiting for the first heartbeats. Otherwise returns an empty object, so that the general
 * status text is kept.
 */
function overrideMessage(
  partitions: PartitionSnapshot[],
  condition: ClusterHealth,
): { message?: string; waitingFor?: string } {
  const leaderless = partitions.filter(({ state }) => state === 'leaderless').length;
  if (condition === 'unavailable' && !partitions.some(({ state }) => state === 'noQuorum')) {
    return { message: `failing over ${formatPartitionCount(leaderless)}`, waitingFor: 'new primaries' };
  }
  const unreported = condition === 'starting' && partitions.some(({ state }) => state === 'unreported');
  return unreported ? awaitingHeartbeats : {};
}

/**
 * Status text for a controller that has read the ring configuration, but is still waiting for the workers'
 * first heartbeats.
 */
const awaitingHeartbeats = { message: 'initializing', waitingFor: 'the first heartbeats of the workers' };

interface Lag {
  behind: number;
  entries: number;
}

/** Returns the replication lag of each worker, as reported by the serving primaries. */
function lagsOf(view: PlannerInput): Map<WorkerId, Lag> {
  const lags = new Map<WorkerId, Lag>();
  for (const partition of view.record.partitions.keys()) {
    for (const { id, caughtUp, lag } of servingPrimaryReport(view, partition)?.followers ?? []) {
      const known = lags.get(id) ?? { behind: 0, entries: 0 };
      lags.set(id, { behind: known.behind + (caughtUp ? 0 : 1), entries: Math.max(known.entries, lag) });
    }
  }
  return lags;
}

const unknownSafety = { safe: false, withoutQuorum: 0, reason: 'its state is not known yet' };

function workerSnapshot(
  status: WorkerStatus,
  lag: Lag | undefined,
  restart: RestartSafetySnapshot,
): WorkerSnapshot {
  const { id, url, zone, state, suspect, bootCount, primaries, replicas, learners, diskFull } = status;
  return {
    ...{ id, url, zone, state, suspect, bootCount, primaries, replicas, learners, diskFull },
    behind: lag?.behind ?? 0,
    lagEntries: lag?.entries ?? 0,
    disk: null,
    writesPerSecond: null,
    restart,
  };
}

function partitionSnapshots(
  { batches }: ControllerStatusInput,
  view: PlannerInput,
  workers: readonly WorkerStatus[],
): PartitionSnapshot[] {
  const indexes = new Map(workers.map(({ id }, index) => [id, index]));
  const indexOf = ({ id }: ReplicaIdentity) => indexes.get(id) ?? -1;
  const planned = batches.filter(({ kind }) => kind === 'move' || kind === 'replace');
  return view.record.partitions.map((record, partition) => ({
    state: planned.some((batch) => batch.isReconfiguring(partition))
      ? stateWhilePaused(view, record)
      : stateOf(view, record, partition),
    moving: isPartitionMoving(view, partition),
    epoch: record.epoch,
    primary: indexOf(record.primary),
    voters: record.voters.map(indexOf),
    learners: record.learners.map(indexOf),
  }));
}

/**
 * Returns the state that the status page shows for a partition whose writes are paused for a planned change
 * of its primary or voters. The state depends on how many voters are up, so the pause itself does not appear
 * as a failure.
 */
function stateWhilePaused(view: PlannerInput, record: PartitionRecord): PartitionSnapshot['state'] {
  const present = liveVoters(view, record).length;
  const { length } = record.voters;
  if (present < commitQuorumSize(length)) return 'noQuorum';
  if (present < length || present < view.record.replicationFactor) return 'under';
  return length < safeReplicationFactor ? 'few' : 'full';
}

function stateOf(view: PlannerInput, record: PartitionRecord, partition: number): PartitionSnapshot['state'] {
  if (record.epoch === 0) return 'new';
  const quorum = commitQuorumSize(record.voters.length);
  const present = liveVoters(view, record).length;
  const unreported = record.voters.filter(({ id }) => hasNotReported(view, id)).length;
  if (present < quorum) return present + unreported >= quorum ? 'unreported' : 'noQuorum';
  if (view.unavailableReason(partition) !== '') return 'noQuorum';
  if (servingPrimaryReport(view, partition) === null) {
    if (hasNotReported(view, record.primary.id)) return 'unreported';
    const isLed = liveVoters(view, record).some(({ id }) => id === record.primary.id);
    return isLed && view.isAboutToServe(partition) ? stateWhilePaused(view, record) : 'leaderless';
  }
  if (unreported > 0) return 'unreported';
  const state = partitionState(view, partition);
  if (state !== 'fullyReplicated') return state === 'withoutQuorum' ? 'noQuorum' : 'under';
  return record.voters.length < safeReplicationFactor ? 'few' : 'full';
}

/**
 * Returns whether the worker's state is unknown, because this controller has no complete report from it yet.
 */
function hasNotReported(view: PlannerInput, id: WorkerId): boolean {
  const worker = view.workers.get(id);
  if (worker === undefined || worker.liveness === 'unknown') return true;
  return worker.liveness !== 'dead' && !worker.complete;
}
