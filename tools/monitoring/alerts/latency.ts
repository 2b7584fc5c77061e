/** Latency alerts: slow writes and their individual causes. */
import { select, clusterTemplate, processTemplate, type AlertGroup } from '../alert.js';
import { clusterLabels, processLabels, histogramQuantile } from '../promql.js';
import { nonOverloadLimits } from '../../../core/rejections.js';

const perCluster = { labels: clusterLabels, window: '5m' };
const perProcess = { labels: processLabels, window: '5m' };

export const latencyAlerts: AlertGroup = {
  name: 'kvorum-latency',
  title: 'Latency',
  alerts: [
    {
      name: 'KvorumHighWriteLatency',
      severity: 'critical',
      holdsFor: '5m',
      expr: `${histogramQuantile(select, 0.99, 'kvorum_quorum_write_duration_seconds', perCluster)} > 0.5`,
      meaning: 'the p99 quorum write latency is above 500 ms',
      summary: `Write latency of ${clusterTemplate} is high`,
      description: 'The p99 time until a write is durable on a quorum is {{ $value | humanizeDuration }}.',
    },
    {
      name: 'KvorumSlowDisk',
      severity: 'warning',
      holdsFor: '10m',
      expr: `${histogramQuantile(select, 0.99, 'kvorum_log_fsync_duration_seconds', perProcess)} > 0.1`,
      meaning: 'the p99 log commit latency of a worker is above 100 ms',
      summary: `The disk of ${processTemplate} is slow`,
      description: 'The p99 log commit latency, including fsync, is {{ $value | humanizeDuration }}.',
    },
    {
      name: 'KvorumApplyLagging',
      severity: 'warning',
      holdsFor: '5m',
      expr: `${select('kvorum_apply_lag_entries')} > 60000`,
      meaning: 'a worker has more than 60,000 unapplied entries; writes are rejected at 120,000',
      summary: `${processTemplate} is slow to apply committed entries`,
      description:
        '{{ $value | humanize }} committed entries have not been applied to the table. Writes are ' +
        'rejected at 120,000.',
    },
    {
      name: 'KvorumCheckpointLagging',
      severity: 'warning',
      holdsFor: '15m',
      expr: `${select('kvorum_store_file_bytes', 'file=~"log_wal|table_wal"')} > 512 * 1024 * 1024`,
      meaning: 'a SQLite WAL is larger than 512 MiB, which slows reads and consumes disk space',
      summary: `Checkpoints on ${processTemplate} are falling behind`,
      description: 'The file {{ $labels.file }} has grown to {{ $value | humanize1024 }}B.',
    },
    {
      name: 'KvorumOverloaded',
      severity: 'warning',
      holdsFor: '5m',
      expr: `rate(${select('kvorum_rejections_total', `limit!~"${nonOverloadLimits.join('|')}"`)}[5m]) > 0`,
      meaning: 'a process rejects requests or connections because it is overloaded',
      summary: `${processTemplate} is overloaded`,
      description: 'It rejects {{ $value | humanize }} requests per second at the limit {{ $labels.limit }}.',
    },
    {
      name: 'KvorumEventLoopLagging',
      severity: 'warning',
      holdsFor: '10m',
      expr: `${histogramQuantile(select, 0.99, 'kvorum_event_loop_delay_seconds', perProcess)} > 0.2`,
      meaning: 'the p99 event loop delay of a process is above 200 ms',
      summary: `The event loop of ${processTemplate} is lagging`,
      description:
        'The p99 event loop delay is {{ $value | humanizeDuration }}. A pause of 1.5 s can trigger a ' +
        'failover.',
    },
    {
      name: 'KvorumClockJumps',
      severity: 'warning',
      holdsFor: '0s',
      expr: `increase(${select('kvorum_clock_jumps_total')}[1h]) > 0`,
      meaning: 'a host was suspended or its clock was adjusted; reads use a quorum until leases are renewed',
      summary: `The clock of ${processTemplate} jumped`,
      description:
        'The worker dropped its read leases {{ $value | humanize }} times in the last hour because the ' +
        'host was suspended or its clock was adjusted.',
    },
  ],
};
