/** Availability alerts: unavailable partitions, failing requests, and processes that are down. */
import { select, clusterTemplate, processTemplate, workerTemplate, type AlertGroup } from '../alert.js';
import { clusterLabels, workerHeartbeat } from '../promql.js';

const requests = (matchers: string) =>
  `sum by (${clusterLabels}) (rate(${select('kvorum_requests_total', matchers)}[5m]))`;
const heartbeatAge = select(workerHeartbeat);
const recentlySeen = `label_replace(${heartbeatAge} < 10, "peer", "$1", "worker", "(.+)")`;

export const availabilityAlerts: AlertGroup = {
  name: 'kvorum-availability',
  title: 'Availability',
  alerts: [
    {
      name: 'KvorumQuorumLost',
      severity: 'critical',
      holdsFor: '30s',
      expr: `max by (${clusterLabels}) (${select('kvorum_cluster_partitions', 'state="without_quorum"')}) > 0`,
      meaning:
        'partitions are unavailable: too few of their workers are up, or no replica is eligible as primary',
      summary: `Partitions of ${clusterTemplate} have no quorum`,
      description:
        '{{ $value }} partitions cannot be read or written because too few of their workers are up or no ' +
        'replica is eligible as primary. Waiting loses no data. Do not delete any volume.',
    },
    {
      name: 'KvorumRequestsFailing',
      severity: 'critical',
      holdsFor: '5m',
      expr: `${requests('code=~"5.."')} / ${requests('')} > 0.01`,
      meaning: 'more than 1% of requests fail with a server error',
      summary: `Requests to ${clusterTemplate} are failing`,
      description: '{{ $value | humanizePercentage }} of requests fail with a 5xx status.',
    },
    {
      name: 'KvorumTransactionBlocked',
      severity: 'critical',
      holdsFor: '1m',
      expr: `${select('kvorum_oldest_intent_seconds')} > 10`,
      meaning: 'a cross-partition transaction has kept keys locked for more than 10 seconds',
      summary: `A transaction is blocking keys on ${processTemplate}`,
      description:
        'The oldest intent has been unresolved for {{ $value | humanizeDuration }}. Its keys are ' +
        'unavailable until the transaction is resolved.',
    },
    {
      name: 'KvorumWorkerDown',
      severity: 'warning',
      holdsFor: '1m',
      expr: `max by (${clusterLabels}, worker) (${heartbeatAge}) > 15`,
      meaning: 'the controller receives no heartbeats from a worker',
      summary: `Worker ${workerTemplate} is down`,
      description:
        'The last heartbeat was {{ $value | humanizeDuration }} ago. Its partitions have one replica ' +
        'fewer until it recovers or is replaced.',
    },
    {
      name: 'KvorumWorkerDegraded',
      severity: 'warning',
      holdsFor: '2m',
      // A flapping worker alternates between degraded and unreachable.
      expr: `max by (${clusterLabels}, worker, suspect) (max_over_time(${select('kvorum_cluster_worker_degraded')}[90s])) == 1`,
      meaning: 'a worker is running, but was taken out of service because of its disk or its network',
      summary: `Worker ${workerTemplate} is degraded`,
      description:
        'The likely cause is its {{ $labels.suspect }}. Its partitions have one healthy replica fewer ' +
        'until it recovers or is replaced.',
    },
    {
      name: 'KvorumWorkerRestarts',
      severity: 'warning',
      holdsFor: '0s',
      expr: `changes(${select('process_start_time_seconds', 'component="worker"')}[30m]) > 2`,
      meaning: 'a worker restarted at least three times in 30 minutes',
      summary: `Worker ${processTemplate} is restarting repeatedly`,
      description:
        'The worker restarted {{ $value }} times in 30 minutes. Check the log of its previous process.',
    },
    {
      name: 'KvorumPeerUnreachable',
      severity: 'warning',
      holdsFor: '5m',
      expr: `${select('kvorum_peer_connected')} == 0 and on (${clusterLabels}, peer) ${recentlySeen}`,
      meaning: 'a worker cannot connect to a peer that the controller can reach',
      summary: `${processTemplate} cannot reach {{ $labels.peer }}`,
      description:
        'The controller receives heartbeats from {{ $labels.peer }}, but the two workers are not ' +
        'connected. This indicates a network partition.',
    },
    {
      name: 'KvorumNotScraped',
      severity: 'warning',
      holdsFor: '5m',
      expr: `${select('up')} == 0`,
      meaning: 'Prometheus has discovered a process but cannot scrape it',
      summary: `Prometheus cannot scrape ${processTemplate}`,
      description: 'This {{ $labels.component }} is down, unresponsive or unreachable from Prometheus.',
    },
    {
      name: 'KvorumMetricsAbsent',
      severity: 'critical',
      holdsFor: '5m',
      expr: `absent(${select('up')})`,
      meaning: 'Prometheus has no Kvorum targets, so no other alert can fire',
      summary: 'Prometheus has no Kvorum targets',
      description:
        'Either all Kvorum processes are gone or service discovery is broken. No other Kvorum alert can ' +
        'fire.',
    },
  ],
};
