/** Tests that a cluster started with `nohup` or as a service outlives the terminal that started it. */
import { afterEach, expect, it, jest } from '@jest/globals';
import { isAlive, ProcessCluster, sleep } from './cluster.js';

jest.setTimeout(120_000);
let cluster: ProcessCluster | null = null;

afterEach(async () => {
  await cluster?.stop();
  cluster = null;
});

it('a cluster ignores SIGHUP when it is not attached to a terminal', async () => {
  cluster = await ProcessCluster.start(['--workers', '3', '--partitions', '8']);
  const pids = await cluster.processes();
  expect(pids).toHaveLength(5);
  for (const pid of pids) process.kill(pid, 'SIGHUP');
  await sleep(1_000);
  expect(pids.every(isAlive)).toBe(true);
  const put = await fetch(`${cluster.workerUrl(0)}/v1/kv/a`, { method: 'PUT', body: 'hello' });
  expect(put.status).toBe(201);
});
