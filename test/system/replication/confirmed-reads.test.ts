/**
 * Tests a cluster that is configured to confirm every read with a quorum.
 *
 * @level full
 */
import { afterEach, expect, it, jest } from '@jest/globals';
import { longTimeouts, ProcessCluster } from '../harness/cluster.js';

jest.setTimeout(120_000);
let cluster: ProcessCluster | null = null;

afterEach(async () => {
  await cluster?.stop();
  cluster = null;
});

it('with --read-mode quorum, every read is confirmed by a quorum instead of a read lease', async () => {
  cluster = await ProcessCluster.start([
    ...longTimeouts,
    '--workers',
    '3',
    '--partitions',
    '8',
    '--read-mode',
    'quorum',
  ]);
  const urls = [0, 1, 2].map((index) => cluster?.workerUrl(index) ?? '');
  const keys = Array.from({ length: 10 }, (_, index) => `/v1/kv/key-${index}`);
  for (const key of keys) await fetch(`${urls[0]}${key}`, { method: 'PUT', body: key });
  for (const url of urls) {
    for (const key of keys) expect(await (await fetch(`${url}${key}`)).text()).toBe(key);
  }
  const counts = { lease: 0, quorum: 0 };
  for (const url of urls) {
    const metrics = await (await fetch(`${url}/metrics`)).text();
    for (const [, path, count] of metrics.matchAll(/^kvorum_reads_total\{path="(lease|quorum)"\} (\d+)$/gm))
      counts[path as keyof typeof counts] += Number(count);
  }
  expect(counts).toEqual({ lease: 0, quorum: urls.length * keys.length });
});
