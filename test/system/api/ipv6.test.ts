/**
 * Tests a cluster that listens only on IPv6.
 *
 * @level full
 */
import { afterEach, expect, jest } from '@jest/globals';
import { itWith } from '../../support/conditional-tests.js';
import { longTimeouts, ProcessCluster } from '../harness/cluster.js';
import { until } from '../../support/until.js';

jest.setTimeout(120_000);
let cluster: ProcessCluster | null = null;

afterEach(async () => {
  await cluster?.stop();
  cluster = null;
});

itWith('ipv6')('a cluster starts on an IPv6 address and serves requests on every worker', async () => {
  cluster = await ProcessCluster.start([
    ...longTimeouts,
    '--host',
    '::1',
    '--workers',
    '3',
    '--partitions',
    '8',
  ]);
  const put = await fetch(`${cluster.workerUrl(0)}/v1/kv/a`, { method: 'PUT', body: 'hello' });
  expect(put.status).toBe(201);
  expect(await (await fetch(`${cluster.workerUrl(2)}/v1/kv/a`)).text()).toBe('hello');
  const { workers } = await cluster.status();
  expect(workers.map(({ url }) => url)).toEqual([0, 1, 2].map((index) => cluster?.workerUrl(index)));
  const url = `${cluster.workerUrl(1)}/v1/kv/greeting`;
  // The URL must be quoted, because a shell treats brackets as a glob pattern.
  const line = `curl -i '${url}'`;
  await until(line, () => cluster?.output.includes(line) === true);
});
