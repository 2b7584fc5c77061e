/**
 * Defines a configuration setting for each field of `Limits` (timeouts, sizes and rates). The controller, the
 * workers and the launcher that starts a local cluster all use the same setting names.
 */
import {
  defaultLimits,
  validateLimits,
  valueBytesUpperBound,
  type Limits,
  derivedLimits,
} from '../../core/limits.js';
import {
  byteSizeSetting,
  durationSetting,
  integerSetting,
  type NumericRange,
  type Setting,
} from './setting.js';
import { minMemoryLimit } from '../../core/memory/memory-plan.js';

type LimitKey = Exclude<keyof Limits, keyof ReturnType<typeof derivedLimits>>;
export type LimitSettings = Record<LimitKey, Setting<number>>;

const descriptions: Record<LimitKey, string> = {
  readLeaseDurationMs: 'duration of the read lease that a follower grants to its primary',
  readLeaseRenewIntervalMs: 'interval at which a primary renews its read leases',
  readLeaseIdleTimeoutMs: 'time without reads after which a partition stops renewing its read lease',
  idleHeartbeatIntervalMs:
    'interval between heartbeats from the primary of an idle partition to its followers',
  readLeaseMarginMs: 'safety margin subtracted from each read lease to allow for clock drift',
  requestDeadlineMs: 'time after which a client request times out',
  heartbeatIntervalMs: 'interval between heartbeats from a worker to the controller',
  heartbeatTimeoutMs: 'time without heartbeats after which the controller probes a worker',
  probeTimeoutMs: 'timeout of one probe',
  maxFailedProbes: 'number of failed probes after which a worker is declared dead',
  degradedLatencyMs:
    'sustained disk or network delay above which a worker that is much slower than the others is degraded',
  rejoinDelayMs: 'time without faults after which a failed worker regains its primaries',
  replacementDelayMs:
    'time that a worker may be down or degraded before its replicas are rebuilt on other workers',
  peerIdleTimeoutMs:
    'time without messages after which a peer connection is closed; failover from a hung primary takes at least this long',
  peerConnectTimeoutMs: 'timeout for establishing a peer connection, excluding the handshake',
  ringUpdateTimeoutMs: 'timeout for one update of the ring store',
  fenceTimeoutMs: 'time that the controller waits for replicas to promise a new epoch',
  syncStallTimeoutMs: 'time without progress after which the synchronization of a replica is aborted',
  reconfigurationBatchWaitMs:
    'maximum time that the ready partitions of a reconfiguration batch wait for the others',
  writePauseTimeoutMs: 'maximum time that a primary handover pauses writes',
  tickIntervalMs: 'interval between timer ticks of the state machines',
  maxLogBytesPerPartition:
    'maximum size of the log retained for lagging replicas, per partition; reduced above 32 partitions',
  historyBytes:
    'size of the log that each worker retains for watches and version history, if disk space permits; the last 90 seconds can use twice as much in addition',
  maxUncommittedEntries: 'maximum number of uncommitted writes per partition',
  maxUncommittedBytes: 'maximum size of the uncommitted writes per partition',
  applyDelayMs: 'maximum time that committed writes are batched before they are applied to the table',
  maxApplyLagEntries: 'maximum number of committed but unapplied log entries per worker',
  memoryLimit:
    'memory of each worker, from which its buffers and caches are sized; in a container, a worker defaults to the limit of the container',
  maxSyncBytes:
    'maximum size of the log sent to a lagging replica; a replica that needs more receives a snapshot',
  idempotencyTtlMs: 'time for which an idempotency key is retained',
  maxIdempotencyKeysPerPartition:
    'number of idempotency keys per partition above which the oldest are evicted early; reduced above 32 partitions',
  idempotencyMinTtlMs:
    'minimum age of an idempotency key before it can be evicted early; reduced above 32 partitions',
  rollbackWindowMs: 'time after an upgrade during which a rollback to the previous release is possible',
  maxConcurrentTransfers: 'maximum number of concurrent snapshot transfers',
  maxTransferRate: 'maximum rate of snapshot transfers, in bytes per second',
  diskReserveBytes: 'free disk space below which writes are rejected; capped at 5% of the disk size',
  maxKeyBytes: 'maximum size of a key',
  maxValueBytes: 'maximum size of a value',
};

