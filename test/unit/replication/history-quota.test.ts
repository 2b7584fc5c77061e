import { expect, it } from '@jest/globals';
import * as fc from 'fast-check';
import {
  historyQuotaPerLog,
  planRetention,
  type RetainedLog,
} from '../../../core/replication/state/history-quota.js';

it('the disk quota for log history is shared between partitions, so large logs can use the space that small logs do not', async () => {
  expect(historyQuotaPerLog([10, 20, 30], 60)).toBe(Infinity);
  expect(historyQuotaPerLog([0, 0, 0, 1_000], 100)).toBe(100);
  expect(historyQuotaPerLog([500, 10, 1_000], 100)).toBe(45);
  const sizes = fc.array(fc.integer({ min: 0, max: 1e6 }), { minLength: 1, maxLength: 40 });
  await fc.assert(
    fc.property(sizes, fc.integer({ min: 1, max: 1e6 }), (logBytes, bytesMax) => {
      const share = historyQuotaPerLog(logBytes, bytesMax);
      const kept = logBytes.reduce((sum, bytes) => sum + Math.min(bytes, share), 0);
      expect(kept).toBeLessThanOrEqual(bytesMax * 1.000_001);
      expect(share).toBeGreaterThanOrEqual(bytesMax / logBytes.length);
    }),
  );
});

const unlimited = {
  historyBytes: Infinity,
  partitionBytesMax: Infinity,
  logBytesMax: Infinity,
  retentionBytesMax: Infinity,
};

/** Returns a log of 100 old entries of 100 bytes, each of which occupies `diskBytes`. */
function logOf(diskBytes: number, readSeq = Infinity): RetainedLog {
  const bytesAfter = Array.from({ length: 101 }, (_, seq) => (100 - seq) * diskBytes);
  const space = { baseSeq: 0, step: 1, bytesAfter };
  return { baseSeq: 0, lastSeq: 100, bytes: 10_000, space, oldSeq: 100, readSeq };
}

it.each([{ historyBytes: 90_000 }, { retentionBytesMax: 180_000 }])(
  'divides %j among the logs by disk space',
  (budget) => {
    const logs = [logOf(100), logOf(1_000), logOf(4_000)];
    const plan = planRetention(logs, { ...unlimited, ...budget });
    expect(logs.map((log) => plan.historySeq(log))).toEqual([0, 60, 90]);
  },
);

it('gives an archiver the disk space that the others do not need, and drops only the largest backlog', () => {
  const logs = [logOf(4_000), logOf(4_000, 100), logOf(4_000, 90), logOf(4_000, 50)];
  const plan = planRetention(logs, { ...unlimited, retentionBytesMax: 80_000 });
  expect(logs.map((log) => plan.archiveSeq(log))).toEqual([Infinity, 100, 90, Infinity]);
});
