/** The checks of the soak scenario that do not concern the history of the applications. */
import type { Interval } from '../../support/workloads/history.js';

/** Requests may fail for this many milliseconds before the status must report a problem. */
export const unreportedMsMax = 10_000;

export interface StatusSample {
  at: number;
  /** False also if the status could not be read, or if no operator could update it. */
  isHealthy: boolean;
}

/** Returns the first outage during which the status stayed healthy for longer than `unreportedMsMax`. */
export function findUnreportedOutage(
  outages: readonly Interval[],
  samples: readonly StatusSample[],
): Interval | undefined {
  return outages.find(({ start, end }) => {
    let reportedAt = start;
    for (const { at, isHealthy } of samples) {
      if (at < start || at > end) continue;
      if (!isHealthy) reportedAt = at;
      else if (at - reportedAt > unreportedMsMax) return true;
    }
    return false;
  });
}

function thirdsOf(series: readonly number[]): number[][] {
  const third = series.length / 3;
  return [0, 1, 2].map((index) => series.slice(index * third, (index + 1) * third));
}

/** Returns a quantile of each third of a series: 0.5 is the median, and 1 is the peak. */
export function quantilesByThird(series: readonly number[], quantile: number): number[] {
  return thirdsOf(series).map(
    (third) =>
      third.sort((a, b) => a - b)[Math.min(third.length - 1, Math.floor(quantile * third.length))] ?? 0,
  );
}

/** Returns whether the median rises by more than 5% from each third to the next. Isolated spikes do not count. */
function keepsRising(series: readonly number[]): boolean {
  const [first = 0, second = 0, last = 0] = quantilesByThird(series, 0.5);
  return second > 1.05 * first && last > 1.05 * second;
}

/** Returns whether a series has no steady growth, and its last third is at most 15% above its earlier peak. */
export function memoryLevelsOff(series: readonly number[]): boolean {
  const [first = 0, second = 0, last = 0] = quantilesByThird(series, 1);
  return (
    !series.some(Number.isNaN) && last > 0 && last <= 1.15 * Math.max(first, second) && !keepsRising(series)
  );
}

/**
 * Returns whether a series has no steady growth, and its baseline (the lower quartile) in the last third is at most
 * 15% above the earlier one. A sample may be three times the baseline, because a worker keeps recent log entries beyond
 * its history budget, and all entries count as recent after a restart.
 */
export function diskLevelsOff(series: readonly number[]): boolean {
  const [first = 0, second = 0, last = 0] = quantilesByThird(series, 0.25);
  const baseline = Math.max(first, second);
  return last > 0 && last <= 1.15 * baseline && Math.max(...series) <= 3 * baseline && !keepsRising(series);
}
