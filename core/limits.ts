/**
 * The timeouts and limits that the protocol depends on, with their defaults and a consistency check. Each
 * process builds one `Limits` from its configuration and refuses to start if the check fails.
 */

/** Protocol timeouts and limits. Fields that end in `Ms` are in milliseconds. */
export interface Limits {
  /** Duration of a read lease, measured on the clock of the follower that grants it. */
  leaseMs: number;
  /**
   * Interval at which a primary renews its read leases and sends its commit position in the absence of
   * writes.
   */
  leaseRenewalMs: number;
  /**
   * Time without reads after which a partition lets its read lease lapse. Its next read is confirmed by a
   * quorum round instead.
   */
  leaseIdleMs: number;
  /** Heartbeat interval between a primary and its followers for an idle partition. */
  idleRenewalMs: number;
  /** Safety margin that the primary subtracts from each read lease, to allow for clock drift. */
  leaseMarginMs: number;
  /** Time from the arrival of a request until it times out. */
  requestDeadlineMs: number;
  /** Interval between a worker's heartbeats to the controller. */
  heartbeatMs: number;
  /** Time without heartbeats after which the controller suspects a worker and probes it. */
  suspicionMs: number;
  /** Timeout of one probe. */
  probeMs: number;
  /** Number of unanswered probes after which an unresponsive worker is declared dead. */
  probesMax: number;
  /** How long a voter may be down before it is replaced. */
  replacementDelayMs: number;
  /** Time without messages after which a peer connection is closed. */
  peerSilentMs: number;
  peerConnectMs: number;
  /** Timeout of a compare-and-swap on the ring store. After it, the outcome is unknown. */
  casMs: number;
  fenceMs: number;
  /** Time without progress after which a sync is aborted. */
  syncProgressMs: number;
  /**
   * Maximum wait for the slowest partitions of a reconfiguration batch. After it, the ready ones are
   * committed without them.
   */
  commitReadyMs: number;
  /** How long a primary handover may pause writes while the target catches up. */
  holdMs: number;
  /** Interval between timer ticks of the state machines. */
  tickMs: number;
  logBytesPerPartitionMax: number;
  /** Amount of log history that one worker retains for watchers, disk space permitting. */
  historyBytes: number;
  peerQueueBytesMax: number;
  /** Maximum number of uncommitted entries per partition. */
  uncommittedEntriesMax: number;
  uncommittedBytesMax: number;
  /** Maximum time for which committed entries are batched before they are applied to the table. */
  applyDelayMs: number;
  /** Maximum number of committed but unapplied entries per worker. */
  applyLagEntriesMax: number;
  /** Maximum total size of the unapplied entries that a worker holds in memory. */
  applyLagBytesMax: number;
  /** Size of a worker's row cache, in bytes. Half is used for key versions and half for rows. */
  knownRowsBytesMax: number;
  /** Maximum amount of log sent in one sync, in bytes. A replica that lacks more receives a snapshot. */
  syncBytesMax: number;
  /** Retention of idempotency records, in log time. */
  idempotencyMs: number;
  /**
   * Number of idempotency records per partition beyond which the oldest are evicted early. Records younger
   * than `idempotencyLeastMs` are never evicted.
   */
  idempotencyKeysPerPartitionMax: number;
  idempotencyLeastMs: number;
  /**
   * Time after an upgrade during which data is still written in the previous release's format, so that a
   * rollback is possible.
   */
  rollbackWindowMs: number;
  /** Maximum number of concurrent snapshot transfers that the controller plans, and that one worker sends. */
  copiesMax: number;
  copyBytesPerSecondMax: number;
  /** Free disk space below which new values are rejected. It is capped at 5% of the disk size. */
  diskReserveBytes: number;
  keyBytesMax: number;
  valueBytesMax: number;
}

/**
 * Size from which a value counts as large, in bytes. Large values have lower priority than replication and
 * small requests.
 */
export const largeBytesMin = 16 * 1024;

/** Upper bound of `keyBytesMax`. Stored keys can be this long regardless of the current setting. */
export const keyBytesMost = 1_024;

/** Upper bound of `valueBytesMax`. Stored values can be this large regardless of the current setting. */
export const valueBytesMost = 16 * 1024 * 1024;

