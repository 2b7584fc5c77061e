/**
 * Tests transactions and counters over real sockets. Responses are validated against the OpenAPI
 * specification.
 */
import { afterAll, beforeAll, beforeEach, describe, expect, it } from '@jest/globals';
import { validateResponse, kvPath, parseProblem } from './openapi-validator.js';
import { RunningApi } from './running-api.js';
import { oldestDataFormat } from '../../../core/ring/data-format.js';
import { runTransactionOperation } from '../../../node/service/operations/transaction.js';

let api: RunningApi;
beforeAll(async () => {
  api = await new RunningApi().start();
});
afterAll(() => api.stop());
beforeEach(() => {
  api.store.rows.clear();
  api.store.rejection = null;
});

function transact(body: unknown, headers: Record<string, string> = {}): Promise<Response> {
  return api.fetch('/v1/txn', { method: 'POST', body: JSON.stringify(body), headers });
}

async function done(body: unknown, headers: Record<string, string> = {}) {
  const response = await transact(body, headers);
  const replayed = response.headers.get('Idempotency-Replayed');
  const text = new TextDecoder().decode(await validateResponse('POST', '/v1/txn', response));
  return { status: response.status, replayed, ...(JSON.parse(text) as object) };
}

const increment = (key: string, query: string, headers: Record<string, string> = {}) =>
  api.fetch(`/v1/kv/${key}?${query}`, { method: 'POST', headers });

describe('a transaction', () => {
  it('reports `unchanged` only if all of its writes are deletes of absent keys', async () => {
    const deletion = { do: [{ op: 'delete', key: 'a' }] };
    expect(await done(deletion)).toMatchObject({ status: 200, unchanged: true });
    expect(await done({ read: ['a'] })).not.toHaveProperty('unchanged');
    await api.put('a', 'x');
    expect(await done(deletion)).not.toHaveProperty('unchanged');
  });

  it('gives all the keys that it writes the same version, and its reads return the values from before its writes', async () => {
    await api.put('%7Bt%7Dlines', 'two');
    const result = await done({
      if: [
        { key: '{t}state', absent: true },
        { key: '{t}lines', exists: true },
      ],
      do: [
        { op: 'put', key: '{t}state', value: 'paid' },
        { op: 'increment', key: '{t}tries', by: 3, max: 5 },
        { op: 'delete', key: '{t}lines' },
      ],
      read: ['{t}lines', '{t}nothing'],
    });
    expect(result).toMatchObject({
      status: 200,
      versions: [expect.any(String), expect.any(String), null],
      incrementResults: [3],
      rows: [{ value: 'two' }, { key: '{t}nothing', absent: true }],
    });
    expect([...api.store.rows.keys()].sort()).toEqual(['{t}state', '{t}tries']);
    expect(new Set([...api.store.rows.values()].map(({ version }) => version.seq)).size).toBe(1);
  });

  it('applies nothing when a condition fails, and returns the current rows', async () => {
    await api.put('a', 'old');
    const response = await transact({ if: [{ key: 'a', version: '9-9' }], do: [{ op: 'delete', key: 'a' }] });
    const problem = await parseProblem('POST', '/v1/txn', response);
    expect(problem).toMatchObject({
      code: 'precondition-failed',
      applied: 'nothing',
      rows: [{ key: 'a', value: 'old' }],
    });
    expect(api.store.rows.size).toBe(1);
  });

  it('returns the original response to a retry', async () => {
    const body = { do: [{ op: 'increment', key: 'n', by: 1 }] };
    const first = await done(body, { 'Idempotency-Key': 'once' });
    expect(await done(body, { 'Idempotency-Key': 'once' })).toEqual({ ...first, replayed: 'true' });
  });

  it('without writes is a multi-key read', async () => {
    await api.put('%7Bt%7Da', '1');
    const result = await done({ read: ['{t}a', '{t}b'] });
    expect(result).toMatchObject({ rows: [{ value: '1' }, { absent: true }] });
    expect(result).not.toHaveProperty('version');
  });

  const put = (key: string) => ({ op: 'put', key, value: '' });
  it.each<[string, unknown, string]>([
    ['a key twice', { do: [put('a'), put('a')] }, 'malformed-body'],
    ['no key', {}, 'malformed-body'],
    ['an unknown part', { then: [] }, 'malformed-body'],
    ['an unknown operation', { do: [{ op: 'enqueue', key: 'a' }] }, 'malformed-body'],
    ['an unknown field', { do: [{ ...put('a'), expires: 1 }] }, 'malformed-body'],
    ['two conditions in one', { if: [{ key: 'a', absent: true, exists: true }] }, 'malformed-body'],
    ['a fraction', { do: [{ op: 'increment', key: 'a', by: 0.5 }] }, 'malformed-body'],
    ['a list', [], 'malformed-body'],
  ])('is rejected for %s', async (_name, body, code) => {
    expect(await parseProblem('POST', '/v1/txn', await transact(body))).toMatchObject({
      code,
      applied: 'nothing',
    });
    expect(api.store.rows.size).toBe(0);
  });

  it.each<[unknown, string]>([
    [{ do: [put('a'), { ...put('a'), ttl: 0 }] }, 'do 1: ttl must be a number of seconds above 0'],
    [{ do: [{ op: 'get', key: 'a' }] }, 'do 0: op must be one of put, delete, increment, enqueue'],
    [{ do: [{ op: 'delete' }] }, 'do 0: key is required'],
    [{ do: [7] }, 'do 0: must be a JSON object'],
    [{ if: [{ key: 'a', version: '3' }] }, 'if 0: version must be a version such as'],
    [{ if: [{ key: 'a' }] }, 'if 0: specify exactly one of version, absent, exists'],
    [{ read: ['a', ''] }, 'read 1: must not be empty'],
    [{ read: 'a' }, 'the body: read must be a JSON array'],
    [{ read: Array(1_001).fill(0) }, 'the body: read has 1001 items'],
  ])(
    'that is invalid gets an error that names the operation index and the field (%#)',
    async (body, message) => {
      expect((await parseProblem('POST', '/v1/txn', await transact(body))).detail).toContain(message);
    },
  );

  it('treats null in the `if`, `read`, `min` and `max` fields as if the field were omitted', async () => {
    const body = { if: null, do: [{ op: 'increment', key: 'a', by: 1, min: null, max: null }], read: null };
    expect(await done(body)).toMatchObject({ incrementResults: [1] });
  });

  it('fails with 501 until the cluster upgrade to the data format that it needs is finalized', async () => {
    Object.assign(runTransactionOperation, { dataFormat: oldestDataFormat + 1 });
    const response = await transact({ do: [put('a')] });
    Object.assign(runTransactionOperation, { dataFormat: undefined });
    const problem = await parseProblem('POST', '/v1/txn', response);
    expect(problem).toMatchObject({ status: 501, code: 'upgrade-not-finalized' });
  });
});