/**
 * Lowest allowed values of the timeout, size and rate settings that would break the cluster if set too low.
 * For example, a request could time out before its response can arrive, all writes could be rejected, or the
 * disk could fill up.
 */
const minimums: Partial<Record<LimitKey, number>> = {
  heartbeatIntervalMs: 50,
  probeTimeoutMs: 50,
  degradedLatencyMs: 50,
  peerIdleTimeoutMs: 300,
  peerConnectTimeoutMs: 100,
  ringUpdateTimeoutMs: 100,
  syncStallTimeoutMs: 100,
  writePauseTimeoutMs: 100,
  maxLogBytesPerPartition: 1024 * 1024,
  maxApplyLagEntries: 1_000,
  memoryLimit: minMemoryLimit,
  maxTransferRate: 64 * 1024,
  diskReserveBytes: 16 * 1024 * 1024,
};

/** Protocol tuning for tests and benchmarks. These settings may change or be removed in any release. */
const internalLimits = new Set<LimitKey>([
  'readLeaseDurationMs',
  'readLeaseRenewIntervalMs',
  'readLeaseIdleTimeoutMs',
  'readLeaseMarginMs',
  'idleHeartbeatIntervalMs',
  'probeTimeoutMs',
  'maxFailedProbes',
  'rejoinDelayMs',
  'peerIdleTimeoutMs',
  'peerConnectTimeoutMs',
  'ringUpdateTimeoutMs',
  'fenceTimeoutMs',
  'syncStallTimeoutMs',
  'reconfigurationBatchWaitMs',
  'writePauseTimeoutMs',
  'tickIntervalMs',
  'maxLogBytesPerPartition',
  'maxUncommittedEntries',
  'applyDelayMs',
  'maxApplyLagEntries',
]);

const group = 'Timeouts and limits:';

function limitSetting(key: LimitKey): Setting<number> {
  const range: NumericRange = { min: minimums[key] ?? 1, max: Number.MAX_SAFE_INTEGER };
  const shared = { description: descriptions[key], group, range };
  if (key.endsWith('Ms')) return durationSetting({ ...shared, defaultMs: defaultLimits[key] });
  if (/Bytes|Limit|Rate/.test(key)) return byteSizeSetting({ ...shared, default: defaultLimits[key] });
  return integerSetting({ ...shared, default: defaultLimits[key] });
}

const limitKeys = Object.keys(descriptions) as LimitKey[];

export const limitSettings = Object.fromEntries(
  limitKeys.map((key): [string, Setting<number>] => [
    key,
    { ...limitSetting(key), isInternal: internalLimits.has(key) },
  ]),
) as LimitSettings;

/**
 * Command-line options that raise a cluster's size limits far enough to accept any value that a backup can
 * contain.
 */
export const maxSizeLimitFlags: readonly string[] = [
  ...['--max-value-bytes', String(valueBytesUpperBound)],
  ...['--max-uncommitted-bytes', '--max-sync-bytes'].flatMap((option) => [
    option,
    String(3 * valueBytesUpperBound),
  ]),
];

/** Builds the `Limits` from the parsed settings, and returns them with any validation errors. */
export function limitsFromSettings(values: Pick<Limits, LimitKey>): { limits: Limits; problems: string[] } {
  const given = Object.fromEntries(limitKeys.map((key) => [key, values[key]])) as typeof values;
  const limits = { ...given, ...derivedLimits(values.memoryLimit, values.maxValueBytes) };
  return { limits, problems: validateLimits(limits) };
}
