/**
 * Tests that a worker restarts and serves its data when its disk is completely full.
 *
 * @level full
 */
import { afterEach, expect, jest } from '@jest/globals';
import { ProcessCluster } from '../harness/cluster.js';
import { SmallDisks } from './small-disks.js';
import { itWith } from '../../support/conditional-tests.js';
import { until } from '../../support/until.js';

jest.setTimeout(300_000);
const workers = ['worker-1', 'worker-2', 'worker-3'];
let cluster: ProcessCluster | null = null;

afterEach(async () => {
  await cluster?.stop();
  cluster = null;
});

itWith('small disks')('a cluster starts even if its disks are full', async () => {
  const disks = new SmallDisks(workers, 256 * 1024 * 1024);
  const options = ['--workers', '3', '--partitions', '8', '--restart-delay', '1s'];
  const running = await ProcessCluster.start(options, disks);
  cluster = running;
  const keys = Array.from({ length: 50 }, (_, index) => `/v1/kv/key-${index}`);
  for (const key of keys) {
    const { status } = await fetch(`${running.workerUrl(0)}${key}`, {
      method: 'PUT',
      body: 'x'.repeat(20_000),
    });
    expect(status).toBe(201);
  }
  await until('every reserve', () => workers.every((worker) => disks.files(worker).has('reserve')));
  const ended = await Promise.all(workers.map((worker) => running.pidOf(worker)));
  for (const worker of workers) disks.fill(worker);
  for (const pid of ended) process.kill(pid, 'SIGKILL');
  await until('all workers again', async () => {
    const found = (await running.status()).workers;
    const areNew = found.every(({ pid, state }) => pid !== null && !ended.includes(pid) && state === 'ready');
    return areNew;
  });
  for (const [index, key] of keys.entries()) {
    const { status } = await fetch(`${running.workerUrl(index % 3)}${key}`);
    expect(status).toBe(200);
  }
  for (const worker of workers) disks.freeSpace(worker);
  await until('writes', async () => {
    const { status } = await fetch(`${running.workerUrl(1)}/v1/kv/after`, { method: 'PUT', body: 'x' });
    return status === 201 || status === 200;
  });
});
