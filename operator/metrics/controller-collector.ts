/** Registers the metrics collectors for the controller and for its view of the cluster. */
import { faultToleranceLevels } from '../../core/ring/fault-tolerance.js';
import { suspects } from '../../core/protocol/model/degradation.js';
import {
  buildClusterStatus,
  type ClusterStatus,
  type WorkerStatus,
} from '../../core/control/status/cluster-status.js';
import { reconfigurationKinds } from '../../core/control/workers/controller-stats.js';
import { countRepairBacklog, type RepairBacklog } from '../../core/control/status/repair-backlog.js';
import type { ControllerStatusInput } from '../../core/control/status/controller-status-input.js';
import { ProgressEstimate } from '../../core/status-snapshot/progress-estimate.js';
import type { Metrics } from '../../platform/metrics/metrics.js';
import {
  backupMetrics,
  clusterMetrics,
  controllerMetrics,
  reconfigurationKindLabels,
} from './controller-metrics.js';
import type { OperatorStats } from './operator-stats.js';

export interface ControllerMetricsSource {
  /** Returns the controller's state, or null on a standby operator. */
  controllerView: () => ControllerStatusInput | null;
  isLeader: () => boolean;
  stats: OperatorStats;
  /** Returns the monotonic time in milliseconds. */
  now: () => number;
}

interface ClusterSample {
  at: number;
  status: ClusterStatus | null;
  repairs: RepairBacklog;
  heartbeatAges: (readonly [worker: string, seconds: number])[];
  halted: boolean;
}

type Sampler = () => ClusterSample;

/** How long a sample of the cluster state is cached, so that all series in one scrape are consistent. */
const freshForMs = 1_000;
/**
 * Interval at which the number of missing and misplaced replicas is sampled, in milliseconds. The samples are
 * used to estimate the remaining repair time, however rarely Prometheus scrapes.
 */
const estimateIntervalMs = 5_000;
const noRepairs: RepairBacklog = { missing: 0, misplaced: 0, joining: 0, corrupt: 0 };

export function registerControllerMetrics(metrics: Metrics, source: ControllerMetricsSource): void {
  let cached: ClusterSample | null = null;
  const sample = () => {
    if (cached === null || source.now() - cached.at > freshForMs) cached = takeSample(source);
    return cached;
  };
  registerCluster(metrics, sample);
  registerRepairs(metrics, source, sample);
  registerReconfigurations(metrics, source.stats);
  registerController(metrics, source, sample);
  registerBackups(metrics, source.stats);
}

function takeSample({ controllerView, now }: ControllerMetricsSource): ClusterSample {
  const found = controllerView();
  if (found === null)
    return { at: now(), status: null, repairs: noRepairs, heartbeatAges: [], halted: false };
  const workers = found.workers.all();
  return {
    at: now(),
    status: buildClusterStatus(found),
    repairs: found.view === null ? noRepairs : countRepairBacklog(found.view),
    heartbeatAges: workers.map(({ id, lastSeenAt }) => [id, (found.now - lastSeenAt) / 1_000]),
    halted: found.halted !== '',
  };
}

function registerCluster(metrics: Metrics, sample: Sampler): void {
  metrics.gauge(clusterMetrics.ringVersion, () => sample().status?.ringVersion ?? 0);
  metrics.gauge(clusterMetrics.epoch, () => sample().status?.epochCounter ?? 0);
  for (const name of ['reservedEpochs', 'unrecordedPartitions'] as const)
    metrics.gauge(clusterMetrics[name], () => sample().status?.ringStore?.[name] ?? 0);
  metrics.gauge(clusterMetrics.partitions, () => {
    const counts = sample().status?.partitions;
    return [
      [{ state: 'fully_replicated' }, counts?.fullyReplicated ?? 0],
      [{ state: 'under_replicated' }, counts?.underReplicated ?? 0],
      [{ state: 'without_quorum' }, counts?.withoutQuorum ?? 0],
    ];
  });
  for (const name of ['lowReplicationFactor', 'moving'] as const)
    metrics.gauge(clusterMetrics[name], () => sample().status?.partitions[name] ?? 0);
  metrics.gauge(clusterMetrics.faultTolerance, () =>
    (['current', 'expected'] as const).map(
      (kind) =>
        [{ kind }, faultToleranceLevels.indexOf(sample().status?.faultTolerance[kind] ?? 'none')] as const,
    ),
  );
  metrics.gauge(clusterMetrics.workers, () => {
    const counts = new Map<string, number>();
    for (const { state } of sample().status?.workers ?? []) counts.set(state, (counts.get(state) ?? 0) + 1);
    return [...counts].map(([state, count]) => [{ state }, count] as const);
  });
  metrics.gauge(clusterMetrics.heartbeatAge, () =>
    sample().heartbeatAges.map(([worker, seconds]) => [{ worker }, seconds] as const),
  );
  const perWorker = (valueOf: (worker: WorkerStatus) => number) =>
    sample().status?.workers.map((worker) => [{ worker: worker.id }, valueOf(worker)] as const) ?? [];
  metrics.gauge(clusterMetrics.workerPrimaries, () => perWorker(({ primaries }) => primaries));
  metrics.gauge(clusterMetrics.workerReplicas, () => perWorker(({ replicas }) => replicas));
  metrics.gauge(clusterMetrics.workerDiskFull, () => perWorker(({ diskFull }) => (diskFull ? 1 : 0)));
  metrics.gauge(clusterMetrics.workerDegraded, () =>
    (sample().status?.workers ?? []).flatMap((worker) =>
      suspects.map(
        (suspect) => [{ worker: worker.id, suspect }, worker.suspect === suspect ? 1 : 0] as const,
      ),
    ),
  );
}

