/** Test cases for the controller and operator alerts. */
import { growing, histogramSeries, seriesName, steady, type AlertCases } from './alert-case.js';

const controller = { instance: 'kv-operator-0' };
const other = { instance: 'kv-operator-1' };
const primaries = (instance: string) => seriesName('kvorum_primaries', { instance });
const leader = (labels: { instance: string }) => seriesName('kvorum_controller_leader', labels);
const halted = seriesName('kvorum_controller_halted', controller);
const lost = seriesName('kvorum_controller_workers_declared_dead_total', controller);
const failed = seriesName('kvorum_controller_reconfigurations_total', {
  kind: 'move',
  result: 'failed',
  ...controller,
});
const known = seriesName('kvorum_ring_version', { component: 'worker', instance: 'kv-worker-0' });
const latest = seriesName('kvorum_cluster_ring_version', controller);
const ringFailures = seriesName('kvorum_controller_ring_store_failures_total', controller);
const unrecorded = seriesName('kvorum_cluster_partitions_unrecorded', controller);
const reserved = (labels: { instance: string }) => seriesName('kvorum_cluster_reserved_epochs', labels);
const conflicts = seriesName('kvorum_controller_ring_writes_total', { result: 'conflict', ...controller });
const passes = (result: string) =>
  seriesName('kvorum_controller_reconciles_total', { result, ...controller });
const calls = (result: string) =>
  seriesName('kvorum_controller_api_requests_total', { method: 'GET', result, ...controller });
const build = (instance: string, version: string) => seriesName('kvorum_build_info', { instance, version });

export const controlCases: Record<string, AlertCases> = {
  KvorumControllerDown: {
    fires: {
      series: {
        [primaries('kv-worker-0')]: steady(2),
        [primaries('kv-worker-1')]: steady(2),
        [leader(controller)]: steady(0),
      },
      at: '2m',
      summary: 'shop/kv has no active controller',
      description:
        '2 workers are still serving requests, but repairs wait, and failover needs a running operator.',
    },
    silent: {
      series: {
        [primaries('kv-worker-0')]: steady(2),
        [leader(controller)]: steady(0),
        [leader(other)]: steady(1),
      },
      at: '2m',
    },
  },
  KvorumControllerHalted: {
    fires: {
      series: { [halted]: '0 1 1' },
      at: '2m',
      summary: 'The controller of shop/kv has halted',
      description:
        'The controller makes no changes, including failovers, until an administrator intervenes. Its ' +
        'status and log report the reason.',
    },
    silent: { series: { [halted]: '1 0 0' }, at: '2m' },
  },
  KvorumMultipleActiveControllers: {
    fires: {
      series: { [leader(controller)]: steady(1), [leader(other)]: steady(1) },
      at: '3m',
      summary: 'shop/kv has multiple active controllers',
      description:
        '2 controllers report that they are the leader. Data is safe, but their conflicts slow down ' +
        'recovery.',
    },
    silent: { series: { [leader(controller)]: steady(1), [leader(other)]: '0 1 0 0' }, at: '3m' },
  },
  KvorumWorkersFlapping: {
    fires: {
      series: { [lost]: '0+1x6 6+0x30' },
      at: '30m',
      summary: 'Workers of shop/kv are flapping',
      description: 'Workers were declared dead 6 times in the last hour.',
    },
    silent: { series: { [lost]: '0+1x3 3+0x30' }, at: '30m' },
  },
  KvorumFailoverSlow: {
    fires: {
      series: histogramSeries('kvorum_controller_failover_duration_seconds', {
        below: 10,
        above: 20,
        share: 0,
        labels: controller,
      }),
      at: '5m',
      summary: 'Failovers in shop/kv are slow',
      description: 'The p90 failover duration over the last 30 minutes is 19s.',
    },
    silent: {
      series: histogramSeries('kvorum_controller_failover_duration_seconds', {
        below: 10,
        above: 20,
        share: 0.95,
        labels: controller,
      }),
      at: '5m',
    },
  },
  KvorumReconfigurationsFailing: {
    fires: {
      series: { [failed]: growing(2) },
      at: '16m',
      summary: 'Reconfigurations in shop/kv are failing',
      description: '10 partition reconfigurations failed in the last 5 minutes. They are retried.',
    },
    silent: { series: { [failed]: '0 2+0x30' }, at: '16m' },
  },
  KvorumRingStale: {
    fires: {
      series: { [known]: steady(40), [latest]: '40 41+0x20' },
      at: '9m',
      labels: { component: 'worker', instance: 'kv-worker-0' },
      summary: 'kv-worker-0 in shop/kv has a stale ring',
      description: 'The worker has ring version 40, which was superseded more than 2 minutes ago.',
    },
    // Constantly one minute behind, as during a large rebalance.
    silent: { series: { [known]: '39+1x30', [latest]: '40+1x30' }, at: '20m' },
  },
  KvorumRingStoreFailing: {
    fires: {
      series: { [ringFailures]: growing(1), [conflicts]: growing(9) },
      at: '11m',
      summary: 'The controller of shop/kv cannot write the ring',
      description:
        '2 ring store requests failed in the last 2 minutes. Failover continues while reserved epochs remain.',
    },
    silent: { series: { [ringFailures]: '0 100 200+0x30', [conflicts]: growing(9) }, at: '6m' },
  },
  KvorumRingStoreBehind: {
    fires: {
      series: { [unrecorded]: steady(64) },
      at: '3m',
      summary: 'The stored ring of shop/kv is behind',
      description: 'The ring store has not recorded the current primary of 64 partitions.',
    },
    silent: { series: { [unrecorded]: '0 64 0 8 0' }, at: '3m' },
  },
  KvorumReservedEpochsLow: {
    fires: {
      series: { [reserved(controller)]: steady(5), [latest]: steady(40) },
      at: '3m',
      summary: 'shop/kv has few reserved epochs left',
      description: 'After 5 more failovers of a partition, its failover waits for the ring store.',
    },
    silent: {
      series: { [reserved(controller)]: steady(6), [reserved(other)]: steady(0), [latest]: steady(40) },
      at: '3m',
    },
  },
  KvorumReconcileFailing: {
    fires: {
      series: { [passes('failed')]: growing(2), [passes('success')]: growing(6) },
      at: '16m',
      summary: 'The operator of shop/kv is failing to reconcile',
      description: '10 reconciliations failed in the last 5 minutes.',
    },
    silent: { series: { [passes('failed')]: steady(3), [passes('requeue')]: growing(6) }, at: '16m' },
  },
  KvorumApiServerFailing: {
    fires: {
      series: {
        [calls('no_response')]: growing(2),
        [calls('failed')]: growing(1),
        [calls('success')]: growing(9),
      },
      at: '16m',
      summary: 'Kubernetes API requests of shop/kv are failing',
      description: '15 requests were rejected, failed or received no response in the last 5 minutes.',
    },
    silent: { series: { [calls('no_response')]: growing(1), [calls('conflict')]: growing(9) }, at: '16m' },
  },
  KvorumRolloutStuck: {
    fires: {
      series: { [build('kv-worker-0', '0.3.0')]: steady(1), [build('kv-worker-1', '0.2.0')]: steady(1) },
      at: '61m',
      summary: 'The rollout of shop/kv is stuck',
      description: '2 different versions have been running for more than an hour.',
    },
    silent: {
      series: { [build('kv-worker-0', '0.3.0')]: '1+0x50 _x10', [build('kv-worker-1', '0.2.0')]: steady(1) },
      at: '61m',
    },
  },
};
