/**
 * Tests unsafe recovery after every disk is restored from a snapshot taken at a different time. Each disk
 * lacks writes that its peers saw it acknowledge, so the cluster cannot determine what is missing. An
 * administrator confirms the data loss with the token from the status.
 *
 * @level full
 */
import { rmSync } from 'node:fs';
import { afterEach, expect, it, jest } from '@jest/globals';
import { sleep } from '../harness/cluster.js';
import type { ClusterState } from '../harness/cluster-state.js';
import { ManualCluster } from '../harness/manual-cluster.js';

jest.setTimeout(400_000);
let cluster: ManualCluster | null = null;

afterEach(async () => {
  await cluster?.stop();
  cluster = null;
});

const workers = [1, 2, 3];
const notedMs = 5_000;
const keys = Array.from({ length: 60 }, (_, index) => `key-${index}`);

async function fill(running: ManualCluster, value: string): Promise<void> {
  for (const key of keys) expect([200, 201]).toContain((await running.request(1, key, value))[0]);
}

it.each(['gone too', 'still there'])(
  'a cluster recovers once the data loss is confirmed, when the persisted ring configuration is %s',
  async (document) => {
    const running = await ManualCluster.create(workers.length);
    cluster = running;
    running.startController();
    for (const number of workers) running.startWorker(number);
    await running.settled();
    await fill(running, '0');
    for (const number of workers) {
      // Peer acknowledgments are persisted with a short delay.
      await sleep(number === 3 ? notedMs : 500);
      running.snapshot(`worker-${number}`, `snapshot-${number}`);
      await fill(running, String(number));
    }
    if (document === 'still there') {
      // Each ring change records the progress of the local stores, which lets the controller detect stale
      // disks.
      await sleep(notedMs);
      await running.kill('worker-3');
      running.startWorker(3);
      await sleep(notedMs);
      await running.settled();
    }
    for (const name of ['controller', ...workers.map((number) => `worker-${number}`)])
      await running.kill(name);
    for (const number of workers) running.restore(`snapshot-${number}`, `worker-${number}`);
    if (document === 'gone too') rmSync(running.of('controller'), { recursive: true, force: true });
    running.startController();
    // Without the ring, only worker 3 has evidence of the rollback. The others must not form a quorum before it runs.
    for (const number of [3, 2]) running.startWorker(number);
    await running.until('the rollback is detected', () =>
      /its disk (is stale|lost acknowledged writes)/.test(running.logOf('controller')),
    );
    running.startWorker(1);
    const offered = (state: ClusterState) => state.unconfirmedDataLoss;
    await running.until('the data loss is reported', (state) => offered(state) !== null);
    // Partitions are added to the report one at a time, as their failovers fail.
    await sleep(12_000);
    const { token, partitions } = offered(await running.status()) ?? { token: '', partitions: [] };
    expect(partitions.length).toBeGreaterThan(0);
    await running.kill('controller');
    running.startController('--accept-data-loss', token);
    await running.settled();
    for (const key of keys) {
      const [status, value] = await running.request(2, key);
      expect([status, ['0', '1', '2'].includes(value)]).toEqual([200, true]);
    }
    await fill(running, 'after the loss');
  },
);
