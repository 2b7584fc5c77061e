/**
 * Tests how a worker's transaction statistics are exported.
 *
 * @level gate
 */
import { expect, it } from '@jest/globals';
import { ReplicaStats } from '../../../core/replication/state/replica-stats.js';
import type { OpenTransactions } from '../../../core/replication/transactions/transaction-stats.js';
import { registerTransactionMetrics } from '../../../node/telemetry/metrics/transaction-collector.js';
import { Metrics } from '../../../platform/metrics/metrics.js';

function setUp() {
  const metrics = new Metrics();
  const stats = new ReplicaStats(false);
  const open: OpenTransactions = { intents: [], commitRecords: 0 };
  registerTransactionMetrics(metrics, { stats, openTransactions: () => open });
  const nonzeroSeries = async () =>
    (await metrics.text()).split('\n').filter((line) => line.startsWith('kvorum_') && !line.endsWith(' 0'));
  return { counters: stats.transactions, open, nonzeroSeries };
}

it('the transaction counters are exported, with the aborts by reason', async () => {
  const { counters, nonzeroSeries } = setUp();
  Object.assign(counters, { commits: 7, reads: 5, conflicts: 3 });
  counters.aborts.timeout = 2;
  expect(await nonzeroSeries()).toEqual([
    'kvorum_transaction_commits_total 7',
    'kvorum_transaction_reads_total 5',
    'kvorum_transaction_aborts_total{reason="timeout"} 2',
    'kvorum_transaction_conflicts_total 3',
  ]);
});

it('a partition is reported as blocked, with the coordinator of its oldest intent, until that is resolved', async () => {
  const { open, nonzeroSeries } = setUp();
  open.commitRecords = 1;
  open.intents = [
    { partition: 1, coordinatorPartition: 7, ageMs: 6_000 },
    { partition: 1, coordinatorPartition: 8, ageMs: 30_000 },
    { partition: 1, coordinatorPartition: 9, ageMs: 9_000 },
    { partition: 2, coordinatorPartition: 9, ageMs: 4_000 },
  ];
  expect(await nonzeroSeries()).toEqual([
    'kvorum_transaction_intents 4',
    'kvorum_transaction_commit_records 1',
    'kvorum_oldest_intent_seconds 30',
    'kvorum_blocked_partition_seconds{partition="1",coordinator_partition="8"} 30',
  ]);
  Object.assign(open, { intents: [], commitRecords: 0 });
  expect(await nonzeroSeries()).toEqual([]);
});
