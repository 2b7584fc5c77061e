import { describe, expect, it } from '@jest/globals';
import { checkScaleDown } from '../../../cli/local/scale-down-check.js';
import type { RingRecord } from '../../../core/ring/ring-record.js';
import { buildRing } from '../../support/ring-builder.js';

/** Builds a ring with one partition for each list of worker numbers. */
function ringOn(...partitions: number[][]): RingRecord {
  const ring = buildRing(1, 5, 'worker-1');
  const [first] = ring.partitions;
  if (first === undefined) throw new Error('a ring has partitions');
  const votersOf = (numbers: number[]) =>
    numbers.map((number) => ({ id: `worker-${number}`, storeId: `store-${number}` }));
  return {
    ...ring,
    partitionCount: partitions.length,
    partitions: partitions.map((numbers) => ({ ...first, voters: votersOf(numbers) })),
  };
}

const firstThree = ['worker-1', 'worker-2', 'worker-3'];

describe('restarting a cluster with fewer workers', () => {
  it('is allowed while every partition keeps a majority of its voters', () => {
    expect(checkScaleDown(ringOn([1, 2, 3], [1, 2, 4], [4, 3, 2]), firstThree)).toBe('');
  });

  it('is rejected with the names of the omitted workers if partitions would lose their quorum', () => {
    const message = checkScaleDown(ringOn([1, 2, 3], [1, 4, 5], [5, 3, 2]), firstThree);
    expect(message).toContain('--workers 3 omits worker-4, worker-5, without which 1 of 3 partitions');
  });

  it('is rejected if an omitted worker holds a replica of a partition that has only one or two replicas', () => {
    expect(checkScaleDown(ringOn([3, 4]), firstThree)).toContain('omits worker-4');
    expect(checkScaleDown(ringOn([4]), firstThree)).toContain('omits worker-4');
  });
});
