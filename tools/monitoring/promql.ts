/**
 * Helpers for building PromQL expressions. Every series has these target labels: `namespace`, `cluster`,
 * `component` (`worker` or `operator`) and `instance` (the pod name or worker ID).
 * See docs/how-to/monitoring.md.
 */

/**
 * The label matcher of alerts, which matches any cluster. The chart replaces this exact string with a matcher
 * for its own release, so that releases do not alert on each other.
 */
export const anyCluster = 'cluster!=""';

/** The label matchers of dashboards, which match the selected cluster. */
export const selectedCluster = 'namespace="$namespace",cluster="$cluster"';

/** The labels that identify a cluster. */
export const clusterLabels = 'namespace, cluster';

/** The labels that identify a process. */
export const processLabels = 'namespace, cluster, instance';

/** Name of the metric for the age of each worker's last heartbeat, with the label `worker`. */
export const workerHeartbeat = 'kvorum_cluster_worker_heartbeat_age_seconds';

export type Select = (metric: string, matchers?: string) => string;

/**
 * Returns a function that builds selectors restricted to `scope`, as in `select('up', 'component="worker"')`.
 */
export function selectWithin(scope: string): Select {
  return (metric, matchers = '') => `${metric}{${matchers === '' ? scope : `${scope},${matchers}`}}`;
}

/** Returns a `histogram_quantile` expression over `window`, grouped by `labels`. */
export function histogramQuantile(
  select: Select,
  quantile: number,
  histogram: string,
  { labels, window, matchers = '' }: { labels: string; window: string; matchers?: string },
): string {
  const buckets = select(`${histogram}_bucket`, matchers);
  const by = labels === '' ? 'le' : `${labels}, le`;
  return `histogram_quantile(${quantile}, sum by (${by}) (rate(${buckets}[${window}])))`;
}
