/**
 * Declarations of the controller's metrics. `kvorum_cluster_*` describes the cluster as the controller sees
 * it, and `kvorum_controller_*` describes the controller itself. Standby operators report 0 for the cluster
 * metrics. `docs/reference/metrics.md` is generated from these declarations.
 */
import { suspects } from '../../core/protocol/model/degradation.js';
import type { ReconfigurationKind } from '../../core/control/reconfiguration-task.js';
import { durationBuckets, latencyBuckets } from '../../core/histogram.js';
import { counter, gauge, histogram } from '../../platform/metrics/metric-declarations.js';
import { processMetrics } from '../../platform/metrics/process-metrics.js';
import { streamMetrics } from '../../platform/stream/stream-metrics.js';

/** The value of the `kind` label for each kind of reconfiguration. */
export const reconfigurationKindLabels: Record<ReconfigurationKind, string> = {
  first: 'bootstrap',
  failover: 'failover',
  move: 'move',
  replace: 'replace',
};

export const clusterMetrics = {
  ringVersion: gauge('kvorum_cluster_ring_version', 'Version of the ring. Each change increments it.'),
  epoch: gauge('kvorum_cluster_epoch', 'Highest epoch that the controller has allocated or reserved.'),
  reservedEpochs: gauge(
    'kvorum_cluster_reserved_epochs',
    'Further failovers per partition that the controller can run without the ring store.',
  ),
  unrecordedPartitions: gauge(
    'kvorum_cluster_partitions_unrecorded',
    'Partitions whose current primary the ring store has not recorded yet.',
  ),
  partitions: gauge(
    'kvorum_cluster_partitions',
    'Partitions by state; the states are mutually exclusive. without_quorum: unavailable, because too ' +
      'few workers are up or no replica is eligible as primary; under_replicated: available, with fewer ' +
      'in-sync replicas than configured.',
    { state: ['fully_replicated', 'under_replicated', 'without_quorum'] },
  ),
  lowReplicationFactor: gauge(
    'kvorum_cluster_partitions_low_replication_factor',
    'Partitions with fewer than three replicas, regardless of the configured replication factor.',
  ),
  faultTolerance: gauge(
    'kvorum_cluster_fault_tolerance',
    'Largest failure that every partition survives. 0: none; 1: a worker; 2: a node; 3: a zone. ' +
      'current: with the replicas that are in sync; expected: for the locations of the workers.',
    { kind: ['current', 'expected'] },
  ),
  moving: gauge(
    'kvorum_cluster_partitions_moving',
    'Partitions that are being reconfigured or are building a new replica, in any state.',
  ),
  workers: gauge(
    'kvorum_cluster_workers',
    'Workers by state. suspected: missed heartbeats and is being probed; unreachable: declared dead; ' +
      'degraded: has a faulty disk or network; leaving: about to restart; draining: being removed.',
    { state: ['starting', 'ready', 'degraded', 'suspected', 'unreachable', 'leaving', 'draining'] },
  ),
  heartbeatAge: gauge(
    'kvorum_cluster_worker_heartbeat_age_seconds',
    'Time since the last heartbeat of the worker. By default, the controller probes it after 1.5 s.',
    { worker: [] },
  ),
  workerPrimaries: gauge(
    'kvorum_cluster_worker_primaries',
    'Partitions whose primary the ring assigns to the worker.',
    { worker: [] },
  ),
  workerReplicas: gauge('kvorum_cluster_worker_replicas', 'Replicas that the ring assigns to the worker.', {
    worker: [],
  }),
  workerDiskFull: gauge(
    'kvorum_cluster_worker_disk_full',
    '1 while the worker rejects new values because its disk is full; otherwise 0.',
    { worker: [] },
  ),
  workerDegraded: gauge(
    'kvorum_cluster_worker_degraded',
    '1 while the worker is degraded and the suspect is the likely cause; otherwise 0.',
    { worker: [], suspect: suspects },
  ),
  corrupt: gauge(
    'kvorum_cluster_corrupt_replicas',
    'Replicas in which a scrub or a read detected corruption and that have not been rebuilt yet.',
  ),
  missing: gauge(
    'kvorum_cluster_replicas_missing',
    'Replicas that must be built because a worker or its data is gone, or a partition has too few.',
  ),
  misplaced: gauge(
    'kvorum_cluster_replicas_misplaced',
    'Replicas that must move to another worker for balancing, zone placement or a drain.',
  ),
  joining: gauge('kvorum_cluster_replicas_joining', 'Replicas that are currently being built.'),
  repairLeft: gauge(
    'kvorum_cluster_repair_remaining_seconds',
    'Estimated time until no replica is missing or misplaced, based on recent progress. 0 if there is ' +
      'no work; NaN if there is no progress to estimate from yet.',
  ),
  placed: counter(
    'kvorum_cluster_replicas_placed_total',
    'Replicas that finished building, by whether they replaced a missing or a misplaced replica.',
    { kind: ['missing', 'misplaced'] },
  ),
};

