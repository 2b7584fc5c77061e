/**
 * Builds the human-readable cluster status: the state of each worker, partition counts, and a message that
 * describes what the controller is doing or waiting for.
 */
import { describeTooFewPartitions } from '../../ring/partition-count.js';
import { describeDegradedWorkers } from '../../status-snapshot/degraded-message.js';
import type { RestoreFailure } from '../../backup/restore-message.js';
import { httpUrl } from '../../address.js';
import { safeReplicationFactor } from '../../ring/replication-factor.js';
import type { ConfigurationKind } from '../../protocol/model/configuration-kind.js';
import { sumQuarantinedStores, type QuarantineTotals } from '../../protocol/model/quarantine.js';
import {
  isDataLossConfirmed,
  minRollbackVersion,
  type PartitionRecord,
  type RingRecord,
  type WorkerId,
} from '../../ring/ring-record.js';
import type { FaultToleranceStatus } from '../../ring/fault-tolerance.js';
import { assessFaultTolerance, noFaultTolerance } from './fault-tolerance-status.js';
import { isFullyReplicated } from './out-of-sync-partitions.js';
import { hasOnlyUnarchivedCopy, voterLossReason } from '../planning/plan-voter-replacement.js';
import {
  hasIntactQuorum,
  hasQuorum,
  isPartitionHealthy,
  type PlannerInput,
} from '../planning/planner-input.js';
import {
  findUnconfirmedDataLoss,
  type UnconfirmedDataLoss,
  type LostPartition,
} from '../planning/unsafe-recovery.js';
import type { ControllerStatusInput, RingStoreStatus } from './controller-status-input.js';
import type { WorkerDirectory, WorkerRecord } from '../workers/worker-directory.js';
import type { PartitionStateCounts, WorkerOverview } from '../../status-snapshot/cluster-snapshot.js';

export interface WorkerStatus extends WorkerOverview {
  storeId: string;
  ringVersion: number;
  /** Quarantined local stores on this worker. */
  quarantine: QuarantineTotals;
  /** Whether the worker's volume may have the only copy of some data, or null if that is not known. */
  needsReview: boolean | null;
}

export interface PartitionCounts extends PartitionStateCounts {
  /**
   * Number of partitions that count as under-replicated only because their primary or voters have just
   * changed. They have lost no replica, and are expected to report being in sync shortly.
   */
  settling: number;
}

/** Data loss that no remaining disk can repair, and that an administrator must decide on. */
export interface DataLossStatus {
  /** Confirmation token, which an administrator must supply to accept this data loss. */
  token: string;
  partitions: number[];
  /** Partitions of which no data remains. */
  emptyPartitions: number[];
  /** Message that describes the loss, and which workers to recover instead if possible. */
  message: string;
}

export interface ClusterStatus {
  ringVersion: number;
  epochCounter: number;
  partitionCount: number;
  replicationFactor: number;
  /**
   * Overall state of the cluster. `degraded` means that all partitions are available, but some are
   * under-replicated or have fewer than three replicas, or a worker is degraded. `halted` requires an
   * administrator. `standby` means that another controller is active.
   */
  phase: 'starting' | 'ready' | 'degraded' | 'unavailable' | 'halted' | 'standby';
  /** A human-readable summary, such as `3 partitions under-replicated`. */
  message: string;
  /** Describes what the controller is waiting for, or why it has halted. Null if there is no pending work. */
  waitingFor: string | null;
  workers: WorkerStatus[];
  partitions: PartitionCounts;
  faultTolerance: FaultToleranceStatus;
  /** Absent while the controller has no usable ring. */
  ringStore?: RingStoreStatus;
  unconfirmedDataLoss: DataLossStatus | null;
  /** The earliest release to which the cluster can be rolled back, or null if there is no ring. */
  minRollbackVersion: string | null;
  /**
   * The workers that have rejected a configuration update, each with the kind of configuration. Omitted if
   * there are none.
   */
  rejectedConfiguration?: { worker: WorkerId; kind: ConfigurationKind }[];
  /** The error that prevents restoring the cluster from a backup. Omitted if there is none. */
  restoreFailure?: RestoreFailure;
}

function rejectionsOf(workers: WorkerDirectory): Pick<ClusterStatus, 'rejectedConfiguration'> {
  const rejections = workers
    .all()
    .filter(({ liveness }) => liveness !== 'dead')
    .sort((a, b) => (a.id < b.id ? -1 : 1))
    .flatMap(({ id, rejectedConfiguration }) => rejectedConfiguration.map((kind) => ({ worker: id, kind })));
  return rejections.length === 0 ? {} : { rejectedConfiguration: rejections };
}

