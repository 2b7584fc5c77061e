/** TTLs, renewals and retries on every write path. Each response is checked against the OpenAPI document. */
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, jest } from '@jest/globals';
import { disableRule, enableAllRules } from '../../../core/safety-rules.js';
import { validateResponse, kvPath } from './openapi-validator.js';
import { RunningApi } from './running-api.js';

let api: RunningApi;
beforeAll(async () => {
  api = await new RunningApi().start();
});
afterAll(() => api.stop());
beforeEach(() => {
  api.store.rows.clear();
  api.store.writes.length = 0;
});
afterEach(() => {
  enableAllRules();
  jest.restoreAllMocks();
});

type Headers = Record<string, string>;
interface Body {
  status: number;
  version?: string;
  key?: string;
  expiresIn?: number;
  results?: Body[];
  [field: string]: unknown;
}

async function send(
  method: string,
  target: string,
  body: string | Uint8Array | null,
  headers: Headers = {},
): Promise<Body> {
  const response = await api.fetch(target, { method, body, headers });
  const path = target.startsWith('/v1/kv/') ? kvPath : target.replace(/\?.*/, '');
  const text = new TextDecoder().decode(await validateResponse(method, path, response));
  return { ...(JSON.parse(text) as object), status: response.status };
}

const keyTarget = (key: string, query: string) => `/v1/kv/${encodeURIComponent(key)}?${query}`;
const put = (key: string, query = '', headers: Headers = {}, value = 'v') =>
  send('PUT', keyTarget(key, query), value, headers);
const post = (key: string, query: string, headers: Headers = {}) =>
  send('POST', keyTarget(key, query), null, headers);
const renew = (key: string, seconds: number, headers: Headers = {}) =>
  post(key, `renew=${seconds}`, { 'If-Match': '*', ...headers });
const txn = (body: object, headers: Headers = {}) => send('POST', '/v1/txn', JSON.stringify(body), headers);
const batch = (items: object[], headers: Headers = {}) =>
  send('POST', '/v1/batch', JSON.stringify(items), headers);

/** Returns the remaining TTL in seconds, or null if the key has none. */
async function ttlOf(key: string): Promise<number | null> {
  const left = (await api.fetch(keyTarget(key, 'includeTtl=true'))).headers.get('Kvorum-Expires-In');
  return left === null ? null : Number(left);
}

describe('a TTL renewal', () => {
  it('fails for a permanent key, and changes nothing', async () => {
    await put('permanent');
    const before = new Map(api.store.rows);
    expect(await renew('permanent', 5)).toMatchObject({
      status: 412,
      detail: expect.stringContaining('no TTL or claim'),
    });
    expect(api.store.rows).toEqual(before);
  });

  it('fails with 412 for a claimed job in a queue if a plain put has since overwritten the job', async () => {
    await send('POST', keyTarget('{q}/', 'enqueue'), 'job');
    const { key = '' } = await send('POST', '/v1/claim?prefix={q}/&ttl=600', null);
    expect((await renew(key, 5)).claimExpiresIn).toBeGreaterThan(500);
    await put(key);
    expect([(await renew(key, 5)).status, await ttlOf(key)]).toEqual([412, null]);
  });

  it('wrongly adds a TTL to a non-expiring key when the safety rule renewal-only-extends is disabled', async () => {
    disableRule('renewal-only-extends');
    await put('a');
    await renew('a', 5);
    expect(await ttlOf('a')).not.toBeNull();
  });

  it('reports the remaining TTL, not the requested one', async () => {
    await put('a', 'ttl=999');
    expect((await renew('a', 5)).expiresIn).toBeGreaterThan(900);
    expect((await renew('a', 2_000)).expiresIn).toBe(2_000);
  });

  it('returns the same response when it is retried, even for a key with a large value', async () => {
    const { version } = await put('a', 'ttl=600', {}, 'x'.repeat(100_000));
    const first = await renew('a', 700, { 'Idempotency-Key': 'large' });
    expect(first).toMatchObject({ status: 200, version });
    expect(await renew('a', 700, { 'Idempotency-Key': 'large' })).toEqual(first);
  });

  it('does not copy the existing value of the key into the replication log', async () => {
    await put('a', 'ttl=600', {}, 'x'.repeat(50_000));
    const logged = api.store.logBytes;
    await renew('a', 700);
    await batch([{ op: 'renew', key: 'a', ttl: 800, ifMatch: '*' }]);
    await put('a', 'ttl=600');
    expect(api.store.logBytes - logged).toBeLessThan(2_000);
  });
});

