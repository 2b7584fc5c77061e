/**
 * The data model of the status page: the state of the cluster at one point in time. It is small enough to be
 * sent to several viewers several times per second. The controller builds it and the page renders it.
 */
import type { FaultToleranceStatus } from '../ring/fault-tolerance.js';
import type { Suspect } from '../protocol/model/degradation.js';
import type { WorkerId } from '../ring/ring-record.js';

/**
 * The overall health of the cluster, as shown on the status page. Three values need explanation:
 *
 * - `degraded`: all keys are available, but a worker is degraded or has a full disk, or the fault tolerance is
 *   lower than expected.
 * - `lowReplicationFactor`: the cluster is healthy, but keeps fewer than three replicas of each partition.
 * - `standby`: the health is unknown, because the page is served by a standby operator instead of the active
 *   one.
 */
export type ClusterHealth =
  | 'starting'
  | 'healthy'
  | 'lowReplicationFactor'
  | 'repairing'
  | 'degraded'
  | 'unavailable'
  | 'stopped'
  | 'standby';

/** The backup status of the cluster. */
export interface BackupSnapshot {
  /**
   * Overall backup health. `none` means that no backup exists yet and none is overdue. `unknown` means that
   * the backup storage has not been read yet.
   */
  state: 'good' | 'late' | 'failed' | 'none' | 'unknown';
  /** A one-sentence message without a final period. */
  message: string;
  /** Recovery point of the latest successful backup, or 0 if there is none. */
  lastSuccessAtMs: number;
  lastSuccessBytes: number;
  /** The point-in-time recovery window, or null if only full backups can be restored. */
  recoveryWindow: { fromMs: number; toMs: number } | null;
}

/** The number of partitions in each state. */
export interface PartitionStateCounts {
  total: number;
  fullyReplicated: number;
  underReplicated: number;
  /** Unavailable partitions: too few of their workers are up, or no replica is eligible as primary. */
  withoutQuorum: number;
  /** Number of partitions with fewer than three replicas, regardless of the configured replication factor. */
  lowReplicationFactor: number;
  moving: number;
}

/** The part of a status snapshot that describes the cluster as a whole. */
export interface ClusterSummary {
  condition: ClusterHealth;
  clusterId: string;
  /** The controller that produced the snapshot. */
  controller: string;
  /** Name of the active operator if `condition` is `standby`, or '' if it is unknown. */
  active: string;
  ringVersion: number;
  epochCounter: number;
  partitionCount: number;
  replicationFactor: number;
  /** Human-readable description of the controller's current activity. */
  message: string;
  waitingFor: string | null;
  counts: PartitionStateCounts;
  /** Absent if the snapshot comes from a standby operator. */
  faultTolerance?: FaultToleranceStatus;
  /** Estimated time until all partitions are fully replicated, in milliseconds, or null if unknown. */
  remainingMs: number | null;
  /** Time without heartbeats after which a worker is suspected, in milliseconds. */
  heartbeatTimeoutMs: number;
  /**
   * The backup status of the cluster. Absent if the snapshot comes from a standby operator instead of the
   * active one.
   */
  backup?: BackupSnapshot;
}

export type WorkerState =
  'starting' | 'ready' | 'degraded' | 'suspected' | 'unreachable' | 'leaving' | 'draining';

/** Whether it is safe to restart a worker now. */
export interface RestartSafetySnapshot {
  /** True if a restart loses no data and all keys remain available. */
  safe: boolean;
  /** Number of the worker's partitions that have no confirmed quorum without it. */
  withoutQuorum: number;
  /** Why the worker should not be restarted, without a final period, or '' if it is safe. */
  reason: string;
}

/** The description of a worker that the cluster status and the status page have in common. */
export interface WorkerOverview {
  id: WorkerId;
  url: string;
  zone: string;
  state: WorkerState;
  /** The likely cause. Present only if the state is `degraded`. */
  suspect?: Suspect;
  bootCount: number;
  primaries: number;
  replicas: number;
  learners: number;
  diskFull: boolean;
}