export const backupMetrics = {
  ended: counter(
    'kvorum_backups_total',
    'Finished backups, by result. partial: the backup lacks partitions or a consistent recovery point.',
    { result: ['success', 'partial', 'failed'] },
  ),
  hasFailed: gauge(
    'kvorum_backup_last_failed',
    '1 if the last backup to the configured target failed or is partial, or if its backups have disappeared.',
  ),
  lastSuccess: gauge(
    'kvorum_backup_last_success_timestamp_seconds',
    'Recovery point of the latest successful backup, as Unix time; 0 if none is known.',
  ),
  lastSuccessBytes: gauge('kvorum_backup_last_success_bytes', 'Size of the latest successful backup.'),
  late: gauge(
    'kvorum_backup_overdue_seconds',
    'Time by which the next successful backup is overdue; 0 if it is not, or if there is no schedule.',
  ),
  lastTest: gauge(
    'kvorum_backup_last_test_restore_timestamp_seconds',
    'Time of the last successful test restore, as Unix time; 0 if none is known.',
  ),
  testLate: gauge(
    'kvorum_backup_test_restore_overdue_seconds',
    'Time by which a successful test restore is overdue, after a grace period of one day; 0 if it is ' +
      'not, or if test restores are disabled.',
  ),
  logLag: gauge(
    'kvorum_log_archive_lag_seconds',
    'Age of the latest restore point. Later writes would be lost if all disks failed. 0 if log ' +
      'archiving is disabled.',
  ),
  objective: gauge(
    'kvorum_backup_recovery_point_objective_seconds',
    'Configured maximum age of the latest restore point. 0 if log archiving is disabled.',
  ),
  logBytes: counter(
    'kvorum_log_archive_bytes_total',
    'Bytes written to the log archive in the backup target.',
  ),
  logGaps: counter(
    'kvorum_log_archive_gaps_total',
    'Gaps in the log archive, counted per partition. A gap triggers a full backup, and points in time ' +
      'within it cannot be restored.',
  ),
};

export const controllerMetrics = {
  failover: histogram(
    'kvorum_controller_failover_duration_seconds',
    'Time from the last contact with a failed primary until the ring names its successor, per ' +
      'partition. The partition accepts no writes during this time.',
    durationBuckets,
  ),
  reconfiguration: histogram(
    'kvorum_controller_reconfiguration_duration_seconds',
    'Duration of successful partition reconfigurations, by kind. A move pauses writes for part of this ' +
      'time.',
    durationBuckets,
    { kind: Object.values(reconfigurationKindLabels) },
  ),
  reconfigurations: counter(
    'kvorum_controller_reconfigurations_total',
    'Partition reconfigurations, by kind and result. Failed ones are retried.',
    { kind: Object.values(reconfigurationKindLabels), result: ['success', 'failed'] },
  ),
  suspected: counter(
    'kvorum_controller_workers_suspected_total',
    'Times that a worker was probed after missed heartbeats or a closed connection. Frequent probes ' +
      'without failures indicate an overloaded network or host.',
  ),
  lost: counter('kvorum_controller_workers_declared_dead_total', 'Times that a worker was declared dead.'),
  ringWrites: counter(
    'kvorum_controller_ring_writes_total',
    'Compare-and-swap writes of the ring, by result. conflict: the ring was modified concurrently; ' +
      'unknown: there was no definite response, so the ring is read again.',
    { result: ['success', 'conflict', 'unknown'] },
  ),
  ringStoreFailures: counter(
    'kvorum_controller_ring_store_failures_total',
    'Reads and writes of the ring that failed or timed out. Conflicts are not counted.',
  ),
  ringWrite: histogram(
    'kvorum_controller_ring_write_duration_seconds',
    'Duration of compare-and-swap writes of the ring. A failover requires two.',
    latencyBuckets,
  ),
  leader: gauge(
    'kvorum_controller_leader',
    '1 on the active controller and 0 on standbys. The sum is 1, except briefly during a leader change.',
  ),
  leaderChanges: counter(
    'kvorum_controller_leader_changes_total',
    'Times that this process became the active controller.',
  ),
  halted: gauge(
    'kvorum_controller_halted',
    '1 if the controller has halted and requires manual intervention; otherwise 0. Its status reports ' +
      'the reason.',
  ),
  reconciles: counter(
    'kvorum_controller_reconciles_total',
    'Reconciliations of the KvorumCluster, by result. requeue: incomplete and retried shortly; failed: ' +
      'aborted by an error, or suspended. Always 0 outside Kubernetes.',
    { result: ['success', 'requeue', 'failed'] },
  ),
  reconcile: histogram(
    'kvorum_controller_reconcile_duration_seconds',
    'Duration of reconciliations of the KvorumCluster.',
    latencyBuckets,
  ),
  apiRequests: counter(
    'kvorum_controller_api_requests_total',
    'Requests to the Kubernetes API server, by method and result. rejected: 4xx other than 404 and ' +
      '409; failed: 5xx; no_response: timeout or connection error.',
    {
      method: ['GET', 'POST', 'PUT', 'PATCH', 'DELETE'],
      result: ['success', 'conflict', 'not_found', 'rejected', 'failed', 'no_response'],
    },
  ),
  apiRequest: histogram(
    'kvorum_controller_api_request_duration_seconds',
    'Duration of requests to the Kubernetes API server.',
    latencyBuckets,
  ),
  watchRestarts: counter(
    'kvorum_controller_watch_restarts_total',
    'Kubernetes watches that closed and were restarted. Each watch restarts about every 30 s; a higher ' +
      'rate indicates API server problems.',
  ),
};

/** All metrics that a controller process exports. */
export const controllerMetricDeclarations = [
  clusterMetrics,
  backupMetrics,
  controllerMetrics,
  streamMetrics,
  processMetrics,
].flatMap((group) => Object.values(group));
