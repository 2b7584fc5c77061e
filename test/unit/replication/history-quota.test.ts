import { expect, it } from '@jest/globals';
import fc from 'fast-check';
import { historyQuotaPerLog } from '../../../core/replication/state/history-quota.js';

it('the disk quota for log history is shared between partitions, so large logs can use the space that small logs do not', () => {
  expect(historyQuotaPerLog([10, 20, 30], 60)).toBe(Infinity);
  expect(historyQuotaPerLog([0, 0, 0, 1_000], 100)).toBe(100);
  expect(historyQuotaPerLog([500, 10, 1_000], 100)).toBe(45);
  const sizes = fc.array(fc.integer({ min: 0, max: 1e6 }), { minLength: 1, maxLength: 40 });
  fc.assert(
    fc.property(sizes, fc.integer({ min: 1, max: 1e6 }), (logBytes, bytesMax) => {
      const share = historyQuotaPerLog(logBytes, bytesMax);
      const kept = logBytes.reduce((sum, bytes) => sum + Math.min(bytes, share), 0);
      expect(kept).toBeLessThanOrEqual(bytesMax * 1.000_001);
      expect(share).toBeGreaterThanOrEqual(bytesMax / logBytes.length);
    }),
  );
});
