import { describe, expect, it } from '@jest/globals';
import type { ConsistentCut } from '../../../core/backup/consistent-cut.js';
import { checkConsistentCuts } from '../../simulation/checkers/consistent-cuts.js';
import { at, put } from './calls.js';

/** Writes to one key in each of two partitions. */
const history = [
  put(0, 1, 'a', at(1)),
  { ...put(2, 3, 'b', at(1), { key: 'other' }), partition: 1 },
  put(4, 5, 'c', at(2)),
];

function cut(...seqs: number[]): ConsistentCut {
  return { wallMs: 0, positions: seqs.map((seq, partition) => ({ partition, epoch: 1, seq })) };
}

describe('the checker that verifies that a backup’s cut across partitions is consistent', () => {
  it('accepts a cut in which no included write is missing an earlier write', () => {
    expect(checkConsistentCuts(history, [cut(0, 0), cut(1, 0), cut(1, 1), cut(2, 1)])).toBeUndefined();
  });

  it('rejects a cut that includes a write but lacks an earlier one', () => {
    expect(checkConsistentCuts(history, [cut(2, 0)])).toMatch(/has 1-2 of k .* lacks 1-1 of other/);
    expect(checkConsistentCuts(history, [cut(0, 1)])).toMatch(/has 1-1 of other .* lacks 1-1 of k/);
  });

  it('treats a retried write as having started when it was first sent', () => {
    const extras = { idempotencyKey: 'x' };
    const lostTry = put(0, Infinity, 'a', { type: 'unknown' }, extras);
    const tries = [lostTry, put(6, 7, 'a', at(1), extras)];
    const other = { ...put(2, 3, 'b', at(1), { key: 'other' }), partition: 1 };
    expect(checkConsistentCuts([...tries, other], [cut(1, 0)])).toBeUndefined();
  });
});
