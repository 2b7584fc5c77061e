/** Control plane alerts: the controller, failovers, the ring store and the Kubernetes API server. */
import { select, clusterTemplate, processTemplate, type AlertGroup } from '../alert.js';
import { clusterLabels, histogramQuantile } from '../promql.js';

const increaseOf = (metric: string, matchers: string, window: string) =>
  `sum by (${clusterLabels}) (increase(${select(metric, matchers)}[${window}]))`;
const failover = { labels: clusterLabels, window: '30m' };

export const controlAlerts: AlertGroup = {
  name: 'kvorum-control',
  title: 'Control plane',
  alerts: [
    {
      name: 'KvorumControllerDown',
      severity: 'critical',
      holdsFor: '1m',
      expr:
        `count by (${clusterLabels}) (${select('kvorum_primaries')}) ` +
        `unless on (${clusterLabels}) ${select('kvorum_controller_leader')} == 1`,
      meaning: 'workers are up but no controller is active, so repairs wait and failover may be unavailable',
      summary: `${clusterTemplate} has no active controller`,
      description:
        '{{ $value }} workers are still serving requests, but repairs wait, and failover needs a running operator.',
    },
    {
      name: 'KvorumControllerHalted',
      severity: 'critical',
      holdsFor: '30s',
      expr: `max by (${clusterLabels}) (${select('kvorum_controller_halted')}) == 1`,
      meaning: 'the controller has halted and requires manual intervention',
      summary: `The controller of ${clusterTemplate} has halted`,
      description:
        'The controller makes no changes, including failovers, until an administrator intervenes. Its ' +
        'status and log report the reason.',
    },
    {
      name: 'KvorumMultipleActiveControllers',
      severity: 'warning',
      holdsFor: '2m',
      expr: `sum by (${clusterLabels}) (${select('kvorum_controller_leader')}) > 1`,
      meaning: 'more than one controller is active; data is safe, but recovery is slower',
      summary: `${clusterTemplate} has multiple active controllers`,
      description:
        '{{ $value }} controllers report that they are the leader. Data is safe, but their conflicts ' +
        'slow down recovery.',
    },
    {
      name: 'KvorumWorkersFlapping',
      severity: 'warning',
      holdsFor: '0s',
      // Every controller counts the same failures.
      expr: `max by (${clusterLabels}) (increase(${select('kvorum_controller_workers_declared_dead_total')}[1h])) > 4`,
      meaning: 'workers were declared dead more than four times in an hour',
      summary: `Workers of ${clusterTemplate} are flapping`,
      description: 'Workers were declared dead {{ $value | humanize }} times in the last hour.',
    },
    {
      name: 'KvorumFailoverSlow',
      severity: 'warning',
      holdsFor: '0s',
      expr: `${histogramQuantile(select, 0.9, 'kvorum_controller_failover_duration_seconds', failover)} > 10`,
      meaning: 'the p90 failover duration is above 10 s; about 5 s is normal',
      summary: `Failovers in ${clusterTemplate} are slow`,
      description: 'The p90 failover duration over the last 30 minutes is {{ $value | humanizeDuration }}.',
    },
    {
      name: 'KvorumReconfigurationsFailing',
      severity: 'warning',
      holdsFor: '10m',
      expr: `${increaseOf('kvorum_controller_reconfigurations_total', 'result="failed"', '5m')} > 0`,
      meaning: 'failovers, handovers or replica replacements fail repeatedly',
      summary: `Reconfigurations in ${clusterTemplate} are failing`,
      description:
        '{{ $value | humanize }} partition reconfigurations failed in the last 5 minutes. They are retried.',
    },
    {
      name: 'KvorumRingStale',
      severity: 'warning',
      holdsFor: '5m',
      expr:
        `${select('kvorum_ring_version')} < on (${clusterLabels}) group_left () ` +
        `max by (${clusterLabels}) (${select('kvorum_cluster_ring_version')} offset 2m)`,
      meaning: 'a worker has not received a ring update that is minutes old',
      summary: `${processTemplate} has a stale ring`,
      description: 'The worker has ring version {{ $value }}, which was superseded more than 2 minutes ago.',
    },
    {
      name: 'KvorumRingStoreFailing',
      severity: 'critical',
      holdsFor: '5m',
      expr: `${increaseOf('kvorum_controller_ring_store_failures_total', '', '2m')} > 0`,
      meaning: 'reads or writes of the ring store fail or time out, which blocks repairs',
      summary: `The controller of ${clusterTemplate} cannot write the ring`,
      description:
        '{{ $value | humanize }} ring store requests failed in the last 2 minutes. Failover ' +
        'continues while reserved epochs remain.',
    },
    {
      name: 'KvorumRingStoreBehind',
      severity: 'warning',
      holdsFor: '2m',
      expr: `max by (${clusterLabels}) (${select('kvorum_cluster_partitions_unrecorded')}) > 0`,
      meaning: 'failovers or handovers have not been recorded in the ring store',
      summary: `The stored ring of ${clusterTemplate} is behind`,
      description: 'The ring store has not recorded the current primary of {{ $value }} partitions.',
    },
    {
      name: 'KvorumReservedEpochsLow',
      severity: 'warning',
      holdsFor: '2m',
      expr:
        `max by (${clusterLabels}) (${select('kvorum_cluster_reserved_epochs')}) < 6 ` +
        `and max by (${clusterLabels}) (${select('kvorum_cluster_ring_version')}) > 0`,
      meaning: 'fewer than six further failovers are possible without the ring store',
      summary: `${clusterTemplate} has few reserved epochs left`,
      description: 'After {{ $value }} more failovers of a partition, its failover waits for the ring store.',
    },
    {
      name: 'KvorumReconcileFailing',
      severity: 'warning',
      holdsFor: '10m',
      expr: `${increaseOf('kvorum_controller_reconciles_total', 'result="failed"', '5m')} > 0`,
      meaning: 'the operator fails to reconcile the KvorumCluster',
      summary: `The operator of ${clusterTemplate} is failing to reconcile`,
      description: '{{ $value | humanize }} reconciliations failed in the last 5 minutes.',
    },
    {
      name: 'KvorumApiServerFailing',
      severity: 'warning',
      holdsFor: '10m',
      expr: `${increaseOf('kvorum_controller_api_requests_total', 'result=~"rejected|failed|no_response"', '5m')} > 5`,
      meaning: 'the operator’s requests to the Kubernetes API server fail',
      summary: `Kubernetes API requests of ${clusterTemplate} are failing`,
      description:
        '{{ $value | humanize }} requests were rejected, failed or received no response in the last 5 ' +
        'minutes.',
    },
    {
      name: 'KvorumRolloutStuck',
      severity: 'warning',
      holdsFor: '1h',
      expr: `count by (${clusterLabels}) (count by (${clusterLabels}, version) (${select('kvorum_build_info')})) > 1`,
      meaning: 'different Kvorum versions have been running for an hour',
      summary: `The rollout of ${clusterTemplate} is stuck`,
      description: '{{ $value }} different versions have been running for more than an hour.',
    },
  ],
};
