/**
 * The timeouts and limits that the protocol depends on, with their defaults and a consistency check. Each
 * process builds one `Limits` from its configuration and refuses to start if the check fails.
 */
import { defaultMemoryLimit, planCaches, planMemory } from './memory/memory-plan.js';

/** Protocol timeouts and limits. Fields that end in `Ms` are in milliseconds. */
export interface Limits {
  /** Duration of a read lease, measured on the clock of the follower that grants it. */
  readLeaseDurationMs: number;
  /**
   * Interval between a primary's heartbeats to its followers when there are no writes, in milliseconds. Each
   * heartbeat renews the read lease and carries the commit position.
   */
  readLeaseRenewIntervalMs: number;
  /**
   * Time without reads after which a primary lets its read lease expire, in milliseconds. Before it serves
   * the next read, the primary must then confirm its leadership with a quorum.
   */
  readLeaseIdleTimeoutMs: number;
  /** Heartbeat interval between a primary and its followers for an idle partition. */
  idleHeartbeatIntervalMs: number;
  /** Safety margin that the primary subtracts from each read lease, to allow for clock drift. */
  readLeaseMarginMs: number;
  /** Time from the arrival of a request until it times out. */
  requestDeadlineMs: number;
  /** Interval between a worker's heartbeats to the controller. */
  heartbeatIntervalMs: number;
  /** Time without heartbeats after which the controller suspects a worker and probes it. */
  heartbeatTimeoutMs: number;
  /** Timeout of one probe. */
  probeTimeoutMs: number;
  /** Number of unanswered probes after which an unresponsive worker is declared dead. */
  maxFailedProbes: number;
  /** Sustained disk or network delay above which a worker is degraded, unless the other workers share it. */
  degradedLatencyMs: number;
  /** Time without faults after which a failed worker regains its primaries. It doubles with each relapse. */
  rejoinDelayMs: number;
  /** How long a voter may be down or degraded before it is replaced. */
  replacementDelayMs: number;
  /** Time without messages after which a peer connection is closed. */
  peerIdleTimeoutMs: number;
  peerConnectTimeoutMs: number;
  /**
   * Timeout for a compare-and-swap of the persisted ring configuration, in milliseconds. An update that times
   * out may or may not have been applied.
   */
  ringUpdateTimeoutMs: number;
  fenceTimeoutMs: number;
  /**
   * Timeout for bringing a replica's log in sync with its leader, in milliseconds. The attempt is aborted if
   * it makes no progress for this long.
   */
  syncStallTimeoutMs: number;
  /**
   * Maximum time to wait for the slowest partitions when several are reconfigured together. After this time,
   * the partitions that are ready are committed without the others.
   */
  reconfigurationBatchWaitMs: number;
  /** How long a primary handover may pause writes while the target catches up. */
  writePauseTimeoutMs: number;
  /** Interval between timer ticks of the state machines. */
  tickIntervalMs: number;
  /** Size of a log above which it is compacted despite lagging replicas. See `retentionPerPartition`. */
  maxLogBytesPerPartition: number;
  /**
   * Size of the old replication log entries that each worker keeps so that watches can resume, in bytes. Less
   * is kept if disk space is low.
   */
  historyBytes: number;
  /** Memory of a worker and its child processes, in bytes. See `memory-plan.ts`. */
  memoryLimit: number;
  /** Size of the send queue at which a peer connection is closed. Flow control keeps the queue far smaller. */
  maxPeerQueueBytes: number;
  /** Maximum number of uncommitted entries per partition. */
  maxUncommittedEntries: number;
  maxUncommittedBytes: number;
  /** Maximum time for which committed entries are batched before they are applied to the table. */
  applyDelayMs: number;
  /** Maximum number of committed but unapplied entries per worker. */
  maxApplyLagEntries: number;
  /** Maximum total size of the unapplied entries that a worker holds in memory. */
  maxApplyLagBytes: number;
  /** Size of a worker's row cache, in bytes. Half is used for key versions and half for rows. */
  rowCacheSize: number;
  /** Maximum amount of log sent in one sync, in bytes. A replica that lacks more receives a snapshot. */
  maxSyncBytes: number;
  /**
   * Time for which the result of a write is kept for retries with the same idempotency key. It is measured on
   * the partition's own clock (see `partition-clock.ts`).
   */
  idempotencyTtlMs: number;
  /**
   * Soft limit on the number of write results that a partition stores for idempotent retries. Above the
   * limit, the oldest results are evicted before their TTL expires. Results younger than
   * `idempotencyMinTtlMs` are never evicted. See `retentionPerPartition`.
   */
  maxIdempotencyKeysPerPartition: number;
  idempotencyMinTtlMs: number;
  /**
   * Time after an upgrade during which data is still written in the previous release's format, so that a
   * rollback is possible.
   */
  rollbackWindowMs: number;
  /** Maximum number of concurrent snapshot transfers that the controller plans, and that one worker sends. */
  maxConcurrentTransfers: number;
  maxTransferRate: number;
  /** Free disk space below which new values are rejected. It is capped at 5% of the disk size. */
  diskReserveBytes: number;
  maxKeyBytes: number;
  maxValueBytes: number;
}

/**
 * Size from which a value counts as large, in bytes. Large values have lower priority than replication and
 * small requests.
 */
export const largeValueThresholdBytes = 16 * 1024;

/** Upper bound of `maxKeyBytes`. Stored keys can be this long regardless of the current setting. */
export const keyBytesUpperBound = 1_024;

