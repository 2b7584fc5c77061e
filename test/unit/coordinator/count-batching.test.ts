import { expect, it } from '@jest/globals';
import type { RangeResponse, RangeReadOutcome } from '../../../core/protocol/messages/range-read.js';
import { LocalRangePageReader } from '../../../node/cluster/coordinator/ranges/local-range-page-reader.js';
import { EventLoopBudget } from '../../../node/cluster/event-loop-budget.js';
import { buildRangeQuery } from '../../../core/protocol/model/range-query.js';

it('counting many keys is spread over several event loop iterations', () => {
  const turns: (() => void)[] = [];
  let reads = 0;
  const readRange = (_partitions: unknown, _read: unknown, done: unknown) => {
    reads += 1;
    (done as (outcome: RangeReadOutcome) => void)({
      type: 'found',
      packed: new Uint8Array(0),
      count: 20_000,
      next: null,
    });
  };
  const partitions = Array.from({ length: 10 }, (_, partition) => ({ partition, epoch: 1 }));
  const query = buildRangeQuery({ start: Uint8Array.of(1), end: null }, 1, 'count');
  const responses: RangeResponse[] = [];
  const budget = new EventLoopBudget(1_500, (run) => turns.push(run));
  new LocalRangePageReader({ readRange }, budget, { partitions, query }, (response) =>
    responses.push(response),
  ).start();
  expect(reads).toBe(1);
  while (turns.length > 0) turns.shift()?.();
  expect(responses.map(({ count }) => count)).toEqual([200_000]);
});
