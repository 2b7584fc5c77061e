/** Test cases for the durability and backup alerts. */
import { growing, seriesName, steady, type AlertCases } from './alert-case.js';

const controller = { instance: 'kv-operator-0' };
const worker = { instance: 'kv-worker-0' };
const partitions = seriesName('kvorum_cluster_partitions', { state: 'under_replicated', ...controller });
const fewCopies = seriesName('kvorum_cluster_partitions_low_replication_factor', controller);
const tolerance = (kind: string) => seriesName('kvorum_cluster_fault_tolerance', { kind, ...controller });
const missing = seriesName('kvorum_cluster_replicas_missing', controller);
const misplaced = seriesName('kvorum_cluster_replicas_misplaced', controller);
const copied = seriesName('kvorum_snapshot_transfer_bytes_total', { direction: 'received', ...worker });
const caughtUp = seriesName('kvorum_catch_up_bytes_total', { direction: 'received', ...worker });
const lag = seriesName('kvorum_slowest_replica_lag_seconds', worker);
const found = seriesName('kvorum_scrub_corruptions_total', worker);
const corrupt = seriesName('kvorum_cluster_corrupt_replicas', controller);
const started = seriesName('process_start_time_seconds', { component: 'worker', ...worker });
const lastScrub = seriesName('kvorum_scrub_last_pass_timestamp_seconds', { component: 'worker', ...worker });

