/** Declarations of all worker metrics. `docs/monitoring.md` is generated from them. */
import { configurationKinds } from '../../core/protocol/configuration-kind.js';
import { batchBuckets, latencyBuckets } from '../../core/distribution.js';
import { counter, gauge, histogram, perPartition } from '../../platform/metrics/declaration.js';
import { processMetrics } from '../../platform/metrics/process-metrics.js';
import { streamMetrics } from '../../platform/stream/stream-metrics.js';

export const requestMethods = ['GET', 'HEAD', 'PUT', 'DELETE', 'POST'] as const;
export const codeClasses = ['2xx', '3xx', '4xx', '5xx'] as const;
export const failureReasons = [
  'no_quorum',
  'moving',
  'unavailable',
  'overloaded',
  'disk_full',
  'outcome_unknown',
] as const;
export const writePhases = ['queue', 'local_fsync', 'first_backup', 'reply'] as const;
const directions = ['sent', 'received'] as const;

/** Metrics of client requests and connections. */
export const requestMetrics = {
  requests: counter(
    'kvorum_requests_total',
    'Requests for keys by method and HTTP status code, on the worker that the client spoke to. 5xx and 429 are ' +
      'the cluster’s fault; 4xx otherwise the client’s.',
    { method: [...requestMethods, 'other'], code: ['200', '404', '429', '500', '503', '504', '507'] },
  ),
  requestSeconds: histogram(
    'kvorum_request_seconds',
    'From a request that was read whole to its reply, by method and class of the status code: what clients wait ' +
      'for, with routing, forwarding and retries within the cluster.',
    latencyBuckets,
    { method: requestMethods, class: codeClasses },
  ),
  inFlight: gauge(
    'kvorum_requests_in_flight',
    'Requests for keys that wait for their answer. Rising while the rate of requests does not: something is stuck.',
  ),
  watches: gauge('kvorum_watches', 'Clients that watch keys at this worker.'),
  connections: gauge('kvorum_connections', 'Connections of clients that are open.'),
  crowdedOut: counter(
    'kvorum_connections_crowded_out_total',
    'Connections of clients that gave way because there were too many. ended: the one that had said nothing for ' +
      'longest; refused: a new one, while all others were busy.',
    { what: ['ended', 'refused'] },
  ),
  plain: counter(
    'kvorum_plain_requests_total',
    'Requests that came without TLS where it is optional or required; the log names their addresses. Once none are ' +
      'served any more, TLS can be required.',
    { answer: ['served', 'refused'] },
  ),
  certificateEnd: gauge(
    'kvorum_certificate_end_timestamp_seconds',
    'When the certificate that clients see ends; 0 without one.',
  ),
  failures: counter(
    'kvorum_quorum_failures_total',
    'Requests that were answered without a quorum, by what was asked and why. no_quorum, unavailable: too few ' +
      'replicas were reached in time; outcome_unknown: a write may or may not have been applied; moving: a planned ' +
      'move took too long; overloaded, disk_full: refused at once.',
    { operation: ['read', 'write'], reason: failureReasons },
  ),
  forwards: counter(
    'kvorum_forwards_total',
    'Requests passed on to the worker that can answer. About 1 - 1/workers of all, unless clients know the ring.',
  ),
  forwardsBroken: counter(
    'kvorum_forwards_broken_total',
    'Forwards whose stream ended before the answer. Above 0: workers or the network between them fail.',
  ),
  repeated: counter(
    'kvorum_attempts_repeated_total',
    'Attempts repeated within the cluster, unseen by clients: failovers and moves show as a burst.',
  ),
  overloaded: counter(
    'kvorum_requests_overloaded_total',
    'Requests refused with 429 because too many were in flight on this worker.',
  ),
  expired: counter(
    'kvorum_requests_expired_total',
    'Requests that ran into their deadline. Each was a client that waited in vain.',
  ),
};

/** Metrics of authentication and authorization. */
export const accessMetrics = {
  wouldRefuse: counter(
    'kvorum_would_refuse_total',
    'Requests that were answered, and will be refused once clients.auth is enforce. unauthenticated: the store did not ' +
      'know who asked; forbidden: somebody whom no KvorumAccess allows that; limited: somebody asked for more than its ' +
      'limits. The audit log names the first two.',
    { reason: ['unauthenticated', 'forbidden', 'limited'] },
  ),
  auditLost: counter(
    'kvorum_audit_lines_lost_total',
    'Lines of the audit log that were left out because whoever reads them is too slow.',
  ),
  configurationRejected: gauge(
    'kvorum_configuration_rejected',
    '1 while the worker rejects all or part of its access policy, or its TLS certificate; otherwise 0. Its log and ' +
      '/v1/status give the reason.',
    { kind: configurationKinds },
  ),
  refusedDocuments: counter(
    'kvorum_access_documents_refused_total',
    'Times that this worker was given rules that it cannot use. It goes on by those that it has; with none it lets ' +
      'nobody in.',
  ),
};

