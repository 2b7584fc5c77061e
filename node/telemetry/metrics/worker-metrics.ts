/** Declarations of all worker metrics. `docs/reference/metrics.md` is generated from them. */
import { configurationKinds } from '../../../core/protocol/model/configuration-kind.js';
import { batchSizeBuckets, latencyBuckets } from '../../../core/histogram.js';
import { transactionAbortReasons } from '../../../core/replication/transactions/transaction-stats.js';
import { counter, gauge, histogram, perPartition } from '../../../platform/metrics/metric-declarations.js';
import { processMetrics } from '../../../platform/metrics/process-metrics.js';
import { streamMetrics } from '../../../platform/stream/stream-metrics.js';
import { memoryPools } from '../../../core/memory/memory-budget.js';

export const requestMethods = ['GET', 'HEAD', 'PUT', 'DELETE', 'POST'] as const;
export const statusCodeClasses = ['2xx', '3xx', '4xx', '5xx'] as const;
export const requestFailureReasons = [
  'no_quorum',
  'moving',
  'unavailable',
  'overloaded',
  'disk_full',
  'outcome_unknown',
] as const;
const writePhases = ['queue', 'local_fsync', 'first_follower', 'reply'] as const;
const directions = ['sent', 'received'] as const;

/** Metrics of client requests and connections. */
export const requestMetrics = {
  requests: counter(
    'kvorum_requests_total',
    'Data requests by method and HTTP status code, counted on the worker that received them from the ' +
      'client.',
    { method: [...requestMethods, 'other'], code: ['200', '404', '429', '500', '503', '504', '507'] },
  ),
  requestSeconds: histogram(
    'kvorum_request_duration_seconds',
    'Time from receiving a complete request to sending its response, by method and status class. ' +
      'Includes routing, forwarding and retries within the cluster.',
    latencyBuckets,
    { method: requestMethods, class: statusCodeClasses },
  ),
  inFlight: gauge(
    'kvorum_requests_in_flight',
    'Data requests in progress. Growth at a constant request rate indicates stalled requests.',
  ),
  memoryUtilization: gauge(
    'kvorum_memory_pool_utilization_ratio',
    'Reserved fraction of a memory pool. From about 0.6, the heaviest clients are delayed or rejected.',
    { pool: memoryPools },
  ),
  watches: gauge('kvorum_watches', 'Active client watches on this worker.'),
  connections: gauge('kvorum_connections', 'Open client connections.'),
  plaintextRequests: counter(
    'kvorum_plaintext_requests_total',
    'Plaintext requests received while TLS is optional or required. The log lists the client ' +
      'addresses. It is safe to require TLS once none are served.',
    { result: ['served', 'rejected'] },
  ),
  certificateExpiration: gauge(
    'kvorum_certificate_expiration_timestamp_seconds',
    'Expiration time of the serving certificate of the client port, as Unix time; 0 without a ' +
      'certificate.',
  ),
  failures: counter(
    'kvorum_quorum_failures_total',
    'Operations that did not reach a quorum, by operation and reason. no_quorum, unavailable: too few ' +
      'replicas responded in time; outcome_unknown: a write may or may not have been applied; moving: a ' +
      'primary handover took too long; overloaded, disk_full: rejected immediately.',
    { operation: ['read', 'write'], reason: requestFailureReasons },
  ),
  forwards: counter(
    'kvorum_forwards_total',
    'Requests forwarded to another worker. Expect a share of 1 - 1/workers unless clients route by the ' +
      'ring.',
  ),
  forwardFailures: counter(
    'kvorum_forward_failures_total',
    'Forwarded requests whose peer connection closed before the response, which indicates a worker or ' +
      'network failure.',
  ),
  retries: counter(
    'kvorum_request_retries_total',
    'Retries within the cluster, which are invisible to clients. Failovers and handovers cause bursts.',
  ),
  timeouts: counter('kvorum_request_timeouts_total', 'Requests that exceeded their deadline.'),
};

/** Metrics of authentication and authorization. */
export const accessMetrics = {
  permissiveDenials: counter(
    'kvorum_auth_permissive_denials_total',
    'Requests that were served in permissive mode and would be denied with clients.auth set to ' +
      'enforce. unauthenticated: no valid credentials; forbidden: not allowed by the access policy; ' +
      'rate_limited: over the rate limit. The audit log records the first two.',
    { reason: ['unauthenticated', 'forbidden', 'rate_limited'] },
  ),
  auditDropped: counter(
    'kvorum_audit_lines_dropped_total',
    'Audit log lines that were dropped because the consumer of the log was too slow.',
  ),
  configurationRejected: gauge(
    'kvorum_configuration_rejected',
    '1 while the worker rejects all or part of its access policy, or its TLS certificate; otherwise 0. Its log and ' +
      '/v1/status give the reason.',
    { kind: configurationKinds },
  ),
  policyLoadFailures: counter(
    'kvorum_access_policy_load_failures_total',
    'Times that this worker received an invalid access policy. It keeps its previous policy, or ' +
      'rejects all clients if it has none.',
  ),
};

