/**
 * Tests TTLs and version history over real sockets. Responses are validated against the
 * OpenAPI specification.
 */
import { afterAll, beforeAll, beforeEach, describe, expect, it } from '@jest/globals';
import { validateResponse, kvPath, parseProblem } from './openapi-validator.js';
import { RunningApi } from './running-api.js';

let api: RunningApi;
beforeAll(async () => {
  api = await new RunningApi().start();
});
afterAll(() => api.stop());
beforeEach(() => {
  api.store.rows.clear();
  api.store.rejection = null;
  api.store.baseSeq = 0;
});

async function textOf(response: Response, path = kvPath, method = 'GET'): Promise<string> {
  return new TextDecoder().decode(await validateResponse(method, path, response));
}

async function put(key: string, value: string, query = ''): Promise<{ version: string; expiresIn?: number }> {
  const response = await api.fetch(`/v1/kv/${key}${query}`, { method: 'PUT', body: value });
  return JSON.parse(await textOf(response, kvPath, 'PUT')) as { version: string; expiresIn?: number };
}

const get = (key: string, query = '') => api.fetch(`/v1/kv/${key}${query}`);

describe('the remaining TTL of a key', () => {
  it('is returned only if the request asks for it', async () => {
    await put('session', 'ada', '?ttl=60');
    await put('settled', 'bob');
    const session = await get('session', '?includeTtl=true');
    const left = Number(session.headers.get('Kvorum-Expires-In'));
    expect(await textOf(session)).toBe('ada');
    expect(left).toBeGreaterThan(50);
    expect(left).toBeLessThanOrEqual(60);
    for (const [key, query] of [
      ['session', ''],
      ['settled', '?includeTtl=true'],
    ] as const)
      expect((await get(key, query)).headers.has('Kvorum-Expires-In')).toBe(false);
    expect((await parseProblem('GET', kvPath, await get('absent', '?includeTtl=true'))).status).toBe(404);
  });

  it('is preserved when a value is replaced with ttl=keep', async () => {
    expect(await put('session', 'ada', '?ttl=60')).toMatchObject({ expiresIn: 60 });
    expect((await put('session', 'bob', '?ttl=keep')).expiresIn).toBeGreaterThan(50);
    expect((await get('session', '?includeTtl=true')).headers.has('Kvorum-Expires-In')).toBe(true);
    expect(await put('session', 'eve')).not.toHaveProperty('expiresIn');
    expect(await put('session', 'eve', '?ttl=keep')).not.toHaveProperty('expiresIn');
    const long = 'k'.repeat(1_024);
    expect(await put(long, 'v', '?ttl=keep')).not.toHaveProperty('expiresIn');
  });

  it('is included in the rows of a listing, in either direction', async () => {
    await put('a', '1', '?ttl=60');
    await put('b', '2');
    await put('c', '3', '?ttl=60');
    for (const query of ['values=true', 'reverse=true&limit=2']) {
      const response = await api.fetch(`/v1/keys?includeTtl=true&${query}`);
      const { keys } = JSON.parse(await textOf(response, '/v1/keys')) as {
        keys: { key: string; expiresIn?: number }[];
      };
      for (const { key, expiresIn } of keys) expect(expiresIn !== undefined).toBe(key !== 'b');
    }
  });

  it.each(['includeTtl=yes', 'includeTtl=true&wait=1', 'includeTtl=true&consistency=eventual', 'version=x'])(
    'cannot be requested with ?%s',
    async (query) => {
      expect((await parseProblem('GET', kvPath, await get('a', `?${query}`))).code).toBe('malformed-query');
    },
  );
});

describe('the version history API', () => {
  it('returns a past value by its version, even if a transaction wrote it', async () => {
    const { version } = await put('a', 'old');
    const timed = await put('a', 'timed', '?ttl=60');
    await put('a', 'new');
    const old = await get('a', `?version=${version}`);
    expect(old.headers.get('ETag')).toBe(`"${version}"`);
    expect(await textOf(old)).toBe('old');
    expect(await textOf(await get('a', `?version=${timed.version}`))).toBe('timed');
  });

  it('returns 404 if the key had no value at the requested version, and 410 if that version was compacted', async () => {
    const { version } = await put('a', 'old');
    const other = await put('b', 'other');
    const { headers } = await api.fetch('/v1/kv/a', { method: 'DELETE' });
    const deletion = headers.get('Kvorum-Version') ?? '';
    for (const wrong of [deletion, other.version, '3-999999']) {
      const problem = await parseProblem('GET', kvPath, await get('a', `?version=${wrong}`));
      expect(problem.code).toBe('key-not-found');
    }
    api.store.baseSeq = Infinity;
    const gone = await parseProblem('GET', kvPath, await get('a', `?version=${version}`));
    expect(gone).toMatchObject({ status: 410, code: 'history-compacted' });
    // A version that is still current remains readable.
    expect(await textOf(await get('b', `?version=${other.version}`))).toBe('other');
  });

  it('lists the versions of a key, latest first', async () => {
    await put('listed', '1');
    await put('other', 'x');
    await api.fetch('/v1/kv/listed', { method: 'DELETE' });
    await put('listed', '22', '?ttl=60');
    const page = async (query: string) =>
      JSON.parse(await textOf(await api.fetch(`/v1/history?${query}`), '/v1/history')) as {
        versions: object[];
        nextAfter?: string;
      };
    const { versions, nextAfter } = await page('key=listed&limit=2&values=true');
    expect(versions).toMatchObject([{ bytes: 2, value: '22', created: true }, { deleted: true }]);
    expect((await page(`key=listed&after=${nextAfter}`)).versions).toMatchObject([
      { bytes: 1, created: true },
    ]);
    expect(await page('key=never')).toEqual({ key: 'never', versions: [] });
    const hidden = await api.fetch('/v1/history?key=%00klisted');
    expect((await parseProblem('GET', '/v1/history', hidden)).code).toBe('malformed-key');
  });
});
