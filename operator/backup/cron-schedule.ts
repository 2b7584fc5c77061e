/** Evaluates backup schedules: cron expressions in croner's syntax, with an optional time zone. */
import { Cron } from 'croner';

/** Validates a cron expression. Returns the problem as a message fragment, or '' if it is valid. */
export function validateCronExpression(pattern: string, timeZone: string | null = null): string {
  try {
    return nextScheduledTime(pattern, timeZone, 0) === null ? 'the expression matches no date' : '';
  } catch (error) {
    return (error as Error).message;
  }
}

/**
 * Returns the first scheduled time after `afterMs`, or null if there is none. A null `timeZone` means UTC.
 */
export function nextScheduledTime(pattern: string, timeZone: string | null, afterMs: number): number | null {
  const times = new Cron(pattern, { timezone: timeZone ?? 'UTC', paused: true });
  return times.nextRun(new Date(afterMs))?.getTime() ?? null;
}

/** Returns the interval between the next two scheduled times, or Infinity if fewer than two remain. */
export function scheduleIntervalMs(pattern: string, timeZone: string | null, afterMs: number): number {
  const next = nextScheduledTime(pattern, timeZone, afterMs);
  const second = next === null ? null : nextScheduledTime(pattern, timeZone, next);
  return next === null || second === null ? Infinity : second - next;
}

/** The times of a schedule that determine when a backup is overdue. */
export interface ScheduleTiming {
  /** Interval between the next two runs, or Infinity if fewer than two remain. */
  everyMs: number;
  /** Time at which the schedule took effect. */
  sinceMs: number;
  /** Returns the time of the first run after `afterMs`, or Infinity if there is none. */
  nextRunMs: (afterMs: number) => number;
}

/** Returns the timing, as of `wallMs`, of a schedule that took effect at `sinceMs`. */
export function scheduleTiming(
  pattern: string,
  timeZone: string | null,
  sinceMs: number,
  wallMs: number,
): ScheduleTiming {
  const nextRunMs = (afterMs: number) => nextScheduledTime(pattern, timeZone, afterMs) ?? Infinity;
  return { everyMs: scheduleIntervalMs(pattern, timeZone, wallMs), sinceMs, nextRunMs };
}