function workerStatuses(record: RingRecord | null, workers: WorkerDirectory): WorkerStatus[] {
  const ids = new Set([...workers.all().map((worker) => worker.id), ...Object.keys(record?.members ?? {})]);
  const counts = countRoles(record);
  return [...ids].sort().map((id) => {
    const worker = workers.get(id);
    const address = worker?.expected ?? record?.members[id];
    const state = workerState(worker, record !== null);
    return {
      id,
      url: address === undefined ? '' : httpUrl(address.host, address.clientPort, worker?.expected?.isSecure),
      state,
      suspect: state === 'degraded' ? worker?.degraded?.suspect : undefined,
      zone: address?.zone ?? '',
      storeId: worker?.storeId ?? '',
      bootCount: worker?.bootCount ?? 0,
      ringVersion: worker?.ringVersion ?? 0,
      ...(counts.get(id) ?? { primaries: 0, replicas: 0, learners: 0 }),
      diskFull: state !== 'unreachable' && worker?.diskFull === true,
      quarantine: sumQuarantinedStores(worker?.store?.report.quarantined ?? []),
      needsReview: worker?.needsReview ?? null,
    };
  });
}

function workerState(worker: WorkerRecord | undefined, hasRing: boolean): WorkerStatus['state'] {
  if (worker === undefined || worker.liveness === 'unknown') return 'starting';
  // Before the first ring, a worker that has never sent a heartbeat is still starting.
  if (worker.liveness === 'dead') return hasRing || worker.missed ? 'unreachable' : 'starting';
  if (worker.degraded !== null) return 'degraded';
  if (worker.liveness === 'suspected') return 'suspected';
  if (worker.leaving || worker.expected?.desiredState === 'restart') return 'leaving';
  return worker.expected?.desiredState === 'stay' ? 'ready' : 'draining';
}

function countRoles(record: RingRecord | null) {
  const counts = new Map<WorkerId, { primaries: number; replicas: number; learners: number }>();
  const of = (id: WorkerId) => {
    const known = counts.get(id) ?? { primaries: 0, replicas: 0, learners: 0 };
    counts.set(id, known);
    return known;
  };
  for (const { epoch, primary, voters, learners } of record?.partitions ?? []) {
    if (epoch === 0) continue;
    of(primary.id).primaries += 1;
    for (const { id } of voters) of(id).replicas += 1;
    for (const { id } of learners) of(id).learners += 1;
  }
  return counts;
}

/** Replication state of a partition. It is independent of whether the partition is moving. */
export type ReplicationState = 'fullyReplicated' | 'underReplicated' | 'withoutQuorum';

export function partitionState(view: PlannerInput, partition: number): ReplicationState {
  const record = view.record.partitions[partition];
  if (record === undefined || record.epoch === 0 || !hasIntactQuorum(view, partition)) return 'withoutQuorum';
  if (view.unavailableReason(partition) !== '') return 'withoutQuorum';
  const isFull = isFullyReplicated(view, partition) && isPartitionHealthy(view, partition);
  return isFull ? 'fullyReplicated' : 'underReplicated';
}

/**
 * Returns the number of a partition's voters that are not considered permanently lost. A voter that is down
 * but may still return is counted.
 */
function countIntactVoters(view: PlannerInput, record: PartitionRecord): number {
  return record.voters.filter((voter) => voterLossReason(view, voter) === '').length;
}

/** Returns whether the partition is being reconfigured or is building a new replica. */
export function isPartitionMoving(view: PlannerInput, partition: number): boolean {
  return view.isBusy(partition) || (view.record.partitions[partition]?.learners.length ?? 0) > 0;
}

export const emptyPartitionCounts: Readonly<PartitionCounts> = {
  total: 0,
  fullyReplicated: 0,
  underReplicated: 0,
  withoutQuorum: 0,
  lowReplicationFactor: 0,
  moving: 0,
  settling: 0,
};

/**
 * Counts partitions by state. `fullyReplicated`, `underReplicated` and `withoutQuorum` are mutually
 * exclusive, and the other counts overlap with them.
 */
function partitionCounts(view: PlannerInput): PartitionCounts {
  const counts = { ...emptyPartitionCounts };
  for (const [partition, record] of view.record.partitions.entries()) {
    counts.total += 1;
    if (record.epoch > 0 && countIntactVoters(view, record) < safeReplicationFactor)
      counts.lowReplicationFactor += 1;
    if (isPartitionMoving(view, partition)) counts.moving += 1;
    const state = partitionState(view, partition);
    counts[state] += 1;
    const settles =
      state === 'underReplicated' && isFullyReplicated(view, partition) && view.isSettling(partition);
    if (settles) counts.settling += 1;
  }
  return counts;
}

