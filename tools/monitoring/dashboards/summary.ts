/** The first row of the overview dashboard: write latency, request rate, error rate and replication health. */
import { histogramQuantile } from '../promql.js';
import type { Row } from './dashboard.js';
import { okThreshold, statPanel, timeSeriesPanel, type Panel } from './panel.js';
import { perSecond, quantiles, rateWindow, select } from './shared-variables.js';

const partitions = (state: string) => `max(${select('kvorum_cluster_partitions', `state="${state}"`)})`;
const requests = (matchers: string) =>
  `sum(rate(${select('kvorum_requests_total', matchers)}[${rateWindow}]))`;

const allPartitions = `sum(max by (state) (${select('kvorum_cluster_partitions')}))`;
const quorumWrites = 'kvorum_quorum_write_duration_seconds';
const quorumWriteDescription =
  'Time from the acceptance of a write until it is durable on a quorum. Includes every kind of write.';

function quorumLatencyStat(quantile: number, orangeSeconds: number, redSeconds: number): Panel {
  const latency = histogramQuantile(select, quantile, quorumWrites, { labels: '', window: rateWindow });
  return statPanel({
    title: `Quorum write latency p${quantile * 100}`,
    description: quorumWriteDescription,
    // The comparison drops NaN, which is the quantile of an idle cluster.
    queries: [{ expr: `${latency} >= 0` }],
    unit: 's',
    noValue: 'No writes',
    steps: [
      { value: null, color: 'blue' },
      { value: 0, color: 'green' },
      { value: orangeSeconds, color: 'orange' },
      { value: redSeconds, color: 'red' },
    ],
  });
}

export const summary: Row = {
  title: 'Summary',
  panels: [
    quorumLatencyStat(0.5, 0.05, 0.25),
    quorumLatencyStat(0.99, 0.1, 0.5),
    statPanel({
      title: 'Request rate',
      description: 'Client requests per second, over all workers.',
      queries: [{ expr: requests('') }],
      unit: 'reqps',
      steps: [{ value: null, color: 'blue' }],
    }),
    statPanel({
      title: 'Error rate',
      description: 'Share of requests that fail with a 5xx status. 0 if there are no requests.',
      queries: [{ expr: `${requests('code=~"5.."')} / clamp_min(${requests('')}, 1e-9)` }],
      unit: 'percentunit',
      steps: [okThreshold, { value: 0.001, color: 'orange' }, { value: 0.01, color: 'red' }],
    }),
    statPanel({
      title: 'Replication health',
      description:
        'Share of partitions whose replicas are all in sync. Unknown without an active controller.',
      queries: [{ expr: `${partitions('fully_replicated')} / (${allPartitions} > 0)` }],
      unit: 'percentunit',
      noValue: 'Unknown',
      steps: [
        { value: null, color: 'orange' },
        { value: 1, color: 'green' },
      ],
    }),
    statPanel({
      title: 'Partitions without quorum',
      description:
        'Keys in these partitions cannot be read or written. Unknown without an active controller.',
      queries: [{ expr: `${partitions('without_quorum')} and ${allPartitions} > 0` }],
      unit: 'none',
      noValue: 'Unknown',
      steps: [
        { value: null, color: 'orange' },
        { value: 0, color: 'green' },
        { value: 1, color: 'red' },
      ],
    }),
    timeSeriesPanel({
      title: 'Quorum write latency',
      description: quorumWriteDescription,
      queries: quantiles(quorumWrites),
      unit: 's',
      width: 8,
      height: 9,
    }),
    timeSeriesPanel({
      title: 'Requests by status code',
      description: 'Client requests per second. Status codes without requests are omitted.',
      queries: [{ expr: `${perSecond('kvorum_requests_total', 'code')} > 0`, legend: '{{code}}' }],
      unit: 'reqps',
      stacked: true,
      width: 8,
      height: 9,
    }),
    timeSeriesPanel({
      title: 'Partitions by state',
      description: 'In a healthy cluster, all partitions are fully replicated.',
      queries: [{ expr: `max by (state) (${select('kvorum_cluster_partitions')})`, legend: '{{state}}' }],
      unit: 'none',
      stacked: true,
      width: 8,
      height: 9,
    }),
  ],
};
