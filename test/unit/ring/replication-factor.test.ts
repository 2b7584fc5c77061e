/** Tests the default replication factor, which applies when none is configured. */
import { describe, expect, it } from '@jest/globals';
import { desiredReplicationFactor } from '../../../core/ring/replication-factor.js';

describe('the replication factor', () => {
  it.each([
    [0, 0, 1],
    [1, 0, 1],
    [2, 0, 2],
    [4, 0, 3],
    [4, 1, 3],
    [9, 2, 3],
    // Removing workers does not lower the factor, but a configured factor above three lapses when it is
    // unset.
    [1, 3, 3],
    [6, 5, 3],
  ])('with %i workers changes from %i to %i', (workers, before, expected) => {
    expect(desiredReplicationFactor({ chosen: null, workers, before })).toBe(expected);
  });

  it('equals the explicitly configured value, regardless of the number of workers', () => {
    expect(desiredReplicationFactor({ chosen: 1, workers: 4, before: 3 })).toBe(1);
    expect(desiredReplicationFactor({ chosen: 5, workers: 4, before: 3 })).toBe(5);
  });
});
