/**
 * Tests batches, listings, exports and imports over real sockets. Responses are validated against the OpenAPI
 * specification.
 */
import { afterAll, beforeAll, beforeEach, describe, expect, it, jest } from '@jest/globals';
import { validateResponse, parseProblem } from './openapi-validator.js';
import { RunningApi } from './running-api.js';

let api: RunningApi;
beforeAll(async () => {
  api = await new RunningApi().start();
});
afterAll(() => api.stop());
beforeEach(() => {
  api.store.rows.clear();
  api.store.rejection = null;
});

interface Results {
  results: { status: number; version?: string; value?: string; valueBase64?: string; code?: string }[];
}

async function json(method: string, path: string, response: Response): Promise<unknown> {
  return JSON.parse(new TextDecoder().decode(await validateResponse(method, path, response)));
}

async function batch(operations: unknown, headers: Record<string, string> = {}) {
  const body = typeof operations === 'string' ? operations : JSON.stringify(operations);
  const response = await api.fetch('/v1/batch', { method: 'POST', body, headers });
  return { status: response.status, response };
}

async function results(operations: unknown, headers: Record<string, string> = {}) {
  const { status, response } = await batch(operations, headers);
  const { results: all } = (await json('POST', '/v1/batch', response)) as Results;
  return { status, all, statuses: all.map((result) => result.status) };
}

async function keys(query: string) {
  const response = await api.fetch(`/v1/keys?${query}`);
  return (await json('GET', '/v1/keys', response)) as {
    keys: { key?: string; prefix?: string; value?: string; valueBase64?: string; contentType?: string }[];
    nextAfter?: string;
    count?: number;
  };
}

const put = (key: string, value = 'x') => ({ op: 'put', key, value });

