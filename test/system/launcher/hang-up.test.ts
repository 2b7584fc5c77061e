/**
 * Tests that a cluster started with `nohup` or as a service outlives the terminal that started it.
 *
 * @level full
 */
import { afterEach, expect, it, jest } from '@jest/globals';
import { isAlive, longTimeouts, ProcessCluster } from '../harness/cluster.js';

jest.setTimeout(120_000);
let cluster: ProcessCluster | null = null;

afterEach(async () => {
  await cluster?.stop();
  cluster = null;
});

it('a cluster ignores SIGHUP when it is not attached to a terminal', async () => {
  cluster = await ProcessCluster.start([...longTimeouts, '--workers', '3', '--partitions', '8']);
  const pids = [cluster.processes.pid, ...(await cluster.serverPids())];
  expect(pids).toHaveLength(5);
  cluster.processes.signal('SIGHUP');
  await cluster.settled();
  expect(pids.every(isAlive)).toBe(true);
  const put = await fetch(`${cluster.workerUrl(0)}/v1/kv/a`, { method: 'PUT', body: 'hello' });
  expect(put.status).toBe(201);
});
