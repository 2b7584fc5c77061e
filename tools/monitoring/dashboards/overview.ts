/** The cluster overview dashboard. */
import { histogramQuantile } from '../promql.js';
import { dashboard, type Row } from './dashboard.js';
import { okThreshold, timeSeriesPanel, statPanel } from './panel.js';
import {
  clusterVariables,
  failoverAnnotations,
  perSecond,
  quantiles,
  quorumHeatMap,
  select,
  rateWindow,
} from './shared-variables.js';
import { summary } from './summary.js';
import { transactions } from './transactions.js';

const underReplicated =
  `max(${select('kvorum_cluster_partitions', 'state="under_replicated"')} or ` +
  `${select('kvorum_cluster_partitions_low_replication_factor')})`;
const faultTolerance =
  `max(${select('kvorum_cluster_fault_tolerance', 'kind="current"')}) and ` +
  `max(${select('kvorum_controller_leader')}) > 0`;

const latency: Row = {
  title: 'Requests',
  panels: [
    quorumHeatMap(),
    timeSeriesPanel({
      title: 'Write latency p99 by phase',
      description:
        'queue: before submission. local_fsync and first_follower run concurrently, and the slower one ' +
        'determines the commit. reply: from commit to response.',
      queries: [
        {
          expr: histogramQuantile(select, 0.99, 'kvorum_quorum_write_phase_duration_seconds', {
            labels: 'phase',
            window: rateWindow,
          }),
          legend: '{{phase}}',
        },
      ],
      unit: 's',
    }),
    timeSeriesPanel({
      title: 'Request latency p99',
      description: 'Successful requests, including routing, forwarding and retries within the cluster.',
      queries: [
        {
          expr: histogramQuantile(select, 0.99, 'kvorum_request_duration_seconds', {
            labels: 'method',
            window: rateWindow,
            matchers: 'class="2xx"',
          }),
          legend: '{{method}}',
        },
      ],
      unit: 's',
    }),
    timeSeriesPanel({
      title: 'Requests by method',
      description: 'Client requests per second. A batch or an import counts as one request.',
      queries: [{ expr: perSecond('kvorum_requests_total', 'method'), legend: '{{method}}' }],
      unit: 'reqps',
      stacked: true,
    }),
    timeSeriesPanel({
      title: 'Retry rate',
      description: 'Retries within the cluster, which hide failovers and handovers from clients.',
      queries: [{ expr: perSecond('kvorum_request_retries_total', 'instance'), legend: '{{instance}}' }],
      unit: 'ops',
    }),
    timeSeriesPanel({
      title: 'Quorum failure rate',
      description:
        'Failures per second, by reason. outcome_unknown: a write may or may not have been applied.',
      queries: [{ expr: perSecond('kvorum_quorum_failures_total', 'reason'), legend: '{{reason}}' }],
      unit: 'ops',
    }),
    timeSeriesPanel({
      title: 'Rejection rate',
      description: 'Requests and connections rejected per second, by the limit that they reached.',
      queries: [{ expr: perSecond('kvorum_rejections_total', 'limit'), legend: '{{limit}}' }],
      unit: 'ops',
    }),
  ],
};