describe('a batch request', () => {
  it('returns the same result for each operation as a separate request would', async () => {
    await api.put('there', 'old');
    const { status, statuses, all } = await results([
      put('new'),
      put('there', 'é'),
      { op: 'get', key: 'there' },
      { op: 'get', key: 'nowhere' },
      { ...put('there'), ifAbsent: true },
      { ...put('there'), ifMatch: '1-1' },
      { op: 'delete', key: 'nowhere' },
      { op: 'delete', key: 'there', ifMatch: '*' },
    ]);
    expect({ status, statuses }).toEqual({
      status: 200,
      statuses: [201, 200, 200, 404, 412, 412, 404, 200],
    });
    expect(all[2]?.value).toBe('é');
    expect(all[4]?.version).toBe(all[1]?.version);
  });

  it('accepts and returns binary values as base64', async () => {
    const valueBase64 = Buffer.from([0, 255, 128]).toString('base64');
    const { all } = await results([
      { op: 'put', key: 'raw', valueBase64 },
      { op: 'get', key: 'raw' },
    ]);
    expect(all[1]).toMatchObject({ status: 200, valueBase64 });
  });

  it('renews TTLs without changing versions', async () => {
    const written = await api.put('held?ttl=30', 'v');
    const { version } = (await written.json()) as { version: string };
    const renewal = { op: 'renew', key: 'held', ttl: 60, ifMatch: '*' };
    const { statuses, all } = await results([
      renewal,
      { ...renewal, ifMatch: version },
      { ...renewal, ifMatch: '1-1' },
      { ...renewal, key: 'nobody' },
    ]);
    expect(statuses).toEqual([200, 200, 412, 412]);
    expect(all.map((result) => result.version)).toEqual([version, version, version, undefined]);
    for (const wrong of [{ ttl: 0 }, { ttl: '60' }, { ifMatch: undefined }]) {
      const { response } = await batch([{ ...renewal, ...wrong }]);
      expect((await parseProblem('POST', '/v1/batch', response)).code).toBe('malformed-body');
    }
  });

  it('applies the operations on one key in order', async () => {
    const operations = Array.from({ length: 300 }, (_, at) => put(`k${at % 3}`, String(at)));
    await results(operations);
    const last = await results(['k0', 'k1', 'k2'].map((key) => ({ op: 'get', key })));
    expect(last.all.map(({ value }) => value)).toEqual(['297', '298', '299']);
  });

  it('can be retried with an idempotency key', async () => {
    const operations = [put('a'), { ...put('b'), ifAbsent: true }, { op: 'delete', key: 'a' }];
    const first = await results(operations, { 'Idempotency-Key': 'one' });
    const again = await results(operations, { 'Idempotency-Key': 'one' });
    expect(again.all).toEqual(first.all.map((result) => ({ ...result, replayed: true })));
  });

  it('responds with the HTTP status of a failed operation, and still lists the result of every operation', async () => {
    api.store.rejection = 'noQuorum';
    const rejected = await batch([put('a'), { op: 'get', key: 'a' }]);
    expect(rejected.status).toBe(503);
    expect(rejected.response.headers.get('Retry-After')).toBe('1');
    const { results: all } = (await json('POST', '/v1/batch', rejected.response)) as Results;
    expect(all.map(({ code }) => code)).toEqual(['no-quorum', 'no-quorum']);
    api.store.rejection = 'unknown';
    expect((await results([put('a'), { op: 'get', key: 'a' }])).status).toBe(504);
  });

  const wrong: [string, unknown, string][] = [
    ['no JSON', '[{"op":', 'the body'],
    ['no list', { op: 'get', key: 'a' }, 'the body'],
    ['an unknown operation', [put('a'), { op: 'frob', key: 'a' }], 'operation 1'],
    ['an operation from the prototype', [{ op: 'constructor', key: 'a' }], 'operation 0'],
    ['an unknown field', [{ ...put('a'), expires: 3 }], '"expires"'],
    ['no key', [{ op: 'get' }], 'key'],
    ['an empty key', [{ op: 'get', key: '' }], 'key'],
    ['a long key', [put('k'.repeat(1_025))], '1025'],
    ['a zero byte in a key', [put('a\0b')], 'zero'],
    ['an unpaired surrogate', '[{"op":"put","key":"\\ud800","value":""}]', 'surrogate'],
    ['a number for a value', [{ op: 'put', key: 'a', value: 7 }], 'quotes'],
    ['two values', [{ op: 'put', key: 'a', value: '', valueBase64: '' }], 'valueBase64'],
    ['invalid base64', [{ op: 'put', key: 'a', valueBase64: 'a' }], 'valueBase64'],
    ['an invalid version', [{ ...put('a'), ifMatch: 'x' }], 'ifMatch'],
    [
      'two conditions',
      [{ ...put('a'), ifMatch: '*', ifAbsent: true }],
      'operation 0: specify at most one of ifMatch',
    ],
    ['null', [null], 'operation 0'],
    ['too many', Array.from({ length: 1_001 }, () => ({ op: 'get', key: 'a' })), '1001'],
  ];
  it.each(wrong)('is rejected entirely for %s', async (_name, operations, text) => {
    const { response } = await batch(operations);
    const problem = await parseProblem('POST', '/v1/batch', response);
    expect(problem).toMatchObject({ status: 400, code: 'malformed-body', applied: 'nothing' });
    expect(problem.detail).toContain(text);
    expect(api.store.rows.size).toBe(0);
  });

  it('is rejected if it or one of its values is too large', async () => {
    const large = 'x'.repeat(1024 * 1024);
    const tooLarge = await batch([put('a', `${large}x`)]);
    expect((await parseProblem('POST', '/v1/batch', tooLarge.response)).code).toBe('value-too-large');
    const whole = await batch(Array.from({ length: 9 }, (_, at) => put(String(at), large)));
    expect((await parseProblem('POST', '/v1/batch', whole.response)).code).toBe('body-too-large');
    expect(api.store.rows.size).toBe(0);
  });

  it('returns 413 for each read whose value would make the response exceed its size limit', async () => {
    const large = 'x'.repeat(1024 * 1024);
    for (let at = 0; at < 9; at += 1) await api.put(`large-${at}`, large);
    const { status, statuses } = await results(
      Array.from({ length: 9 }, (_, at) => ({ op: 'get', key: `large-${at}` })),
    );
    expect({ status, last: statuses.at(-1), others: new Set(statuses.slice(0, -1)) }).toEqual({
      status: 200,
      last: 413,
      others: new Set([200]),
    });
  });
});

