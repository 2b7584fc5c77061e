/**
 * Tests a large lease against real worker processes. The cluster must sustain 200 renewals per second, so the test
 * cannot share the CPU with another one.
 *
 * @level full
 * @exclusive
 */
import { afterAll, beforeAll, describe, expect, it, jest } from '@jest/globals';
import { connect, count, lease } from '@kvorum/client';
import { longTimeouts, ProcessCluster } from '../harness/cluster.js';
import { killWorkers } from './worker-killer.js';

let cluster: ProcessCluster;
let urls: string[];

jest.setTimeout(300_000);

beforeAll(async () => {
  cluster = await ProcessCluster.start([...longTimeouts, '--partitions', '16', '--restart-delay', '500']);
  urls = [0, 1, 2, 3].map((index) => cluster.workerUrl(index));
});

afterAll(() => cluster.stop());

describe('the client library with a real cluster', () => {
  it('keeps the 2,000 keys of a lease alive while a worker is killed', async () => {
    const [keys, ttl] = [2_000, 30];
    // The client starts at the first worker, which is the one that is killed.
    const random = jest.spyOn(Math, 'random').mockReturnValue(0);
    const kv = connect(urls, { timeoutMs: 50_000 }).collection('leased/');
    random.mockRestore();
    const held = lease(kv, { ttl });
    try {
      for (let first = 0; first < keys; first += 100)
        await Promise.all(Array.from({ length: 100 }, (_, at) => held.put(String(first + at), 'up')));
      await kv.put('not renewed', '', { ttl });
      await killWorkers(cluster, (kills) => kills === 1);
      // These updates race with the renewals, until the other keys have outlived their first TTL.
      while ((await kv.get('not renewed')) !== undefined) await held.put('0', 'updated');
      expect([held.signal.reason, await count(kv)]).toEqual([undefined, keys]);
    } finally {
      await held.revoke();
    }
    expect(await count(kv)).toBe(0);
  });
});