function registerRepairs(metrics: Metrics, { stats, now }: ControllerMetricsSource, sample: Sampler): void {
  for (const name of ['corrupt', 'missing', 'misplaced', 'joining'] as const)
    metrics.gauge(clusterMetrics[name], () => sample().repairs[name]);
  const estimate = new ProgressEstimate();
  const secondsLeft = () => {
    const { missing, misplaced } = sample().repairs;
    const remainingMs = estimate.remainingMs(now(), missing + misplaced);
    if (missing + misplaced === 0) return 0;
    return remainingMs === null ? NaN : remainingMs / 1_000;
  };
  if (metrics.enabled) setInterval(secondsLeft, estimateIntervalMs).unref();
  metrics.gauge(clusterMetrics.repairLeft, secondsLeft);
  metrics.total(clusterMetrics.placed, () => [
    [{ kind: 'missing' }, stats.control.missingPlaced],
    [{ kind: 'misplaced' }, stats.control.misplacedPlaced],
  ]);
}

function registerReconfigurations(metrics: Metrics, { control }: OperatorStats): void {
  metrics.histogram(controllerMetrics.failover, () => control.failover);
  metrics.histogram(controllerMetrics.reconfiguration, () =>
    reconfigurationKinds.map(
      (kind) => [{ kind: reconfigurationKindLabels[kind] }, control.reconfiguration[kind]] as const,
    ),
  );
  metrics.total(controllerMetrics.reconfigurations, () =>
    reconfigurationKinds.flatMap((kind) => [
      [{ kind: reconfigurationKindLabels[kind], result: 'success' }, control.done[kind]] as const,
      [{ kind: reconfigurationKindLabels[kind], result: 'failed' }, control.failed[kind]] as const,
    ]),
  );
  metrics.total(controllerMetrics.suspected, () => control.suspected);
  metrics.total(controllerMetrics.lost, () => control.lost);
}

function byResult(counts: Record<string, number>) {
  return Object.entries(counts).map(([result, count]) => [{ result }, count] as const);
}

function registerBackups(metrics: Metrics, { backups, log }: OperatorStats): void {
  metrics.total(backupMetrics.ended, () => byResult(backups.ended));
  metrics.gauge(backupMetrics.hasFailed, () => (backups.failure !== '' || backups.areLost ? 1 : 0));
  metrics.gauge(backupMetrics.lastSuccess, () => backups.lastSuccessAtMs / 1_000);
  metrics.gauge(backupMetrics.lastSuccessBytes, () => backups.lastSuccessBytes);
  metrics.gauge(backupMetrics.late, () => backups.lateMs(Date.now()) / 1_000);
  metrics.gauge(backupMetrics.lastTest, () => backups.testSchedule.lastMs / 1_000);
  metrics.gauge(backupMetrics.testLate, () => backups.testLateMs(Date.now()) / 1_000);
  metrics.gauge(backupMetrics.logLag, () => log.lagMs(Date.now()) / 1_000);
  metrics.gauge(backupMetrics.objective, () => log.objectiveMs / 1_000);
  metrics.total(backupMetrics.logBytes, () => log.bytes);
  metrics.total(backupMetrics.logGaps, () => log.gaps);
}

function registerController(metrics: Metrics, source: ControllerMetricsSource, sample: Sampler): void {
  const { stats } = source;
  metrics.total(controllerMetrics.ringWrites, () => byResult(stats.ringWrites));
  metrics.total(controllerMetrics.ringStoreFailures, () => stats.control.ringStoreFailures);
  metrics.histogram(controllerMetrics.ringWrite, () => stats.ringWrite);
  metrics.gauge(controllerMetrics.leader, () => (source.isLeader() ? 1 : 0));
  metrics.total(controllerMetrics.leaderChanges, () => stats.leaderChanges);
  metrics.gauge(controllerMetrics.halted, () => (sample().halted ? 1 : 0));
  metrics.total(controllerMetrics.reconciles, () => byResult(stats.reconciles));
  metrics.histogram(controllerMetrics.reconcile, () => stats.reconcile);
  metrics.total(controllerMetrics.apiRequests, () =>
    [...stats.apiRequests.values()].map(({ method, result, count }) => [{ method, result }, count] as const),
  );
  metrics.histogram(controllerMetrics.apiRequest, () => stats.apiRequest);
  metrics.total(controllerMetrics.watchRestarts, () => stats.watchRestarts);
}
