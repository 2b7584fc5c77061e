/** Summary statistics and linear regression. */

/** Median, minimum and maximum across rounds. */
export interface Summary {
  median: number;
  min: number;
  max: number;
}

export interface Point {
  x: number;
  y: number;
}

export function sum(values: Iterable<number>): number {
  return [...values].reduce((total, value) => total + value, 0);
}

/** Summarizes `values`. All fields are NaN if there are none. */
export function summarize(values: readonly number[]): Summary {
  const sorted = values.toSorted((a, b) => a - b);
  const at = (index: number) => sorted[index] ?? NaN;
  const middle = Math.floor(sorted.length / 2);
  const median = sorted.length % 2 === 1 ? at(middle) : (at(middle - 1) + at(middle)) / 2;
  return { median, min: at(0), max: at(sorted.length - 1) };
}

/**
 * Summarizes per-round ratios. Results are paired by round because host noise varies between rounds. Returns
 * null if either side has no results.
 */
export function summarizeRatios(dividends: readonly number[], divisors: readonly number[]): Summary | null {
  const ratios = dividends.slice(0, divisors.length).map((value, round) => value / (divisors[round] ?? NaN));
  return ratios.length === 0 ? null : summarize(ratios);
}

/** Fits a straight line by least squares. Returns null with fewer than two distinct x values. */
export function fitLine(points: readonly Point[]): { slope: number; intercept: number } | null {
  const mean = (select: (point: Point) => number) => sum(points.map(select)) / points.length;
  const [meanX, meanY] = [mean(({ x }) => x), mean(({ y }) => y)];
  const variance = mean(({ x }) => (x - meanX) ** 2);
  if (points.length < 2 || variance === 0) return null;
  const slope = mean(({ x, y }) => (x - meanX) * (y - meanY)) / variance;
  return { slope, intercept: meanY - slope * meanX };
}
