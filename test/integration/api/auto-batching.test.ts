/**
 * Automatic batching in the client, against the real HTTP API.
 *
 * @level gate
 */
import { afterEach, beforeEach, describe, expect, it, jest } from '@jest/globals';
import {
  bytes,
  connect,
  increment,
  inspect,
  renew,
  text,
  type Collection,
  type ConnectOptions,
  type Fetch,
  type KvorumError,
} from '../../../client/src/index.js';
import { runtimeFetch } from '../../../client/src/transport/fetch.js';
import { setThresholds } from '../../../core/performance-thresholds.js';
import { Metrics } from '../../../platform/metrics/metrics.js';
import { until } from '../../support/until.js';
import { admin, callers, SecuredApi } from '../authorization/secured-api.js';
import { validateResponse } from './openapi-validator.js';
import { RunningApi } from './running-api.js';

const running: RunningApi[] = [];
let api: RunningApi;
/** The path of every request that a client of {@link recording} has sent. */
let paths: string[];

async function start(started: RunningApi): Promise<RunningApi> {
  running.push(started);
  return started.start();
}

beforeEach(async () => {
  paths = [];
  api = await start(new RunningApi({ maxValueBytes: 1_000 }));
});

afterEach(async () => {
  setThresholds();
  await Promise.all(running.splice(0).map((each) => each.stop()));
});

/** Returns a client that records its requests, and sends its batches with `sendBatch`. */
function recording(
  options: ConnectOptions = {},
  sendBatch = runtimeFetch,
  { port } = api,
): Collection<string> {
  const fetch: Fetch = (url, init) => {
    const { pathname } = new URL(url);
    if (pathname !== '/readyz') paths.push(pathname);
    return (pathname === '/v1/multiplex' ? sendBatch : runtimeFetch)(url, init);
  };
  return connect(`http://127.0.0.1:${port}`, { fetch, ...options });
}

const times = <Result>(length: number, call: (at: number) => Promise<Result>) =>
  Promise.all(Array.from({ length }, (_, at) => call(at)));

/** Returns the result of a call, or everything about its error that does not vary between servers. */
function outcomeOf(call: Promise<unknown>): Promise<unknown> {
  return call.catch((error: unknown) => {
    const { name, code, applied, attempts, message, version } = error as KvorumError & { version?: string };
    return { name, code, applied, attempts, version, message: message.replace(/endpoint: .*/, '') };
  });
}

/** Makes the store withhold the results of writes to keys that start with `stuck`. Returns their callbacks. */
function withholdStuckWrites(): (() => void)[] {
  const held: (() => void)[] = [];
  const write = api.store.write.bind(api.store);
  api.store.write = (operation, done) => {
    const isStuck = Buffer.from(operation.key).toString().startsWith('stuck');
    write(operation, isStuck ? (outcome) => void held.push(() => done(outcome)) : done);
  };
  return held;
}

