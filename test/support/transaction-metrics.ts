/** Reads the metrics of cross-partition transactions, for tests that verify that they leave nothing behind. */
import { transactionMetrics } from '../../node/telemetry/metrics/worker-metrics.js';
import { sumByLabel } from '../../tools/bench/harness/metrics.js';

/** Returns the cluster's totals, given the response of each worker to `/metrics`. Throws if a metric is missing. */
export function transactionTotals(scrapes: readonly string[]) {
  const total = ({ name }: { name: string }) =>
    scrapes.reduce((sum, text) => sum + (sumByLabel(text, name).get('') ?? NaN), 0);
  const { commits, intents, commitRecords } = transactionMetrics;
  return { commits: total(commits), intents: total(intents), commitRecords: total(commitRecords) };
}
