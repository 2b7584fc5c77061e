/** The dashboard for a single worker: its health, requests, replication, storage and process metrics. */
import { histogramQuantile } from '../promql.js';
import { dashboard, type Row } from './dashboard.js';
import { okThreshold, heatmapPanel, timeSeriesPanel, statPanel } from './panel.js';
import {
  clusterVariables,
  failoverAnnotations,
  perSecond,
  quantiles,
  quorumHeatMap,
  select,
  rateWindow,
} from './shared-variables.js';

/** A worker's own series identify it by `instance`; the controller's series about it use `worker`. */
const own = 'instance="$worker"';
const workerMatcher = 'worker="$worker"';

const summary: Row = {
  title: 'Summary',
  panels: [
    statPanel({
      title: 'Heartbeat age',
      description: 'Time since the last heartbeat. By default, the controller probes the worker after 1.5 s.',
      queries: [{ expr: `max(${select('kvorum_cluster_worker_heartbeat_age_seconds', workerMatcher)})` }],
      unit: 's',
      steps: [okThreshold, { value: 1.5, color: 'orange' }, { value: 5, color: 'red' }],
    }),
    statPanel({
      title: 'Primaries',
      description:
        'Partitions for which this worker is the primary. After a restart, this is 0 until rebalancing.',
      queries: [{ expr: select('kvorum_primaries', own) }],
      unit: 'none',
      steps: [{ value: null, color: 'blue' }],
    }),
    statPanel({
      title: 'Replication lag',
      description:
        'Time for which the slowest voter has been behind, in partitions of which this worker is the ' +
        'primary.',
      queries: [{ expr: select('kvorum_slowest_replica_lag_seconds', own) }],
      unit: 's',
      steps: [okThreshold, { value: 5, color: 'orange' }, { value: 30, color: 'red' }],
    }),
    statPanel({
      title: 'Free disk space',
      description: 'When the disk is full, the worker rejects new values and hands over its primaries.',
      queries: [
        { expr: `${select('kvorum_disk_free_bytes', own)} / ${select('kvorum_disk_size_bytes', own)}` },
      ],
      unit: 'percentunit',
      steps: [
        { value: null, color: 'red' },
        { value: 0.05, color: 'orange' },
        { value: 0.15, color: 'green' },
      ],
    }),
    statPanel({
      title: 'Log commit latency p99',
      description: 'Duration of a log commit, including fsync.',
      queries: [
        {
          expr: histogramQuantile(select, 0.99, 'kvorum_log_fsync_duration_seconds', {
            labels: '',
            window: rateWindow,
            matchers: own,
          }),
        },
      ],
      unit: 's',
      steps: [okThreshold, { value: 0.02, color: 'orange' }, { value: 0.1, color: 'red' }],
    }),
    statPanel({
      title: 'Event loop utilization',
      description: 'Near 100%, the main thread is saturated.',
      queries: [
        { expr: `sum(rate(${select('kvorum_event_loop_active_seconds_total', own)}[${rateWindow}]))` },
      ],
      unit: 'percentunit',
      steps: [okThreshold, { value: 0.7, color: 'orange' }, { value: 0.95, color: 'red' }],
    }),
  ],
};

const requests: Row = {
  title: 'Requests',
  panels: [
    quorumHeatMap(own),
    timeSeriesPanel({
      title: 'Quorum write latency',
      description:
        'Time until a write is durable on a quorum, in partitions of which this worker is the primary.',
      queries: quantiles('kvorum_quorum_write_duration_seconds', own),
      unit: 's',
    }),
    timeSeriesPanel({
      title: 'Write latency p99 by phase',
      description:
        'If local_fsync exceeds first_follower, the local disk is the bottleneck; otherwise the network ' +
        'or the followers are.',
      queries: [
        {
          expr: histogramQuantile(select, 0.99, 'kvorum_quorum_write_phase_duration_seconds', {
            labels: 'phase',
            window: rateWindow,
            matchers: own,
          }),
          legend: '{{phase}}',
        },
      ],
      unit: 's',
    }),
    timeSeriesPanel({
      title: 'Request rate',
      description: 'Client requests per second received by this worker.',
      queries: [
        { expr: perSecond('kvorum_requests_total', 'method, code', own), legend: '{{method}} {{code}}' },
        { expr: perSecond('kvorum_forwards_total', 'instance', own), legend: 'forwarded' },
      ],
      unit: 'ops',
    }),
    timeSeriesPanel({
      title: 'Read rate by path',
      description:
        'lease: served under a read lease; quorum: confirmed by a quorum; replica: served by any ' +
        'replica, as the client allowed.',
      queries: [{ expr: perSecond('kvorum_reads_total', 'path', own), legend: '{{path}}' }],
      unit: 'ops',
    }),
    timeSeriesPanel({
      title: 'Requests in flight',
      description: 'Growth at a constant request rate indicates stalled requests.',
      queries: [
        { expr: select('kvorum_requests_in_flight', own), legend: 'requests' },
        { expr: select('kvorum_uncommitted_entries', own), legend: 'uncommitted writes' },
        { expr: select('kvorum_connections', own), legend: 'connections' },
      ],
      unit: 'none',
    }),
  ],
};

