import { describe, expect, it } from '@jest/globals';
import {
  latencyBucketCount,
  latencyBucketIndex,
  LatencyHistory,
  mergeLatencySlots,
  latencySlotIndexAt,
  latencySlotMs,
  maxLatencySlots,
} from '../../../core/status-snapshot/latency-history.js';
import { ProgressEstimate } from '../../../core/status-snapshot/progress-estimate.js';

const start = 1_700_000_000_000 - (1_700_000_000_000 % latencySlotMs);

describe('the latency history', () => {
  it('keeps only a fixed number of recent time intervals, and discards older measurements', () => {
    const history = new LatencyHistory();
    history.acknowledged(start, 1);
    history.acknowledged(start + 1, 1);
    history.failed(start + 2);
    const slot = latencySlotIndexAt(start);
    expect(history.from(0, start)).toEqual([{ slot, failed: 1, counts: [[latencyBucketIndex(1), 2]] }]);
    expect(history.from(slot + 1, start + latencySlotMs)).toEqual([]);
    const later = start + maxLatencySlots * latencySlotMs;
    expect(history.from(0, later - 1)).toHaveLength(1);
    expect(history.from(0, later)).toEqual([]);
    history.acknowledged(later, 5);
    expect(history.from(0, later)).toEqual([
      { slot: slot + maxLatencySlots, failed: 0, counts: [[latencyBucketIndex(5), 1]] },
    ]);
  });

  it('maps any latency to a valid bucket', () => {
    for (const latency of [0, 0.01, 0.0625, 0.07, 1, 19_999, 1e9]) {
      const bucket = latencyBucketIndex(latency);
      expect(bucket).toBeGreaterThanOrEqual(0);
      expect(bucket).toBeLessThan(latencyBucketCount);
    }
    expect(latencyBucketIndex(2)).toBeGreaterThan(latencyBucketIndex(1));
  });

  it('computes quantiles across workers to within 10 percent', () => {
    const [a, b] = [new LatencyHistory(), new LatencyHistory()];
    for (let count = 1; count <= 1_000; count += 1) {
      (count % 2 === 0 ? a : b).acknowledged(start, count / 10);
    }
    const slot = latencySlotIndexAt(start);
    const { p50, p99, writes } = mergeLatencySlots(slot, [...a.from(slot, start), ...b.from(slot, start)]);
    expect(writes).toBe(1_000);
    expect(p50 ?? 0).toBeGreaterThan(45);
    expect(p50 ?? 0).toBeLessThan(55);
    expect(p99 ?? 0).toBeGreaterThan(89);
    expect(p99 ?? 0).toBeLessThan(109);
    expect(mergeLatencySlots(slot, [{ slot, failed: 2, counts: [] }])).toEqual({
      ...{ slot, writes: 0, failed: 2, p50: null, p99: null },
    });
  });
});

describe('ProgressEstimate', () => {
  it('returns null until there is progress, then extrapolates from the rate', () => {
    const estimate = new ProgressEstimate();
    expect(estimate.remainingMs(0, 100)).toBeNull();
    expect(estimate.remainingMs(2_000, 100)).toBeNull();
    expect(estimate.remainingMs(4_000, 80)).toBe(16_000);
    expect(estimate.remainingMs(6_000, 40)).toBe(4_000);
    expect(estimate.remainingMs(6_500, 0)).toBeNull();
  });

  it('resets when the remaining work increases', () => {
    const estimate = new ProgressEstimate();
    estimate.remainingMs(0, 10);
    expect(estimate.remainingMs(5_000, 5)).toBe(5_000);
    expect(estimate.remainingMs(5_100, 50)).toBeNull();
    expect(estimate.remainingMs(5_200, 49)).toBeNull();
    expect(estimate.remainingMs(9_100, 25)).toBe(4_000);
  });

  it('discards old rate samples', () => {
    const estimate = new ProgressEstimate();
    estimate.remainingMs(0, 100);
    estimate.remainingMs(1_000, 50);
    for (let now = 2_000; now <= 60_000; now += 1_000) estimate.remainingMs(now, 50);
    expect(estimate.remainingMs(61_000, 50)).toBeNull();
  });
});