describe('a counter', () => {
  it('starts from zero, enforces its bounds, and requires an integer value', async () => {
    const values = [];
    for (const query of ['increment=5', 'increment=-2&min=0', 'increment=0']) {
      const body = await validateResponse('POST', kvPath, await increment('hits', query));
      values.push((JSON.parse(new TextDecoder().decode(body)) as { value: number }).value);
    }
    expect(values).toEqual([5, 3, 3]);
    const below = await increment('hits', 'increment=-4&min=0');
    expect(await parseProblem('POST', kvPath, below)).toMatchObject({ status: 409, code: 'out-of-bounds' });
    expect(await (await api.fetch('/v1/kv/hits')).text()).toBe('3');
    await api.put('text', 'three');
    const text = await parseProblem('POST', kvPath, await increment('text', 'increment=1'));
    expect(text.code).toBe('not-an-integer');
  });

  it('keeps the TTL that it was created with, regardless of later increments', async () => {
    for (const query of ['increment=1&max=2&ttl=60', 'increment=1&max=2&ttl=6000'])
      await validateResponse('POST', kvPath, await increment('minute', query));
    const left = (await api.fetch('/v1/kv/minute?includeTtl=true')).headers.get('Kvorum-Expires-In');
    expect(Number(left)).toBeGreaterThan(0);
    expect(Number(left)).toBeLessThanOrEqual(60);
    await validateResponse('POST', kvPath, await increment('for-ever', 'increment=1'));
    await validateResponse('POST', kvPath, await increment('for-ever', 'increment=1&ttl=60'));
    const reply = await api.fetch('/v1/kv/for-ever?includeTtl=true');
    expect(reply.headers.get('Kvorum-Expires-In')).toBeNull();
  });

  it.each([
    ['increment=x'],
    [''],
    ['increment=9007199254740992'],
    ['increment=1&min=a'],
    ['increment=1&ttl=0'],
  ])('rejects ?%s', async (query) => {
    expect((await parseProblem('POST', kvPath, await increment('n', query))).code).toBe('malformed-query');
  });
});
