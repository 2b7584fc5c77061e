/**
 * The clock of a partition's log, by which idempotency keys are forgotten. The first entry takes it from the
 * wall clock; then it goes on from the newest entry by monotonic clocks. A primary counts from its own last
 * entry, a backup from when it got the newest one, a worker that restarted from its start. So between two
 * entries it never counts more than has passed, whoever wrote them and whatever wall clocks showed.
 *
 * Only time in which the process was awake counts: when it goes on, retries that came meanwhile are still to
 * be read. Nothing is made up for later, so this clock is behind the wall clock by all that did not count.
 */
import type { Entry } from '../../protocol/entry.js';
import { entryLogTime } from '../../protocol/entry.js';
import type { Limits } from '../../limits.js';
import { holds } from '../../rules.js';
import type { Context } from './context.js';
import type { Replica } from './replica.js';

export type RememberedLimits = Pick<
  Limits,
  'idempotencyMs' | 'idempotencyLeastMs' | 'idempotencyKeysPerPartitionMax'
>;

/** In ticks: a longer time between two steps was sleep, since an idle worker steps more often. */
const ticksAwake = 10;

/** To be called at the beginning of each step, before the context gets its time. */
export function countAwake(context: Context, now: number): void {
  const passedMs = now - context.now;
  const awakeMs = Math.min(passedMs, ticksAwake * context.limits.tickMs);
  context.awakeMs += holds('awake-time-only') ? awakeMs : passedMs;
}

/** Call when the log has got entries that another wrote. */
export function gotNewest({ awakeMs }: Context, replica: Replica, newest: Entry | undefined): void {
  if (newest === undefined || !holds('log-time-by-monotonic-clocks')) return;
  replica.logTimeAtZero = entryLogTime(newest) - awakeMs;
}

/** Call when only the log time of the newest entry is known; 0 if not even that is. */
export function learnedLogTime({ awakeMs }: Context, replica: Replica, logTime: number): void {
  if (logTime > 0 && holds('log-time-by-monotonic-clocks')) replica.logTimeAtZero = logTime - awakeMs;
}

/** Call when the replica begins to lead. */
export function beginLogTime({ awakeMs, wall }: Context, replica: Replica): void {
  if (replica.logTimeAtZero === -Infinity) replica.logTimeAtZero = Math.max(1, wall) - awakeMs;
}

/** The log time of an entry that is written now: whole milliseconds, never below the entry before it. */
export function nextLogTime({ awakeMs, wall }: Context, { logTimeAtZero }: Replica): number {
  const logTime = Math.round(logTimeAtZero + awakeMs);
  return holds('log-time-by-monotonic-clocks') ? logTime : Math.max(logTime, wall);
}

/**
 * For so long, in log time, the oldest of so many idempotency keys of a partition is remembered. Their number
 * never pushes out a young one, to which a retry may be on its way.
 */
export function rememberedMs(keys: number, limits: RememberedLimits): number {
  const { idempotencyMs, idempotencyLeastMs, idempotencyKeysPerPartitionMax } = limits;
  if (keys <= idempotencyKeysPerPartitionMax) return idempotencyMs;
  return holds('young-keys-stay') ? Math.min(idempotencyLeastMs, idempotencyMs) : -1;
}