/** Upper bound of `maxValueBytes`. Stored values can be this large regardless of the current setting. */
export const valueBytesUpperBound = 16 * 1024 * 1024;

/**
 * Returns how long a primary lets a request wait for locks, and a cross-partition transaction for its decision,
 * in milliseconds. Two such waits fit within the request deadline.
 */
export function lockWaitMs({ requestDeadlineMs }: Limits): number {
  return 0.4 * requestDeadlineMs;
}

/** Returns the limits that follow from others. Each queue fits two values of any size that may have been stored. */
export function derivedLimits(memoryLimit: number, maxValueBytes: number) {
  return {
    maxPeerQueueBytes: Math.max(2 * valueBytesUpperBound, 3 * maxValueBytes),
    maxApplyLagBytes: planMemory(memoryLimit).replication,
    rowCacheSize: planCaches(memoryLimit).rows,
  };
}

export const defaultLimits: Limits = {
  readLeaseDurationMs: 800,
  readLeaseRenewIntervalMs: 200,
  readLeaseIdleTimeoutMs: 5_000,
  idleHeartbeatIntervalMs: 2_000,
  readLeaseMarginMs: 40,
  requestDeadlineMs: 5_000,
  heartbeatIntervalMs: 500,
  heartbeatTimeoutMs: 1_500,
  probeTimeoutMs: 300,
  maxFailedProbes: 2,
  degradedLatencyMs: 100,
  rejoinDelayMs: 10_000,
  replacementDelayMs: 60_000,
  peerIdleTimeoutMs: 1_500,
  peerConnectTimeoutMs: 500,
  ringUpdateTimeoutMs: 500,
  fenceTimeoutMs: 1_000,
  syncStallTimeoutMs: 500,
  reconfigurationBatchWaitMs: 200,
  writePauseTimeoutMs: 500,
  tickIntervalMs: 50,
  maxLogBytesPerPartition: 512 * 1024 * 1024,
  historyBytes: 64 * 1024 * 1024,
  memoryLimit: defaultMemoryLimit,
  ...derivedLimits(defaultMemoryLimit, 1024 * 1024),
  maxUncommittedEntries: 1_024,
  maxUncommittedBytes: 8 * 1024 * 1024,
  applyDelayMs: 4_000,
  maxApplyLagEntries: 120_000,
  maxSyncBytes: 8 * 1024 * 1024,
  idempotencyTtlMs: 600_000,
  maxIdempotencyKeysPerPartition: 80_000,
  idempotencyMinTtlMs: 60_000,
  rollbackWindowMs: 86_400_000,
  maxConcurrentTransfers: 8,
  maxTransferRate: 64 * 1024 * 1024,
  diskReserveBytes: 64 * 1024 * 1024,
  maxKeyBytes: 1_024,
  maxValueBytes: 1024 * 1024,
};

/** Validates a set of limits. Returns one message per problem, or an empty list if they are valid. */
export function validateLimits(limits: Limits): string[] {
  const problems: string[] = [];
  const require = (fine: boolean, problem: string) => {
    if (!fine) problems.push(problem);
  };
  for (const [name, value] of Object.entries(limits)) {
    require(Number.isSafeInteger(value) && value > 0, `${name} must be a positive integer, not ${value}`);
  }
  require(limits.readLeaseRenewIntervalMs * 2 <=
    limits.readLeaseDurationMs, 'readLeaseRenewIntervalMs must be at most half of readLeaseDurationMs');
  require(limits.readLeaseMarginMs * 4 <=
    limits.readLeaseDurationMs, 'readLeaseMarginMs must be at most a quarter of readLeaseDurationMs');
  require(limits.readLeaseMarginMs * 100 >=
    limits.readLeaseDurationMs, 'readLeaseMarginMs must be at least 1% of readLeaseDurationMs, to allow for clock drift');
  require(limits.tickIntervalMs <=
    limits.readLeaseRenewIntervalMs, 'tickIntervalMs must be at most readLeaseRenewIntervalMs');
  require(limits.heartbeatIntervalMs * 2 <=
    limits.heartbeatTimeoutMs, 'heartbeatTimeoutMs must be at least twice heartbeatIntervalMs');
  require(limits.fenceTimeoutMs >
    limits.readLeaseDurationMs +
      limits.readLeaseMarginMs, 'fenceTimeoutMs must be above readLeaseDurationMs + readLeaseMarginMs');
  require(limits.requestDeadlineMs >
    limits.fenceTimeoutMs, `requestDeadlineMs must be above the fencing timeout of ${limits.fenceTimeoutMs} ms`);
  // A worker retries a write with an idempotency key internally until the request deadline.
  require(Math.min(limits.idempotencyTtlMs, limits.idempotencyMinTtlMs) >=
    limits.requestDeadlineMs, 'idempotencyTtlMs and idempotencyMinTtlMs must be at least requestDeadlineMs');
  require(limits.replacementDelayMs >
    limits.heartbeatTimeoutMs, 'replacementDelayMs must be above heartbeatTimeoutMs');
  // Keys and values must fit in a peer message.
  require(limits.maxKeyBytes <= keyBytesUpperBound, 'maxKeyBytes must be at most 1024');
  require(limits.maxValueBytes <= valueBytesUpperBound, 'maxValueBytes must be at most 16 MiB');
  for (const name of ['maxUncommittedBytes', 'maxSyncBytes'] as const)
    require(limits[name] > 2 * limits.maxValueBytes, `${name} must be more than twice maxValueBytes`);
  return problems;
}