/** Metrics of replication, in the primary and follower roles. */
export const replicationMetrics = {
  quorumWrite: histogram(
    'kvorum_quorum_write_seconds',
    'From a primary’s accepting a write to its being durable on a quorum. The one number that says how fast ' +
      'writes are; its phases say why.',
    latencyBuckets,
  ),
  phases: histogram(
    'kvorum_quorum_write_phase_seconds',
    'Parts of a write on its primary. queue: accepted to handed out; local_fsync: handed out to durable here; ' +
      'first_backup: handed out to durable on the first backup (at the same time as local_fsync: the slower of the ' +
      'two makes the quorum); reply: quorum to answered.',
    latencyBuckets,
    { phase: writePhases },
  ),
  uncommitted: gauge(
    'kvorum_uncommitted_entries',
    'Writes that this worker handed out as primary and that no quorum holds yet.',
  ),
  uncommittedBytes: gauge('kvorum_uncommitted_bytes', 'Bytes of those writes.'),
  oldestUncommitted: gauge(
    'kvorum_oldest_uncommitted_seconds',
    'Age of the oldest of them. Above a second: a partition of this primary has no quorum just now.',
  ),
  lagEntries: gauge(
    'kvorum_slowest_replica_lag_entries',
    'Committed entries that the slowest voter (the third of three) is not known to hold, of the partition where ' +
      'that is most. Clients do not wait for it, but until it is level the loss of one more worker costs the quorum.',
  ),
  lagSeconds: gauge(
    'kvorum_slowest_replica_lag_seconds',
    'For how long that voter has been behind, of the partition where that is longest; exact to 50 ms.',
  ),
  reads: counter(
    'kvorum_reads_total',
    'Reads answered here, by what gave the right to. lease: at once; round: after asking a quorum; replica: ' +
      'by any replica, since the client allowed it. Many by round: leases are lost, nobody read for a while, or --read-mode quorum.',
    { path: ['lease', 'round', 'replica'] },
  ),
  primaries: gauge('kvorum_primaries', 'Partitions that this worker serves as primary.'),
  replicas: gauge('kvorum_replicas', 'Replicas that this worker holds.'),
  leases: gauge(
    'kvorum_leases_held',
    'Partitions that this worker may read without asking. Below kvorum_primaries under reads: backups are slow; 0 with --read-mode quorum.',
  ),
  clockJumps: counter(
    'kvorum_clock_jumps_total',
    'Times that all leases were dropped because wall clock and monotonic clock came apart: the machine was ' +
      'suspended, or its clock was set.',
  ),
  fences: counter(
    'kvorum_fences_total',
    'Fences answered: partitions for which this worker promised an epoch, and whole requests refused as stale. ' +
      'Each failover and each move fences.',
    { result: ['promised', 'refused'] },
  ),
  notFollowed: counter(
    'kvorum_not_followed_total',
    'Words of others that this worker did not follow: of a worker that its ring does not name, or with an ' +
      'epoch that there cannot be. More than a few: somebody with the cluster key is wrong, or of ill will.',
    { reason: ['stranger', 'impossible_epoch'] },
  ),
  epochsStarted: counter(
    'kvorum_epochs_started_total',
    'Epochs that this worker began to lead, served in the end or not.',
  ),
  epochsServed: counter('kvorum_epochs_served_total', 'Epochs in which this worker served as primary.'),
  stepDowns: counter(
    'kvorum_step_downs_total',
    'Times that this worker ceased to lead a partition. Without a failover or a move to explain it: trouble.',
  ),
  jobsDeadLettered: counter(
    'kvorum_jobs_dead_lettered_total',
    'Jobs that this worker, as primary, moved to a dead-letter queue after their last attempt.',
  ),
  catchUpBytes: counter(
    'kvorum_catch_up_bytes_total',
    'Bytes of log sent to replicas that were behind, or received by this one.',
    { direction: directions },
  ),
  copyBytes: counter('kvorum_copy_bytes_total', 'Bytes of full copies of partitions, before framing.', {
    direction: directions,
  }),
  copiesUnderWay: gauge('kvorum_copies_under_way', 'Full copies of partitions that are being made.', {
    direction: directions,
  }),
  copies: counter(
    'kvorum_copies_total',
    'Full copies received, by what became of them. Many given up: the network or the disk is too slow.',
    { result: ['taken_over', 'given_up'] },
  ),
  corrupt: gauge(
    'kvorum_damaged_replicas',
    'Replicas in which damage was found and that wait for a copy from a peer. Above 0 for long: nobody can ' +
      'give one.',
  ),
  ringVersion: gauge(
    'kvorum_ring_version',
    'Version of the newest ring known here. Workers differ for moments; for longer, one is cut off.',
  ),
  controllers: gauge(
    'kvorum_controllers_connected',
    'Controllers with a stream to this worker. 0: nobody would choose a new primary.',
  ),
  leaving: gauge('kvorum_leaving', '1 while this worker is stopping and hands its primaries over.'),
};

