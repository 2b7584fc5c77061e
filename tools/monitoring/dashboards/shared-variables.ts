/** Variables, annotations and query helpers shared by both dashboards. */
import { selectedCluster, clusterLabels, histogramQuantile, selectWithin } from '../promql.js';
import type { Annotation, Variable } from './dashboard.js';
import { heatmapPanel, type Panel, type Query } from './panel.js';

/** Builds a series selector for the cluster that is selected in the dashboard. */
export const select = selectWithin(selectedCluster);

/** The range for rates. Grafana sizes it to cover at least four scrapes. */
export const rateWindow = '$__rate_interval';

export const clusterVariables: readonly Variable[] = [
  { name: 'namespace', label: 'Namespace', query: 'label_values(kvorum_primaries, namespace)' },
  {
    name: 'cluster',
    label: 'Cluster',
    query: 'label_values(kvorum_primaries{namespace="$namespace"}, cluster)',
  },
];

const reconfigured = select('kvorum_controller_reconfigurations_total', 'kind="failover",result="success"');
const lost = select('kvorum_controller_workers_declared_dead_total');

export const failoverAnnotations: readonly Annotation[] = [
  {
    name: 'Failovers',
    color: 'red',
    expr: `round(sum by (${clusterLabels}) (increase(${reconfigured}[${rateWindow}]))) > 0`,
    title: 'Failover in {{cluster}}',
  },
  {
    name: 'Workers declared dead',
    color: 'orange',
    expr: `round(sum by (${clusterLabels}) (increase(${lost}[${rateWindow}]))) > 0`,
    title: 'A worker of {{cluster}} was declared dead',
  },
];

/** Returns a PromQL expression for the per-second rate of a counter, summed by `labels`. */
export function perSecond(metric: string, labels: string, matchers = ''): string {
  return `sum by (${labels}) (rate(${select(metric, matchers)}[${rateWindow}]))`;
}

/** Returns queries for the p50, p90, p99 and p99.9 of a histogram. */
export function quantiles(histogram: string, matchers = ''): Query[] {
  return [0.5, 0.9, 0.99, 0.999].map((quantile) => ({
    expr: histogramQuantile(select, quantile, histogram, { labels: '', window: rateWindow, matchers }),
    legend: `p${quantile * 100}`,
  }));
}

export function quorumHeatMap(matchers = ''): Panel {
  return heatmapPanel({
    title: 'Quorum write latency distribution',
    description:
      'Distribution of the time from the acceptance of a write until it is durable on a quorum. ' +
      'Separate bands indicate that some writes take a slower path.',
    queries: [
      {
        expr: `sum by (le) (increase(${select('kvorum_quorum_write_duration_seconds_bucket', matchers)}[${rateWindow}]))`,
        legend: '{{le}}',
        format: 'heatmap',
      },
    ],
    unit: 's',
  });
}
