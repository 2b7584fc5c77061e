/**
 * Tests the endpoints other than key access: status, probes, the OpenAPI specification and metrics. Responses
 * are validated against the specification.
 */
import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import { CoordinatorRequestStats } from '../../../node/cluster/coordinator/coordinator-options.js';
import { openApi30Document, openApiDocument } from '../../../node/rest/openapi/openapi.js';
import { dataRoutes } from '../../../node/rest/data-routes.js';
import { validateResponse, parseProblem } from './openapi-validator.js';
import { registerGatewayMetrics } from '../../../node/rest/api-metrics.js';
import { latencySlotIndexAt, latencySlotMs } from '../../../core/status-snapshot/latency-history.js';
import type { WorkerActivityReport } from '../../../node/telemetry/status/worker-activity-report.js';
import { Metrics } from '../../../platform/metrics/metrics.js';
import { RunningApi } from './running-api.js';

let api: RunningApi;

beforeEach(async () => {
  api = await new RunningApi().start();
});
afterEach(() => api.stop());

async function read(declaredPath: string, path = declaredPath): Promise<unknown> {
  const response = await api.fetch(path);
  expect(response.status).toBe(200);
  const body = await validateResponse('GET', declaredPath, response);
  return JSON.parse(new TextDecoder().decode(body)) as unknown;
}

