/**
 * Tests that stale disks, and disks from another cluster, are detected, quarantined and rebuilt.
 *
 * @level full
 */
import { readdirSync, rmSync } from 'node:fs';
import { afterAll, beforeAll, expect, it, jest } from '@jest/globals';
import { sleep } from '../harness/cluster.js';
import type { ClusterState } from '../harness/cluster-state.js';
import { ManualCluster } from '../harness/manual-cluster.js';

jest.setTimeout(400_000);
/** Shared by all tests. Each test injects faults and leaves the cluster fully replicated. */
let running: ManualCluster;

beforeAll(async () => {
  running = await ManualCluster.create(3);
  await startAll();
});

afterAll(() => running.stop());

async function startAll(): Promise<void> {
  running.startController();
  for (const number of [1, 2, 3]) running.startWorker(number);
  await running.settled();
}

const isServed = ({ partitions }: ClusterState) => partitions.total > 0 && partitions.withoutQuorum === 0;
const keys = Array.from({ length: 40 }, (_, index) => `key-${index}`);

async function fill(worker: number, value: string): Promise<void> {
  for (const key of keys) expect([200, 201]).toContain((await running.request(worker, key, value))[0]);
}

async function readAll(worker: number): Promise<string[]> {
  return Promise.all(keys.map(async (key) => (await running.request(worker, key))[1]));
}

it('a cluster loses no data when one worker restarts from an old disk snapshot while the worker with the latest data is down', async () => {
  await fill(1, 'before the snapshot');
  running.snapshot('worker-2', 'snapshot');
  await running.kill('worker-3');
  await running.until('served by two', isServed);
  await fill(1, 'after the snapshot');
  // The controller learns the new log positions with the next heartbeat.
  await sleep(1_500);
  await running.kill('worker-1');
  await running.kill('worker-2');
  running.restore('snapshot', 'worker-2');
  running.startWorker(2);
  running.startWorker(3);
  await running.until('the stale disk is detected', ({ partitions }) => {
    const isNoticed = running.logOf('controller').includes('its disk is stale');
    return isNoticed && partitions.withoutQuorum === partitions.total;
  });
  expect((await running.request(3, 'key-0'))[0]).toBe(503);
  running.startWorker(1);
  await running.ended('worker-2');
  running.startWorker(2);
  await running.settled();
  expect(await readAll(2)).toEqual(keys.map(() => 'after the snapshot'));
  expect(readdirSync(running.of('worker-2')).some((name) => name.includes('disowned'))).toBe(true);
});

it('a cluster keeps serving when a worker gets a volume from an earlier cluster of the same name', async () => {
  const all = ['controller', 'worker-1', 'worker-2', 'worker-3'];
  await fill(1, 'of the earlier cluster');
  for (const name of all) await running.kill(name);
  running.restore('worker-3', 'left-over');
  for (const name of all) rmSync(running.of(name), { recursive: true, force: true });
  await startAll();
  await fill(1, 'of the new cluster');
  await running.kill('worker-3');
  running.restore('left-over', 'worker-3');
  running.startWorker(3);
  await running.until('the others serve', isServed);
  await running.ended('worker-3');
  expect(running.logOf('worker-3')).toContain('left over from an earlier cluster');
  running.startWorker(3);
  await running.settled();
  expect(await readAll(3)).toEqual(keys.map(() => 'of the new cluster'));
});

it('a cluster recovers automatically from the loss of the persisted ring configuration and one worker’s data directory', async () => {
  await fill(1, 'before the loss');
  for (const name of ['controller', 'worker-2']) {
    await running.kill(name);
    rmSync(running.of(name), { recursive: true, force: true });
  }
  running.startController();
  running.startWorker(2);
  await running.settled();
  expect(await readAll(2)).toEqual(keys.map(() => 'before the loss'));
});
