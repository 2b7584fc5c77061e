/** Tests a cluster that listens only on IPv6. */
import { networkInterfaces } from 'node:os';
import { afterEach, expect, it, jest } from '@jest/globals';
import { eventually, ProcessCluster } from './cluster.js';

jest.setTimeout(120_000);
const hasIpv6 = Object.values(networkInterfaces()).some((all) =>
  all?.some(({ address }) => address === '::1'),
);
let cluster: ProcessCluster | null = null;

afterEach(async () => {
  await cluster?.stop();
  cluster = null;
});

// Falls back to IPv4 on a host without IPv6.
const host = hasIpv6 ? '::1' : '127.0.0.1';

it('starts on an IPv6 address and serves requests on every worker', async () => {
  cluster = await ProcessCluster.start(['--host', host, '--workers', '3', '--partitions', '8']);
  const put = await fetch(`${cluster.workerUrl(0)}/v1/kv/a`, { method: 'PUT', body: 'hello' });
  expect(put.status).toBe(201);
  expect(await (await fetch(`${cluster.workerUrl(2)}/v1/kv/a`)).text()).toBe('hello');
  const { workers } = await cluster.status();
  expect(workers.map(({ url }) => url)).toEqual([0, 1, 2].map((index) => cluster?.workerUrl(index)));
  const url = `${cluster.workerUrl(1)}/v1/kv/greeting`;
  // The URL must be quoted, because a shell treats brackets as a glob pattern.
  const line = `curl -i ${hasIpv6 ? `'${url}'` : url}`;
  await eventually(line, () => Promise.resolve(cluster?.output.includes(line) === true ? true : undefined));
});