describe('a key listing', () => {
  beforeEach(async () => {
    const names = ['users/1', 'users/2', 'users/3', 'logs/a/1', 'logs/a/2', 'logs/b/1', 'logs/c', 'é'];
    await results(names.map((name) => put(name, `of ${name}`)));
  });

  it('paginates by continuing after the last returned key', async () => {
    const first = await keys('prefix=users/&limit=2&values=true');
    expect(first).toMatchObject({ keys: [{ value: 'of users/1' }, {}], nextAfter: 'users/2' });
    const second = await keys(`prefix=users/&limit=2&after=${first.nextAfter ?? ''}`);
    expect(second).toMatchObject({ keys: [{ key: 'users/3' }] });
    expect(second.nextAfter).toBeUndefined();
  });

  it('groups keys by a delimiter, and continues after a group', async () => {
    const level = 'prefix=logs/&delimiter=/';
    expect((await keys(level)).keys.map(({ key, prefix }) => key ?? prefix)).toEqual([
      'logs/a/',
      'logs/b/',
      'logs/c',
    ]);
    expect(await keys(`${level}&limit=1`)).toEqual({ keys: [{ prefix: 'logs/a/' }], nextAfter: 'logs/a/' });
    expect((await keys(`${level}&after=logs/a/`)).keys[0]).toEqual({ prefix: 'logs/b/' });
    expect((await keys(`${level}&reverse=true&after=logs/b/`)).keys).toEqual([{ prefix: 'logs/a/' }]);
  });

  it('continues to the next page when `start` lies inside a group of keys that share a prefix up to the delimiter', async () => {
    const range = 'start=logs/b&end=users/2&delimiter=/&limit=1';
    expect(await keys(range)).toEqual({ keys: [{ prefix: 'logs/' }], nextAfter: 'logs/' });
    expect((await keys(`${range}&after=logs/`)).keys).toEqual([{ prefix: 'users/' }]);
  });

  it('supports counting keys, listing a key range and listing all keys', async () => {
    expect(await keys('prefix=logs/&count=true')).toEqual({ count: 4 });
    expect((await keys('start=logs/b&end=users/2')).keys.map(({ key }) => key)).toEqual([
      'logs/b/1',
      'logs/c',
      'users/1',
    ]);
    expect((await keys('')).keys).toHaveLength(8);
    expect((await keys('prefix=nothing')).keys).toEqual([]);
  });

  it.each([
    ['limit=0'],
    ['limit=1001'],
    ['limit=x'],
    ['prefix=a&start=b'],
    ['start=b&end=a'],
    ['delimiter='],
    ['reverse=yes'],
    ['count=true&limit=3'],
    ['prefix=users/&after=logs/c'],
    ['consistency=sometimes'],
    ['prefix=%00'],
  ])('rejects ?%s', async (query) => {
    const problem = await parseProblem('GET', '/v1/keys', await api.fetch(`/v1/keys?${query}`));
    expect(problem).toMatchObject({ status: 400, code: 'malformed-query' });
  });

  it('fails without a quorum (and DELETE /v1/keys fails without a key range)', async () => {
    api.store.rejection = 'noQuorum';
    expect((await parseProblem('GET', '/v1/keys', await api.fetch('/v1/keys'))).code).toBe('no-quorum');
    const removal = await api.fetch('/v1/keys', { method: 'DELETE' });
    expect((await parseProblem('DELETE', '/v1/keys', removal)).code).toBe('malformed-query');
  });
});