describe('a retried put with a TTL', () => {
  async function retryAfterOverwrite(name: string, condition: Headers = {}): Promise<[Body, Body]> {
    const headers = { ...condition, 'Idempotency-Key': name };
    const first = await put('a', 'ttl=600', headers);
    await put('a');
    return [first, await put('a', 'ttl=600', headers)];
  }

  it('returns the original result even if another client has since overwritten the key', async () => {
    for (const condition of [{}, { 'If-Match': '*' }] as Headers[]) {
      const [first, retry] = await retryAfterOverwrite(`overwritten ${JSON.stringify(condition)}`, condition);
      expect([first.status < 300, retry, await ttlOf('a')]).toEqual([true, first, null]);
    }
  });

  it('wrongly returns 409 when the safety rule retry-returns-first-result is disabled', async () => {
    disableRule('retry-returns-first-result');
    expect((await retryAfterOverwrite('disabled'))[1].status).toBe(409);
  });

  it('returns 409 ttl-expired if the first attempt acquired a lock that the client has since lost', async () => {
    const [, retry] = await retryAfterOverwrite('lost', { 'If-None-Match': '*' });
    expect(retry).toMatchObject({ status: 409, code: 'ttl-expired', applied: 'unknown' });
    const lock = () =>
      batch([{ op: 'put', key: 'b', value: '', ttl: 60, ifAbsent: true }], { 'Idempotency-Key': 'b' });
    await lock();
    await put('b');
    expect((await lock()).results).toMatchObject([{ status: 409, code: 'ttl-expired' }]);
  });

  it('resets the TTL to its full length if the first attempt acquired a lock that the client still holds', async () => {
    const acquire = () => put('lock', 'ttl=600', { 'If-None-Match': '*', 'Idempotency-Key': 'held' });
    const first = await acquire();
    const later = Date.now() + 300_000;
    jest.spyOn(Date, 'now').mockReturnValue(later);
    expect([await acquire(), await ttlOf('lock')]).toEqual([first, 600]);
  });
});

interface Options {
  ttl?: number | 'keep';
  ifMatch?: string;
  ifNoneMatch?: string;
}

const writers: Record<
  string,
  (key: string, options: Options, headers?: Headers) => Promise<number | undefined>
> = {
  async 'a single-key put'(key, { ifMatch, ifNoneMatch, ...expiry }, more = {}) {
    const headers = { ...more };
    if (ifMatch !== undefined) headers['If-Match'] = `"${ifMatch}"`;
    if (ifNoneMatch !== undefined) headers['If-None-Match'] = ifNoneMatch === '*' ? '*' : `"${ifNoneMatch}"`;
    const query = Object.entries(expiry).map((pair) => pair.join('='));
    return (await put(key, query.join('&'), headers)).status;
  },
  async 'a put in a batch'(key, options, headers) {
    const { status, results } = await batch([{ op: 'put', key, value: 'v', ...options }], headers);
    return results?.[0]?.status ?? status;
  },
  async 'a put in a transaction'(key, options, headers) {
    return (await txn({ do: [{ op: 'put', key, value: 'v', ...options }] }, headers)).status;
  },
};