/** Metrics of the local store and its disk. */
export const storageMetrics = {
  batch: histogram(
    'kvorum_log_commit_entries',
    'Entries made durable with one fsync. Growing batches are how throughput rises while the disk does not.',
    batchBuckets,
  ),
  fsync: histogram(
    'kvorum_log_fsync_seconds',
    'One commit of the log to the disk, its fsync included, and waits for a core left out where the kernel tells ' +
      'them. Above 10 ms the disk bounds every write.',
    latencyBuckets,
  ),
  commitsHere: counter(
    'kvorum_log_commits_in_place_total',
    'Commits of the log that the main thread made itself. It does while the disk takes less than a millisecond.',
  ),
  queue: gauge('kvorum_log_queue_bytes', 'Bytes handed to the log that are not durable yet.'),
  retained: gauge(
    'kvorum_log_retained_bytes',
    'Bytes of entries kept in the log, for replicas that are behind and until the table is synced. Near ' +
      '64 MiB per partition: a replica has been away for long.',
  ),
  apply: histogram(
    'kvorum_apply_seconds',
    'One batch of committed entries written to the table, off the path of a write.',
    latencyBuckets,
  ),
  applyLagEntries: gauge(
    'kvorum_apply_lag_entries',
    'Committed entries that the table lacks; answered from memory meanwhile. At the bound (120,000) writes are ' +
      'refused as overloaded.',
  ),
  applyLagBytes: gauge('kvorum_apply_lag_bytes', 'Bytes of the entries kept in memory for the table.'),
  files: gauge(
    'kvorum_store_file_bytes',
    'Size of the files of the store. A write-ahead log (_wal) beyond 128 MiB: checkpoints do not keep up.',
    { file: ['log', 'log_wal', 'table', 'table_wal'] },
  ),
  diskFree: gauge(
    'kvorum_disk_free_bytes',
    'Room for data: on the file system of the store, and in pages of its own file that deletions have emptied.',
  ),
  diskSize: gauge('kvorum_disk_size_bytes', 'Size of the file system of the store.'),
  putAside: gauge(
    'kvorum_put_aside_bytes',
    'Size of the stores that lie beside the one in use, since they could not be believed. disowned: the others hold ' +
      'all of it, and it is deleted when room is short; kept: it may be the only copy of something, for a person ' +
      'to look at.',
    { kind: ['disowned', 'kept'] },
  ),
  diskFull: gauge(
    'kvorum_disk_full',
    '1 while new values are refused for want of room; primaries move to workers with room.',
  ),
  locked: counter(
    'kvorum_store_locked_total',
    'Times that another process, such as a sqlite3 shell, had a file of the store locked for half a second. The ' +
      'worker waits, and its log names the process.',
  ),
  scrubRows: counter('kvorum_scrub_rows_total', 'Rows of the table whose checksum was proved.'),
  scrubRounds: counter('kvorum_scrub_rounds_total', 'Times that the whole table was looked through.'),
  scrubLast: gauge(
    'kvorum_scrub_last_round_timestamp_seconds',
    'When the whole table had last been looked through by this process; 0 if not yet.',
  ),
  scrubCorruption: counter(
    'kvorum_scrub_damage_total',
    'Damage found in the table. Any: the disk or the memory of this machine is not to be trusted.',
  ),
};

/** Metrics of the connections to other workers. */
export const peerMetrics = {
  connected: gauge(
    'kvorum_peer_connected',
    '1 while there is a stream to that worker. Both ends say so: 0 on one alone is a matter of moments.',
    { peer: [] },
  ),
  silence: gauge(
    'kvorum_peer_silence_seconds',
    'Since when nothing came from that worker on its stream; 0 without a stream.',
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
  primary: perPartition(gauge('kvorum_partition_primary', '1 on the worker that serves the partition.')),
  epoch: perPartition(gauge('kvorum_partition_epoch', 'Newest epoch that the replica here is synced in.')),
  committed: perPartition(
    counter(
      'kvorum_partition_committed_entries_total',
      'Entries of the partition that are known to be committed here. Its rate on the primary: writes per second.',
    ),
  ),
  applyLag: perPartition(
    gauge('kvorum_partition_apply_lag_entries', 'Committed entries that the table of the replica lacks.'),
  ),
  replicaLag: perPartition(
    gauge(
      'kvorum_partition_slowest_replica_lag_entries',
      'On the primary: committed entries that the slowest voter is not known to hold.',
    ),
  ),
};

export const workerDeclarations = [
  requestMetrics,
  accessMetrics,
  replicationMetrics,
  storageMetrics,
  peerMetrics,
  partitionMetrics,
  streamMetrics,
  processMetrics,
].flatMap((group) => Object.values(group));