export interface WorkerSnapshot extends WorkerOverview {
  /** Number of replicas on this worker that lag behind their partition's primary. */
  behind: number;
  lagEntries: number;
  /** Size of the worker's data files (`used`) and free space on its disk, in bytes. Null if unknown. */
  disk: { used: number; free: number } | null;
  /** Recent rate of acknowledged writes, or null if unknown. */
  writesPerSecond: number | null;
  restart: RestartSafetySnapshot;
}

/**
 * The state of a partition.
 *
 * - `unreported`: the workers have not reported since the controller started.
 * - `few`: fully replicated, but with a replication factor below 3.
 * - `leaderless`: enough replicas are up but none is serving, so a failover is due or in progress.
 */
export type PartitionState = 'unreported' | 'full' | 'few' | 'under' | 'leaderless' | 'noQuorum' | 'new';

export interface PartitionSnapshot {
  state: PartitionState;
  moving: boolean;
  epoch: number;
  /**
   * The partition's primary, as an index into the snapshot's list of workers, or -1 if it is not in that
   * list. `voters` and `learners` use the same indexes.
   */
  primary: number;
  voters: number[];
  learners: number[];
}

/** An operation in progress. */
export interface ActiveOperationSnapshot {
  /**
   * The kind of operation:
   *
   * - `first`: initializing a partition.
   * - `failover`: replacing a failed primary.
   * - `move`: a planned change of primary.
   * - `replace`: replacing a voting replica.
   * - `copy`: rebuilding a replica.
   * - `absence`: waiting for a dead worker before its replicas are rebuilt elsewhere.
   */
  kind: 'first' | 'failover' | 'move' | 'replace' | 'copy' | 'absence';
  /**
   * The worker that the operation concerns: the one that receives a rebuilt replica, or the one that is down.
   * '' if several workers are involved.
   */
  worker: WorkerId;
  partitions: number;
  done: number;
  /** Time since the operation started, or null if unknown. */
  elapsedMs: number | null;
  /**
   * For `absence`, the time until the replicas are rebuilt elsewhere, or null if no other worker can take
   * them.
   */
  remainingMs: number | null;
  /** For `copy`, the number of entries that the slowest replica still lacks. */
  lagEntries: number;
}

/** Write statistics for one time slot, across all workers. */
export interface LatencyTimeSlot {
  /** Index of the time slot: the wall-clock time divided by `LatencySnapshot.slotMs`, rounded down. */
  slot: number;
  writes: number;
  failed: number;
  /**
   * Latency from the complete receipt of a write to its commit, in milliseconds. Null if there were no
   * writes.
   */
  p50: number | null;
  p99: number | null;
}

export interface LatencySnapshot {
  slotMs: number;
  /** Number of time slots (intervals of `slotMs` milliseconds) that the latency history retains. */
  slotsMax: number;
  /**
   * The write latency statistics per time interval, oldest first. Intervals without writes may be omitted.
   */
  slots: LatencyTimeSlot[];
}

export type Severity = 'info' | 'warning';

export interface EventSnapshot {
  /** Increases with each event. */
  id: number;
  /** Milliseconds since the Unix epoch, on the controller's clock. */
  at: number;
  severity: Severity;
  /** The type of the event, as a single machine-readable word. */
  reason: string;
  text: string;
}

export interface ClusterSnapshot {
  head: ClusterSummary;
  workers: WorkerSnapshot[];
  /** For each worker, the time since its last heartbeat in milliseconds, or null if there was none. */
  ages: (number | null)[];
  /** One string per partition, in the format of `partition-encoding.ts`. */
  partitions: string[];
  works: ActiveOperationSnapshot[];
  latency: LatencySnapshot;
  events: EventSnapshot[];
  /** The controller's wall clock time when the snapshot was taken. */
  at: number;
}
