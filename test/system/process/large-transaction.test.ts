/** A primary must reject a transaction before it loads enough stored values to exhaust its memory. */
import { afterAll, beforeAll, expect, it, jest } from '@jest/globals';
import { ProcessCluster } from './cluster.js';

jest.setTimeout(300_000);
let cluster: ProcessCluster;

beforeAll(async () => {
  cluster = await ProcessCluster.start(['--workers', '1', '--partitions', '4', '--no-restart']);
});
afterAll(() => cluster.stop());

async function statusOf(method: string, path: string, body: string): Promise<number> {
  const response = await fetch(cluster.workerUrl(0) + path, { method, body });
  await response.arrayBuffer();
  return response.status;
}

/** Retries a request for as long as it returns one of the given statuses. */
async function statusAfter(transient: number[], ...request: Parameters<typeof statusOf>): Promise<number> {
  const deadline = Date.now() + 60_000;
  for (;;) {
    const status = await statusOf(...request);
    if (!transient.includes(status) || Date.now() > deadline) return status;
    await new Promise((resolve) => setTimeout(resolve, 250));
  }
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