describe('status endpoints', () => {
  it('return the ring configuration', async () => {
    expect(await read('/v1/ring')).toEqual(api.ring);
  });

  it('return the cluster status as seen by the worker that serves the request', async () => {
    const ring = api.ring;
    if (ring !== null)
      ring.members = {
        a: { host: '127.0.0.1', peerPort: 1, clientPort: 7401, zone: 'z1', node: '', state: 'active' },
        b: { host: '127.0.0.2', peerPort: 2, clientPort: 7402, zone: 'z2', node: '', state: 'draining' },
        c: { host: '127.0.0.3', peerPort: 3, clientPort: 7403, zone: 'z3', node: '', state: 'active' },
      };
    const url = 'http://127.0.0.1:7401';
    expect(await read('/v1/status')).toMatchObject({
      ringVersion: 7,
      phase: 'degraded',
      workers: [
        { id: 'a', url, pid: 42, state: 'ready', zone: 'z1', primaries: 1, replicas: 1 },
        { id: 'b', state: 'draining', primaries: 0, replicas: 1 },
        { id: 'c', state: 'unreachable', replicas: 1 },
      ],
      partitions: { total: 1, underReplicated: 1, withoutQuorum: 0, lowReplicationFactor: 0, moving: 0 },
      reportedBy: 'a',
    });
  });

  it('count a partition as unavailable during a reconfiguration only if its primary is blocked', async () => {
    const [record] = api.ring?.partitions ?? [];
    if (record === undefined) throw new Error('no partition');
    record.attempt = record.epoch + 1;
    expect(await read('/v1/status')).toMatchObject({ partitions: { withoutQuorum: 0, moving: 1 } });
    api.isPrimaryBlocked = true;
    expect(await read('/v1/status')).toMatchObject({
      phase: 'unavailable',
      partitions: { total: 1, fullyReplicated: 0, withoutQuorum: 1 },
    });
  });

  it('report a cluster with a single replica as degraded', async () => {
    const { ring } = api;
    if (ring === null) throw new Error('no ring');
    ring.replicationFactor = 1;
    for (const record of ring.partitions) record.voters = record.voters.filter(({ id }) => id === 'a');
    expect(await read('/v1/status')).toMatchObject({
      phase: 'degraded',
      partitions: {
        total: 1,
        fullyReplicated: 1,
        underReplicated: 0,
        withoutQuorum: 0,
        lowReplicationFactor: 1,
      },
    });
  });

  it('explain which partition and replicas store a key', async () => {
    expect(await read('/v1/explain/{key}', '/v1/explain/some%2Fkey//%C3%A9')).toMatchObject({
      key: 'some/key//é',
      partition: 0,
      epoch: 3,
      primary: 'a',
      voters: [
        { id: 'a', reachable: true },
        { id: 'b', reachable: true },
        { id: 'c', reachable: false },
      ],
      quorum: 2,
      toleratesReplicaLoss: false,
    });
  });

  it('report recently acknowledged writes', async () => {
    const before = latencySlotIndexAt(Date.now());
    for (let key = 0; key < 3; key += 1) expect((await api.put(`key-${key}`, 'x')).status).toBe(201);
    const activity = await read('/v1/activity', `/v1/activity?since=${before}`);
    expect(activity).toMatchObject({ worker: 'a', bootId: 'run-a', slotMs: latencySlotMs });
    const { slots, disk } = activity as WorkerActivityReport;
    const counts = slots.flatMap((slot) => slot.counts.map(([, writes]) => writes));
    expect(counts.reduce((sum, writes) => sum + writes, 0)).toBe(3);
    expect(slots.every(({ slot, failed }) => slot >= before && failed === 0)).toBe(true);
    expect(disk?.freeBytes).toBeGreaterThan(0);
    expect(await read('/v1/activity', `/v1/activity?since=${before + 1_000}`)).toMatchObject({ slots: [] });
    const problem = await parseProblem('GET', '/v1/activity', await api.fetch('/v1/activity?since=x'));
    expect(problem).toMatchObject({ status: 400, code: 'malformed-query' });
  });

  it('report the number of failed requests of all types', async () => {
    api.store.rejection = 'noQuorum';
    const requested = ['/v1/kv/a', '/v1/keys'].map(async (path) => (await api.fetch(path)).status);
    expect(await Promise.all(requested)).toEqual([503, 503]);
    expect((await api.put('a', 'x')).status).toBe(503);
    const { slots } = (await read('/v1/activity')) as WorkerActivityReport;
    expect(slots.reduce((sum, { failed }) => sum + failed, 0)).toBe(3);
  });

  it('report where a key is stored even if the key contains `..`, when it is passed as a query parameter', async () => {
    for (const key of ['..', 'a/../b', 'a+b c'])
      expect(await read('/v1/explain', `/v1/explain?key=${encodeURIComponent(key)}`)).toMatchObject({ key });
    for (const path of ['/v1/explain', '/v1/explain?key=', '/v1/explain/a?key=a'])
      expect((await api.fetch(path)).status).toBe(400);
  });

  it.each(['', '%', '%FF', '%00', 'k'.repeat(1_025)])(
    'reject invalid key %# in an explain request',
    async (key) => {
      const problem = await parseProblem('GET', '/v1/explain/{key}', await api.fetch(`/v1/explain/${key}`));
      expect(problem).toMatchObject({ status: 400, code: 'malformed-key' });
    },
  );

  it('write the message of an internal error to the log, but omit it from the 500 response', async () => {
    await api.stop();
    const failing = (): never => {
      throw new Error('a secret');
    };
    const views = { ring: failing, status: failing, explain: failing, activity: failing };
    api = await new RunningApi({}, { statusProviders: views }).start();
    const problem = await parseProblem('GET', '/v1/status', await api.fetch('/v1/status'));
    expect(problem).toMatchObject({ status: 500, code: 'internal', retryable: false });
    expect(JSON.stringify(problem)).not.toContain('secret');
    expect(api.logLines.join()).toContain('a secret');
  });

  it('report that the worker is starting until it has a ring configuration', async () => {
    api.ring = null;
    expect(await read('/v1/status')).toMatchObject({ phase: 'starting', ringVersion: 0 });
    for (const [declared, path] of [
      ['/v1/ring', '/v1/ring'],
      ['/v1/explain/{key}', '/v1/explain/a'],
    ] as const)
      expect(await parseProblem('GET', declared, await api.fetch(path))).toMatchObject({ status: 503 });
  });
});

describe('health probes', () => {
  it('return ok, or the reason for not being ready', async () => {
    for (const path of ['/livez', '/readyz', '/startupz']) expect(await read(path)).toEqual({ status: 'ok' });
    api.notReady = 'no ring yet';
    expect(await read('/livez')).toEqual({ status: 'ok' });
    for (const path of ['/readyz', '/startupz']) {
      const problem = await parseProblem('GET', path, await api.fetch(path));
      expect(problem).toMatchObject({ status: 503, detail: 'no ring yet' });
    }
  });
});

