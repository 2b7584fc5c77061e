/**
 * Tests the statistics that the benchmarks report.
 *
 * @level gate
 */
import { describe, expect, it } from '@jest/globals';
import { LatencyHistogram } from '../../../tools/bench/harness/latency-histogram.js';
import { fitLine, summarizeRatios, summarize } from '../../../tools/bench/harness/statistics.js';

describe('the summary of benchmark rounds', () => {
  it('computes the median, minimum and maximum for odd and even numbers of rounds', () => {
    expect(summarize([9, 1, 5])).toEqual({ median: 5, min: 1, max: 9 });
    expect(summarize([4, 1, 2, 9])).toEqual({ median: 3, min: 1, max: 9 });
  });

  it('compares two systems within each round, so that a round that is slow for both does not change their ratio', () => {
    // Both systems are twice as fast in the second round, so the ratio has no spread.
    expect(summarizeRatios([100, 200], [50, 100])).toEqual({ median: 2, min: 2, max: 2 });
    expect(summarizeRatios([100, 300, 100], [100, 100, 200])).toEqual({ median: 1, min: 0.5, max: 3 });
  });
});

describe('linear fit', () => {
  it('passes through collinear points', () => {
    const line = fitLine([1, 2, 4].map((x) => ({ x, y: 3 + x / 2 })));
    expect(line?.slope).toBeCloseTo(0.5);
    expect(line?.intercept).toBeCloseTo(3);
  });

  it('averages points that are not collinear', () => {
    expect(fitLine([0, 2, 0, 2].map((y, index) => ({ x: index >> 1, y })))).toEqual({
      slope: 0,
      intercept: 1,
    });
  });

  it('is null for a single point', () => {
    expect(fitLine([{ x: 1, y: 1 }])).toBeNull();
  });
});

describe('latency histogram', () => {
  it('gives quantiles within one percent', () => {
    const histogram = new LatencyHistogram();
    for (let ms = 1; ms <= 1_000; ms += 1) histogram.add(ms);
    expect(histogram.count).toBe(1_000);
    for (const [quantile, ms] of [
      [0.5, 500],
      [0.99, 990],
      [0.999, 999],
    ] as const) {
      const actual = histogram.quantileMs(quantile);
      expect(actual).toBeGreaterThan(ms * 0.99);
      expect(actual).toBeLessThan(ms * 1.01);
    }
  });

  it('clamps out-of-range values, and returns 0 when empty', () => {
    const histogram = new LatencyHistogram();
    expect(histogram.quantileMs(0.5)).toBe(0);
    histogram.add(0);
    histogram.add(3_600_000);
    expect(histogram.quantileMs(0.5)).toBeCloseTo(0.001);
    expect(histogram.quantileMs(1)).toBeGreaterThan(60_000);
  });
});
