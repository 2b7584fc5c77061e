/** Durability alerts: under-replication, corruption and backups. */
import { select, clusterTemplate, processTemplate, type AlertGroup } from '../alert.js';
import { clusterLabels } from '../promql.js';

const greatest = (metric: string, matchers?: string) =>
  `max by (${clusterLabels}) (${select(metric, matchers)})`;
const tolerance = (kind: string) => greatest('kvorum_cluster_fault_tolerance', `kind="${kind}"`);
const copied = ['kvorum_snapshot_transfer_bytes_total', 'kvorum_catch_up_bytes_total']
  .map((metric) => `sum by (${clusterLabels}) (increase(${select(metric, 'direction="received"')}[15m]))`)
  .join(' + ');

export const durabilityAlerts: AlertGroup = {
  name: 'kvorum-durability',
  title: 'Durability',
  alerts: [
    {
      name: 'KvorumUnderReplicated',
      severity: 'warning',
      holdsFor: '15m',
      expr: `${greatest('kvorum_cluster_partitions', 'state="under_replicated"')} > 0`,
      meaning: 'partitions are available but have fewer in-sync replicas than configured',
      summary: `Partitions of ${clusterTemplate} are under-replicated`,
      description:
        '{{ $value }} partitions have fewer in-sync replicas than configured. Another worker failure may ' +
        'make them unavailable.',
    },
    {
      name: 'KvorumLowReplicationFactor',
      severity: 'warning',
      holdsFor: '15m',
      expr: `${greatest('kvorum_cluster_partitions_low_replication_factor')} > 0`,
      meaning: 'partitions have fewer than three replicas, even if that is the configured factor',
      summary: `Partitions of ${clusterTemplate} have fewer than three replicas`,
      description:
        '{{ $value }} partitions have only one or two replicas. Losing one worker loses their data or ' +
        'blocks writes to them.',
    },
    {
      name: 'KvorumFaultToleranceReduced',
      severity: 'warning',
      holdsFor: '30m',
      expr: `${tolerance('current')} < ${tolerance('expected')}`,
      meaning: 'the cluster cannot tolerate the loss of a worker, node or zone, although it is expected to',
      summary: `The fault tolerance of ${clusterTemplate} is reduced`,
      description:
        'The loss of one worker, node or zone can make partitions unavailable, because their replicas are ' +
        'out of sync, are on a full disk or share a node or zone.',
    },
    {
      name: 'KvorumRepairStalled',
      severity: 'warning',
      holdsFor: '15m',
      expr:
        `${greatest('kvorum_cluster_replicas_missing')} + ${greatest('kvorum_cluster_replicas_misplaced')} > 0 ` +
        `and ${copied} == 0`,
      meaning: 'replicas must be rebuilt or moved, but no data is being transferred',
      summary: `Replica repair in ${clusterTemplate} has stalled`,
      description:
        '{{ $value }} replicas must be rebuilt or moved, but no data was transferred in the last 15 ' +
        'minutes.',
    },
    {
      name: 'KvorumReplicaLagging',
      severity: 'warning',
      holdsFor: '5m',
      expr: `${select('kvorum_slowest_replica_lag_seconds')} > 30`,
      meaning: 'the slowest replica of a partition is more than 30 s behind',
      summary: `A follower of ${processTemplate} is lagging`,
      description:
        'The slowest replica of a partition has been behind for {{ $value | humanizeDuration }}. Newer ' +
        'writes are stored on only a bare majority of replicas.',
    },
    {
      name: 'KvorumCorruptionDetected',
      severity: 'warning',
      holdsFor: '0s',
      expr: `increase(${select('kvorum_scrub_corruptions_total')}[1h]) > 0`,
      meaning: 'stored data failed its checksum; the replica is rebuilt from an intact one',
      summary: `Data corruption detected on ${processTemplate}`,
      description:
        'Corruptions detected in the table in the last hour: {{ $value | humanize }}. The disk or memory ' +
        'of this host may be faulty.',
    },
    {
      name: 'KvorumCorruptionUnrepaired',
      severity: 'critical',
      holdsFor: '30m',
      expr: `${greatest('kvorum_cluster_corrupt_replicas')} > 0`,
      meaning: 'corrupt replicas have not been rebuilt',
      summary: `Corrupt replicas of ${clusterTemplate} have not been repaired`,
      description: '{{ $value }} replicas are corrupt and have not been rebuilt from an intact replica.',
    },
    {
      name: 'KvorumQuarantinedDataNeedsReview',
      severity: 'warning',
      holdsFor: '0s',
      expr: `${select('kvorum_quarantined_bytes', 'kind="retained"')} > 0`,
      meaning: 'a quarantined local store may contain the only copy of some data',
      summary: `Quarantined data on ${processTemplate} needs review`,
      description:
        '{{ $value | humanize1024 }}B of quarantined data may contain committed writes that no other ' +
        'replica has, or data of another cluster. It is never deleted automatically.',
    },
    {
      name: 'KvorumScrubOverdue',
      severity: 'warning',
      holdsFor: '1h',
      expr:
        `time() - ${select('process_start_time_seconds', 'component="worker"')} > 14 * 86400 ` +
        `unless ${select('kvorum_scrub_last_pass_timestamp_seconds')} > time() - 14 * 86400`,
      meaning: 'a worker has not completed a scrub in 14 days',
      summary: `The scrub of ${processTemplate} is overdue`,
      description:
        'The worker has been running for {{ $value | humanizeDuration }} and has not completed a scrub ' +
        'in the last 14 days.',
    },
    {
      name: 'KvorumBackupOverdue',
      severity: 'warning',
      holdsFor: '5m',
      expr: `${greatest('kvorum_backup_overdue_seconds')} > 0`,
      meaning: 'a scheduled backup has not completed in time',
      summary: `The backup of ${clusterTemplate} is overdue`,
      description: 'The next successful backup is overdue by {{ $value | humanizeDuration }}.',
    },
    {
      name: 'KvorumLogArchiveLagging',
      severity: 'warning',
      holdsFor: '1m',
      expr: `${greatest('kvorum_log_archive_lag_seconds')} > ${greatest('kvorum_backup_recovery_point_objective_seconds')} + 15`,
      meaning: 'the latest restore point is older than the recovery point objective',
      summary: `${clusterTemplate} is missing its recovery point objective`,
      description:
        'The latest restore point is {{ $value | humanizeDuration }} old. Later writes would be lost if ' +
        'all disks failed.',
    },
    {
      name: 'KvorumBackupFailed',
      severity: 'warning',
      holdsFor: '0s',
      expr: `${greatest('kvorum_backup_last_failed')} == 1`,
      meaning: 'the last backup failed or is partial, or the backups have disappeared from the target',
      summary: `The last backup of ${clusterTemplate} failed`,
      description:
        'See the controller log and the list of backups for the reason. The next backup starts from the ' +
        'beginning.',
    },
    {
      name: 'KvorumBackupUntested',
      severity: 'warning',
      holdsFor: '5m',
      expr: `${greatest('kvorum_backup_test_restore_overdue_seconds')} > 0`,
      meaning: 'no test restore has succeeded within the configured interval plus one day',
      summary: `The test restore of ${clusterTemplate} is overdue`,
      description:
        'A successful test restore is overdue by {{ $value | humanizeDuration }}. See the status of the ' +
        'KvorumBackupSchedule for the reason.',
    },
  ],
};
