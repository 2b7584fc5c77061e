/**
 * Tests `/v1/kv/{key}` from a client's perspective. Responses are validated against the OpenAPI
 * specification.
 */
import { afterAll, beforeAll, beforeEach, describe, expect, it } from '@jest/globals';
import { validateResponse, kvPath, parseProblem } from './openapi-validator.js';
import { RunningApi } from './running-api.js';

let api: RunningApi;
let key: string;
let keys = 0;

beforeAll(async () => {
  api = await new RunningApi().start();
});
afterAll(() => api.stop());
beforeEach(() => {
  key = `key-${(keys += 1)}`;
});

const text = (bytes: Uint8Array) => new TextDecoder().decode(bytes);
const request = (method: string, headers: Record<string, string> = {}, query = '') =>
  api.fetch(`/v1/kv/${key}${query}`, { method, headers });
const put = (body: string, headers: Record<string, string> = {}) => api.put(key, body, headers);
const tagOf = (response: Response) => response.headers.get('ETag') ?? '';

describe('PUT', () => {
  it('creates and then replaces a key, returning a write result and the version as the ETag', async () => {
    const created = await put('one', { 'Content-Type': 'text/plain' });
    expect(created.status).toBe(201);
    const receipt = JSON.parse(text(await validateResponse('PUT', kvPath, created))) as { version: string };
    expect(receipt).toMatchObject({ key, partition: 0, epoch: 3, acks: 2 });
    expect(tagOf(created)).toBe(`"${receipt.version}"`);
    const replaced = await put('two');
    expect(replaced.status).toBe(200);
    await validateResponse('PUT', kvPath, replaced);
    expect(tagOf(replaced)).not.toBe(tagOf(created));
  });

  it('preserves the body byte for byte, and its content type', async () => {
    const body = Uint8Array.from({ length: 256 }, (_, index) => index);
    await api.put(key, body, { 'Content-Type': 'image/x-test; q="1"' });
    const got = await request('GET');
    expect(got.headers.get('Content-Type')).toBe('image/x-test; q="1"');
    expect(await validateResponse('GET', kvPath, got)).toEqual(body);
  });

  it('accepts an empty value', async () => {
    expect((await put('')).status).toBe(201);
    const got = await request('GET');
    expect([got.status, (await got.arrayBuffer()).byteLength]).toEqual([200, 0]);
  });

  it('returns the original response to a retry with the same Idempotency-Key, and 422 if the request differs', async () => {
    const first = await put('x', { 'Idempotency-Key': `order ${key}` });
    expect(first.headers.get('Idempotency-Replayed')).toBeNull();
    const second = await put('x', { 'Idempotency-Key': `order ${key}` });
    expect(second.headers.get('Idempotency-Replayed')).toBe('true');
    expect([second.status, tagOf(second)]).toEqual([201, tagOf(first)]);
    await validateResponse('PUT', kvPath, second);
    const other = await put('y', { 'Idempotency-Key': `order ${key}` });
    expect(await parseProblem('PUT', kvPath, other)).toMatchObject({ status: 422, applied: 'nothing' });
  });
});

describe('GET and HEAD', () => {
  it('return 404 for a missing key', async () => {
    expect(await parseProblem('GET', kvPath, await request('GET'))).toMatchObject({
      status: 404,
      code: 'key-not-found',
    });
    const head = await request('HEAD');
    expect(head.status).toBe(404);
    expect(Number(head.headers.get('Content-Length'))).toBeGreaterThan(0);
    await validateResponse('HEAD', kvPath, head);
  });

  it('return the same headers for the same key', async () => {
    await put('value', { 'Content-Type': 'text/plain' });
    const [got, head] = [await request('GET'), await request('HEAD')];
    expect(await validateResponse('HEAD', kvPath, head)).toHaveLength(0);
    await validateResponse('GET', kvPath, got);
    for (const name of ['ETag', 'Content-Type', 'Content-Length', 'Cache-Control', 'X-Content-Type-Options'])
      expect([name, head.headers.get(name)]).toEqual([name, got.headers.get(name)]);
  });

  it('return 304 when If-None-Match matches', async () => {
    const tag = tagOf(await put('value'));
    for (const condition of [tag, `"other", W/${tag}`, '*', ` , ${tag}`]) {
      const got = await request('GET', { 'If-None-Match': condition });
      expect([condition, got.status, tagOf(got)]).toEqual([condition, 304, tag]);
      await validateResponse('GET', kvPath, got);
    }
    const changed = await request('GET', { 'If-None-Match': '"1-1", "not-ours"' });
    expect(changed.status).toBe(200);
  });

  it('return 412 when If-Match does not match', async () => {
    const tag = tagOf(await put('value'));
    expect((await request('GET', { 'If-Match': `"1-1", ${tag}` })).status).toBe(200);
    for (const condition of ['"1-1"', `W/${tag}`]) {
      const got = await request('GET', { 'If-Match': condition });
      expect([condition, tagOf(got)]).toEqual([condition, tag]);
      expect(await parseProblem('GET', kvPath, got)).toMatchObject({ status: 412 });
    }
  });

  it('honor the `consistency` and `minVersion` parameters, and report the staleness of an eventually consistent read', async () => {
    await put('value');
    const eventual = await request('GET', {}, '?consistency=eventual');
    expect(eventual.headers.get('Kvorum-Stale-Ms')).toBe('2');
    await validateResponse('GET', kvPath, eventual);
    expect(api.store.reads.at(-1)).toMatchObject({ consistency: 'eventual', minVersion: null });
    const linearizable = await request('GET', {}, '?consistency=linearizable');
    expect(linearizable.headers.get('Kvorum-Stale-Ms')).toBeNull();
    for (const query of ['?minVersion=3-1', '?minVersion=%223-1%22', '?min%56ersion="3-1"&'])
      expect((await request('GET', {}, query)).status).toBe(200);
    expect(api.store.reads.at(-1)).toMatchObject({
      consistency: 'linearizable',
      minVersion: { epoch: 3, seq: 1 },
    });
  });
});