describe('the export and import API', () => {
  const load = (body: string | ReadableStream, query = '') =>
    api.fetch(`/v1/import${query}`, { method: 'PUT', body, duplex: 'half' });
  const rejected = async (body: string, query = '') =>
    parseProblem('PUT', '/v1/import', await load(body, query));

  it('round-trips all values and content types', async () => {
    const operations = Array.from({ length: 900 }, (_, at) => put(`k${at}`, 'v'.repeat(3_000)));
    await results([...operations, { op: 'put', key: 'raw', valueBase64: '/w==', contentType: 'image/png' }]);
    const before = new Map(api.store.rows);
    const text = await (await api.fetch('/v1/export')).text();
    expect(text.trim().split('\n')).toHaveLength(902);
    expect(text.endsWith('{"end":true,"rows":901}\n')).toBe(true);
    api.store.rows.clear();
    expect(await json('PUT', '/v1/import', await load(text))).toEqual({ rows: 901 });
    const contents = (rows: typeof before) =>
      [...rows].map(([key, { value, contentType }]) => [
        key,
        contentType,
        Buffer.from(value).toString('hex'),
      ]);
    expect(contents(api.store.rows).sort()).toEqual(contents(before).sort());
  });

  it('rejects a truncated or malformed file without storing any rows', async () => {
    const row = (key: string) => `{"key":"${key}","value":"x"}\n`;
    const files = {
      'without the last line': [row('a') + row('b'), 'ends after 2 rows'],
      'in the middle of a line': [row('a') + '{"key":"b","va', 'line 2'],
      'with a line missing': [`${row('a')}{"end":true,"rows":2}\n`, 'says 2'],
      'with more behind the end': [`{"end":true,"rows":0}\n${row('a')}`, 'line 2'],
      'with a malformed row': [`${row('a')}{"key":7,"value":""}\n`, 'line 2'],
    };
    for (const [how, [file = '', text]] of Object.entries(files)) {
      const { status, code, detail } = await rejected(file);
      expect({ how, status, code }).toEqual({ how, status: 400, code: 'invalid-import' });
      expect(detail).toContain(text);
      expect(detail).toContain('No rows were stored');
      expect(api.store.rows.size).toBe(0);
    }
  });

  it('applies the deletions in an import file, and keeps the last row if a key appears twice', async () => {
    await results([put('gone')]);
    const rows = ['{"key":"a","value":"1"}', '', '{"key":"gone","deleted":true}', '{"key":"a","value":"2"}'];
    const reply = await load(rows.join('\n'), '?partial=true');
    expect(await json('PUT', '/v1/import', reply)).toEqual({ rows: 3 });
    expect((await keys('values=true')).keys).toMatchObject([{ key: 'a', value: '2' }]);
    expect(await rejected('', '?partial=maybe')).toMatchObject({ code: 'malformed-query' });
    expect(await rejected('', '?part=true')).toMatchObject({ code: 'unknown-parameter' });
  });

  it('imports missing keys, and overwrites existing keys only on request', async () => {
    await results([put('same', '1'), put('other', 'new')]);
    const rows = ['same', 'other', 'gone', 'ends'].map((key) =>
      JSON.stringify({ key, value: '1', ...(key === 'ends' ? { ttl: 60 } : {}) }),
    );
    const bring = async (query: string) =>
      json('PUT', '/v1/import', await load(rows.join('\n'), `?partial=true&onConflict=${query}`));
    const absent = { created: 2, unchanged: 1 };
    const skipped = { ...absent, replaced: 0, skipped: 1 };
    const writes = api.store.writes.length;
    const sampleKeys = { created: ['gone', 'ends'], replaced: [], skipped: ['other'] };
    expect(await bring('skip&dryRun=true')).toEqual({ rows: 0, ...skipped, sampleKeys });
    expect(api.store.writes.length).toBe(writes);
    expect(await bring('skip')).toMatchObject({ rows: 2, ...skipped });
    expect((await keys('includeTtl=true')).keys).toContainEqual(
      expect.objectContaining({ key: 'ends', expiresIn: expect.any(Number) as unknown }),
    );
    expect(await bring('overwrite')).toMatchObject({
      rows: 1,
      created: 0,
      replaced: 1,
      unchanged: 3,
      skipped: 0,
    });
    expect(await bring('overwrite')).toMatchObject({ rows: 0, unchanged: 4 });
    expect(await rejected('', '?onConflict=all')).toMatchObject({ code: 'malformed-query' });
    expect(await rejected('', '?dryRun=true')).toMatchObject({ code: 'malformed-query' });
    const deletion = await rejected('{"key":"same","deleted":true}', '?partial=true&onConflict=overwrite');
    expect(deletion.detail).toContain('cannot be combined with onConflict');
  });

  it('reports how many rows were already stored when a large streamed import reaches an invalid line', async () => {
    const value = 'v'.repeat(1024 * 1024);
    let sent = 0;
    const body = new ReadableStream({
      pull(controller) {
        sent += 1;
        const line = sent <= 10 ? `{"key":"k${sent}","value":"${value}"}\n` : 'no row\n';
        controller.enqueue(new TextEncoder().encode(line));
        if (sent > 10) controller.close();
      },
    });
    const problem = await parseProblem('PUT', '/v1/import', await load(body));
    expect(problem).toMatchObject({ code: 'invalid-import', applied: 'unknown' });
    expect(problem.detail).toContain(`The first ${api.store.rows.size} rows were stored`);
    expect(api.store.rows.size).toBeGreaterThan(0);
  });
});

describe('the retry of a batch that writes a key several times', () => {
  it('returns the original 404 and 412 results for writes that had no effect the first time', async () => {
    const operations = [
      { op: 'delete', key: 'a' },
      { op: 'put', key: 'a', value: 'first', ifMatch: '*', ttl: 60 },
      { op: 'put', key: 'a', value: 'last' },
      { op: 'get', key: 'a' },
    ];
    for (let attempt = 0; attempt < 2; attempt += 1) {
      const { statuses, all } = await results(operations, { 'Idempotency-Key': 'no-op' });
      expect([statuses, all[3]?.value]).toEqual([[404, 412, 201, 200], 'last']);
    }
  });

  it('applies the writes in their original order after the first request timed out', async () => {
    const operations = ['first', 'last'].map((value) => ({ op: 'put', key: 'a', value }));
    jest
      .spyOn(api.store, 'write')
      .mockImplementationOnce((_operation, done) => done({ type: 'unknown', reason: 'timeout' }));
    expect((await results(operations, { 'Idempotency-Key': 'order' })).status).toBe(504);
    expect((await results(operations, { 'Idempotency-Key': 'order' })).status).toBe(200);
    jest.restoreAllMocks();
    expect((await results([{ op: 'get', key: 'a' }])).all[0]?.value).toBe('last');
  });
});
