/** The row of the overview dashboard that shows cross-partition transactions. */
import type { Row } from './dashboard.js';
import { timeSeriesPanel } from './panel.js';
import { perSecond, rateWindow, select } from './shared-variables.js';

const totalRate = (metric: string) => `sum(rate(${select(metric)}[${rateWindow}]))`;

export const transactions: Row = {
  title: 'Cross-partition transactions',
  panels: [
    timeSeriesPanel({
      title: 'Transaction rate',
      description:
        'Many conflicts indicate that transactions compete for the same keys. The server waits or ' +
        'retries, so conflicts add latency.',
      queries: [
        { expr: totalRate('kvorum_transaction_commits_total'), legend: 'commits' },
        { expr: totalRate('kvorum_transaction_reads_total'), legend: 'reads' },
        { expr: totalRate('kvorum_transaction_conflicts_total'), legend: 'conflicts' },
      ],
      unit: 'ops',
    }),
    timeSeriesPanel({
      title: 'Transaction aborts',
      description:
        'Aborted attempts per second, by reason. rejected: a condition or an operation failed. conflict: ' +
        'the server restarts the transaction.',
      queries: [{ expr: perSecond('kvorum_transaction_aborts_total', 'reason'), legend: '{{reason}}' }],
      unit: 'ops',
      stacked: true,
    }),
    timeSeriesPanel({
      title: 'Oldest intent',
      description:
        'Time for which an unresolved transaction has locked keys, by primary. It keeps growing while ' +
        'the coordinator partition is unavailable.',
      queries: [{ expr: select('kvorum_oldest_intent_seconds'), legend: '{{instance}}' }],
      unit: 's',
    }),
    timeSeriesPanel({
      title: 'Intents and commit records',
      description: 'Stored state of the transactions in progress. Both are 0 in an idle cluster.',
      queries: [
        { expr: `sum(${select('kvorum_transaction_intents')})`, legend: 'intents' },
        { expr: `sum(${select('kvorum_transaction_commit_records')})`, legend: 'commit records' },
      ],
      unit: 'none',
    }),
  ],
};