describe('DELETE', () => {
  it('deletes a key, and returns 404 afterwards', async () => {
    await put('value');
    const removed = await request('DELETE');
    expect(removed.status).toBe(204);
    await validateResponse('DELETE', kvPath, removed);
    expect((await request('GET')).status).toBe(404);
    expect(await parseProblem('DELETE', kvPath, await request('DELETE'))).toMatchObject({
      status: 404,
      applied: 'nothing',
    });
  });
});

describe('write preconditions', () => {
  it('allow the write if they are met, and otherwise reject it with the current version', async () => {
    const tag = tagOf(await put('one', { 'If-None-Match': '*' }));
    const rejected: [string, Record<string, string>][] = [
      ['PUT', { 'If-None-Match': '*' }],
      ['PUT', { 'If-None-Match': tag }],
      ['PUT', { 'If-Match': '"1-1"' }],
      ['PUT', { 'If-Match': `W/${tag}` }],
      ['DELETE', { 'If-Match': '"1-1", "foreign"' }],
    ];
    for (const [method, headers] of rejected) {
      const body = method === 'PUT' ? 'two' : null;
      const response = await api.fetch(`/v1/kv/${key}`, { method, headers, body });
      expect([headers, tagOf(response)]).toEqual([headers, tag]);
      expect(await parseProblem(method, kvPath, response)).toMatchObject({ status: 412, applied: 'nothing' });
    }
    expect(await (await request('GET')).text()).toBe('one');
    expect((await put('two', { 'If-Match': `"1-1", ${tag}` })).status).toBe(200);
    expect((await request('DELETE', { 'If-Match': '*' })).status).toBe(204);
    const gone = await put('three', { 'If-Match': '*' });
    expect([gone.status, gone.headers.get('ETag')]).toEqual([412, null]);
    await validateResponse('PUT', kvPath, gone);
  });
});

describe('a key passed in the query string', () => {
  const keys = [
    '.',
    '..',
    'a/../b',
    'a//b',
    '/',
    '%2F',
    'é',
    'with space',
    'a+b',
    'a&b=c',
    '#?',
    '{tag}:1',
    '😀',
  ];

  it.each(keys)('%j arrives unchanged, even through fetch', async (written) => {
    const target = `/v1/kv?${new URLSearchParams({ key: written }).toString()}`;
    const stored = await api.fetch(target, { method: 'PUT', body: written });
    const receipt = JSON.parse(text(await validateResponse('PUT', '/v1/kv', stored))) as object;
    expect(receipt).toMatchObject({ key: written });
    expect(api.store.writes.at(-1)?.key).toEqual(Buffer.from(written));
    const got = await api.fetch(`${target}&consistency=eventual`);
    expect(text(await validateResponse('GET', '/v1/kv', got))).toBe(written);
    expect((await api.fetch(target, { method: 'HEAD' })).headers.get('ETag')).toBe(tagOf(stored));
    const removed = await api.fetch(target, { method: 'DELETE', headers: { 'If-Match': tagOf(stored) } });
    expect(removed.status).toBe(204);
  });

  it('addresses the same key as one passed in the URL path', async () => {
    await api.put('some%2Fkey/%2B', '');
    const got = await api.fetch('/v1/kv?consistency=linearizable&key=some/key/%2B');
    expect([got.status, await got.text()]).toEqual([200, '']);
  });
});
