/**
 * Smoke test: a cluster of real processes with the default settings survives the loss of a worker.
 *
 * @level default
 */
import { afterAll, beforeAll, expect, it, jest } from '@jest/globals';
import { connect } from '@kvorum/client';
import { ProcessCluster } from '../harness/cluster.js';

jest.setTimeout(180_000);

let cluster: ProcessCluster;

beforeAll(async () => {
  // The launcher must not restart the killed worker, so that only failover can serve the requests.
  cluster = await ProcessCluster.start(['--restart-delay', '600s']);
});

afterAll(() => cluster.stop());

it('a cluster serves acknowledged writes and accepts new ones after a primary is killed', async () => {
  const { workers } = await cluster.status();
  const kv = connect(
    workers.map(({ url }) => url),
    { timeoutMs: 120_000 },
  );
  const keys = Array.from({ length: 40 }, (_, index) => `key-${index}`);
  await Promise.all(keys.map((key) => kv.put(key, `value of ${key}`)));

  const { primary } = await cluster.explain('key-0');
  process.kill(await cluster.pidOf(primary), 'SIGKILL');

  const values = await Promise.all(keys.map(async (key) => (await kv.get(key))?.value));
  expect(values).toEqual(keys.map((key) => `value of ${key}`));
  await kv.put('key-0', 'written after the failover');
  expect((await kv.get('key-0'))?.value).toBe('written after the failover');
  expect((await cluster.explain('key-0')).primary).not.toBe(primary);
});