/** Describes what unavailable partitions are waiting for. `names` lists the unreachable workers. */
function describeMissingQuorum(view: PlannerInput, names: string): string {
  const waitingFor: string[] = [];
  if (view.record.partitions.some((record) => !hasQuorum(view, record))) {
    waitingFor.push(`a majority of their replicas${names === '' ? '' : `: ${names} unreachable`}`);
  }
  for (const [partition, record] of view.record.partitions.entries()) {
    if (!hasQuorum(view, record)) continue;
    const reason = view.unavailableReason(partition);
    if (reason !== '') waitingFor.push(`a primary for partition ${partition}: ${reason}`);
    else if (hasIntactQuorum(view, partition)) continue;
    else waitingFor.push(`replicas of partition ${partition} to report or to be rebuilt`);
    break;
  }
  return waitingFor.join('; ');
}

function lossStatus(loss: UnconfirmedDataLoss | null): DataLossStatus | null {
  if (loss === null) return null;
  const numbers = (lost: readonly LostPartition[]) => lost.map(({ partition }) => partition);
  const emptyPartitions = numbers(loss.partitions.filter(({ isEmpty }) => isEmpty));
  return { token: loss.code, partitions: numbers(loss.partitions), emptyPartitions, message: lossText(loss) };
}

/**
 * Extends the status text `waitingFor` with the note that an administrator can unblock the cluster by
 * confirming the data loss. Returns the text unchanged if `loss` is null.
 */
function withLossConfirmation(waitingFor: string | null, loss: DataLossStatus | null): string | null {
  if (loss === null) return waitingFor;
  const confirmation = `an administrator to confirm the data loss: ${loss.message}`;
  return waitingFor === null ? confirmation : `${waitingFor}; or ${confirmation}`;
}

function lossText({ code, partitions, unreachable, replaced, stale, foreign }: UnconfirmedDataLoss): string {
  const empty = partitions.filter(({ isEmpty }) => isEmpty).length;
  const describe = (names: readonly WorkerId[], what: string) =>
    names.length === 0 ? [] : [`${names.join(', ')} ${what}`];
  const causes = [
    ...describe(unreachable, 'unreachable: if their disks still exist, recover them instead'),
    ...describe(replaced, 'on new disks'),
    ...describe(stale, 'on stale disks'),
    ...describe(foreign, 'on disks of another cluster'),
  ];
  const cause = causes.length === 0 ? 'disks lost acknowledged writes' : causes.join('; ');
  const emptyText = empty === 0 ? '' : `, and ${formatPartitionCount(empty)} would restart empty`;
  // A lost ring is recovered first. Only then is it known which partitions have too few disks.
  const lost =
    partitions.length === 0
      ? 'the ring would be recovered without the missing disks, and a second confirmation may then give up writes'
      : `writes to ${formatPartitionCount(partitions.length)} that are on no intact replica would be lost`;
  const atomicity =
    'cross-partition transactions could be left partially applied, which a point-in-time restore avoids';
  return `${lost}${emptyText} (${cause}); ${atomicity}; to confirm, use the token ${code}`;
}

