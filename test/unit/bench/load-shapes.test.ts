/**
 * Tests the key distribution and the fixed-rate schedule of the load generator.
 *
 * @level gate
 */
import { expect, it } from '@jest/globals';
import { times } from '../../../tools/bench/harness/indexing.js';
import { measureAtRate } from '../../../tools/bench/harness/open-loop.js';
import { sum } from '../../../tools/bench/harness/statistics.js';
import { sleep } from '../../../tools/bench/harness/timing.js';
import { zipfian } from '../../../tools/bench/harness/zipfian.js';

it.each([1, 2, 100, 5_000, 10_000])('the %i most popular keys get their Zipfian share of requests', (top) => {
  const keys = 10_000;
  const rankOf = zipfian(keys);
  const weight = (count: number) => sum(times(count, (rank) => (rank + 1) ** -0.99));
  const share = times(1_000, (index) => rankOf(index / 1_000)).filter((rank) => rank < top).length / 1_000;
  expect(Math.abs(share - weight(top) / weight(keys))).toBeLessThan(0.02);
});

it('a load at a fixed rate omits no request when the system falls behind', async () => {
  let calls = 0;
  const load = {
    clients: 2,
    connect: () => Promise.resolve({ close: () => undefined }),
    prepare: () => () => (calls++ === 0 ? Promise.reject(new Error('rejected')) : sleep(0.01)),
  };
  const { latencies, ...errors } = await measureAtRate(load, 1_000, { seconds: 0.03, leadInSeconds: 0.01 });
  expect([calls, latencies.count]).toEqual([40, 30]);
  expect(errors).toEqual({ failed: 1, firstError: 'Error: rejected' });
});