/** Metrics of replication, in the primary and follower roles. */
export const replicationMetrics = {
  quorumWrite: histogram(
    'kvorum_quorum_write_duration_seconds',
    'Time from the acceptance of a write by its primary until it is durable on a quorum. This is the ' +
      'main write latency metric. It includes batches, transactions, imports, counters, queues, renewals ' +
      'and range deletes, but not requests that change nothing, such as a failed conditional write.',
    latencyBuckets,
  ),
  phases: histogram(
    'kvorum_quorum_write_phase_duration_seconds',
    'Write latency on the primary, by phase. queue: accepted to submitted; local_fsync: submitted to ' +
      'durable locally; first_follower: submitted to durable on the first follower, concurrently with ' +
      'local_fsync; reply: committed to response.',
    latencyBuckets,
    { phase: writePhases },
  ),
  uncommitted: gauge(
    'kvorum_uncommitted_entries',
    'Writes that this worker has submitted as primary and that are not yet durable on a quorum.',
  ),
  uncommittedBytes: gauge('kvorum_uncommitted_bytes', 'Total size of the uncommitted writes.'),
  oldestUncommitted: gauge(
    'kvorum_oldest_uncommitted_seconds',
    'Age of the oldest uncommitted write. Above 1 s, a partition of this primary probably has no quorum.',
  ),
  lagEntries: gauge(
    'kvorum_slowest_replica_lag_entries',
    'Committed entries that the slowest voter has not acknowledged; the maximum over the partitions of ' +
      'this primary. Clients do not wait for this voter, but fault tolerance is reduced until it catches ' +
      'up.',
  ),
  lagSeconds: gauge(
    'kvorum_slowest_replica_lag_seconds',
    'Time for which the slowest voter has been behind; the maximum over the partitions of this ' +
      'primary, with a resolution of 50 ms.',
  ),
  reads: counter(
    'kvorum_reads_total',
    'Reads served by this worker, by path. lease: locally under a read lease; quorum: after ' +
      'confirmation by a quorum, because there was no lease or the read mode requires it; replica: by ' +
      'any replica, as the client allowed.',
    { path: ['lease', 'quorum', 'replica'] },
  ),
  primaries: gauge('kvorum_primaries', 'Partitions for which this worker is the primary.'),
  replicas: gauge('kvorum_replicas', 'Replicas stored on this worker.'),
  leases: gauge(
    'kvorum_read_leases',
    'Partitions for which this worker has a read lease. A value below kvorum_primaries under read load ' +
      'indicates slow followers. Always 0 in quorum read mode.',
  ),
  clockJumps: counter(
    'kvorum_clock_jumps_total',
    'Times that all read leases were dropped because the wall clock and the monotonic clock diverged, ' +
      'after a host suspension or a clock adjustment.',
  ),
  fences: counter(
    'kvorum_fences_total',
    'Fence results. promised: partitions for which this worker promised an epoch; rejected: stale ' +
      'fence requests. Every failover and handover involves a fence.',
    { result: ['promised', 'rejected'] },
  ),
  rejectedMessages: counter(
    'kvorum_peer_messages_rejected_total',
    'Ignored peer messages, by reason. non_member: the sender is not in the ring; epoch_out_of_range: ' +
      'the epoch is invalid. A steady increase indicates a faulty or malicious process that has the ' +
      'cluster key.',
    { reason: ['non_member', 'epoch_out_of_range'] },
  ),
  epochsStarted: counter(
    'kvorum_epochs_started_total',
    'Epochs in which this worker became leader, whether or not it then served as primary.',
  ),
  epochsServed: counter('kvorum_epochs_served_total', 'Epochs in which this worker served as primary.'),
  stepDowns: counter(
    'kvorum_step_downs_total',
    'Times that this worker stopped leading a partition. Expected only during failovers and handovers.',
  ),
  jobsDeadLettered: counter(
    'kvorum_jobs_dead_lettered_total',
    'Jobs that this worker, as primary, moved to a dead-letter queue after their last attempt.',
  ),
  catchUpBytes: counter(
    'kvorum_catch_up_bytes_total',
    'Bytes of replication log transferred to catch up lagging replicas.',
    { direction: directions },
  ),
  snapshotBytes: counter(
    'kvorum_snapshot_transfer_bytes_total',
    'Bytes of partition snapshots transferred, excluding framing.',
    { direction: directions },
  ),
  snapshotsInProgress: gauge(
    'kvorum_snapshot_transfers_in_progress',
    'Partition snapshots that are being transferred.',
    { direction: directions },
  ),
  snapshots: counter(
    'kvorum_snapshot_transfers_total',
    'Incoming snapshot transfers, by result. Frequent aborts indicate a slow network or disk.',
    { result: ['installed', 'aborted'] },
  ),
  corrupt: gauge(
    'kvorum_corrupt_replicas',
    'Corrupt replicas on this worker that are waiting for a snapshot from a peer. A persistent value ' +
      'above 0 means that no peer can provide one.',
  ),
  ringVersion: gauge(
    'kvorum_ring_version',
    'Version of the latest ring that this worker has received. A worker that stays behind the others ' +
      'is disconnected from them.',
  ),
  controllers: gauge(
    'kvorum_controllers_connected',
    'Controllers connected to this worker. Failover requires a controller.',
  ),
  shuttingDown: gauge(
    'kvorum_shutting_down',
    '1 while this worker is shutting down and handing over its primaries; otherwise 0.',
  ),
};

