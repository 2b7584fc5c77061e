/**
 * Tests that small requests cannot make a worker buffer large responses.
 *
 * @level gate
 */
import { afterAll, beforeAll, describe, expect, it } from '@jest/globals';
import { MultiplexReader } from '../../../client/src/transport/multiplex.js';
import type { HttpCaller, Route } from '../../../node/rest/endpoint.js';
import { MultiplexEndpoint } from '../../../node/rest/routes/multiplex-endpoint.js';
import type { HttpResponse, ResponseBodySink } from '../../../platform/http/response.js';
import { RunningApi } from './running-api.js';
import { createBudget, exhaust } from '../../support/memory-budget.js';

describe('the error of a single-key request', () => {
  let api: RunningApi;
  let resultBytes = Infinity;
  beforeAll(async () => {
    api = await new RunningApi().start();
    await api.put('large', 'x'.repeat(100_000));
    const write = api.store.write.bind(api.store);
    api.store.write = (operation, done) =>
      write(operation, (outcome) => {
        resultBytes = outcome.type === 'unchanged' ? outcome.result.length : Infinity;
        done(outcome);
      });
  });
  afterAll(() => api.stop());

  it.each([
    ['increment=1', '*', 409],
    ['increment=1', '"9-9"', 412],
    ['release=0', '"9-9"', 412],
  ])('omits the value, also between workers: ?%s with If-Match %s', async (query, version, status) => {
    const response = await api.fetch(`/v1/kv/large?${query}`, {
      method: 'POST',
      headers: { 'If-Match': version },
    });
    expect([response.status, response.headers.has('ETag')]).toEqual([status, status === 412]);
    expect(Object.keys((await response.json()) as object)).not.toContain('rows');
    expect(resultBytes).toBeLessThan(100);
  });
});

describe('a read that does not return a large value', () => {
  let api: RunningApi;
  let version: string;
  beforeAll(async () => {
    api = await new RunningApi().start();
    version = (await api.put('large', 'x'.repeat(1024 * 1024))).headers.get('ETag') ?? '';
  });
  afterAll(() => api.stop());

  it.each(['', '?includeTtl=true', '?wait=1'])(
    'does not fetch it for a 304 to /v1/kv/large%s',
    async (query) => {
      const { reads, writes } = api.store;
      reads.length = writes.length = 0;
      const response = await api.fetch(`/v1/kv/large${query}`, { headers: { 'If-None-Match': version } });
      expect(response.status).toBe(304);
      expect(new Set([...reads, ...writes].map(({ headOnly }) => headOnly))).toEqual(new Set([true]));
    },
  );

  it.each(['includeTtl=true', 'version=3-1'])('is the result of multiplexing %s', async (parameter) => {
    const body = JSON.stringify([{ method: 'GET', query: `key=large&${parameter}` }]);
    expect(await (await api.fetch('/v1/multiplex', { method: 'POST', body })).text()).toMatch(
      /^{"index":0,"status":413/,
    );
  });
});

describe('concurrent batches', () => {
  let api: RunningApi;
  beforeAll(async () => {
    api = await new RunningApi({}, { memory: createBudget({ requests: 172 * 2 ** 20 }) }).start();
  });
  afterAll(() => api.stop());

  async function statusOfReading(keys: string[]): Promise<number> {
    const body = JSON.stringify(keys.map((key) => ({ op: 'get', key })));
    const response = await api.fetch('/v1/batch', { method: 'POST', body });
    await response.arrayBuffer();
    return response.status;
  }

  it('share a limit on the values that they hold, which exempts small batches', async () => {
    await api.put('large', 'x'.repeat(1024 * 1024));
    await api.put('small', 'x');
    const read = api.store.read.bind(api.store);
    const unfinished = [];
    for (let count = 0; count < 8; count += 1) {
      // The ninth read starts after the batch holds eight values, and is withheld.
      let reads = 0;
      const withheld = new Promise<() => void>((resolve) => {
        api.store.read = (operation, done) => {
          reads += 1;
          if (reads === 9) resolve(() => read(operation, done));
          else read(operation, done);
        };
      });
      unfinished.push({ status: statusOfReading(Array<string>(9).fill('large')), resume: await withheld });
    }
    expect([await statusOfReading(['large']), await statusOfReading(['small'])]).toEqual([429, 200]);
    for (const { status, resume } of unfinished) {
      resume();
      expect(await status).toBe(200);
    }
    expect(await statusOfReading(['large'])).toBe(200);
  });
});

describe('an unread multiplexed response', () => {
  const createEndpoint = () => new MultiplexEndpoint({} as Route);

  /** Sends 256 requests that each produce a response of `bytes`, for a client that never reads. */
  async function multiplex(
    endpoint: MultiplexEndpoint,
    method: 'GET' | 'POST',
    status: number,
    bytes: number,
    budget = createBudget(),
  ) {
    const body = Buffer.alloc(bytes);
    const dispatch: HttpCaller['dispatch'] = (_route, _request, respond) =>
      respond({ status, headers: [], body });
    const items = Array.from({ length: 256 }, () => ({ method, query: 'key=k' }));
    const response = await new Promise<HttpResponse>((resolve) =>
      endpoint.perform(
        { type: 'multiplex', items },
        { clientName: 'client', memory: budget.open('requests', 'client'), dispatch } as HttpCaller,
        resolve,
      ),
    );
    const counts: Record<number, number> = {};
    const reader = new MultiplexReader(
      (_index, item) => (counts[item.status] = (counts[item.status] ?? 0) + 1),
    );
    const write = (chunk: Uint8Array) => {
      reader.push(chunk);
      return false;
    };
    response.source?.begin({ write } as ResponseBodySink);
    await new Promise(setImmediate);
    return { ...response, counts };
  }

  it.each([
    ['GET', 412, 413],
    ['POST', 409, 504],
    ['POST', 200, 504],
  ] as const)('replaces a large %s response of status %d with %d', async (method, status, replacement) => {
    const { counts } = await multiplex(createEndpoint(), method, status, 100_000);
    expect(counts).toEqual({ [status]: 41, [replacement]: 215 });
  });

  it('keeps the results of writes, but omits values, while memory is exhausted', async () => {
    const budget = createBudget();
    exhaust(budget, 'client', 4 * 1024);
    expect((await multiplex(createEndpoint(), 'GET', 200, 8 * 1024, budget)).counts).toEqual({ 413: 256 });
    expect((await multiplex(createEndpoint(), 'POST', 200, 8 * 1024, budget)).counts).toEqual({ 200: 256 });
  });
});
