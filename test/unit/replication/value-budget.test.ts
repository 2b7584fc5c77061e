import { expect, it } from '@jest/globals';
import { TransactionMemoryBudget } from '../../../node/replica/transaction-memory-budget.js';

it('a stalled partition that has used up the shared memory budget for transactions blocks other partitions only temporarily', () => {
  let now = 0;
  const budget = new TransactionMemoryBudget({ now: () => now }, (run) => run());
  const isAdmitted = (partition: number) =>
    budget.reserve(partition, 16 * 1024 * 1024, () => undefined) !== null;
  expect([0, 0, 1].map(isAdmitted)).toEqual([true, false, false]);
  now = 10_000;
  expect([0, 1, 2].map(isAdmitted)).toEqual([false, true, false]);
});