const replication: Row = {
  title: 'Replication',
  panels: [
    statPanel({
      title: 'Workers not ready',
      description: 'Workers that are starting, degraded, suspected, unreachable, leaving or draining.',
      queries: [{ expr: `sum(max by (state) (${select('kvorum_cluster_workers', 'state!="ready"')}))` }],
      unit: 'none',
      steps: [okThreshold, { value: 1, color: 'orange' }, { value: 2, color: 'red' }],
      height: 8,
    }),
    statPanel({
      title: 'Under-replicated partitions',
      description: 'Available partitions with fewer in-sync replicas than configured, or fewer than three.',
      queries: [{ expr: underReplicated }],
      unit: 'none',
      steps: [okThreshold, { value: 1, color: 'orange' }],
      height: 8,
    }),
    statPanel({
      title: 'Active controller',
      description: 'Without an active controller, requests are served but failover is unavailable.',
      queries: [{ expr: `max(${select('kvorum_controller_leader')})` }],
      unit: 'none',
      steps: [
        { value: null, color: 'red' },
        { value: 1, color: 'green' },
      ],
      words: { 0: 'no', 1: 'yes' },
      height: 8,
    }),
    timeSeriesPanel({
      title: 'Workers by state',
      description:
        'suspected: missed heartbeats; unreachable: declared dead; leaving: about to restart; draining: ' +
        'being removed; degraded: has a faulty disk or network.',
      queries: [{ expr: `max by (state) (${select('kvorum_cluster_workers')})`, legend: '{{state}}' }],
      unit: 'none',
      stacked: true,
    }),
    statPanel({
      title: 'Fault tolerance',
      description: 'Largest failure that every partition survives now. Unknown without an active controller.',
      queries: [{ expr: faultTolerance }],
      unit: 'none',
      noValue: 'Unknown',
      steps: [
        { value: null, color: 'orange' },
        { value: 1, color: 'blue' },
        { value: 2, color: 'green' },
      ],
      words: { 0: 'none', 1: 'worker', 2: 'node', 3: 'zone' },
      height: 8,
    }),
    timeSeriesPanel({
      title: 'Degraded workers',
      description: '1 while a worker is out of service, with its disk or its network as the likely cause.',
      queries: [
        {
          expr: `max by (worker, suspect) (${select('kvorum_cluster_worker_degraded')})`,
          legend: '{{worker}}: {{suspect}}',
        },
      ],
      unit: 'none',
      width: 20,
    }),
    timeSeriesPanel({
      title: 'Replication lag',
      description: 'Time for which the slowest replica of any partition has been behind, by primary.',
      queries: [{ expr: select('kvorum_slowest_replica_lag_seconds'), legend: '{{instance}}' }],
      unit: 's',
    }),
    timeSeriesPanel({
      title: 'Heartbeat age',
      description:
        'By default, the controller probes a worker after 1.5 s, and fails over if it does not respond.',
      queries: [
        {
          expr: `max by (worker) (${select('kvorum_cluster_worker_heartbeat_age_seconds')})`,
          legend: '{{worker}}',
        },
      ],
      unit: 's',
    }),
    timeSeriesPanel({
      title: 'Replicas to rebuild or move',
      description:
        'missing: the worker or its data is gone; misplaced: must move for balancing, zone placement or ' +
        'a drain.',
      queries: [
        { expr: `max(${select('kvorum_cluster_replicas_missing')})`, legend: 'missing' },
        { expr: `max(${select('kvorum_cluster_replicas_misplaced')})`, legend: 'misplaced' },
        { expr: `max(${select('kvorum_cluster_replicas_joining')})`, legend: 'rebuilding' },
      ],
      unit: 'none',
    }),
    timeSeriesPanel({
      title: 'Estimated repair time',
      description: 'Time until no replica is missing or misplaced, based on recent progress.',
      queries: [{ expr: `max(${select('kvorum_cluster_repair_remaining_seconds')})`, legend: 'remaining' }],
      unit: 's',
    }),
    timeSeriesPanel({
      title: 'Replica rebuild throughput',
      description:
        'Snapshot and log bytes received per second. Transfers are throttled to protect client traffic.',
      queries: [
        {
          expr: perSecond('kvorum_snapshot_transfer_bytes_total', 'instance', 'direction="received"'),
          legend: 'snapshot {{instance}}',
        },
        {
          expr: perSecond('kvorum_catch_up_bytes_total', 'instance', 'direction="received"'),
          legend: 'log {{instance}}',
        },
      ],
      unit: 'Bps',
    }),
    timeSeriesPanel({
      title: 'Primaries by worker',
      description: 'A persistent difference between workers indicates an imbalance.',
      queries: [{ expr: select('kvorum_primaries'), legend: '{{instance}}' }],
      unit: 'none',
    }),
  ],
};

const control: Row = {
  title: 'Controller',
  panels: [
    timeSeriesPanel({
      title: 'Reconfigurations per minute',
      description: 'Partition reconfigurations, including failovers, by kind and result.',
      queries: [
        {
          expr: `60 * ${perSecond('kvorum_controller_reconfigurations_total', 'kind, result')}`,
          legend: '{{kind}} {{result}}',
        },
      ],
      unit: 'none',
    }),
    timeSeriesPanel({
      title: 'Failover duration',
      description: 'Time from the last contact with a failed primary until the ring names its successor.',
      queries: quantiles('kvorum_controller_failover_duration_seconds').slice(0, 3),
      unit: 's',
    }),
    timeSeriesPanel({
      title: 'Ring write latency p99',
      description: 'A failover requires two ring writes.',
      queries: [
        {
          expr: histogramQuantile(select, 0.99, 'kvorum_controller_ring_write_duration_seconds', {
            labels: '',
            window: rateWindow,
          }),
          legend: 'p99',
        },
      ],
      unit: 's',
    }),
    timeSeriesPanel({
      title: 'Controller error rate',
      description:
        'Unsuccessful ring store requests, reconciliations and Kubernetes API requests per second.',
      queries: [
        {
          expr: perSecond('kvorum_controller_ring_writes_total', 'result', 'result="conflict"'),
          legend: 'ring: {{result}}',
        },
        { expr: perSecond('kvorum_controller_ring_store_failures_total', 'cluster'), legend: 'ring: failed' },
        {
          expr: perSecond('kvorum_controller_reconciles_total', 'result', 'result!="success"'),
          legend: 'reconcile: {{result}}',
        },
        {
          expr: perSecond(
            'kvorum_controller_api_requests_total',
            'result',
            'result=~"rejected|failed|no_response"',
          ),
          legend: 'API: {{result}}',
        },
      ],
      unit: 'ops',
    }),
  ],
};

