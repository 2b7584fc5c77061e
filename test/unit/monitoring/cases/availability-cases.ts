/** Test cases for the availability alerts. */
import { growing, seriesName, steady, type AlertCases } from './alert-case.js';

const partitions = seriesName('kvorum_cluster_partitions', {
  state: 'without_quorum',
  instance: 'kv-operator-1',
});
const requests = (code: string) =>
  seriesName('kvorum_requests_total', { instance: 'kv-worker-0', method: 'PUT', code });
const heartbeat = (instance: string) =>
  seriesName('kvorum_cluster_worker_heartbeat_age_seconds', { instance, worker: 'kv-worker-2' });
const degraded = (suspect: string) =>
  seriesName('kvorum_cluster_worker_degraded', { instance: 'kv-operator-1', worker: 'kv-worker-2', suspect });
const started = seriesName('process_start_time_seconds', { component: 'worker', instance: 'kv-worker-1' });
const peer = seriesName('kvorum_peer_connected', { instance: 'kv-worker-0', peer: 'kv-worker-2' });
const oldestIntent = seriesName('kvorum_oldest_intent_seconds', { instance: 'kv-worker-1' });
const up = seriesName('up', { component: 'worker', instance: 'kv-worker-3', job: 'kvorum' });

export const availabilityCases: Record<string, AlertCases> = {
  KvorumQuorumLost: {
    fires: {
      series: { [partitions]: '0 3 3 3' },
      at: '2m',
      summary: 'Partitions of shop/kv have no quorum',
      description:
        '3 partitions cannot be read or written because too few of their workers are up or no replica is ' +
        'eligible as primary. Waiting loses no data. Do not delete any volume.',
    },
    silent: { series: { [partitions]: '0 3 0 0' }, at: '2m' },
  },
  KvorumRequestsFailing: {
    fires: {
      series: {
        [requests('200')]: growing(98),
        [requests('503')]: growing(1),
        [requests('504')]: growing(1),
      },
      at: '10m',
      summary: 'Requests to shop/kv are failing',
      description: '2% of requests fail with a 5xx status.',
    },
    silent: { series: { [requests('200')]: growing(99), [requests('503')]: growing(1) }, at: '10m' },
  },
  KvorumTransactionBlocked: {
    fires: {
      series: { [oldestIntent]: '0 30 90' },
      at: '2m',
      labels: { instance: 'kv-worker-1' },
      summary: 'A transaction is blocking keys on kv-worker-1 in shop/kv',
      description:
        'The oldest intent has been unresolved for 1m 30s. Its keys are unavailable until the ' +
        'transaction is resolved.',
    },
    // A slow failover delays one intent, and a busy worker always has a recent one.
    silent: { series: { [oldestIntent]: '0.01 12 2 12' }, at: '3m' },
  },
  KvorumWorkerDown: {
    fires: {
      // Only the active operator exports worker heartbeats. The standby has none.
      series: { [heartbeat('kv-operator-1')]: '0 30 90 150' },
      at: '3m',
      labels: { worker: 'kv-worker-2' },
      summary: 'Worker kv-worker-2 in shop/kv is down',
      description:
        'The last heartbeat was 2m 30s ago. Its partitions have one replica fewer until it recovers or ' +
        'is replaced.',
    },
    silent: { series: { [heartbeat('kv-operator-1')]: '0 40 1 40' }, at: '3m' },
  },
  KvorumWorkerDegraded: {
    fires: {
      series: { [degraded('disk')]: '0 1 0 1', [degraded('network')]: steady(0) },
      at: '3m',
      labels: { worker: 'kv-worker-2', suspect: 'disk' },
      summary: 'Worker kv-worker-2 in shop/kv is degraded',
      description:
        'The likely cause is its disk. Its partitions have one healthy replica fewer until it recovers or ' +
        'is replaced.',
    },
    silent: { series: { [degraded('disk')]: '0 1 0 0' }, at: '3m' },
  },
  KvorumWorkerRestarts: {
    fires: {
      series: { [started]: '0 0 120 120 240 240 360 360' },
      at: '7m',
      labels: { component: 'worker', instance: 'kv-worker-1' },
      summary: 'Worker kv-worker-1 in shop/kv is restarting repeatedly',
      description: 'The worker restarted 3 times in 30 minutes. Check the log of its previous process.',
    },
    silent: { series: { [started]: '0 0 120 120 240 240 240 240' }, at: '7m' },
  },
  KvorumPeerUnreachable: {
    fires: {
      series: { [peer]: steady(0), [heartbeat('kv-operator-1')]: steady(0.3) },
      at: '6m',
      labels: { instance: 'kv-worker-0', peer: 'kv-worker-2' },
      summary: 'kv-worker-0 in shop/kv cannot reach kv-worker-2',
      description:
        'The controller receives heartbeats from kv-worker-2, but the two workers are not connected. ' +
        'This indicates a network partition.',
    },
    // The peer is down, which a different alert covers.
    silent: { series: { [peer]: steady(0), [heartbeat('kv-operator-1')]: steady(60) }, at: '6m' },
  },
  KvorumNotScraped: {
    fires: {
      series: { [up]: '1 0+0x10' },
      at: '7m',
      labels: { component: 'worker', instance: 'kv-worker-3', job: 'kvorum' },
      summary: 'Prometheus cannot scrape kv-worker-3 in shop/kv',
      description: 'This worker is down, unresponsive or unreachable from Prometheus.',
    },
    silent: { series: { [up]: '1 0+0x4 1 1' }, at: '7m' },
  },
  KvorumMetricsAbsent: {
    fires: {
      series: { 'up{job="else"}': steady(1) },
      at: '6m',
      nowhere: true,
      summary: 'Prometheus has no Kvorum targets',
      description:
        'Either all Kvorum processes are gone or service discovery is broken. No other Kvorum alert can ' +
        'fire.',
    },
    silent: { series: { [up]: steady(0) }, at: '6m' },
  },
};
