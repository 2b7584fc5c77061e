/** Registers the metrics of cross-partition transactions, which are read from the worker at scrape time. */
import type { OpenTransactions } from '../../../core/replication/transactions/transaction-stats.js';
import type { Labels, Metrics } from '../../../platform/metrics/metrics.js';
import type { Worker } from '../../replica/worker.js';
import { blockedPartitionSeconds, transactionMetrics } from './worker-metrics.js';

export function registerTransactionMetrics(
  metrics: Metrics,
  worker: Pick<Worker, 'stats' | 'openTransactions'>,
): void {
  const stats = worker.stats.transactions;
  const intents = () => worker.openTransactions().intents;
  metrics.total(transactionMetrics.commits, () => stats.commits);
  metrics.total(transactionMetrics.reads, () => stats.reads);
  metrics.total(transactionMetrics.aborts, () =>
    Object.entries(stats.aborts).map(([reason, count]) => [{ reason }, count] as const),
  );
  metrics.total(transactionMetrics.conflicts, () => stats.conflicts);
  metrics.gauge(transactionMetrics.intents, () => intents().length);
  metrics.gauge(transactionMetrics.commitRecords, () => worker.openTransactions().commitRecords);
  metrics.gauge(transactionMetrics.oldestIntent, () =>
    intents().reduce((oldest, { ageMs }) => Math.max(oldest, ageMs / 1_000), 0),
  );
  metrics.gauge(transactionMetrics.blocked, () => blockedPartitions(intents()));
}

/** Returns one series per blocked partition, for its oldest intent, which bounds the number of series. */
function blockedPartitions(intents: OpenTransactions['intents']): [Labels, number][] {
  const series = new Map<number, [Labels, number]>();
  for (const { partition, coordinatorPartition, ageMs } of intents) {
    const seconds = ageMs / 1_000;
    if (seconds <= (series.get(partition)?.[1] ?? blockedPartitionSeconds)) continue;
    const labels = { partition: String(partition), coordinator_partition: String(coordinatorPartition) };
    series.set(partition, [labels, seconds]);
  }
  return [...series.values()];
}
