/** The checks of the soak scenario that do not concern the history of the applications. */
import type { Interval } from '../../support/workloads/history.js';

/** Requests may fail for this many milliseconds before the status must report a problem. */
export const unreportedMsMax = 10_000;

export interface StatusSample {
  at: number;
  /** False also if the status could not be read. */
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

/** Returns the peak of each third of a series. */
export function peaksByThird(series: readonly number[]): number[] {
  const third = series.length / 3;
  return [0, 1, 2].map((index) => Math.max(0, ...series.slice(index * third, (index + 1) * third)));
}

/**
 * Returns whether the last third of a series is at most 15% above its earlier peak, and the peaks do not rise by
 * more than 5% twice in a row. The second rule detects steady growth on top of a large constant.
 */
export function levelsOff(series: readonly number[]): boolean {
  const [first = 0, second = 0, last = 0] = peaksByThird(series);
  const keepsRising = second > 1.05 * first && last > 1.05 * second;
  return last > 0 && !keepsRising && last <= 1.15 * Math.max(first, second);
}