export const durabilityCases: Record<string, AlertCases> = {
  KvorumUnderReplicated: {
    fires: {
      series: { [partitions]: '0 12+0x20' },
      at: '17m',
      summary: 'Partitions of shop/kv are under-replicated',
      description:
        '12 partitions have fewer in-sync replicas than configured. Another worker failure may make them ' +
        'unavailable.',
    },
    silent: { series: { [partitions]: '0 12+0x13 0 12 12' }, at: '17m' },
  },
  KvorumLowReplicationFactor: {
    fires: {
      series: { [fewCopies]: steady(256) },
      at: '16m',
      summary: 'Partitions of shop/kv have fewer than three replicas',
      description:
        '256 partitions have only one or two replicas. Losing one worker loses their data or blocks ' +
        'writes to them.',
    },
    // Replicas are being added.
    silent: { series: { [fewCopies]: '256-20x12 0x10' }, at: '16m' },
  },
  KvorumFaultToleranceReduced: {
    fires: {
      series: { [tolerance('current')]: steady(1), [tolerance('expected')]: steady(2) },
      at: '31m',
      summary: 'The fault tolerance of shop/kv is reduced',
      description:
        'The loss of one worker, node or zone can make partitions unavailable, because their replicas are ' +
        'out of sync, are on a full disk or share a node or zone.',
    },
    // All workers run on one node.
    silent: { series: { [tolerance('current')]: steady(1), [tolerance('expected')]: steady(1) }, at: '31m' },
  },
  KvorumRepairStalled: {
    fires: {
      series: {
        [missing]: steady(7),
        [misplaced]: steady(1),
        [copied]: steady(5_000),
        [caughtUp]: steady(100),
      },
      at: '31m',
      summary: 'Replica repair in shop/kv has stalled',
      description: '8 replicas must be rebuilt or moved, but no data was transferred in the last 15 minutes.',
    },
    silent: {
      series: {
        [missing]: steady(7),
        [misplaced]: steady(0),
        [copied]: steady(5_000),
        [caughtUp]: growing(10),
      },
      at: '31m',
    },
  },
  KvorumReplicaLagging: {
    fires: {
      series: { [lag]: '0+60x20' },
      at: '10m',
      labels: worker,
      summary: 'A follower of kv-worker-0 in shop/kv is lagging',
      description:
        'The slowest replica of a partition has been behind for 10m 0s. Newer writes are stored on only ' +
        'a bare majority of replicas.',
    },
    silent: { series: { [lag]: steady(30) }, at: '10m' },
  },
  KvorumCorruptionDetected: {
    fires: {
      series: { [found]: '0 0 1 1' },
      at: '3m',
      labels: worker,
      summary: 'Data corruption detected on kv-worker-0 in shop/kv',
      description:
        'Corruptions detected in the table in the last hour: 1. The disk or memory of this host may be ' +
        'faulty.',
    },
    silent: { series: { [found]: '0 0 1+0x100' }, at: '90m' },
  },
  KvorumCorruptionUnrepaired: {
    fires: {
      series: { [corrupt]: steady(2) },
      at: '31m',
      summary: 'Corrupt replicas of shop/kv have not been repaired',
      description: '2 replicas are corrupt and have not been rebuilt from an intact replica.',
    },
    silent: { series: { [corrupt]: '2+0x25 0+0x10' }, at: '31m' },
  },
  KvorumQuarantinedDataNeedsReview: {
    fires: {
      series: {
        [seriesName('kvorum_quarantined_bytes', { kind: 'retained', ...worker })]: steady(2_097_152),
      },
      at: '1m',
      labels: { kind: 'retained', ...worker },
      summary: 'Quarantined data on kv-worker-0 in shop/kv needs review',
      description:
        '2MiB of quarantined data may contain committed writes that no other replica has, or data of ' +
        'another cluster. It is never deleted automatically.',
    },
    silent: {
      series: {
        [seriesName('kvorum_quarantined_bytes', { kind: 'retained', ...worker })]: steady(0),
        [seriesName('kvorum_quarantined_bytes', { kind: 'reclaimable', ...worker })]: steady(2_097_152),
      },
      at: '1m',
    },
  },
  KvorumScrubOverdue: {
    fires: {
      series: { [started]: `${-15 * 86_400}+0x120`, [lastScrub]: `${-15 * 86_400}+0x120` },
      at: '61m',
      labels: { component: 'worker', ...worker },
      summary: 'The scrub of kv-worker-0 in shop/kv is overdue',
      description:
        'The worker has been running for 15d 1h 1m 0s and has not completed a scrub in the last 14 days.',
    },
    silent: {
      series: { [started]: `${-15 * 86_400}+0x120`, [lastScrub]: `${-13 * 86_400}+0x120` },
      at: '61m',
    },
  },
  KvorumBackupOverdue: {
    fires: {
      series: { [seriesName('kvorum_backup_overdue_seconds')]: '0+0x10 60+60x100' },
      at: '20m',
      summary: 'The backup of shop/kv is overdue',
      description: 'The next successful backup is overdue by 10m 0s.',
    },
    silent: { series: { [seriesName('kvorum_backup_overdue_seconds')]: '60 120 0+0x100' }, at: '20m' },
  },
  KvorumBackupUntested: {
    fires: {
      series: { [seriesName('kvorum_backup_test_restore_overdue_seconds')]: '0+0x10 60+60x100' },
      at: '20m',
      summary: 'The test restore of shop/kv is overdue',
      description:
        'A successful test restore is overdue by 10m 0s. See the status of the KvorumBackupSchedule for ' +
        'the reason.',
    },
    silent: {
      series: { [seriesName('kvorum_backup_test_restore_overdue_seconds')]: '60 120 0+0x100' },
      at: '20m',
    },
  },
  KvorumLogArchiveLagging: {
    fires: {
      series: {
        [seriesName('kvorum_log_archive_lag_seconds')]: '30 60+60x20',
        [seriesName('kvorum_backup_recovery_point_objective_seconds')]: '60+0x21',
      },
      at: '4m',
      summary: 'shop/kv is missing its recovery point objective',
      description: 'The latest restore point is 4m 0s old. Later writes would be lost if all disks failed.',
    },
    silent: {
      series: {
        [seriesName('kvorum_log_archive_lag_seconds')]: '0+60x30',
        [seriesName('kvorum_backup_recovery_point_objective_seconds')]: '3600+0x30',
      },
      at: '20m',
    },
  },
  KvorumBackupFailed: {
    fires: {
      series: { [seriesName('kvorum_backup_last_failed')]: '0 0 1 1' },
      at: '3m',
      summary: 'The last backup of shop/kv failed',
      description:
        'See the controller log and the list of backups for the reason. The next backup starts from the ' +
        'beginning.',
    },
    silent: { series: { [seriesName('kvorum_backup_last_failed')]: '1 1 0 0' }, at: '3m' },
  },
};