export const defaultLimits: Limits = {
  leaseMs: 800,
  leaseRenewalMs: 200,
  leaseIdleMs: 5_000,
  idleRenewalMs: 2_000,
  leaseMarginMs: 40,
  requestDeadlineMs: 5_000,
  heartbeatMs: 500,
  suspicionMs: 1_500,
  probeMs: 300,
  probesMax: 2,
  replacementDelayMs: 60_000,
  peerSilentMs: 1_500,
  peerConnectMs: 500,
  casMs: 500,
  fenceMs: 1_000,
  syncProgressMs: 500,
  commitReadyMs: 200,
  holdMs: 500,
  tickMs: 50,
  logBytesPerPartitionMax: 64 * 1024 * 1024,
  historyBytes: 64 * 1024 * 1024,
  peerQueueBytesMax: 32 * 1024 * 1024,
  uncommittedEntriesMax: 1_024,
  uncommittedBytesMax: 8 * 1024 * 1024,
  applyDelayMs: 4_000,
  applyLagEntriesMax: 120_000,
  applyLagBytesMax: 64 * 1024 * 1024,
  knownRowsBytesMax: 32 * 1024 * 1024,
  syncBytesMax: 8 * 1024 * 1024,
  idempotencyMs: 600_000,
  idempotencyKeysPerPartitionMax: 10_000,
  idempotencyLeastMs: 60_000,
  rollbackWindowMs: 86_400_000,
  copiesMax: 8,
  copyBytesPerSecondMax: 64 * 1024 * 1024,
  diskReserveBytes: 64 * 1024 * 1024,
  keyBytesMax: 1_024,
  valueBytesMax: 1024 * 1024,
};

/** Validates a set of limits. Returns one message per problem, or an empty list if they are valid. */
export function limitProblems(limits: Limits): string[] {
  const problems: string[] = [];
  const require = (fine: boolean, problem: string) => {
    if (!fine) problems.push(problem);
  };
  for (const [name, value] of Object.entries(limits)) {
    require(Number.isSafeInteger(value) && value > 0, `${name} must be a whole number above 0, not ${value}`);
  }
  require(limits.leaseRenewalMs * 2 <= limits.leaseMs, 'leaseRenewalMs must be at most half of leaseMs');
  require(limits.leaseMarginMs * 4 <= limits.leaseMs, 'leaseMarginMs must be at most a quarter of leaseMs');
  require(limits.leaseMarginMs * 100 >=
    limits.leaseMs, 'leaseMarginMs must be at least a hundredth of leaseMs: clocks differ by as much');
  require(limits.tickMs <= limits.leaseRenewalMs, 'tickMs must be at most leaseRenewalMs');
  require(limits.heartbeatMs * 2 <= limits.suspicionMs, 'suspicionMs must be at least twice heartbeatMs');
  require(limits.fenceMs >
    limits.leaseMs + limits.leaseMarginMs, 'fenceMs must be above leaseMs + leaseMarginMs');
  require(limits.requestDeadlineMs > limits.fenceMs, 'requestDeadlineMs must be above fenceMs');
  // A worker retries a write with an idempotency key internally until the request deadline.
  require(Math.min(limits.idempotencyMs, limits.idempotencyLeastMs) >=
    limits.requestDeadlineMs, 'idempotencyMs and idempotencyLeastMs must be at least requestDeadlineMs');
  require(limits.replacementDelayMs > limits.suspicionMs, 'replacementDelayMs must be above suspicionMs');
  // Keys and values must fit in a peer message.
  require(limits.keyBytesMax <= keyBytesMost, 'keyBytesMax must be at most 1024');
  require(limits.valueBytesMax <= valueBytesMost, 'valueBytesMax must be at most 16 MiB');
  require(limits.uncommittedBytesMax > 2 * limits.valueBytesMax, 'uncommittedBytesMax must hold two values');
  require(limits.syncBytesMax > 2 * limits.valueBytesMax, 'syncBytesMax must hold two values');
  require(limits.peerQueueBytesMax > 2 * limits.valueBytesMax, 'peerQueueBytesMax must hold two values');
  return problems;
}
