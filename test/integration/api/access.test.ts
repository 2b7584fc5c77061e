/**
 * Tests authentication and authorization in one worker's API: accepted tokens, error messages and revocation.
 */
import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import { PolicyAuthorizer } from '../../../node/rest/auth/policy-authorizer.js';
import type { AccessGrant } from '../../../platform/access/policy-parser.js';
import { compileAccessFilePolicy } from '../../../platform/access/compiled-policy.js';
import {
  isInternalAuthorization,
  internalAuthorizationHeader,
} from '../../../platform/access/internal-token.js';
import { hashToken, generateToken } from '../../../platform/access/static-token.js';
import { ClusterKeys } from '../../../platform/stream/cluster-keys.js';
import { validateResponse, kvPath, parseProblem } from './openapi-validator.js';
import { RunningApi } from './running-api.js';
import { until } from '../../support/until.js';

const [shop, reader, outsider] = [generateToken(), generateToken(), generateToken()];
const bearer = (token: string) => ({ Authorization: `Bearer ${token}` });
const audit = { level: 'none', append: () => undefined } as const;
const keys = new ClusterKeys();
keys.replace('a1'.repeat(32), 'the test');
const grants: AccessGrant[] = [
  {
    name: 'shop',
    subjects: [{ tokenSha256: hashToken(shop) }],
    rules: [{ keys: ['shop/*', '{shop}*'], verbs: ['read', 'write', 'delete', 'view'] }],
    limits: null,
  },
  {
    name: 'readers',
    subjects: [{ tokenSha256: hashToken(reader) }],
    rules: [{ keys: ['shop/*'], verbs: ['read'] }],
    limits: null,
  },
];

let gate: PolicyAuthorizer;
let api: RunningApi;
beforeEach(async () => {
  gate = new PolicyAuthorizer({
    isInternal: (authorization) => isInternalAuthorization(keys, authorization),
    audit,
  });
  gate.adopt(compileAccessFilePolicy(grants));
  api = await new RunningApi({}, { authorizer: gate }).start();
});
afterEach(() => api.stop());

const get = (path: string, headers: Record<string, string> = {}) => api.fetch(path, { headers });

describe('a worker with access control', () => {
  it('rejects a request without a valid token and explains how to get one', async () => {
    for (const headers of [{}, { Authorization: 'Basic eDp5' }, bearer(outsider), bearer('kv_short')]) {
      const response = await get('/v1/kv/shop%2F1', headers);
      expect(response.headers.get('WWW-Authenticate')).toBe('Bearer');
      const problem = await parseProblem('GET', kvPath, response);
      expect(problem).toMatchObject({ status: 401, code: 'unauthenticated', applied: 'nothing' });
      expect(problem.detail).toContain(`Create a token with 'kvorum token new'`);
    }
  });

  it('names the authenticated identity and the missing permission', async () => {
    const [path, headers] = ['/v1/kv/shopping', bearer(shop)];
    const problem = await parseProblem(
      'PUT',
      kvPath,
      await api.fetch(path, { method: 'PUT', body: '1', headers }),
    );
    expect(problem).toMatchObject({ status: 403, code: 'forbidden', applied: 'nothing' });
    expect(problem.detail).toContain('Permission denied: shop via the token');
    expect(problem.detail).toContain('may not write "shopping"');
    const listed = await parseProblem('GET', '/v1/keys', await get('/v1/keys', headers));
    expect(listed.detail).toContain('may not read all keys');
    const status = await parseProblem('GET', '/v1/status', await get('/v1/status', bearer(reader)));
    expect(status.detail).toContain('view the cluster status');
    expect(api.store.writes).toEqual([]);
  });

  it.each(['shop%2F..%2Fsecret', 'shop/../secret'])(
    'treats %s as a literal key, without path normalization',
    async (key) => {
      const text = (token: string) =>
        `GET /v1/kv/${key} HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer ${token}\r\n`;
      expect(await api.raw(`${text(shop)}Connection: close\r\n\r\n`)).toContain('404 Not Found');
      expect(api.store.reads.map((read) => Buffer.from(read.key).toString())).toEqual(['shop/../secret']);
    },
  );

  it('rejects duplicate Authorization headers on every route', async () => {
    for (const path of ['/v1/kv/shop/1', '/v1/status', '/v1/whoami']) {
      const fields = [shop, shop].map((token) => `Authorization: Bearer ${token}\r\n`).join('');
      const reply = await api.raw(`GET ${path} HTTP/1.1\r\nHost: x\r\n${fields}Connection: close\r\n\r\n`);
      expect(reply).toContain('400 Bad Request');
    }
  });

  it('requires no token for the index page, health probes, metrics and OpenAPI specification, but requires one for the API', async () => {
    const paths = ['/', '/livez', '/readyz', '/startupz', '/metrics', '/openapi.json', '/openapi-3.0.json'];
    for (const path of paths) expect([path, (await get(path)).status]).toEqual([path, 200]);
    const others = ['/v1/status', '/v1/ring', '/v1/activity', '/v1/explain/a', '/v1/whoami'];
    for (const path of [...others, '/v1/keys', '/v1/export', '/v1/watch?key=a', '/v1/kv/a'])
      expect([path, (await get(path)).status]).toEqual([path, 401]);
    for (const [method, path] of [
      ['POST', '/v1/batch'],
      ['POST', '/v1/txn'],
      ['PUT', '/v1/import'],
    ] as const)
      expect((await api.fetch(path, { method, body: '[]' })).status).toBe(401);
  });

  it('allows the internal token of cluster processes to read status endpoints, but not stored data', async () => {
    const own = internalAuthorizationHeader(keys);
    expect((await get('/v1/activity', own)).status).toBe(200);
    expect((await get('/v1/explain/a', { ...own, 'Kvorum-Own-View': 'true' })).status).toBe(200);
    for (const path of ['/v1/explain/a', '/v1/kv/a', '/v1/keys'])
      expect((await get(path, own)).status).toBe(403);
  });

  it("returns the caller's identity and rules from whoami", async () => {
    const response = await get('/v1/whoami', bearer(reader));
    const text = new TextDecoder().decode(await validateResponse('GET', '/v1/whoami', response));
    expect(JSON.parse(text)).toEqual({
      subject: expect.stringContaining('readers via the token') as unknown,
      access: ['readers'],
      rules: [{ keys: ['shop/*'], verbs: ['read'] }],
    });
  });

  it('rejects a whole import if one row is not permitted', async () => {
    const rows = ['shop/1', 'other'].map((key) => JSON.stringify({ key, value: 'x' })).join('\n');
    const init = { method: 'PUT', body: rows, headers: bearer(shop) };
    const problem = await parseProblem('PUT', '/v1/import', await api.fetch('/v1/import?partial=true', init));
    expect(problem).toMatchObject({ status: 403, code: 'forbidden' });
    expect(problem.detail).toContain('line 2: ');
    expect(api.store.rows.size).toBe(0);
  });
});

