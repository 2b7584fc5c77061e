/**
 * Checks that every kind of write counts toward the quorum latency and the request rate of the dashboard.
 *
 * @level full
 */
import { afterAll, beforeAll, expect, it, jest } from '@jest/globals';
import { longTimeouts, ProcessCluster } from '../harness/cluster.js';

const workers = 3;
const quorumWrites = 'kvorum_quorum_write_duration_seconds_count';
let cluster: ProcessCluster;

jest.setTimeout(120_000);

beforeAll(async () => {
  cluster = await ProcessCluster.start([...longTimeouts, '--workers', String(workers), '--partitions', '8']);
});

afterAll(() => cluster.stop());

/** Sends a request, given as a method and a path, and returns the `version` of its response. Throws if it fails. */
async function send(request: string, body?: string, ifMatch?: string): Promise<string | undefined> {
  const [method, target] = request.split(' ');
  const headers: Record<string, string> = ifMatch === undefined ? {} : { 'If-Match': `"${ifMatch}"` };
  const response = await fetch(`${cluster.workerUrl(0)}${target}`, { method, body, headers });
  const text = await response.text();
  if (!response.ok) throw new Error(`${request}: ${response.status} ${text}`);
  return /"version":"([^"]+)"/.exec(text)?.[1];
}

/** Returns the sums over all workers of the quorum latency samples and of the requests. */
async function readCounts(): Promise<{ writes: number; requests: number }> {
  const pages = await Promise.all(
    Array.from({ length: workers }, async (_, index) =>
      (await fetch(`${cluster.workerUrl(index)}/metrics`)).text(),
    ),
  );
  const lines = pages.join('\n').split('\n');
  const sum = (name: string) =>
    lines
      .filter((line) => line.startsWith(name))
      .reduce((total, line) => total + Number(line.split(' ').at(-1)), 0);
  return { writes: sum(quorumWrites), requests: sum('kvorum_requests_total') };
}

const put = (key: string) => ({ op: 'put', key, value: 'v' });
const enqueue = (queue: string) => `POST /v1/kv?key={${queue}}/&enqueue`;
const claim = (queue: string) => `POST /v1/claim?prefix={${queue}}/&ttl=3600`;

const cases: { name: string; setup?: string[]; request: string; body?: string }[] = [
  { name: 'a put', request: 'PUT /v1/kv/put', body: 'v' },
  { name: 'a put with a TTL', request: 'PUT /v1/kv/ttl?ttl=3600', body: 'v' },
  { name: 'a delete', setup: ['PUT /v1/kv/delete'], request: 'DELETE /v1/kv/delete' },
  { name: 'a batch', request: 'POST /v1/batch', body: JSON.stringify([put('batch')]) },
  {
    name: 'a transaction',
    request: 'POST /v1/txn',
    body: JSON.stringify({ do: [put('{txn}a'), put('{txn}b')] }),
  },
  {
    name: 'an import',
    request: 'PUT /v1/import?partial=true',
    body: '{"key":"import","value":"v"}\n',
  },
  { name: 'an increment', request: 'POST /v1/kv/counter?increment=1' },
  { name: 'an enqueue', request: enqueue('a'), body: 'v' },
  { name: 'a claim', setup: [enqueue('b')], request: claim('b') },
  {
    name: 'a release',
    setup: ['PUT /v1/kv?key={c}/0000000000000001', claim('c')],
    request: 'POST /v1/kv?key={c}/0000000000000001&release=3600',
  },
  {
    name: 'a renewal',
    setup: ['PUT /v1/kv/renew?ttl=3600'],
    request: 'POST /v1/kv/renew?renew=7200',
  },
  {
    name: 'a range delete',
    setup: ['PUT /v1/kv/range/1'],
    request: 'DELETE /v1/keys?prefix=range/',
  },
];

// This test runs first, because workers write clock checkpoints in the background once a key has a TTL.
it('a read counts as a request, but not toward quorum latency', async () => {
  await send('PUT /v1/kv/read', 'v');
  const { writes, requests } = await readCounts();
  await send('GET /v1/kv/read');
  expect(await readCounts()).toEqual({ writes, requests: requests + 1 });
});

it.each(cases)(
  '$name counts as a request and toward quorum latency',
  async ({ setup = [], request, body }) => {
    let version: string | undefined;
    for (const step of setup) version = await send(step, step.includes('/claim') ? undefined : 'v');
    const before = await readCounts();
    await send(request, body, /(renew|release)=/.test(request) ? version : undefined);
    const after = await readCounts();
    expect(after.requests).toBe(before.requests + 1);
    expect(after.writes).toBeGreaterThan(before.writes);
  },
);