const backups: Row = {
  title: 'Backups',
  panels: [
    statPanel({
      title: 'Latest successful backup',
      description: 'Recovery point of the latest successful backup.',
      queries: [{ expr: `max(${select('kvorum_backup_last_success_timestamp_seconds')}) * 1000` }],
      unit: 'dateTimeFromNow',
      steps: [okThreshold],
      words: { 0: 'none' },
    }),
    statPanel({
      title: 'Backup overdue by',
      description: 'Time by which the next successful backup is overdue.',
      queries: [{ expr: `max(${select('kvorum_backup_overdue_seconds')})` }],
      unit: 's',
      steps: [okThreshold, { value: 1, color: 'red' }],
    }),
    statPanel({
      title: 'Last backup result',
      description: 'The controller log and the list of backups report the reason for a failure.',
      queries: [{ expr: `max(${select('kvorum_backup_last_failed')})` }],
      unit: 'none',
      steps: [okThreshold, { value: 1, color: 'red' }],
      words: { 0: 'no failure', 1: 'failed' },
    }),
    statPanel({
      title: 'Log archive lag',
      description:
        'Age of the latest restore point. Later writes would be lost if all disks failed. 0 if log ' +
        'archiving is disabled.',
      queries: [{ expr: `max(${select('kvorum_log_archive_lag_seconds')})` }],
      unit: 's',
      steps: [okThreshold, { value: 300, color: 'red' }],
    }),
    timeSeriesPanel({
      title: 'Backup size',
      description:
        'Compressed size of the latest successful backup. A sudden drop may indicate a mass deletion.',
      queries: [{ expr: `max(${select('kvorum_backup_last_success_bytes')})`, legend: 'size' }],
      unit: 'bytes',
      width: 8,
      height: 4,
    }),
  ],
};

const resources: Row = {
  title: 'Resources',
  panels: [
    timeSeriesPanel({
      title: 'Free disk space',
      description: 'New values are rejected with status 507 when a disk is full.',
      queries: [
        {
          expr: `${select('kvorum_disk_free_bytes')} / ${select('kvorum_disk_size_bytes')}`,
          legend: '{{instance}}',
        },
      ],
      unit: 'percentunit',
      max: 1,
    }),
    timeSeriesPanel({
      title: 'Log commit latency p99',
      description: 'Includes fsync. Concurrent writes share one commit.',
      queries: [
        {
          expr: histogramQuantile(select, 0.99, 'kvorum_log_fsync_duration_seconds', {
            labels: 'instance',
            window: rateWindow,
          }),
          legend: '{{instance}}',
        },
      ],
      unit: 's',
    }),
    timeSeriesPanel({
      title: 'CPU usage',
      description: 'CPU cores used by all threads of each process.',
      queries: [{ expr: perSecond('process_cpu_seconds_total', 'instance'), legend: '{{instance}}' }],
      unit: 'none',
    }),
    timeSeriesPanel({
      title: 'Memory usage',
      description: 'Resident memory of each process.',
      queries: [{ expr: select('process_resident_memory_bytes'), legend: '{{instance}}' }],
      unit: 'bytes',
    }),
    timeSeriesPanel({
      title: 'Event loop utilization',
      description: 'Near 100%, the main thread of the process is saturated.',
      queries: [
        { expr: perSecond('kvorum_event_loop_active_seconds_total', 'instance'), legend: '{{instance}}' },
      ],
      unit: 'percentunit',
      max: 1,
    }),
    timeSeriesPanel({
      title: 'Corruptions detected',
      description:
        'Count since the process started. Any corruption indicates a faulty disk or faulty memory.',
      queries: [{ expr: select('kvorum_scrub_corruptions_total'), legend: '{{instance}}' }],
      unit: 'none',
    }),
  ],
};

export const overview = dashboard({
  uid: 'kvorum',
  title: 'Kvorum',
  description: 'Overview of a Kvorum cluster.',
  variables: clusterVariables,
  annotations: failoverAnnotations,
  rows: [summary, latency, replication, transactions, backups, control, resources],
});