const replication: Row = {
  title: 'Replication',
  panels: [
    timeSeriesPanel({
      title: 'Partitions',
      description: 'Partitions for which this worker is the primary, has a read lease, or stores a replica.',
      queries: [
        { expr: select('kvorum_primaries', own), legend: 'primaries' },
        { expr: select('kvorum_read_leases', own), legend: 'read leases' },
        { expr: select('kvorum_replicas', own), legend: 'replicas' },
      ],
      unit: 'none',
    }),
    timeSeriesPanel({
      title: 'Fence and epoch rate',
      description:
        'Every failover and handover involves a fence and a new epoch. Activity at other times indicates ' +
        'a problem.',
      queries: [
        { expr: perSecond('kvorum_fences_total', 'result', own), legend: 'fence {{result}}' },
        { expr: perSecond('kvorum_epochs_started_total', 'instance', own), legend: 'epoch started' },
        { expr: perSecond('kvorum_step_downs_total', 'instance', own), legend: 'stepped down' },
      ],
      unit: 'ops',
    }),
    timeSeriesPanel({
      title: 'Peer connections',
      description:
        '1 if connected. A persistent 0 means that the peer is down or the network is partitioned.',
      queries: [{ expr: select('kvorum_peer_connected', own), legend: '{{peer}}' }],
      unit: 'none',
    }),
    timeSeriesPanel({
      title: 'Peer send queue',
      description: 'Near the limit (32 MiB by default), the peer is too slow and will be disconnected.',
      queries: [{ expr: select('kvorum_peer_queue_bytes', own), legend: '{{peer}}' }],
      unit: 'bytes',
    }),
    timeSeriesPanel({
      title: 'Snapshot and catch-up throughput',
      description: 'Bytes per second sent and received to rebuild or catch up replicas.',
      queries: [
        {
          expr: perSecond('kvorum_snapshot_transfer_bytes_total', 'direction', own),
          legend: 'snapshot {{direction}}',
        },
        { expr: perSecond('kvorum_catch_up_bytes_total', 'direction', own), legend: 'log {{direction}}' },
      ],
      unit: 'Bps',
    }),
    timeSeriesPanel({
      title: 'Ring version',
      description: 'A worker that stays behind the latest version is disconnected from the cluster.',
      queries: [
        { expr: select('kvorum_ring_version', own), legend: 'this worker' },
        { expr: `max(${select('kvorum_cluster_ring_version')})`, legend: 'latest' },
      ],
      unit: 'none',
    }),
  ],
};

const storage: Row = {
  title: 'Storage',
  panels: [
    heatmapPanel({
      title: 'Log commit latency distribution',
      description: 'Distribution of log commit durations, including fsync.',
      queries: [
        {
          expr: `sum by (le) (increase(${select('kvorum_log_fsync_duration_seconds_bucket', own)}[${rateWindow}]))`,
          legend: '{{le}}',
          format: 'heatmap',
        },
      ],
      unit: 's',
    }),
    timeSeriesPanel({
      title: 'Entries per commit',
      description: 'Batches grow with load, which increases throughput without additional fsyncs.',
      queries: quantiles('kvorum_log_commit_entries', own).slice(0, 3),
      unit: 'none',
    }),
    timeSeriesPanel({
      title: 'Apply lag',
      description:
        'Committed entries that have not been applied to the table. Writes are rejected at 120,000.',
      queries: [{ expr: select('kvorum_apply_lag_entries', own), legend: 'entries' }],
      unit: 'none',
    }),
    timeSeriesPanel({
      title: 'File sizes',
      description: 'A WAL above 128 MiB indicates that checkpoints are falling behind.',
      queries: [{ expr: select('kvorum_store_file_bytes', own), legend: '{{file}}' }],
      unit: 'bytes',
      stacked: true,
    }),
    timeSeriesPanel({
      title: 'Scrub rate',
      description: 'Rows per second whose checksums were verified.',
      queries: [{ expr: perSecond('kvorum_scrub_rows_total', 'instance', own), legend: 'rows' }],
      unit: 'ops',
    }),
    timeSeriesPanel({
      title: 'Corruptions detected',
      description: 'Any corruption indicates a faulty disk or faulty memory.',
      queries: [{ expr: select('kvorum_scrub_corruptions_total', own), legend: 'since process start' }],
      unit: 'none',
    }),
  ],
};

const processRow: Row = {
  title: 'Process',
  panels: [
    timeSeriesPanel({
      title: 'CPU usage',
      description: 'CPU cores used by all threads of the process.',
      queries: [{ expr: perSecond('process_cpu_seconds_total', 'instance', own), legend: 'cores' }],
      unit: 'none',
    }),
    timeSeriesPanel({
      title: 'Memory usage',
      description: 'Resident memory and the JavaScript heap in use.',
      queries: [
        { expr: select('process_resident_memory_bytes', own), legend: 'resident' },
        { expr: select('nodejs_heap_size_used_bytes', own), legend: 'heap' },
      ],
      unit: 'bytes',
    }),
    timeSeriesPanel({
      title: 'Event loop delay p99',
      description: 'Values above 50 ms indicate process pauses. A pause of 1.5 s can trigger a failover.',
      queries: [
        {
          expr: histogramQuantile(select, 0.99, 'kvorum_event_loop_delay_seconds', {
            labels: '',
            window: rateWindow,
            matchers: own,
          }),
          legend: 'p99',
        },
      ],
      unit: 's',
    }),
    timeSeriesPanel({
      title: 'Warning and error log rate',
      description: 'Log messages per second at the levels warn and error.',
      queries: [
        {
          expr: perSecond('kvorum_messages_logged_total', 'level', `${own},level=~"warn|error"`),
          legend: '{{level}}',
        },
      ],
      unit: 'ops',
    }),
  ],
};

export const workerDashboard = dashboard({
  uid: 'kvorum-worker',
  title: 'Kvorum worker',
  description: 'Details of one worker in a Kvorum cluster.',
  variables: [
    ...clusterVariables,
    {
      name: 'worker',
      label: 'Worker',
      query: 'label_values(kvorum_primaries{namespace="$namespace",cluster="$cluster"}, instance)',
    },
  ],
  annotations: failoverAnnotations,
  rows: [summary, requests, replication, storage, processRow],
});
