# Made by `npm run generate` from the folder monitoring/: change it there.
groups:
  - name: kvorum-availability
    rules:
      - alert: KvorumWithoutQuorum
        expr: |-
          max by (namespace, cluster) (kvorum_cluster_partitions{cluster!="",state="without_quorum"}) > 0
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: Some keys of {{ $labels.namespace }}/{{ $labels.cluster }} can be neither read nor written
          description: "{{ $value }} partitions have too few of their workers, or none that may lead them. Nothing is lost by waiting; delete no volume."
          runbook_url: docs/runbooks/KvorumWithoutQuorum.md
      - alert: KvorumRequestsFailing
        expr: |-
          sum by (namespace, cluster) (rate(kvorum_requests_total{cluster!="",code=~"5.."}[5m])) / sum by (namespace, cluster) (rate(kvorum_requests_total{cluster!=""}[5m])) > 0.01
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: Requests to {{ $labels.namespace }}/{{ $labels.cluster }} fail
          description: "{{ $value | humanizePercentage }} of the requests are answered by 5xx."
          runbook_url: docs/runbooks/KvorumRequestsFailing.md
      - alert: KvorumWorkerDown
        expr: |-
          max by (namespace, cluster, worker) (kvorum_cluster_worker_heartbeat_age_seconds{cluster!=""}) > 15
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: Worker {{ $labels.worker }} of {{ $labels.namespace }}/{{ $labels.cluster }} is down
          description: Nothing was heard of it for {{ $value | humanizeDuration }}. Its keys are served by others, with a copy fewer until it returns or is replaced.
          runbook_url: docs/runbooks/KvorumWorkerDown.md
      - alert: KvorumWorkerRestarts
        expr: |-
          changes(process_start_time_seconds{cluster!="",component="worker"}[30m]) > 2
        labels:
          severity: warning
        annotations:
          summary: Worker {{ $labels.instance }} of {{ $labels.namespace }}/{{ $labels.cluster }} restarts again and again
          description: It was started anew {{ $value }} times within 30 minutes. What it wrote before it ended says why.
          runbook_url: docs/runbooks/KvorumWorkerRestarts.md
      - alert: KvorumPeerUnreachable
        expr: |-
          kvorum_peer_connected{cluster!=""} == 0 and on (namespace, cluster, peer) label_replace(kvorum_cluster_worker_heartbeat_age_seconds{cluster!=""} < 10, "peer", "$1", "worker", "(.+)")
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.namespace }}/{{ $labels.cluster }} does not reach {{ $labels.peer }}"
          description: "The controller hears of {{ $labels.peer }}, but these two have no stream: the network keeps them apart."
          runbook_url: docs/runbooks/KvorumPeerUnreachable.md
      - alert: KvorumNotScraped
        expr: |-
          up{cluster!=""} == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: No metrics from {{ $labels.instance }} of {{ $labels.namespace }}/{{ $labels.cluster }}
          description: "This {{ $labels.component }} does not answer Prometheus: it is down, it hangs, or the network keeps them apart."
          runbook_url: docs/runbooks/KvorumNotScraped.md
      - alert: KvorumAbsent
        expr: |-
          absent(up{cluster!=""})
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: Prometheus finds no process of Kvorum
          description: Either all of it is gone, or Prometheus no longer finds it. No other alert of Kvorum can fire meanwhile.
          runbook_url: docs/runbooks/KvorumAbsent.md
  - name: kvorum-durability
    rules:
      - alert: KvorumUnderReplicated
        expr: |-
          max by (namespace, cluster) (kvorum_cluster_partitions{cluster!="",state="under_replicated"}) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: Keys of {{ $labels.namespace }}/{{ $labels.cluster }} have too few copies
          description: "{{ $value }} partitions are served, but would not survive the next loss of a worker as they should."
          runbook_url: docs/runbooks/KvorumUnderReplicated.md
      - alert: KvorumFewCopies
        expr: |-
          max by (namespace, cluster) (kvorum_cluster_partitions_few_copies{cluster!=""}) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: Keys of {{ $labels.namespace }}/{{ $labels.cluster }} have fewer than three copies
          description: "{{ $value }} partitions are kept by one or two workers: the loss of one costs their data, or all writes to them."
          runbook_url: docs/runbooks/KvorumFewCopies.md
      - alert: KvorumRepairStalled
        expr: |-
          max by (namespace, cluster) (kvorum_cluster_replicas_missing{cluster!=""}) + max by (namespace, cluster) (kvorum_cluster_replicas_misplaced{cluster!=""}) > 0 and sum by (namespace, cluster) (increase(kvorum_copy_bytes_total{cluster!="",direction="received"}[15m])) + sum by (namespace, cluster) (increase(kvorum_catch_up_bytes_total{cluster!="",direction="received"}[15m])) == 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: Repair of {{ $labels.namespace }}/{{ $labels.cluster }} stands still
          description: "{{ $value }} replicas are to be made or moved, but nothing was copied for 15 minutes."
          runbook_url: docs/runbooks/KvorumRepairStalled.md
      - alert: KvorumReplicaLagging
        expr: |-
          kvorum_slowest_replica_lag_seconds{cluster!=""} > 30
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A replica does not keep up with {{ $labels.instance }} of {{ $labels.namespace }}/{{ $labels.cluster }}
          description: "The slowest replica of a partition has been behind for {{ $value | humanizeDuration }}: what was written since lies on a bare majority of disks."
          runbook_url: docs/runbooks/KvorumReplicaLagging.md
      - alert: KvorumDamageFound
        expr: |-
          increase(kvorum_scrub_damage_total{cluster!=""}[1h]) > 0
        labels:
          severity: warning
        annotations:
          summary: Damaged data on {{ $labels.instance }} of {{ $labels.namespace }}/{{ $labels.cluster }}
          description: "Damage was found in its table ({{ $value | humanize }} times within an hour): its disk or memory is not to be trusted."
          runbook_url: docs/runbooks/KvorumDamageFound.md
      - alert: KvorumDamageUnrepaired
        expr: |-
          max by (namespace, cluster) (kvorum_cluster_damaged_replicas{cluster!=""}) > 0
        for: 30m
        labels:
          severity: critical
        annotations:
          summary: Damaged replicas of {{ $labels.namespace }}/{{ $labels.cluster }} are not repaired
          description: "{{ $value }} replicas are damaged, and no sound one gave them a copy."
          runbook_url: docs/runbooks/KvorumDamageUnrepaired.md
      - alert: KvorumStoreKept
        expr: |-
          kvorum_put_aside_bytes{cluster!="",kind="kept"} > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.namespace }}/{{ $labels.cluster }} keeps a store that may be the only copy of something"
          description: "{{ $value | humanize1024 }}B were put aside and are never deleted by the program: committed writes that the others lack, or another cluster’s."
          runbook_url: docs/runbooks/KvorumStoreKept.md
      - alert: KvorumScrubOverdue
        expr: |-
          time() - process_start_time_seconds{cluster!="",component="worker"} > 14 * 86400 unless kvorum_scrub_last_round_timestamp_seconds{cluster!=""} > time() - 14 * 86400
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.namespace }}/{{ $labels.cluster }} has not looked for damage for two weeks"
          description: It has been running for {{ $value | humanizeDuration }}; its last look through all checksums ended more than 14 days ago, or never.
          runbook_url: docs/runbooks/KvorumScrubOverdue.md
      - alert: KvorumBackupLate
        expr: |-
          max by (namespace, cluster) (kvorum_backup_late_seconds{cluster!=""}) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.namespace }}/{{ $labels.cluster }} has no new backup"
          description: "The next good backup has been late for {{ $value | humanizeDuration }}: what was written since the last one is in none."
          runbook_url: docs/runbooks/KvorumBackupLate.md
      - alert: KvorumBackupLogBehind
        expr: |-
          max by (namespace, cluster) (kvorum_backup_log_lag_seconds{cluster!=""}) > max by (namespace, cluster) (kvorum_backup_recovery_point_objective_seconds{cluster!=""}) + 15
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.namespace }}/{{ $labels.cluster }} misses its recovery point objective"
          description: The latest restore point is {{ $value | humanizeDuration }} old. Later writes would be lost if all disks failed.
          runbook_url: docs/runbooks/KvorumBackupLogBehind.md
      - alert: KvorumBackupFailed
        expr: |-
          max by (namespace, cluster) (kvorum_backup_last_failed{cluster!=""}) == 1
        labels:
          severity: warning
        annotations:
          summary: A backup of {{ $labels.namespace }}/{{ $labels.cluster }} has failed
          description: The controller’s log and its list of backups say why. The next one begins anew.
          runbook_url: docs/runbooks/KvorumBackupFailed.md
      - alert: KvorumBackupUntested
        expr: |-
          max by (namespace, cluster) (kvorum_backup_test_restore_late_seconds{cluster!=""}) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Nobody knows whether backups of {{ $labels.namespace }}/{{ $labels.cluster }} can be restored
          description: "A test restore should have succeeded {{ $value | humanizeDuration }} ago: the schedule’s status says what is wrong."
          runbook_url: docs/runbooks/KvorumBackupUntested.md
  - name: kvorum-latency
    rules:
      - alert: KvorumSlowQuorum
        expr: |-
          histogram_quantile(0.99, sum by (namespace, cluster, le) (rate(kvorum_quorum_write_seconds_bucket{cluster!=""}[5m]))) > 0.5
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: Writes to {{ $labels.namespace }}/{{ $labels.cluster }} are slow
          description: One write in a hundred takes longer than {{ $value | humanizeDuration }} to be durable on a quorum.
          runbook_url: docs/runbooks/KvorumSlowQuorum.md
      - alert: KvorumSlowDisk
        expr: |-
          histogram_quantile(0.99, sum by (namespace, cluster, instance, le) (rate(kvorum_log_fsync_seconds_bucket{cluster!=""}[5m]))) > 0.1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: The disk of {{ $labels.instance }} of {{ $labels.namespace }}/{{ $labels.cluster }} is slow
          description: One commit in a hundred takes longer than {{ $value | humanizeDuration }} to be on the disk.
          runbook_url: docs/runbooks/KvorumSlowDisk.md
      - alert: KvorumApplyLagging
        expr: |-
          kvorum_apply_lag_entries{cluster!=""} > 60000
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The table of {{ $labels.instance }} of {{ $labels.namespace }}/{{ $labels.cluster }} is far behind its log
          description: "{{ $value | humanize }} committed entries wait to be applied; at 120,000 writes are refused."
          runbook_url: docs/runbooks/KvorumApplyLagging.md
      - alert: KvorumCheckpointLagging
        expr: |-
          kvorum_store_file_bytes{cluster!="",file=~"log_wal|table_wal"} > 512 * 1024 * 1024
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: Checkpoints of {{ $labels.instance }} of {{ $labels.namespace }}/{{ $labels.cluster }} do not keep up
          description: Its file {{ $labels.file }} has grown to {{ $value | humanize1024 }}B.
          runbook_url: docs/runbooks/KvorumCheckpointLagging.md
      - alert: KvorumOverloaded
        expr: |-
          rate(kvorum_requests_overloaded_total{cluster!=""}[5m]) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.namespace }}/{{ $labels.cluster }} refuses requests"
          description: "{{ $value | humanize }} requests a second are answered by 429: more arrive than it can finish."
          runbook_url: docs/runbooks/KvorumOverloaded.md
      - alert: KvorumEventLoopLagging
        expr: |-
          histogram_quantile(0.99, sum by (namespace, cluster, instance, le) (rate(kvorum_event_loop_delay_seconds_bucket{cluster!=""}[5m]))) > 0.2
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.namespace }}/{{ $labels.cluster }} stands still at times"
          description: One timer in a hundred runs late by {{ $value | humanizeDuration }} or more; at 1.5 s others take it for dead.
          runbook_url: docs/runbooks/KvorumEventLoopLagging.md
      - alert: KvorumClockJumps
        expr: |-
          increase(kvorum_clock_jumps_total{cluster!=""}[1h]) > 0
        labels:
          severity: warning
        annotations:
          summary: The clock of {{ $labels.instance }} of {{ $labels.namespace }}/{{ $labels.cluster }} jumps
          description: "It dropped all its leases {{ $value | humanize }} times within an hour: the machine was suspended, or its clock was set."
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
          summary: The disk of {{ $labels.instance }} of {{ $labels.namespace }}/{{ $labels.cluster }} is full
          description: It refuses new values (507), takes deletions, serves reads, and hands its primaries over.
          runbook_url: docs/runbooks/KvorumDiskFull.md
      - alert: KvorumDiskNearlyFull
        expr: |-
          kvorum_disk_free_bytes{cluster!=""} / kvorum_disk_size_bytes{cluster!=""} < 0.15
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The disk of {{ $labels.instance }} of {{ $labels.namespace }}/{{ $labels.cluster }} is nearly full
          description: "{{ $value | humanizePercentage }} of it is left. When nothing is left, new values are refused."
          runbook_url: docs/runbooks/KvorumDiskNearlyFull.md
      - alert: KvorumDiskFillsSoon
        expr: |-
          predict_linear(kvorum_disk_free_bytes{cluster!=""}[6h], 4 * 86400) < 0 and kvorum_disk_free_bytes{cluster!=""} / kvorum_disk_size_bytes{cluster!=""} < 0.5
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: The disk of {{ $labels.instance }} of {{ $labels.namespace }}/{{ $labels.cluster }} will be full within days
          description: If it goes on growing as during the last 6 hours, it will be full within 4 days.
          runbook_url: docs/runbooks/KvorumDiskFillsSoon.md
      - alert: KvorumCertificateEnds
        expr: |-
          0 < kvorum_certificate_end_timestamp_seconds{cluster!=""} < time() + 30 * 86400
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: The certificate of {{ $labels.instance }} of {{ $labels.namespace }}/{{ $labels.cluster }} ends soon
          description: It should have been renewed by now. Once it has ended, no client connects by TLS.
          runbook_url: docs/runbooks/KvorumCertificateEnds.md
      - alert: KvorumConfigurationRejected
        expr: |-
          kvorum_configuration_rejected{cluster!=""} == 1
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.namespace }}/{{ $labels.cluster }} rejects its {{ $labels.kind }}"
          description: The intended configuration is not in effect. The log of the worker gives the reason.
          runbook_url: docs/runbooks/KvorumConfigurationRejected.md
      - alert: KvorumFileDescriptors
        expr: |-
          process_open_fds{cluster!=""} / process_max_fds{cluster!=""} > 0.8
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.namespace }}/{{ $labels.cluster }} runs out of file descriptors"
          description: "{{ $value | humanizePercentage }} of those it may have are open. Each connection takes one."
          runbook_url: docs/runbooks/KvorumFileDescriptors.md
  - name: kvorum-control
    rules:
      - alert: KvorumControllerDown
        expr: |-
          count by (namespace, cluster) (kvorum_primaries{cluster!=""}) unless on (namespace, cluster) kvorum_controller_leader{cluster!=""} == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: No controller of {{ $labels.namespace }}/{{ $labels.cluster }} leads
          description: "{{ $value }} workers answer and serve their keys, but the next loss of a worker would not be repaired."
          runbook_url: docs/runbooks/KvorumControllerDown.md
      - alert: KvorumControllerHalted
        expr: |-
          max by (namespace, cluster) (kvorum_controller_halted{cluster!=""}) == 1
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: The controller of {{ $labels.namespace }}/{{ $labels.cluster }} waits for a person
          description: It changes nothing any more, failovers included. Its status and its log say what it found.
          runbook_url: docs/runbooks/KvorumControllerHalted.md
      - alert: KvorumSeveralControllers
        expr: |-
          sum by (namespace, cluster) (kvorum_controller_leader{cluster!=""}) > 1
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: Several controllers of {{ $labels.namespace }}/{{ $labels.cluster }} lead at once
          description: "{{ $value }} take themselves for the leader. They slow each other down, and can do no other harm."
          runbook_url: docs/runbooks/KvorumSeveralControllers.md
      - alert: KvorumWorkersLostOften
        expr: |-
          sum by (namespace, cluster) (increase(kvorum_controller_workers_lost_total{cluster!=""}[1h])) > 4
        labels:
          severity: warning
        annotations:
          summary: Workers of {{ $labels.namespace }}/{{ $labels.cluster }} are lost again and again
          description: Workers were declared dead {{ $value | humanize }} times within an hour.
          runbook_url: docs/runbooks/KvorumWorkersLostOften.md
      - alert: KvorumFailoverSlow
        expr: |-
          histogram_quantile(0.9, sum by (namespace, cluster, le) (rate(kvorum_controller_failover_seconds_bucket{cluster!=""}[30m]))) > 10
        labels:
          severity: warning
        annotations:
          summary: Failovers of {{ $labels.namespace }}/{{ $labels.cluster }} are slow
          description: One failed-over partition in ten was without a primary for more than {{ $value | humanizeDuration }}.
          runbook_url: docs/runbooks/KvorumFailoverSlow.md
      - alert: KvorumReconfigurationsFailing
        expr: |-
          sum by (namespace, cluster) (increase(kvorum_controller_reconfigurations_total{cluster!="",result="failed"}[5m])) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Reconfigurations of {{ $labels.namespace }}/{{ $labels.cluster }} fail
          description: "{{ $value | humanize }} of them failed within 5 minutes; each is tried again."
          runbook_url: docs/runbooks/KvorumReconfigurationsFailing.md
      - alert: KvorumRingBehind
        expr: |-
          kvorum_ring_version{cluster!=""} < on (namespace, cluster) group_left () max by (namespace, cluster) (kvorum_cluster_ring_version{cluster!=""} offset 2m)
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.namespace }}/{{ $labels.cluster }} does not hear of new rings"
          description: It knows version {{ $value }}, which was replaced more than 2 minutes ago.
          runbook_url: docs/runbooks/KvorumRingBehind.md
      - alert: KvorumRingStoreFailing
        expr: |-
          sum by (namespace, cluster) (increase(kvorum_controller_ring_writes_total{cluster!="",result="unknown"}[5m])) > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: The controller of {{ $labels.namespace }}/{{ $labels.cluster }} cannot store its decisions
          description: "{{ $value | humanize }} changes of the ring document got no answer within 5 minutes. Without one no failover succeeds."
          runbook_url: docs/runbooks/KvorumRingStoreFailing.md
      - alert: KvorumReconcileFailing
        expr: |-
          sum by (namespace, cluster) (increase(kvorum_controller_reconciles_total{cluster!="",result="failed"}[5m])) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: The operator of {{ $labels.namespace }}/{{ $labels.cluster }} cannot do what is asked for
          description: "{{ $value | humanize }} passes over its objects broke off within 5 minutes."
          runbook_url: docs/runbooks/KvorumReconcileFailing.md
      - alert: KvorumApiServerFailing
        expr: |-
          sum by (namespace, cluster) (increase(kvorum_controller_api_requests_total{cluster!="",result=~"refused|failed|unanswered"}[5m])) > 5
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: The API server fails the operator of {{ $labels.namespace }}/{{ $labels.cluster }}
          description: "{{ $value | humanize }} requests were refused, failed or got no answer within 5 minutes."
          runbook_url: docs/runbooks/KvorumApiServerFailing.md
      - alert: KvorumRolloutStuck
        expr: |-
          count by (namespace, cluster) (count by (namespace, cluster, version) (kvorum_build_info{cluster!=""})) > 1
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: A rollout of {{ $labels.namespace }}/{{ $labels.cluster }} does not come to its end
          description: "{{ $value }} versions run side by side."
          runbook_url: docs/runbooks/KvorumRolloutStuck.md