it('a worker that has not loaded its access policy yet rejects requests with 503', async () => {
  const closed = await new RunningApi(
    {},
    { authorizer: new PolicyAuthorizer({ isInternal: () => true, audit }) },
  ).start();
  const problem = await parseProblem(
    'GET',
    kvPath,
    await closed.fetch('/v1/kv/a', { headers: bearer(shop) }),
  );
  expect(problem).toMatchObject({ status: 503, code: 'policy-not-loaded', retryable: true });
  await closed.stop();
});

describe('permission revocation', () => {
  const revoke = () => gate.adopt(compileAccessFilePolicy(grants.filter(({ name }) => name === 'readers')));

  const watching = async () => {
    await until(() => api.store.watches.length > 0);
    const [watch] = api.store.watches;
    if (watch === undefined) throw new Error('no watch is registered');
    return watch;
  };

  it('closes an open watch', async () => {
    const requested = get('/v1/watch?prefix=shop/', bearer(shop));
    const watch = await watching();
    watch.sink.live();
    const response = await requested;
    revoke();
    expect(await response.text()).toContain('event: synced');
    expect(watch.isStopped).toBe(true);
  });

  it('responds with 401 to a watch request that has not started streaming yet', async () => {
    const requested = get('/v1/watch?prefix=shop/', bearer(shop));
    const watch = await watching();
    revoke();
    watch.sink.live();
    expect((await requested).status).toBe(401);
    expect(watch.isStopped).toBe(true);
  });

  it('completes a pending long poll with no changes', async () => {
    const requested = get('/v1/watch?prefix=shop/&wait=60', bearer(shop));
    const watch = await watching();
    watch.sink.live();
    revoke();
    expect(await (await requested).json()).toMatchObject({ changes: [] });
    expect(watch.isStopped).toBe(true);
  });

  it('ends a long poll for a queued job with 204 No Content', async () => {
    const headers = bearer(shop);
    const requested = api.fetch('/v1/claim?prefix=%7Bshop%7D/&ttl=60&wait=60', { method: 'POST', headers });
    const watch = await watching();
    revoke();
    expect((await requested).status).toBe(204);
    expect(watch.isStopped).toBe(true);
  });

  it('aborts an export with a transfer error', async () => {
    const row = { version: { epoch: 3, seq: 1 }, contentType: '', value: Buffer.from('x') };
    for (let number = 0; number < 2_500; number += 1) api.store.rows.set(`shop/${number}`, row);
    const response = await get('/v1/export?prefix=shop/', bearer(shop));
    api.store.held = [];
    revoke();
    await expect(response.text()).rejects.toThrow();
    api.store.release();
  });

  it.each(['shop%2F1?wait=60', 'shop%2F1?ttl=5&wait=60'])(
    'ends the blocking request %s immediately',
    async (path) => {
      const isLock = path.includes('ttl');
      await api.put('shop%2F1', 'taken', bearer(shop));
      const tag = isLock ? '*' : '"3-1"';
      const init = { method: isLock ? 'PUT' : 'GET', body: isLock ? 'mine' : null };
      const headers = { ...bearer(shop), 'If-None-Match': tag };
      const waiting = api.fetch(`/v1/kv/${path}`, { ...init, headers });
      await until(() => api.store.watches.length > 0);
      revoke();
      expect((await waiting).status).toBe(isLock ? 412 : 304);
      expect(api.store.watches.map(({ isStopped }) => isStopped)).toEqual([true]);
      expect((await get('/v1/kv/shop%2F1', bearer(shop))).status).toBe(401);
    },
  );
});