/** Age of an intent above which its partition is reported as blocked. A failover takes less time. */
export const blockedPartitionSeconds = 5;

/** Metrics of cross-partition transactions. Transactions within one partition are not counted. */
export const transactionMetrics = {
  commits: counter(
    'kvorum_transaction_commits_total',
    'Cross-partition transactions that committed writes, counted on the primary of the coordinator ' +
      'partition.',
  ),
  reads: counter(
    'kvorum_transaction_reads_total',
    'Cross-partition transactions that succeeded without changing a key, such as snapshot reads.',
  ),
  aborts: counter(
    'kvorum_transaction_aborts_total',
    'Aborted attempts of cross-partition transactions, by reason. conflict, large_result: the server ' +
      'restarts the transaction; rejected: a condition or an operation failed; duplicate: another request ' +
      'used the idempotency key; timeout: not decided in time; unavailable: a primary changed or was ' +
      'unreachable; overloaded, disk_full: a limit was reached.',
    { reason: transactionAbortReasons },
  ),
  conflicts: counter(
    'kvorum_transaction_conflicts_total',
    'Requests of any kind that had to wait or restart because a cross-partition transaction had locked ' +
      'a key on this worker.',
  ),
  intents: gauge(
    'kvorum_transaction_intents',
    'Unresolved intents in the partitions for which this worker is the primary. Each intent locks the ' +
      'keys of one transaction in one partition. 0 in an idle cluster.',
  ),
  commitRecords: gauge(
    'kvorum_transaction_commit_records',
    'Committed transactions that this worker coordinates and whose participants have not all applied ' +
      'their writes. 0 in an idle cluster.',
  ),
  oldestIntent: gauge(
    'kvorum_oldest_intent_seconds',
    'Age of the oldest unresolved intent on this primary; 0 if there is none. It is normally a few ' +
      'milliseconds, or a few seconds during a failover.',
  ),
  blocked: gauge(
    'kvorum_blocked_partition_seconds',
    'Age of the oldest intent of a partition, with the coordinator partition that decides its outcome. ' +
      `Exported only while the intent is older than ${blockedPartitionSeconds} s.`,
    { partition: [], coordinator_partition: [] },
  ),
};

