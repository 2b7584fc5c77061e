/**
 * A primary must reject a transaction before it loads enough stored values to exhaust its memory.
 *
 * @level full
 */
import { afterAll, beforeAll, expect, it, jest } from '@jest/globals';
import { longTimeouts, ProcessCluster } from '../harness/cluster.js';
import { until } from '../../support/until.js';

jest.setTimeout(300_000);
let cluster: ProcessCluster;

beforeAll(async () => {
  cluster = await ProcessCluster.start([
    ...longTimeouts,
    '--workers',
    '1',
    '--partitions',
    '4',
    '--no-restart',
  ]);
});
afterAll(() => cluster.stop());

async function statusOf(method: string, path: string, body: string): Promise<number> {
  const response = await fetch(cluster.workerUrl(0) + path, { method, body });
  await response.arrayBuffer();
  return response.status;
}

/** Retries a request for as long as it returns one of the given statuses. */
function statusAfter(transient: number[], ...request: Parameters<typeof statusOf>): Promise<number> {
  return until(`a status other than ${transient.join(', ')}`, async (observe) => {
    const status = observe(await statusOf(...request));
    return !transient.includes(status) && status;
  });
}

it('a transaction is rejected if its conditions refer to more than 128 MiB of stored values', async () => {
  const value = 'v'.repeat(1024 * 1024);
  const keys = Array.from({ length: 129 }, (_, index) => `{t}${index}`);
  const busy = [429, 503, 504];
  for (const key of keys)
    expect(await statusAfter(busy, 'PUT', `/v1/kv?key=${key}`, value)).toBeLessThan(300);
  const check = (checked: string[]) => JSON.stringify({ if: checked.map((key) => ({ key, exists: true })) });
  // The latest values count only once they have moved from the log to the table.
  expect(await statusAfter([200, ...busy], 'POST', '/v1/txn', check(keys))).toBe(413);
  expect(await statusAfter(busy, 'POST', '/v1/txn', check(keys.slice(1)))).toBe(200);
});
