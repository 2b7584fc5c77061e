/** Tests authentication with Kubernetes ServiceAccount tokens in one worker's API. */
import { afterEach, beforeEach, expect, it } from '@jest/globals';
import { PolicyAuthorizer } from '../../../node/rest/auth/policy-authorizer.js';
import type { AccessGrant } from '../../../platform/access/policy-parser.js';
import type { CompiledPolicy } from '../../../platform/access/compiled-policy.js';
import type { RateLimits } from '../../../platform/access/rate-limits.js';
import { FakeTokenIssuer } from '../../support/token-issuer.js';
import { RunningApi } from './running-api.js';
import { until } from '../../support/until.js';

const teams: AccessGrant = {
  name: 'teams',
  subjects: [{ serviceAccount: { namespace: '*', name: '*' } }],
  rules: [{ keys: ['{namespace}/*'], verbs: ['read', 'write'] }],
  limits: null,
};

let tokenIssuer: FakeTokenIssuer;
let gate: PolicyAuthorizer;
let api: RunningApi;
let rules: CompiledPolicy;
let wall = Date.now();

beforeEach(async () => {
  wall = Date.now();
  tokenIssuer = await FakeTokenIssuer.create();
  rules = { mode: 'enforce', grants: [teams], issuers: [tokenIssuer.known] };
  const audit = { level: 'none', append: () => undefined } as const;
  gate = new PolicyAuthorizer({ isInternal: () => false, audit, help: 'Mount a token.', wall: () => wall });
  gate.adopt(rules);
  api = await new RunningApi({}, { authorizer: gate }).start();
});
afterEach(() => api.stop());

const bearer = (token: string) => ({ Authorization: `Bearer ${token}` });
const put = async (key: string, token: string) => api.put(encodeURIComponent(key), 'x', bearer(token));
const detailOf = async (response: Response) => ((await response.json()) as { detail: string }).detail;

it('a ServiceAccount token lets a pod use the keys of its own namespace, starting with its first request', async () => {
  const token = await tokenIssuer.token('shop/cart');
  expect((await put('shop/1', token)).status).toBe(201);
  const foreign = await put('shopping/1', token);
  expect(foreign.status).toBe(403);
  expect(await detailOf(foreign)).toContain(
    'Permission denied: the ServiceAccount shop/cart may not write "shopping/1"',
  );
  const unknown = await api.put('shop%2F1', 'x');
  expect([unknown.status, await detailOf(unknown)]).toEqual([401, expect.stringContaining('Mount a token.')]);
  const whoami = await api.fetch('/v1/whoami', { headers: bearer(await tokenIssuer.token('blog/web')) });
  expect(await whoami.json()).toMatchObject({
    subject: 'the ServiceAccount blog/web',
    rules: [{ keys: ['blog/*'] }],
  });
});

it('a worker explains why it rejects a ServiceAccount token', async () => {
  const expired = await tokenIssuer.token('shop/cart', { exp: Math.floor(wall / 1_000) - 60 });
  const stolen = await (await FakeTokenIssuer.create()).token('shop/cart');
  for (const [token, reason] of [
    [expired, 'has expired'],
    [stolen, 'signature verification failed'],
  ] as const) {
    for (let times = 0; times < 2; times += 1) {
      const rejected = await put('shop/1', token);
      expect([rejected.status, await detailOf(rejected)]).toEqual([401, expect.stringContaining(reason)]);
    }
  }
  expect(api.store.writes).toEqual([]);
});

it('a worker accepts a token once its `nbf` (not before) time has passed, even if it rejected the token earlier', async () => {
  const token = await tokenIssuer.token('shop/cart', { nbf: Math.floor(wall / 1_000) + 15 });
  const early = await put('shop/1', token);
  expect([early.status, await detailOf(early)]).toEqual([401, expect.stringContaining('nbf')]);
  wall += 6_000;
  expect((await put('shop/1', token)).status).toBe(201);
});

it('a worker loses no part of a large request body while it verifies the token of the request', async () => {
  const large = 'x'.repeat(300_000);
  const response = await api.put('shop%2Flarge', large, bearer(await tokenIssuer.token('shop/cart')));
  expect(response.status).toBe(201);
  expect(api.store.writes.map(({ value }) => value.length)).toEqual([large.length]);
});

it('a worker rejects a whole batch if one operation is not permitted, even on the first request with a token', async () => {
  const operations = ['shop/1', 'blog/1'].map((key) => ({ op: 'put', key, value: 'x' }));
  const requested = await api.fetch('/v1/batch', {
    method: 'POST',
    body: JSON.stringify(operations),
    headers: { ...bearer(await tokenIssuer.token('shop/cart')), 'Content-Type': 'application/json' },
  });
  expect(requested.status).toBe(403);
  expect(api.store.writes).toEqual([]);
});

async function watching(token: string): Promise<Response> {
  // The server closes the connection of a revoked watch, so the next request must not reuse it.
  const requested = api.fetch('/v1/watch?prefix=shop/', {
    headers: { ...bearer(token), Connection: 'close' },
  });
  await until(() => api.store.watches.length > 0);
  api.store.watches[0]?.sink.live();
  return requested;
}

