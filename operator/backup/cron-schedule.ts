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
  return parse(pattern, timeZone).nextRun(new Date(afterMs))?.getTime() ?? null;
}

/**
 * Returns the interval between the scheduled times that surround `atMs`, or Infinity if either does not exist.
 * Intervals can differ, for example if the schedule omits weekends.
 */
export function scheduleIntervalMs(pattern: string, timeZone: string | null, atMs: number): number {
  const times = parse(pattern, timeZone);
  const next = times.nextRun(new Date(atMs));
  if (next === null) return Infinity;
  const [previous] = times.previousRuns(1, next);
  // The previous run can be ambiguous when daylight saving time ends.
  return previous === undefined ? Infinity : next.getTime() - Math.min(previous.getTime(), atMs);
}

function parse(pattern: string, timeZone: string | null): Cron {
  return new Cron(pattern, { timezone: timeZone ?? 'UTC', paused: true });
}