describe('automatic batching', () => {
  it('sends sequential calls as plain requests, and concurrent calls together', async () => {
    const kv = recording();
    await kv.put('a', '1');
    await kv.get('a');
    expect(paths.splice(0)).toEqual(['/v1/kv', '/v1/kv']);
    await times(300, (at) => kv.put(`k${at}`, `v${at}`));
    expect(paths.splice(0)).toEqual(['/v1/kv', '/v1/multiplex', '/v1/multiplex']);
    const alone = recording({ autoBatch: false });
    await times(3, () => alone.get('a'));
    expect(paths).toEqual(['/v1/kv', '/v1/kv', '/v1/kv']);
  });

  it('completes a burst that exceeds its window with the Node.js transport', async () => {
    const kv = connect(api.url(''));
    const write = jest.spyOn(api.store, 'write');
    await times(3_000, (at) => kv.put(`k${at}`, `v${at}`));
    expect(write).toHaveBeenCalledTimes(3_000);
    const values = await times(3_000, async (at) => (await kv.get(`k${at}`))?.value);
    expect(values).toEqual(values.map((_, at) => `v${at}`));
  });

  const variedCalls: ((kv: Collection<string>) => Promise<unknown>)[] = [
    (kv) => kv.get('text'),
    (kv) => kv.get('absent'),
    (kv) => kv.get('text', { consistency: 'eventual' }),
    (kv) => kv.get('text', { minVersion: '3-1' }),
    (kv) => kv.get('text', { minVersion: 'never' }),
    (kv) => kv.get('text', { version: '3-1' }),
    (kv) => kv.get(''),
    (kv) => kv.get('binary'),
    (kv) => kv.collection('', bytes).get('binary'),
    (kv) => inspect(kv, 'binary'),
    (kv) => kv.put('ü/../ &wait=1', '\ufeff"\n€'),
    (kv) => kv.put('empty', ''),
    (kv) => kv.collection('', bytes).put('bytes', new Uint8Array([0, 10, 255]).subarray(1)),
    (kv) => kv.put('text', 'other', { ifAbsent: true }),
    (kv) => kv.put('text', 'other', { ifMatch: '1-1' }),
    (kv) => kv.put('text', 'other', { ifMatch: 'never' }),
    (kv) => kv.put('expiring', 'value', { ttl: 60 }),
    (kv) => kv.put('expiring', 'value', { ttl: -1 }),
    (kv) => kv.put('large', 'x'.repeat(1_001)),
    (kv) => kv.put('k'.repeat(2_000), 'value'),
    (kv) => kv.collection('', { ...text, contentType: 'no type' }).put('typed', 'value'),
    (kv) => kv.delete('absent'),
    (kv) => kv.delete('deleted'),
    (kv) => increment(kv, 'counter', 5),
    (kv) => increment(kv, 'text'),
    (kv) => renew(kv, 'text', 5),
  ];

  it('gives every call the result or error that it has alone', async () => {
    const run = async (isBatched: boolean) => {
      const server = await start(new RunningApi({ maxValueBytes: 1_000 }));
      const kv = recording({}, runtimeFetch, server);
      await kv.put('text', 'ü\n"');
      await kv.put('deleted', 'value');
      await kv.collection('', bytes).put('binary', new Uint8Array([255, 10, 0]));
      paths = [];
      const outcomes = [];
      if (isBatched) {
        // The Node.js transport collects all calls of an event loop iteration. The first is sent alone.
        const batching = connect(server.url(''));
        server.api.server.on('connection', () => paths.push('connection'));
        const calls = [batching.get('other'), ...variedCalls.map((call) => outcomeOf(call(batching)))];
        outcomes.push(...(await Promise.all(calls)).slice(1));
        // The first call and the reads of a TTL or a past version are sent alone.
        expect(paths).toHaveLength(4);
      } else {
        for (const call of variedCalls) outcomes.push(await outcomeOf(call(kv)));
      }
      const rows = [...server.store.rows]
        .filter(([key]) => !key.startsWith('\0'))
        .map(([key, { value, contentType }]) => [key, contentType, value.join()].join());
      const reads = server.store.reads
        .filter(({ key }) => Buffer.from(key).toString() === 'text')
        .map((read) => ({ ...read, isMultiplexed: undefined }));
      // Concurrent writes get their versions in any order. Those up to 3-3 existed before.
      const results = JSON.stringify(outcomes).replace(/\b3-([4-9]|\d\d)\b/g, 'new');
      return { results: JSON.parse(results) as unknown, rows: rows.toSorted(), reads };
    };
    expect(await run(true)).toEqual(await run(false));
  });

  it.each<[string, Fetch | undefined]>([
    ['node:http', undefined],
    ['fetch', runtimeFetch],
  ])('does not delay calls while others in their batch get no result, with %s', async (_name, fetch) => {
    const held = withholdStuckWrites();
    const kv = connect(api.url(''), { fetch });
    const stuck = times(5, (at) => kv.put(`stuck${at}`, 'value'));
    await times(5, (at) => kv.put(`k${at}`, 'value'));
    await times(5, (at) => kv.get(`k${at}`));
    await until(() => held.length === 5);
    for (const release of held) release();
    await stuck;
    expect(api.store.writes).toHaveLength(10);
  });

  it('applies the timeout and the abort signal of each call to that call only', async () => {
    const held = withholdStuckWrites();
    const kv = connect(api.url(''));
    const [early, late] = [new AbortController(), new AbortController()];
    const calls = [
      kv.put('stuck first', 'value'),
      kv.put('stuck patient', 'value'),
      kv.put('stuck aborted', 'value', { signal: late.signal }),
      kv.put('stuck hurried', 'value', { timeoutMs: 1_000 }),
      kv.delete('never sent', { signal: early.signal }),
    ].map((call) => call.catch((error: unknown) => error));
    early.abort('early');
    await until(() => held.length === 4);
    late.abort('late');
    expect(await Promise.all(calls.slice(2))).toMatchObject(['late', { applied: 'unknown' }, 'early']);
    for (const release of held) release();
    expect(await Promise.all(calls.slice(0, 2))).toMatchObject([
      { key: 'stuck first' },
      { key: 'stuck patient' },
    ]);
    expect(api.store.writes).toHaveLength(4);
  });

  it.each<[string, () => Promise<Response>]>([
    ['a reset', () => Promise.reject(new Error('reset'))],
    ['a proxy error', () => Promise.resolve(new Response('Bad Gateway', { status: 502 }))],
    [
      'a truncated body',
      () => {
        const headers = { 'Content-Type': 'application/vnd.kvorum.multiplex' };
        return Promise.resolve(
          new Response('{"index":0,"status":200,"headers":{},"length":9}\n{', { headers }),
        );
      },
    ],
  ])('applies each write once if every batch is executed but ends with %s', async (_name, fail) => {
    const kv = recording({}, async (url, init) => {
      await (await runtimeFetch(url, init)).arrayBuffer();
      return fail();
    });
    const counts = await times(5, () => increment(kv, 'counter'));
    expect(counts.toSorted()).toEqual([1, 2, 3, 4, 5]);
    expect(paths).toContain('/v1/multiplex');
  });

  it('does not mistake a successful response of another server for results', async () => {
    const kv = recording({}, () => Promise.resolve(new Response('hi', { headers: { ETag: '"1-1"' } })));
    const outcomes = await times(3, (at) => outcomeOf(kv.put(`k${at}`, 'value')));
    expect(outcomes.slice(1)).toMatchObject([1, 2].map(() => ({ code: 'unexpected-response' })));
  });

  it('falls back to plain requests, with definite outcomes, if the server lacks the route', async () => {
    const kv = recording({}, (url, init) => runtimeFetch(`${url}-unknown`, init));
    expect(await times(3, (at) => kv.delete(`k${at}`))).toEqual([undefined, undefined, undefined]);
    await times(3, (at) => kv.put(`k${at}`, 'value'));
    expect(paths.filter((path) => path === '/v1/multiplex')).toHaveLength(1);
    expect(api.store.rows.size).toBe(3);
  });

  it('reads values separately if they do not fit in the response', async () => {
    setThresholds({ multiplexUnsentBytes: 1_500 });
    const kv = recording();
    await kv.put('large', 'x'.repeat(1_000));
    paths = [];
    expect(await times(5, async () => (await kv.get('large'))?.value.length)).toEqual(Array(5).fill(1_000));
    expect(paths).toEqual(['/v1/kv', '/v1/multiplex', '/v1/kv', '/v1/kv', '/v1/kv']);
  });

  it('counts each call in the request metrics, and not the batch', async () => {
    const metrics = new Metrics();
    const kv = connect((await start(new RunningApi({}, { metrics }))).url(''));
    await times(10, (at) => kv.put(`k${at}`, 'value'));
    await times(10, (at) => kv.get(`k${at + 7}`));
    const lines = (await metrics.text())
      .split('\n')
      .filter((line) => /^\w+requests_total\{method.* [1-9]/.test(line));
    expect(lines.map((line) => line.replace(/^\w+/, '')).toSorted()).toEqual([
      '{method="GET",code="200"} 3',
      '{method="GET",code="404"} 7',
      '{method="PUT",code="201"} 10',
    ]);
  });
});

describe('automatic batching with access control', () => {
  let secured: SecuredApi;
  const client = (token: ConnectOptions['token']) => recording({ token }, runtimeFetch, secured.api);

  beforeEach(async () => {
    secured = new SecuredApi();
    await start(secured.api);
  });

  it('authorizes and audits each call', async () => {
    const kv = client(callers.find(({ name }) => name === 'write')?.token ?? '');
    const keys = ['{t}a/1', '{t}a/2', '{t}b/3', '{t}a/4'];
    const results = await Promise.allSettled(keys.map((key) => kv.put(key, 'value')));
    expect(results.map(({ status }) => status)).toEqual(['fulfilled', 'fulfilled', 'rejected', 'fulfilled']);
    expect(secured.audit.map(({ audit, key, status }) => `${key} ${audit} ${status}`).toSorted()).toEqual([
      '{t}a/1 allowed 201',
      '{t}a/2 allowed 201',
      '{t}a/4 allowed 201',
      '{t}b/3 denied 403',
    ]);
    expect(paths).toEqual(['/v1/kv', '/v1/multiplex']);
  });

  it('charges each call to the rate limit once', async () => {
    const kv = client(secured.limitedToken({ requestsPerSecond: 6 }));
    // The timeout is too short for the pause that a retry requires.
    await times(10, (at) => outcomeOf(kv.put(`k${at}`, 'value', { timeoutMs: 999 })));
    expect(secured.store.writes).toHaveLength(6);
  });

  it('renews a rejected token', async () => {
    const tokens = ['expired', admin];
    const kv = client(() => tokens.shift() ?? '');
    await times(5, (at) => kv.put(`k${at}`, 'value'));
    expect(secured.store.writes).toHaveLength(5);
  });

  it('delivers the results of running writes after their token is revoked', async () => {
    secured.pausedWrites = [];
    const kv = client(secured.limitedToken({}));
    const writes = times(4, (at) => kv.put(`k${at}`, 'value'));
    await until(() => secured.pausedWrites?.length === 4);
    secured.adopt([]);
    secured.releaseWrites();
    expect(await writes).toHaveLength(4);
  });
});

describe('POST /v1/multiplex', () => {
  const send = (items: unknown, headers = {}) =>
    api.fetch('/v1/multiplex', { method: 'POST', body: JSON.stringify(items), headers });
  const put = { method: 'PUT', query: 'key=a', body: 'value' };

  it.each<[string, unknown, object]>([
    ['too many requests', Array(257).fill(put), {}],
    ['an unknown field', [put, { ...put, authorization: 'x' }], {}],
    ['a line break in a header', [put, { ...put, contentType: 'a/b\r\nX: y' }], {}],
    ['an unpaired surrogate', [put, { ...put, body: '\ud800' }], {}],
    ['two bodies', [put, { ...put, bodyBase64: '' }], {}],
    ['one idempotency key for all requests', [put], { 'Idempotency-Key': 'key' }],
  ])('rejects %s without applying anything', async (_name, items, headers) => {
    const response = await send(items, headers);
    await validateResponse('POST', '/v1/multiplex', response);
    expect([response.status, api.store.writes]).toEqual([400, []]);
  });

  it('rejects only the blocking request, and accepts an empty list', async () => {
    const body = await (await send([{ method: 'GET', query: 'key=b&%77ait=5' }, put])).text();
    expect(body.match(/"index":\d,"status":\d+/g)).toEqual([
      '"index":0,"status":400',
      '"index":1,"status":201',
    ]);
    expect(await (await send([])).text()).toBe('');
  });
});