describe.each(Object.entries(writers))('%s', (_name, write) => {
  it('sets the TTL of a key, keeps it with ttl=keep, and removes it if no TTL is given', async () => {
    for (const ttl of [65.33405467916734, 'keep'] as const) {
      expect(await write('a', { ttl })).toBeLessThan(300);
      expect(await ttlOf('a')).toBeGreaterThan(30);
    }
    await write('a', {});
    expect(await ttlOf('a')).toBeNull();
  });

  it('fails with 412 if ttl=keep is given for a missing key', async () => {
    expect(await write('{t}a', { ttl: 'keep' })).toBe(412);
    expect(api.store.rows.size).toBe(0);
  });

  it.each<Options>([{}, { ttl: 60 }, { ttl: 'keep' }])('evaluates conditions with %j', async (expiry) => {
    const current = async () => (await put('{t}a')).version ?? '';
    const statuses = [
      await write('{t}a', { ...expiry, ifMatch: await current() }),
      await write('{t}a', { ...expiry, ifMatch: '1-1' }),
      await write('{t}a', { ...expiry, ifNoneMatch: await current() }),
      await write('{t}a', { ...expiry, ifNoneMatch: '1-1' }),
    ];
    expect(statuses).toEqual([200, 412, 412, 200]);
  });

  it.each<Options>([{ ttl: 0 }, { ttl: -1 }, { ttl: 1e9 }, { ttl: 'keep', ifNoneMatch: '*' }])(
    'rejects %j',
    async (options) => {
      expect([await write('{t}a', options), api.store.writes]).toEqual([400, []]);
    },
  );

  it('propagates the traceparent header and is included in the write latency statistics', async () => {
    const traceparent = '00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01';
    const acknowledged = jest.spyOn(api.latency, 'acknowledged');
    await write('a', { ttl: 60 }, { traceparent });
    expect(api.store.writes.map(({ trace }) => trace)).toEqual([traceparent]);
    expect(acknowledged).toHaveBeenCalledTimes(1);
  });
});

describe('a transaction', () => {
  it('lists only the results of its increment operations in `incrementResults`', async () => {
    await put('{t}a', 'ttl=60');
    await put('{t}n', '', {}, '5\r\n');
    const writes = [
      { op: 'put', key: '{t}a', value: '', ttl: 'keep' },
      { op: 'increment', key: '{t}n', by: 1 },
    ];
    expect((await txn({ do: writes })).incrementResults).toEqual([6]);
  });

  it('returns the original counter values on a retry, but omits large read results', async () => {
    await put('{t}large', '', {}, 'x'.repeat(100_000));
    const run = () =>
      txn({ do: [{ op: 'increment', key: '{t}n', by: 7 }], read: ['{t}large'] }, { 'Idempotency-Key': 'n' });
    const { version } = await run();
    expect(await run()).toEqual({
      status: 200,
      version,
      versions: [version],
      incrementResults: [7],
      rows: [],
      truncated: true,
    });
  });

  it('counts a put with a TTL as one operation toward the limit of 1,000', async () => {
    const writes = (length: number) =>
      Array.from({ length }, (_, at) => ({ op: 'put', key: `{t}${at}`, value: '', ttl: 60 }));
    expect([(await txn({ do: writes(1_001) })).status, (await txn({ do: writes(1_000) })).status]).toEqual([
      400, 200,
    ]);
  });
});

describe('invalid input is rejected by name', () => {
  const latin1 = (body: object) => Buffer.from(JSON.stringify(body), 'latin1');
  const condition = { 'If-Match': '*' };
  const good = { op: 'put', key: 'a', value: '' };
  it.each<[string, () => Promise<Body>]>([
    ['[1].key', () => send('POST', '/v1/batch', latin1([good, { ...good, key: 'caf\xe9' }]))],
    ['do[0].value', () => send('POST', '/v1/txn', latin1({ do: [{ ...good, value: '\xff' }] }))],
    ['"lease"', () => batch([{ ...good, lease: 5 }])],
    ['"value"', () => txn({ if: [{ key: 'a', exists: true, value: '' }] })],
    ['ttl', () => post('a', 'renew=5&ttl=5', condition)],
    ['renew', () => post('a', 'increment=1&renew=5', condition)],
    ['max', () => post('a', 'release&max=5', { 'If-Match': '"3-1"' })],
    ['If-Match', () => batch([good], condition)],
    ['If-Match', () => txn({ do: [good] }, condition)],
    ['If-Match', () => send('POST', keyTarget('{q}/', 'enqueue'), 'job', condition)],
    ['If-Match', () => send('DELETE', '/v1/keys?prefix=a', null, condition)],
    ['"tll"', () => put('a', 'tll=5')],
  ])('%s', async (name, request) => {
    const { status, detail } = await request();
    expect([status, api.store.writes]).toEqual([400, []]);
    expect(detail).toMatch(/^Nothing was applied: /);
    expect(detail).toContain(name);
  });
});
