/** UTC calendar arithmetic for backup retention. It does not read a clock. */

const dayMs = 86_400_000;
/** Offset of the Unix epoch within its week: 1 January 1970 was a Thursday, and weeks start on Monday. */
const daysIntoFirstWeek = 3;

export type RetentionPeriod = 'hourly' | 'daily' | 'weekly' | 'monthly' | 'yearly';

/** Returns the index of the hour, day, week, month or year that contains `timeMs`. */
export function retentionPeriodIndex(timeMs: number, period: RetentionPeriod): number {
  const day = Math.floor(timeMs / dayMs);
  switch (period) {
    case 'hourly':
      return Math.floor(timeMs / 3_600_000);
    case 'daily':
      return day;
    case 'weekly':
      return Math.floor((day + daysIntoFirstWeek) / 7);
    case 'monthly':
      return monthOf(day);
    case 'yearly':
      return Math.floor(monthOf(day) / 12);
  }
}

/**
 * Converts days since the Unix epoch to months since year 0, using Howard Hinnant's `civil_from_days`
 * algorithm. Years are counted from March so that the leap day comes last, and every 400-year era has the
 * same number of days.
 */
function monthOf(day: number): number {
  const daysOf400Years = 146_097;
  const sinceMarchOfYear0 = day + 719_468;
  const era = Math.floor(sinceMarchOfYear0 / daysOf400Years);
  const dayOfEra = sinceMarchOfYear0 - era * daysOf400Years;
  const leapDays =
    Math.floor(dayOfEra / 1_460) - Math.floor(dayOfEra / 36_524) + Math.floor(dayOfEra / 146_096);
  const yearOfEra = Math.floor((dayOfEra - leapDays) / 365);
  const firstOfYear = 365 * yearOfEra + Math.floor(yearOfEra / 4) - Math.floor(yearOfEra / 100);
  const monthFromMarch = Math.floor((5 * (dayOfEra - firstOfYear) + 2) / 153);
  return 12 * (era * 400 + yearOfEra) + monthFromMarch + 2;
}