function phaseOf(
  view: PlannerInput,
  counts: PartitionCounts,
  workers: readonly WorkerStatus[],
): Pick<ClusterStatus, 'phase' | 'message' | 'waitingFor'> {
  const { record } = view;
  const lost = workers.filter((worker) => worker.state === 'unreachable' || worker.state === 'suspected');
  const names = lost.map((worker) => worker.id).join(', ');
  if (record.partitions.some((partition) => partition.epoch === 0 && !isDataLossConfirmed(partition))) {
    return { phase: 'starting', message: 'initializing', waitingFor: 'a primary for every partition' };
  }
  const problems = describeDegradedWorkers(workers);
  const full = workers.filter(({ diskFull }) => diskFull).map(({ id }) => id);
  if (full.length > 0) problems.push(`disk full on ${full.join(', ')}`);
  if (counts.withoutQuorum > 0) {
    const message = [`${formatPartitionCount(counts.withoutQuorum)} without quorum`, ...problems].join('; ');
    return { phase: 'unavailable', message, waitingFor: describeMissingQuorum(view, names) };
  }
  const lacking = counts.underReplicated - counts.settling;
  if (lacking > 0) problems.push(`${formatPartitionCount(lacking)} under-replicated`);
  if (problems.length > 0) {
    const failed = [...lost, ...workers.filter(({ state }) => state === 'degraded')]
      .map(({ id }) => id)
      .join(', ');
    const remedy = full.length > 0 ? 'free disk space' : 'replicas to catch up';
    const waitingFor = failed === '' ? remedy : `${failed} to return or to be replaced`;
    return { phase: 'degraded', message: problems.join('; '), waitingFor };
  }
  // All configured replicas exist, but there may be too few to be safe.
  const phase = counts.lowReplicationFactor > 0 ? 'degraded' : 'ready';
  const moving = Math.max(counts.moving, counts.settling);
  if (moving > 0)
    return { phase, message: `moving ${formatPartitionCount(moving)}`, waitingFor: 'the moves to finish' };
  const draining = workers.filter((worker) => worker.state === 'draining' && worker.replicas > 0);
  if (draining.length > 0) {
    const ids = draining.map((worker) => worker.id).join(', ');
    const awaitsArchive = record.partitions.some((_, partition) =>
      draining.some(({ id }) => hasOnlyUnarchivedCopy(view, partition, id)),
    );
    const waitingFor = awaitsArchive
      ? 'its log to be archived'
      : 'other workers with capacity for its replicas';
    return { phase, message: `draining ${ids}`, waitingFor };
  }
  if (phase !== 'ready')
    return { phase, message: describeLowReplication(record.replicationFactor), waitingFor: null };
  const warning = describeTooFewPartitions(record.partitionCount, workers.length);
  return {
    phase,
    message: `fully replicated${warning === null ? '' : `, but ${warning}`}`,
    waitingFor: null,
  };
}

/** Formats a count as `1 partition` or `2 partitions`. */
export function formatPartitionCount(count: number): string {
  return count === 1 ? '1 partition' : `${count} partitions`;
}

function describeLowReplication(copies: number): string {
  return `only ${copies === 1 ? '1 replica' : `${copies} replicas`} of each partition`;
}

export function buildClusterStatus(controllerView: ControllerStatusInput): ClusterStatus {
  const { view } = controllerView;
  if (view === null) return statusWithoutRing(controllerView);
  const { record } = view;
  const workers = workerStatuses(record, view.workers);
  const partitions = partitionCounts(view);
  const { version: ringVersion, epochCounter, partitionCount, replicationFactor } = record;
  const summary = phaseOf(view, partitions, workers);
  const unconfirmedDataLoss = lossStatus(findUnconfirmedDataLoss(view));
  summary.waitingFor = withLossConfirmation(summary.waitingFor, unconfirmedDataLoss);
  const ringStore = controllerView.ringStore();
  if (ringStore.isFailing)
    summary.message += `; the ring store is failing (${formatPartitionCount(ringStore.unrecordedPartitions)} unrecorded, reserved epochs left: ${ringStore.reservedEpochs})`;
  const topology = { ringVersion, epochCounter, partitionCount, replicationFactor, ringStore };
  const faultTolerance = assessFaultTolerance(view, partitions.withoutQuorum === 0);
  const status = { ...topology, ...summary, workers, partitions, faultTolerance, unconfirmedDataLoss };
  return { ...status, minRollbackVersion: minRollbackVersion(record), ...rejectionsOf(view.workers) };
}

/**
 * Builds the cluster status for a controller that has no usable ring configuration, because it is still
 * starting or has halted.
 */
function statusWithoutRing(controllerView: ControllerStatusInput): ClusterStatus {
  const { topology, record, workers, halted, waitingFor } = controllerView;
  const unconfirmedDataLoss = lossStatus(controllerView.loss);
  return {
    ringVersion: record?.version ?? 0,
    epochCounter: record?.epochCounter ?? 0,
    partitionCount: topology.partitionCount,
    replicationFactor: topology.replicationFactor,
    phase: halted === '' ? 'starting' : 'halted',
    message: halted === '' ? 'initializing' : 'halted',
    waitingFor: halted === '' ? withLossConfirmation(waitingFor, unconfirmedDataLoss) : halted,
    workers: workerStatuses(record, workers),
    partitions: emptyPartitionCounts,
    faultTolerance: noFaultTolerance,
    unconfirmedDataLoss,
    minRollbackVersion: record === null ? null : minRollbackVersion(record),
    ...rejectionsOf(workers),
    restoreFailure: controllerView.restoreFailure,
  };
}
