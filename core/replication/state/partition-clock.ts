/**
 * The per-partition clock, called log time, by which TTLs and idempotency keys expire.
 *
 * The first log entry takes its timestamp from the wall clock. From then on, log time is the timestamp of the
 * latest entry plus the time elapsed on the local monotonic clock. A primary measures from when it wrote that
 * entry, a follower from when it received the entry, and a restarted worker from its start. Log time
 * therefore never runs faster than real time, even if the workers' wall clocks differ.
 *
 * Log time stops while the process is paused. Otherwise an idempotency key could expire while a retry is
 * still waiting unread on a socket. The lost time is never made up, so log time can lag behind the wall
 * clock.
 */
import { retentionPerPartition } from '../../ring/partition-count.js';
import { readEntryTimestamp, type Entry } from '../../protocol/wire/log-entry.js';
import type { Limits } from '../../limits.js';
import { isRuleEnabled } from '../../safety-rules.js';
import type { ReplicaContext } from './replica-context.js';
import type { Replica } from './replica.js';

/** The limits that control the retention of idempotency records. */
export type IdempotencyLimits = Pick<
  Limits,
  'idempotencyTtlMs' | 'idempotencyMinTtlMs' | 'maxIdempotencyKeysPerPartition'
>;

/**
 * Gap between two events, in tick intervals, above which the process is assumed to have been paused. An idle
 * worker that is running handles events more often than this.
 */
const pauseThresholdTicks = 10;

/**
 * Adds the time since the previous step to `context.awakeMs`, excluding any process pause. Call this at the
 * start of each step, before `context.now` is updated.
 */
export function advanceUptime(context: ReplicaContext, now: number): void {
  const passedMs = now - context.now;
  const awakeMs = Math.min(passedMs, pauseThresholdTicks * context.limits.tickIntervalMs);
  context.awakeMs += isRuleEnabled('log-time-excludes-pauses') ? awakeMs : passedMs;
}

/**
 * Sets the partition's clock to the timestamp of `newest`, its latest log entry. Call this after receiving
 * entries from the leader or loading them from disk.
 */
export function resetLogTimeFromEntry(context: ReplicaContext, replica: Replica, newest?: Entry): void {
  if (newest === undefined || !isRuleEnabled('log-time-is-monotonic')) return;
  replica.logTimeAtZero = readEntryTimestamp(newest) - context.awakeMs;
}

/**
 * Sets a partition's clock to `logTime`, the timestamp of its latest log entry. 0 means unknown and is
 * ignored.
 */
export function resetLogTime({ awakeMs }: ReplicaContext, replica: Replica, logTime: number): void {
  if (logTime > 0 && isRuleEnabled('log-time-is-monotonic')) replica.logTimeAtZero = logTime - awakeMs;
}

/**
 * Initializes the log time from the wall clock if it is unknown. Call this when the replica becomes leader.
 */
export function initializeLogTime({ awakeMs, wall }: ReplicaContext, replica: Replica): void {
  if (replica.logTimeAtZero === -Infinity) replica.logTimeAtZero = Math.max(1, wall) - awakeMs;
}

/**
 * Returns the log time for a new entry, in integer milliseconds. It is never lower than that of the previous
 * entry.
 */
export function nextLogTime({ awakeMs, wall }: ReplicaContext, { logTimeAtZero }: Replica): number {
  const logTime = Math.round(logTimeAtZero + awakeMs);
  return isRuleEnabled('log-time-is-monotonic') ? logTime : Math.max(logTime, Math.round(wall));
}

/**
 * Returns the retention time of idempotency records for a partition that has `keys` of them, in milliseconds.
 * Above the per-partition limit, retention drops to the minimum TTL, which still covers retries that are in
 * flight.
 */
export function idempotencyRetentionMs(keys: number, limits: IdempotencyLimits, partitionCount = 1): number {
  const { idempotencyTtlMs, idempotencyMinTtlMs, maxIdempotencyKeysPerPartition } = limits;
  if (keys <= retentionPerPartition(maxIdempotencyKeysPerPartition, partitionCount)) return idempotencyTtlMs;
  return isRuleEnabled('idempotency-min-ttl-enforced') ? Math.min(idempotencyMinTtlMs, idempotencyTtlMs) : -1;
}