describe('the OpenAPI specification', () => {
  it('is served unchanged', async () => {
    expect(await read('/openapi.json')).toEqual(JSON.parse(JSON.stringify(openApiDocument)));
  });

  it('is also served as OpenAPI 3.0.3, without keywords of 3.1', async () => {
    const old = (await read('/openapi-3.0.json')) as typeof openApiDocument;
    expect(old).toMatchObject({ openapi: '3.0.3', info: { license: { name: 'Apache-2.0' } } });
    expect(Object.keys(old.paths)).toEqual(Object.keys(openApiDocument.paths));
    expect(old.paths).toMatchObject({
      '/v1/kv': {
        put: { requestBody: { content: { 'application/octet-stream': { schema: { format: 'binary' } } } } },
      },
    });
    expect(JSON.stringify(old)).not.toMatch(/"(const|contentMediaType|identifier|examples)":/);
  });

  it.each([openApiDocument, openApi30Document])('is compatible with client generators (%#)', (document) => {
    const text = JSON.stringify(document);
    expect(text).not.toMatch(/"(anyOf|oneOf)":|"type":\[|"type":"null"/);
    const operations = Object.values(document.paths as Record<string, Record<string, unknown>>).flatMap(
      (item) =>
        Object.entries(item).flatMap(([name, operation]) => (name === 'parameters' ? [] : [operation])),
    ) as { operationId?: string }[];
    const names = operations.map(({ operationId }) => operationId);
    expect(names).not.toContain(undefined);
    expect(new Set(names).size).toBe(names.length);
  });

  it('defines exactly the schemas that it references', () => {
    const text = JSON.stringify(openApiDocument);
    const names = [...text.matchAll(/#\/components\/schemas\/(\w+)/g)].map((match) => match[1]);
    const defined = Object.keys(openApiDocument.components.schemas);
    expect([...new Set(names)].sort()).toEqual(defined.sort());
  });

  it('declares every path listed in the response to GET /', async () => {
    const index = (await read('/')) as { links: string[] };
    for (const link of index.links) {
      expect(Object.keys(openApiDocument.paths)).toContain(link);
      expect((await api.fetch(link)).status).toBe(200);
    }
  });
});

describe('methods', () => {
  const others = [...dataRoutes.map(({ path }) => path), '/v1/import'];
  const paths = Object.keys(openApiDocument.paths).filter((path) => !others.includes(path));

  it.each(paths)('allowed for %s are only GET and HEAD', async (path) => {
    const query = path === '/v1/explain' ? '?key=a' : '';
    const head = await api.fetch(`${path}${query}`, { method: 'HEAD' });
    expect([head.status, await head.text()]).toEqual([200, '']);
    for (const method of ['POST', 'PUT', 'DELETE']) {
      const response = await api.fetch(path, { method });
      expect(response.headers.get('Allow')).toBe('GET, HEAD');
      expect(await parseProblem('GET', path, response)).toMatchObject({ status: 405 });
    }
  });
});

describe('metrics', () => {
  it('count requests by method and status, and time writes', async () => {
    await api.put('a', 'one');
    await api.put('a', 'two');
    await api.fetch('/v1/kv/none');
    await api.fetch('/v1/kv/a', { method: 'PATCH' });
    await api.fetch('/v1/kv/a', { method: 'POST' });
    const response = await api.fetch('/metrics');
    const text = new TextDecoder().decode(await validateResponse('GET', '/metrics', response));
    expect(text).toContain('kvorum_requests_total{method="PUT",code="201"} 1');
    expect(text).toContain('kvorum_requests_total{method="PUT",code="200"} 1');
    expect(text).toContain('kvorum_requests_total{method="GET",code="404"} 1');
    expect(text).toMatch(/^kvorum_requests_total\{method="POST",code="4\d\d"\} 1$/m);
    expect(text).toContain('kvorum_requests_total{method="other",code="405"} 1');
    expect(text).toContain('kvorum_requests_total{method="DELETE",code="503"} 0');
    expect(text).toContain('kvorum_request_duration_seconds_count{method="PUT",class="2xx"} 2');
    expect(text).toContain('kvorum_request_duration_seconds_bucket{method="GET",class="4xx",le="+Inf"} 1');
    const again = await (await api.fetch('/metrics')).text();
    expect(again).toContain('kvorum_requests_total{method="PUT",code="201"} 1');
  });

  it('report the current counts of forwarded and in-flight requests at each scrape', async () => {
    const metrics = new Metrics();
    const counts = new CoordinatorRequestStats();
    counts.inFlight = 3;
    counts.forwarded = 5;
    registerGatewayMetrics(metrics, { counts, watchCount: 2 });
    expect(await metrics.text()).toContain('kvorum_forwards_total 5');
    counts.forwarded = 9;
    const text = await metrics.text();
    expect(text).toContain('# TYPE kvorum_forwards_total counter\nkvorum_forwards_total 9');
    expect(text).toContain('kvorum_requests_in_flight 3');
    expect(text).toContain('kvorum_forward_failures_total 0');
  });
});
