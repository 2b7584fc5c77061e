# Generated from tools/monitoring by `npm run generate`. Do not edit.
groups:
  - name: kvorum-availability
    rules:
      - alert: KvorumQuorumLost
        expr: |-
          max by (namespace, cluster) (kvorum_cluster_partitions{cluster!="",state="without_quorum"}) > 0
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: Partitions of {{ $labels.namespace }}/{{ $labels.cluster }} have no quorum
          description: "{{ $value }} partitions cannot be read or written because too few of their workers are up or no replica is eligible as primary. Waiting loses no data. Do not delete any volume."
          runbook_url: docs/runbooks/KvorumQuorumLost.md
      - alert: KvorumRequestsFailing
        expr: |-
          sum by (namespace, cluster) (rate(kvorum_requests_total{cluster!="",code=~"5.."}[5m])) / sum by (namespace, cluster) (rate(kvorum_requests_total{cluster!=""}[5m])) > 0.01
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: Requests to {{ $labels.namespace }}/{{ $labels.cluster }} are failing
          description: "{{ $value | humanizePercentage }} of requests fail with a 5xx status."
          runbook_url: docs/runbooks/KvorumRequestsFailing.md
      - alert: KvorumTransactionBlocked
        expr: |-
          kvorum_oldest_intent_seconds{cluster!=""} > 10
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: A transaction is blocking keys on {{ $labels.instance }} in {{ $labels.namespace }}/{{ $labels.cluster }}
          description: The oldest intent has been unresolved for {{ $value | humanizeDuration }}. Its keys are unavailable until the transaction is resolved.
          runbook_url: docs/runbooks/KvorumTransactionBlocked.md
      - alert: KvorumWorkerDown
        expr: |-
          max by (namespace, cluster, worker) (kvorum_cluster_worker_heartbeat_age_seconds{cluster!=""}) > 15
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: Worker {{ $labels.worker }} in {{ $labels.namespace }}/{{ $labels.cluster }} is down
          description: The last heartbeat was {{ $value | humanizeDuration }} ago. Its partitions have one replica fewer until it recovers or is replaced.
          runbook_url: docs/runbooks/KvorumWorkerDown.md
      - alert: KvorumWorkerDegraded
        expr: |-
          max by (namespace, cluster, worker, suspect) (max_over_time(kvorum_cluster_worker_degraded{cluster!=""}[90s])) == 1
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: Worker {{ $labels.worker }} in {{ $labels.namespace }}/{{ $labels.cluster }} is degraded
          description: The likely cause is its {{ $labels.suspect }}. Its partitions have one healthy replica fewer until it recovers or is replaced.
          runbook_url: docs/runbooks/KvorumWorkerDegraded.md
      - alert: KvorumWorkerRestarts
        expr: |-
          changes(process_start_time_seconds{cluster!="",component="worker"}[30m]) > 2
        labels:
          severity: warning
        annotations:
          summary: Worker {{ $labels.instance }} in {{ $labels.namespace }}/{{ $labels.cluster }} is restarting repeatedly
          description: The worker restarted {{ $value }} times in 30 minutes. Check the log of its previous process.
          runbook_url: docs/runbooks/KvorumWorkerRestarts.md
      - alert: KvorumPeerUnreachable
        expr: |-
          kvorum_peer_connected{cluster!=""} == 0 and on (namespace, cluster, peer) label_replace(kvorum_cluster_worker_heartbeat_age_seconds{cluster!=""} < 10, "peer", "$1", "worker", "(.+)")
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} in {{ $labels.namespace }}/{{ $labels.cluster }} cannot reach {{ $labels.peer }}"
          description: The controller receives heartbeats from {{ $labels.peer }}, but the two workers are not connected. This indicates a network partition.
          runbook_url: docs/runbooks/KvorumPeerUnreachable.md
      - alert: KvorumNotScraped
        expr: |-
          up{cluster!=""} == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Prometheus cannot scrape {{ $labels.instance }} in {{ $labels.namespace }}/{{ $labels.cluster }}
          description: This {{ $labels.component }} is down, unresponsive or unreachable from Prometheus.
          runbook_url: docs/runbooks/KvorumNotScraped.md
      - alert: KvorumMetricsAbsent
        expr: |-
          absent(up{cluster!=""})
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: Prometheus has no Kvorum targets
          description: Either all Kvorum processes are gone or service discovery is broken. No other Kvorum alert can fire.
          runbook_url: docs/runbooks/KvorumMetricsAbsent.md
  - name: kvorum-durability
    rules:
      - alert: KvorumUnderReplicated
        expr: |-
          max by (namespace, cluster) (kvorum_cluster_partitions{cluster!="",state="under_replicated"}) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: Partitions of {{ $labels.namespace }}/{{ $labels.cluster }} are under-replicated
          description: "{{ $value }} partitions have fewer in-sync replicas than configured. Another worker failure may make them unavailable."
          runbook_url: docs/runbooks/KvorumUnderReplicated.md
      - alert: KvorumLowReplicationFactor
        expr: |-
          max by (namespace, cluster) (kvorum_cluster_partitions_low_replication_factor{cluster!=""}) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: Partitions of {{ $labels.namespace }}/{{ $labels.cluster }} have fewer than three replicas
          description: "{{ $value }} partitions have only one or two replicas. Losing one worker loses their data or blocks writes to them."
          runbook_url: docs/runbooks/KvorumLowReplicationFactor.md
      - alert: KvorumFaultToleranceReduced
        expr: |-
          max by (namespace, cluster) (kvorum_cluster_fault_tolerance{cluster!="",kind="current"}) < max by (namespace, cluster) (kvorum_cluster_fault_tolerance{cluster!="",kind="expected"})
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: The fault tolerance of {{ $labels.namespace }}/{{ $labels.cluster }} is reduced
          description: The loss of one worker, node or zone can make partitions unavailable, because their replicas are out of sync, are on a full disk or share a node or zone.
          runbook_url: docs/runbooks/KvorumFaultToleranceReduced.md
      - alert: KvorumRepairStalled
        expr: |-
          max by (namespace, cluster) (kvorum_cluster_replicas_missing{cluster!=""}) + max by (namespace, cluster) (kvorum_cluster_replicas_misplaced{cluster!=""}) > 0 and sum by (namespace, cluster) (increase(kvorum_snapshot_transfer_bytes_total{cluster!="",direction="received"}[15m])) + sum by (namespace, cluster) (increase(kvorum_catch_up_bytes_total{cluster!="",direction="received"}[15m])) == 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: Replica repair in {{ $labels.namespace }}/{{ $labels.cluster }} has stalled
          description: "{{ $value }} replicas must be rebuilt or moved, but no data was transferred in the last 15 minutes."
          runbook_url: docs/runbooks/KvorumRepairStalled.md
      - alert: KvorumReplicaLagging
        expr: |-
          kvorum_slowest_replica_lag_seconds{cluster!=""} > 30
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A follower of {{ $labels.instance }} in {{ $labels.namespace }}/{{ $labels.cluster }} is lagging
          description: The slowest replica of a partition has been behind for {{ $value | humanizeDuration }}. Newer writes are stored on only a bare majority of replicas.
          runbook_url: docs/runbooks/KvorumReplicaLagging.md
      - alert: KvorumCorruptionDetected
        expr: |-
          increase(kvorum_scrub_corruptions_total{cluster!=""}[1h]) > 0
        labels:
          severity: warning
        annotations:
          summary: Data corruption detected on {{ $labels.instance }} in {{ $labels.namespace }}/{{ $labels.cluster }}
          description: "Corruptions detected in the table in the last hour: {{ $value | humanize }}. The disk or memory of this host may be faulty."
          runbook_url: docs/runbooks/KvorumCorruptionDetected.md
      - alert: KvorumCorruptionUnrepaired
        expr: |-
          max by (namespace, cluster) (kvorum_cluster_corrupt_replicas{cluster!=""}) > 0
        for: 30m
        labels:
          severity: critical
        annotations:
          summary: Corrupt replicas of {{ $labels.namespace }}/{{ $labels.cluster }} have not been repaired
          description: "{{ $value }} replicas are corrupt and have not been rebuilt from an intact replica."
          runbook_url: docs/runbooks/KvorumCorruptionUnrepaired.md
      - alert: KvorumQuarantinedDataNeedsReview
        expr: |-
          kvorum_quarantined_bytes{cluster!="",kind="retained"} > 0
        labels:
          severity: warning
        annotations:
          summary: Quarantined data on {{ $labels.instance }} in {{ $labels.namespace }}/{{ $labels.cluster }} needs review
          description: "{{ $value | humanize1024 }}B of quarantined data may contain committed writes that no other replica has, or data of another cluster. It is never deleted automatically."
          runbook_url: docs/runbooks/KvorumQuarantinedDataNeedsReview.md
      - alert: KvorumScrubOverdue
        expr: |-
          time() - process_start_time_seconds{cluster!="",component="worker"} > 14 * 86400 unless kvorum_scrub_last_pass_timestamp_seconds{cluster!=""} > time() - 14 * 86400
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: The scrub of {{ $labels.instance }} in {{ $labels.namespace }}/{{ $labels.cluster }} is overdue
          description: The worker has been running for {{ $value | humanizeDuration }} and has not completed a scrub in the last 14 days.
          runbook_url: docs/runbooks/KvorumScrubOverdue.md
      - alert: KvorumBackupOverdue
        expr: |-
          max by (namespace, cluster) (kvorum_backup_overdue_seconds{cluster!=""}) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The backup of {{ $labels.namespace }}/{{ $labels.cluster }} is overdue
          description: The next successful backup is overdue by {{ $value | humanizeDuration }}.
          runbook_url: docs/runbooks/KvorumBackupOverdue.md
      - alert: KvorumLogArchiveLagging
        expr: |-
          max by (namespace, cluster) (kvorum_log_archive_lag_seconds{cluster!=""}) > max by (namespace, cluster) (kvorum_backup_recovery_point_objective_seconds{cluster!=""}) + 15
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.namespace }}/{{ $labels.cluster }} is missing its recovery point objective"
          description: The latest restore point is {{ $value | humanizeDuration }} old. Later writes would be lost if all disks failed.
          runbook_url: docs/runbooks/KvorumLogArchiveLagging.md
      - alert: KvorumBackupFailed
        expr: |-
          max by (namespace, cluster) (kvorum_backup_last_failed{cluster!=""}) == 1
        labels:
          severity: warning
        annotations:
          summary: The last backup of {{ $labels.namespace }}/{{ $labels.cluster }} failed
          description: See the controller log and the list of backups for the reason. The next backup starts from the beginning.
          runbook_url: docs/runbooks/KvorumBackupFailed.md
      - alert: KvorumBackupUntested
        expr: |-
          max by (namespace, cluster) (kvorum_backup_test_restore_overdue_seconds{cluster!=""}) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The test restore of {{ $labels.namespace }}/{{ $labels.cluster }} is overdue
          description: A successful test restore is overdue by {{ $value | humanizeDuration }}. See the status of the KvorumBackupSchedule for the reason.
          runbook_url: docs/runbooks/KvorumBackupUntested.md
  - name: kvorum-latency
    rules:
      - alert: KvorumHighWriteLatency
        expr: |-
          histogram_quantile(0.99, sum by (namespace, cluster, le) (rate(kvorum_quorum_write_duration_seconds_bucket{cluster!=""}[5m]))) > 0.5
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: Write latency of {{ $labels.namespace }}/{{ $labels.cluster }} is high
          description: The p99 time until a write is durable on a quorum is {{ $value | humanizeDuration }}.
          runbook_url: docs/runbooks/KvorumHighWriteLatency.md
      - alert: KvorumSlowDisk
        expr: |-
          histogram_quantile(0.99, sum by (namespace, cluster, instance, le) (rate(kvorum_log_fsync_duration_seconds_bucket{cluster!=""}[5m]))) > 0.1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: The disk of {{ $labels.instance }} in {{ $labels.namespace }}/{{ $labels.cluster }} is slow
          description: The p99 log commit latency, including fsync, is {{ $value | humanizeDuration }}.
          runbook_url: docs/runbooks/KvorumSlowDisk.md
      - alert: KvorumApplyLagging
        expr: |-
          kvorum_apply_lag_entries{cluster!=""} > 60000
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} in {{ $labels.namespace }}/{{ $labels.cluster }} is slow to apply committed entries"
          description: "{{ $value | humanize }} committed entries have not been applied to the table. Writes are rejected at 120,000."
          runbook_url: docs/runbooks/KvorumApplyLagging.md
      - alert: KvorumCheckpointLagging
        expr: |-
          kvorum_store_file_bytes{cluster!="",file=~"log_wal|table_wal"} > 512 * 1024 * 1024
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: Checkpoints on {{ $labels.instance }} in {{ $labels.namespace }}/{{ $labels.cluster }} are falling behind
          description: The file {{ $labels.file }} has grown to {{ $value | humanize1024 }}B.
          runbook_url: docs/runbooks/KvorumCheckpointLagging.md
      - alert: KvorumOverloaded
        expr: |-
          rate(kvorum_rejections_total{cluster!="",limit!~"rate_limit|disk_space|request_time|request_size|unauthenticated|pipelining|unread_status"}[5m]) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} in {{ $labels.namespace }}/{{ $labels.cluster }} is overloaded"
          description: It rejects {{ $value | humanize }} requests per second at the limit {{ $labels.limit }}.
          runbook_url: docs/runbooks/KvorumOverloaded.md
      - alert: KvorumEventLoopLagging
        expr: |-
          histogram_quantile(0.99, sum by (namespace, cluster, instance, le) (rate(kvorum_event_loop_delay_seconds_bucket{cluster!=""}[5m]))) > 0.2
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: The event loop of {{ $labels.instance }} in {{ $labels.namespace }}/{{ $labels.cluster }} is lagging
          description: The p99 event loop delay is {{ $value | humanizeDuration }}. A pause of 1.5 s can trigger a failover.
          runbook_url: docs/runbooks/KvorumEventLoopLagging.md
      - alert: KvorumClockJumps
        expr: |-
          increase(kvorum_clock_jumps_total{cluster!=""}[1h]) > 0
        labels:
          severity: warning
        annotations:
          summary: The clock of {{ $labels.instance }} in {{ $labels.namespace }}/{{ $labels.cluster }} jumped
          description: The worker dropped its read leases {{ $value | humanize }} times in the last hour because the host was suspended or its clock was adjusted.
          runbook_url: docs/runbooks/KvorumClockJumps.md
  - name: kvorum-resources
    rules:
      - alert: KvorumDiskFull
        expr: |-
          kvorum_disk_full{cluster!=""} == 1
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: The disk of {{ $labels.instance }} in {{ $labels.namespace }}/{{ $labels.cluster }} is full
          description: The worker rejects new values with status 507 and hands over its primaries. Reads and deletions still succeed while part of the disk reserve remains.
          runbook_url: docs/runbooks/KvorumDiskFull.md
      - alert: KvorumDiskNearlyFull
        expr: |-
          kvorum_disk_free_bytes{cluster!=""} / kvorum_disk_size_bytes{cluster!=""} < 0.15
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The disk of {{ $labels.instance }} in {{ $labels.namespace }}/{{ $labels.cluster }} is nearly full
          description: "{{ $value | humanizePercentage }} of the disk is free. New values are rejected when it is full."
          runbook_url: docs/runbooks/KvorumDiskNearlyFull.md
      - alert: KvorumDiskFillingUp
        expr: |-
          predict_linear(kvorum_disk_free_bytes{cluster!=""}[6h], 4 * 86400) < 0 and kvorum_disk_free_bytes{cluster!=""} / kvorum_disk_size_bytes{cluster!=""} < 0.5
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: The disk of {{ $labels.instance }} in {{ $labels.namespace }}/{{ $labels.cluster }} is filling up
          description: At the growth rate of the last 6 hours, the disk will be full within 4 days.
          runbook_url: docs/runbooks/KvorumDiskFillingUp.md
      - alert: KvorumCertificateExpiringSoon
        expr: |-
          0 < kvorum_certificate_expiration_timestamp_seconds{cluster!=""} < time() + 30 * 86400
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: The certificate of {{ $labels.instance }} in {{ $labels.namespace }}/{{ $labels.cluster }} expires soon
          description: The certificate expires within 30 days and has not been renewed. TLS clients cannot connect after it expires.
          runbook_url: docs/runbooks/KvorumCertificateExpiringSoon.md
      - alert: KvorumConfigurationRejected
        expr: |-
          kvorum_configuration_rejected{cluster!=""} == 1
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} in {{ $labels.namespace }}/{{ $labels.cluster }} rejects its {{ $labels.kind }}"
          description: The intended configuration is not in effect. See the worker log for the reason.
          runbook_url: docs/runbooks/KvorumConfigurationRejected.md
      - alert: KvorumFileDescriptorsNearLimit
        expr: |-
          process_open_fds{cluster!=""} / process_max_fds{cluster!=""} > 0.8
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} in {{ $labels.namespace }}/{{ $labels.cluster }} is running out of file descriptors"
          description: "{{ $value | humanizePercentage }} of the file descriptor limit is in use. Each connection uses one."
          runbook_url: docs/runbooks/KvorumFileDescriptorsNearLimit.md
  - name: kvorum-control
    rules:
      - alert: KvorumControllerDown
        expr: |-
          count by (namespace, cluster) (kvorum_primaries{cluster!=""}) unless on (namespace, cluster) kvorum_controller_leader{cluster!=""} == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.namespace }}/{{ $labels.cluster }} has no active controller"
          description: "{{ $value }} workers are still serving requests, but repairs wait, and failover needs a running operator."
          runbook_url: docs/runbooks/KvorumControllerDown.md
      - alert: KvorumControllerHalted
        expr: |-
          max by (namespace, cluster) (kvorum_controller_halted{cluster!=""}) == 1
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: The controller of {{ $labels.namespace }}/{{ $labels.cluster }} has halted
          description: The controller makes no changes, including failovers, until an administrator intervenes. Its status and log report the reason.
          runbook_url: docs/runbooks/KvorumControllerHalted.md
      - alert: KvorumMultipleActiveControllers
        expr: |-
          sum by (namespace, cluster) (kvorum_controller_leader{cluster!=""}) > 1
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.namespace }}/{{ $labels.cluster }} has multiple active controllers"
          description: "{{ $value }} controllers report that they are the leader. Data is safe, but their conflicts slow down recovery."
          runbook_url: docs/runbooks/KvorumMultipleActiveControllers.md
      - alert: KvorumWorkersFlapping
        expr: |-
          max by (namespace, cluster) (increase(kvorum_controller_workers_declared_dead_total{cluster!=""}[1h])) > 4
        labels:
          severity: warning
        annotations:
          summary: Workers of {{ $labels.namespace }}/{{ $labels.cluster }} are flapping
          description: Workers were declared dead {{ $value | humanize }} times in the last hour.
          runbook_url: docs/runbooks/KvorumWorkersFlapping.md
      - alert: KvorumFailoverSlow
        expr: |-
          histogram_quantile(0.9, sum by (namespace, cluster, le) (rate(kvorum_controller_failover_duration_seconds_bucket{cluster!=""}[30m]))) > 10
        labels:
          severity: warning
        annotations:
          summary: Failovers in {{ $labels.namespace }}/{{ $labels.cluster }} are slow
          description: The p90 failover duration over the last 30 minutes is {{ $value | humanizeDuration }}.
          runbook_url: docs/runbooks/KvorumFailoverSlow.md
      - alert: KvorumReconfigurationsFailing
        expr: |-
          sum by (namespace, cluster) (increase(kvorum_controller_reconfigurations_total{cluster!="",result="failed"}[5m])) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Reconfigurations in {{ $labels.namespace }}/{{ $labels.cluster }} are failing
          description: "{{ $value | humanize }} partition reconfigurations failed in the last 5 minutes. They are retried."
          runbook_url: docs/runbooks/KvorumReconfigurationsFailing.md
      - alert: KvorumRingStale
        expr: |-
          kvorum_ring_version{cluster!=""} < on (namespace, cluster) group_left () max by (namespace, cluster) (kvorum_cluster_ring_version{cluster!=""} offset 2m)
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} in {{ $labels.namespace }}/{{ $labels.cluster }} has a stale ring"
          description: The worker has ring version {{ $value }}, which was superseded more than 2 minutes ago.
          runbook_url: docs/runbooks/KvorumRingStale.md
      - alert: KvorumRingStoreFailing
        expr: |-
          sum by (namespace, cluster) (increase(kvorum_controller_ring_store_failures_total{cluster!=""}[2m])) > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: The controller of {{ $labels.namespace }}/{{ $labels.cluster }} cannot write the ring
          description: "{{ $value | humanize }} ring store requests failed in the last 2 minutes. Failover continues while reserved epochs remain."
          runbook_url: docs/runbooks/KvorumRingStoreFailing.md
      - alert: KvorumRingStoreBehind
        expr: |-
          max by (namespace, cluster) (kvorum_cluster_partitions_unrecorded{cluster!=""}) > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: The stored ring of {{ $labels.namespace }}/{{ $labels.cluster }} is behind
          description: The ring store has not recorded the current primary of {{ $value }} partitions.
          runbook_url: docs/runbooks/KvorumRingStoreBehind.md
      - alert: KvorumReservedEpochsLow
        expr: |-
          max by (namespace, cluster) (kvorum_cluster_reserved_epochs{cluster!=""}) < 6 and max by (namespace, cluster) (kvorum_cluster_ring_version{cluster!=""}) > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.namespace }}/{{ $labels.cluster }} has few reserved epochs left"
          description: After {{ $value }} more failovers of a partition, its failover waits for the ring store.
          runbook_url: docs/runbooks/KvorumReservedEpochsLow.md
      - alert: KvorumReconcileFailing
        expr: |-
          sum by (namespace, cluster) (increase(kvorum_controller_reconciles_total{cluster!="",result="failed"}[5m])) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: The operator of {{ $labels.namespace }}/{{ $labels.cluster }} is failing to reconcile
          description: "{{ $value | humanize }} reconciliations failed in the last 5 minutes."
          runbook_url: docs/runbooks/KvorumReconcileFailing.md
      - alert: KvorumApiServerFailing
        expr: |-
          sum by (namespace, cluster) (increase(kvorum_controller_api_requests_total{cluster!="",result=~"rejected|failed|no_response"}[5m])) > 5
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Kubernetes API requests of {{ $labels.namespace }}/{{ $labels.cluster }} are failing
          description: "{{ $value | humanize }} requests were rejected, failed or received no response in the last 5 minutes."
          runbook_url: docs/runbooks/KvorumApiServerFailing.md
      - alert: KvorumRolloutStuck
        expr: |-
          count by (namespace, cluster) (count by (namespace, cluster, version) (kvorum_build_info{cluster!=""})) > 1
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: The rollout of {{ $labels.namespace }}/{{ $labels.cluster }} is stuck
          description: "{{ $value }} different versions have been running for more than an hour."
          runbook_url: docs/runbooks/KvorumRolloutStuck.md
