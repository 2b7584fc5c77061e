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

/** Returns the peak of each third of a series. */
export function peaksByThird(series: readonly number[]): number[] {
  return thirdsOf(series).map((third) => Math.max(0, ...third));
}

/** Returns whether the median rises by more than 5% from each third to the next. Isolated spikes do not count. */
function keepsRising(series: readonly number[]): boolean {
  const [first = 0, second = 0, last = 0] = thirdsOf(series).map(
    (third) => third.sort((a, b) => a - b)[Math.floor(third.length / 2)],
  );
  return second > 1.05 * first && last > 1.05 * second;
}

/** Returns whether a series has no steady growth, and its last third is at most 15% above its earlier peak. */
export function levelsOff(series: readonly number[]): boolean {
  const [first = 0, second = 0, last = 0] = peaksByThird(series);
  return last > 0 && last <= 1.15 * Math.max(first, second) && !keepsRising(series);
}