/** Metrics of the local store and its disk. */
export const storageMetrics = {
  batch: histogram(
    'kvorum_log_commit_entries',
    'Entries made durable per fsync. Batches grow with load.',
    batchSizeBuckets,
  ),
  fsync: histogram(
    'kvorum_log_fsync_duration_seconds',
    'Duration of replication log commits, including fsync. Excludes time spent waiting for a CPU if ' +
      'the kernel reports it. Above 10 ms, the disk dominates write latency.',
    latencyBuckets,
  ),
  inlineCommits: counter(
    'kvorum_log_inline_commits_total',
    'Log commits performed on the main thread, which happens while commits take less than 1 ms.',
  ),
  queue: gauge('kvorum_log_queue_bytes', 'Bytes submitted to the replication log that are not yet durable.'),
  retained: gauge(
    'kvorum_log_retained_bytes',
    'Bytes retained in the replication log for lagging replicas and until the table is synced. A value ' +
      'far above three times the history budget indicates a replica that is down or being rebuilt.',
  ),
  apply: histogram(
    'kvorum_apply_duration_seconds',
    'Time to apply a batch of committed entries to the table. Writes do not wait for it.',
    latencyBuckets,
  ),
  applyLagEntries: gauge(
    'kvorum_apply_lag_entries',
    'Committed entries that have not been applied to the table and are served from memory. At the ' +
      'limit (120,000), writes are rejected as overloaded.',
  ),
  applyLagBytes: gauge(
    'kvorum_apply_lag_bytes',
    'Size of the entries that are buffered in memory for the table.',
  ),
  files: gauge(
    'kvorum_store_file_bytes',
    'Size of the files of the local store. A WAL above 128 MiB indicates that checkpoints are falling ' +
      'behind.',
    { file: ['log', 'log_wal', 'table', 'table_wal'] },
  ),
  diskFree: gauge(
    'kvorum_disk_free_bytes',
    'Space available for data: free space on the file system of the data directory, plus free pages in ' +
      'the table file, minus the space that pending SQLite checkpoints need.',
  ),
  diskSize: gauge('kvorum_disk_size_bytes', 'Size of the file system that contains the data directory.'),
  quarantine: gauge(
    'kvorum_quarantined_bytes',
    'Size of quarantined local stores. reclaimable: other replicas have all the data, and the files ' +
      'are deleted when space is low; retained: the files may contain the only copy of some data and ' +
      'need manual review.',
    { kind: ['reclaimable', 'retained'] },
  ),
  diskFull: gauge(
    'kvorum_disk_full',
    '1 while this worker rejects new values because its disk is full; otherwise 0. Its primaries move ' +
      'to other workers.',
  ),
  locked: counter(
    'kvorum_store_locked_total',
    'Times that another process, such as a sqlite3 shell, locked a file of the local store for 500 ms. ' +
      'The worker waits and logs the process.',
  ),
  scrubRows: counter('kvorum_scrub_rows_total', 'Table rows whose checksums the scrubber has verified.'),
  scrubRounds: counter('kvorum_scrub_passes_total', 'Completed scrubs of the entire table.'),
  scrubLast: gauge(
    'kvorum_scrub_last_pass_timestamp_seconds',
    'Time at which this process last completed a scrub of the entire table, as Unix time; 0 if it has ' +
      'not.',
  ),
  scrubCorruption: counter(
    'kvorum_scrub_corruptions_total',
    'Corruptions detected in the table. Any increase indicates a faulty disk or faulty memory.',
  ),
};

/** Metrics of the connections to other workers. */
export const peerMetrics = {
  connected: gauge('kvorum_peer_connected', '1 while this worker is connected to the peer; otherwise 0.', {
    peer: [],
  }),
  lastMessageAge: gauge(
    'kvorum_peer_last_message_age_seconds',
    'Time since the last message from the peer; 0 if it is not connected.',
    { peer: [] },
  ),
  queue: gauge(
    'kvorum_peer_queue_bytes',
    'Bytes queued for the peer. Near the limit (32 MiB by default), the peer is too slow and will be disconnected.',
    { peer: [] },
  ),
};

/** Per-partition metrics, exposed only with `--metrics-per-partition`. */
export const partitionMetrics = {
  primary: perPartition(
    gauge('kvorum_partition_primary', '1 if this worker is the primary of the partition; otherwise 0.'),
  ),
  epoch: perPartition(gauge('kvorum_partition_epoch', 'Latest epoch in which the local replica is synced.')),
  committed: perPartition(
    counter(
      'kvorum_partition_committed_entries_total',
      'Entries that the local replica knows to be committed. On the primary, its rate is the write rate.',
    ),
  ),
  applyLag: perPartition(
    gauge(
      'kvorum_partition_apply_lag_entries',
      'Committed entries that the local replica has not applied to its table.',
    ),
  ),
  replicaLag: perPartition(
    gauge(
      'kvorum_partition_slowest_replica_lag_entries',
      'Committed entries that the slowest voter has not acknowledged. Exported only by the primary.',
    ),
  ),
};

export const workerMetricDeclarations = [
  requestMetrics,
  accessMetrics,
  replicationMetrics,
  transactionMetrics,
  storageMetrics,
  peerMetrics,
  partitionMetrics,
  streamMetrics,
  processMetrics,
].flatMap((group) => Object.values(group));
