/**
 * Log time: the per-partition clock by which idempotency records and TTLs expire. The first entry takes it
 * from the wall clock. After that, it advances from the latest entry by monotonic clocks only: a primary
 * counts from its own last entry, a follower from its receipt of the latest entry, and a restarted worker
 * from its start. Between two entries, log time therefore never advances by more than the real elapsed time,
 * regardless of which workers wrote them and of their wall clocks.
 *
 * Time during which the process was paused does not count, because retries that arrived meanwhile are still
 * unread when it resumes. Skipped time is never made up, so log time falls behind the wall clock by that
 * amount.
 */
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

/** Resets the log time from the latest entry. Call this after receiving or recovering entries. */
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
  return isRuleEnabled('log-time-is-monotonic') ? logTime : Math.max(logTime, wall);
}

/**
 * Returns the retention time of idempotency records for a partition that has `keys` of them, in milliseconds.
 * Above the per-partition limit, retention drops to the minimum TTL, which still covers retries that are in
 * flight.
 */
export function idempotencyRetentionMs(keys: number, limits: IdempotencyLimits): number {
  const { idempotencyTtlMs, idempotencyMinTtlMs, maxIdempotencyKeysPerPartition } = limits;
  if (keys <= maxIdempotencyKeysPerPartition) return idempotencyTtlMs;
  return isRuleEnabled('idempotency-min-ttl-enforced') ? Math.min(idempotencyMinTtlMs, idempotencyTtlMs) : -1;
}