it('a worker closes a watch when its permission is revoked, but not when unrelated access rules change', async () => {
  const response = await watching(await tokenIssuer.token('shop/cart'));
  gate.adopt({ ...rules, grants: [...rules.grants, { ...teams, name: 'more' }] });
  expect(api.store.watches[0]?.isStopped).toBe(false);
  gate.adopt({ ...rules, grants: [] });
  expect(await response.text()).toContain('event: synced');
  expect(api.store.watches[0]?.isStopped).toBe(true);
});

it('a worker closes a watch when its token expires or the signing key of the token is removed', async () => {
  const first = await watching(await tokenIssuer.token('shop/cart'));
  gate.adopt({ ...rules, issuers: [(await FakeTokenIssuer.create('k2')).known] });
  await first.text();
  gate.adopt(rules);
  api.store.watches.length = 0;
  const second = await watching(await tokenIssuer.token('shop/cart', { exp: Math.floor(wall / 1_000) + 60 }));
  wall += 3_600_000;
  await second.text();
  expect(api.store.watches[0]?.isStopped).toBe(true);
});

it('a worker closes the watches of unauthenticated clients when it starts to enforce authentication', async () => {
  gate.adopt({ mode: 'disabled', grants: [], issuers: [] });
  const response = await watching('nobody');
  gate.adopt({ ...rules, mode: 'permissive' });
  expect(api.store.watches[0]?.isStopped).toBe(false);
  gate.adopt(rules);
  await response.text();
  expect(api.store.watches[0]?.isStopped).toBe(true);
});

it('a worker limits the number of new tokens that wait for verification', async () => {
  const accounts = Array.from({ length: 230 }, (_, index) => `shop/a${index}`);
  const created = await Promise.all(accounts.map((account) => tokenIssuer.token(account)));
  // All checks run synchronously, so no verification finishes in between.
  const requested = created.map((token) => {
    try {
      gate.check({ authorization: `Bearer ${token}`, requestId: '', address: '' }, { type: 'view' });
      return 'let in';
    } catch (error) {
      return (error as { code: string }).code;
    }
  });
  expect(requested.filter((code) => code === 'unauthenticated')).toHaveLength(200);
  expect(requested.filter((code) => code === 'overloaded')).toHaveLength(30);
});

it('a worker that receives many forged tokens throttles token verification only for the IP address that sent them', async () => {
  const forger = await FakeTokenIssuer.create();
  const codeOf = (token: string, address: string) => {
    try {
      gate.check({ authorization: `Bearer ${token}`, requestId: '', address }, { type: 'view' });
      return 'let in';
    } catch (error) {
      return (error as { code: string }).code;
    }
  };
  const forged = await Promise.all(Array.from({ length: 200 }, (_, index) => forger.token(`shop/a${index}`)));
  const fresh = await tokenIssuer.token('shop/cart');
  for (const token of forged) codeOf(token, '10.0.0.7');
  expect([codeOf(fresh, '10.0.0.7'), codeOf(fresh, '10.0.0.8')]).toEqual(['overloaded', 'unauthenticated']);
});

it('a worker applies rate limits to status endpoints and imports', async () => {
  const statuses = async (request: () => Promise<Response>) => {
    const requested: number[] = [];
    for (let times = 0; times < 10; times += 1) requested.push((await request()).status);
    return requested;
  };
  const headers = bearer(await tokenIssuer.token('shop/cart'));
  const limited = (limits: Partial<RateLimits>) => {
    const all = { requestsPerSecond: Infinity, bytesPerSecond: Infinity, ...limits };
    gate.adopt({ ...rules, grants: [{ ...teams, limits: all }] });
  };
  limited({ requestsPerSecond: 2 });
  expect(await statuses(() => api.fetch('/v1/explain/shop%2F1', { headers }))).toContain(429);
  limited({ bytesPerSecond: 100 });
  const body = JSON.stringify({ key: 'shop/1', value: 'x'.repeat(100_000) });
  const init = { method: 'PUT', body, headers };
  expect(await statuses(() => api.fetch('/v1/import?partial=true', init))).toEqual([
    200,
    ...Array.from({ length: 9 }, () => 429),
  ]);
});

it('a worker rate-limits each identity separately', async () => {
  const limits = { requestsPerSecond: 2, bytesPerSecond: Infinity };
  gate.adopt({ ...rules, grants: [{ ...teams, limits }] });
  const [cart, web] = [await tokenIssuer.token('shop/cart'), await tokenIssuer.token('shop/web')];
  const requested: number[] = [];
  while (!requested.includes(429)) requested.push((await put('shop/1', cart)).status);
  const rejected = await put('shop/1', cart);
  expect([rejected.status, rejected.headers.get('Retry-After')]).toEqual([429, '1']);
  expect(await rejected.json()).toMatchObject({ code: 'rate-limited', applied: 'nothing' });
  expect((await put('shop/1', web)).status).toBe(200);
});
