/**
 * The Terraform state backend: locking, retries, limits and access control.
 *
 * @level gate
 */
import { createHash, randomBytes } from 'node:crypto';
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from '@jest/globals';
import type { AccessVerb } from '../../../core/access/permissions.js';
import type { AccessGrant } from '../../../platform/access/policy-parser.js';
import { generateToken, hashToken } from '../../../platform/access/static-token.js';
import { admin, SecuredApi } from '../authorization/secured-api.js';

const secured = new SecuredApi();
beforeAll(() => secured.api.start());
afterAll(() => secured.api.stop());
beforeEach(() => {
  secured.reset();
  secured.adopt([]);
});

const basic = (token: string) => ({ Authorization: `Basic ${btoa(`tofu:${token}`)}` });
const lock = (id: string) => JSON.stringify({ ID: id, Who: 'Zoë' });

async function send(method: string, name: string, body: string | null = null, token = admin) {
  const response = await secured.api.fetch(`/v1/terraform/${name}`, { method, body, headers: basic(token) });
  return { status: response.status, text: await response.text() };
}

const ok = { status: 200, text: '' };

/** Sends a request, and delays its write, which follows its check of the lock. Returns a function that lets it finish. */
async function sendDelayed(...request: Parameters<typeof send>) {
  const { store } = secured;
  const write = store.write.bind(store);
  const response = send(...request);
  const delayed = await new Promise<Parameters<typeof write>>((resolve) => {
    store.write = (...args) => resolve(args);
  });
  store.write = write;
  return () => {
    write(...delayed);
    return response;
  };
}

describe('Terraform state', () => {
  it('is written only by the holder of the lock, and every request can be retried', async () => {
    expect(await send('GET', 'a')).toMatchObject({ status: 404 });
    for (const _attempt of [1, 2]) expect(await send('LOCK', 'a', lock('1'))).toEqual(ok);
    for (const _attempt of [1, 2]) expect(await send('POST', 'a?ID=1', '{"serial":1}')).toEqual(ok);
    const locked = { status: 423, text: lock('1') };
    for (const method of ['LOCK', 'UNLOCK']) expect(await send(method, 'a', lock('2'))).toEqual(locked);
    for (const method of ['POST', 'DELETE'])
      for (const name of ['a', 'a?ID=2']) expect(await send(method, name, '{}')).toEqual(locked);
    for (const _attempt of [1, 2]) expect(await send('UNLOCK', 'a', lock('1'))).toEqual(ok);
    for (const method of ['POST', 'DELETE'])
      expect(await send(method, 'a?ID=1', '{}')).toMatchObject({ status: 412 });
    expect(await send('GET', 'a')).toEqual({ status: 200, text: '{"serial":1}' });
    for (const _attempt of [1, 2]) expect(await send('DELETE', 'a')).toEqual(ok);
    expect(await send('GET', 'a')).toMatchObject({ status: 404 });
  });

  it('is stored only if it matches its Content-MD5 header', async () => {
    const state = '{"serial":1}';
    const headers = { ...basic(admin), 'Content-MD5': createHash('md5').update(state).digest('base64') };
    const post = async (body: string) =>
      (await secured.api.fetch('/v1/terraform/a', { method: 'POST', body, headers })).status;
    expect([await post(state), await post(state.slice(0, 5))]).toEqual([200, 400]);
    expect(await send('GET', 'a')).toEqual({ status: 200, text: state });
  });

  it('is unlocked by a request without a body', async () => {
    await send('LOCK', 'a', lock('1'));
    expect(await send('UNLOCK', 'a')).toEqual(ok);
    expect(await send('LOCK', 'a', lock('2'))).toEqual(ok);
  });

  it('is not written if the lock changes between its check and the write', async () => {
    await send('LOCK', 'a', lock('1'));
    const finish = await sendDelayed('POST', 'a?ID=1', '{}');
    await send('UNLOCK', 'a');
    await send('LOCK', 'a', lock('2'));
    expect(await finish()).toEqual({ status: 423, text: lock('2') });
    expect(await send('GET', 'a')).toMatchObject({ status: 404 });
  });

  it('is not overwritten by a delayed write of the same holder, but by any write under a new lock', async () => {
    const state = (serial: number) => JSON.stringify({ version: 4, serial, outputs: { serial: 99 } });
    await send('LOCK', 'a', lock('1'));
    const finishEarlier = await sendDelayed('POST', 'a?ID=1', state(9));
    const finishRetry = await sendDelayed('POST', 'a?ID=1', state(10));
    expect(await send('POST', 'a?ID=1', state(10))).toEqual(ok);
    expect(await finishRetry()).toEqual(ok);
    expect(await finishEarlier()).toMatchObject({ status: 412 });
    expect(await send('LOCK', 'a', lock('1'))).toEqual(ok);
    expect(await send('POST', 'a?ID=1', state(9))).toMatchObject({ status: 412 });
    expect((await send('GET', 'a')).text).toBe(state(10));
    await send('UNLOCK', 'a', lock('1'));
    await send('LOCK', 'a', lock('2'));
    expect(await send('POST', 'a?ID=2', state(3))).toEqual(ok);
  });

  it.each([lock('1'), null])('keeps a later lock if the UNLOCK with the body %s is delayed', async (body) => {
    await send('LOCK', 'a', lock('1'));
    const finish = await sendDelayed('UNLOCK', 'a', body);
    await send('UNLOCK', 'a');
    await send('LOCK', 'a', lock('2'));
    expect(await finish()).toEqual({ status: 423, text: lock('2') });
  });

  it('is unlocked even if the holder writes during the request', async () => {
    await send('LOCK', 'a', lock('1'));
    const finish = await sendDelayed('UNLOCK', 'a');
    await send('POST', 'a?ID=1', '{}');
    expect(await finish()).toEqual(ok);
    expect(await send('LOCK', 'a', lock('2'))).toEqual(ok);
  });

  it('is written when its name, lock and size are all at their limits', async () => {
    const name = 'n'.repeat(1_024 - 'terraform/{}/state'.length);
    expect(await send('LOCK', name, '{"ID":"1"}'.padEnd(4_097))).toMatchObject({ status: 400 });
    expect(await send('LOCK', name, '{"ID":"1"}'.padEnd(4_096))).toEqual(ok);
    const request = { method: 'POST', body: randomBytes(2 ** 20 - 400), headers: basic(admin) };
    expect((await secured.api.fetch(`/v1/terraform/${name}?ID=1`, request)).status).toBe(200);
  });

  it.each([
    { bytes: 50_000, readers: 30, served: 30 },
    { bytes: 21 * 2 ** 20, readers: 6, served: 4 },
  ])(
    'of $bytes bytes is served to $served of $readers readers at once',
    async ({ bytes, readers, served }) => {
      await send('POST', 'a', 'x'.repeat(bytes));
      const { store } = secured;
      store.held = [];
      const reads = Array.from({ length: readers }, () => send('GET', 'a'));
      while (store.held.length < readers) await new Promise(setImmediate);
      store.release();
      const statuses = (await Promise.all(reads)).map(({ status }) => status);
      expect(statuses.filter((status) => status !== 429)).toEqual(Array(served).fill(200));
    },
  );

  it('may exceed the value size limit until it is compressed, and is kept if the next is too large', async () => {
    const state = JSON.stringify({ padding: 'x'.repeat(3_000_000) });
    expect(await send('POST', 'a', state)).toEqual(ok);
    const { status, text } = await send('POST', 'a', randomBytes(1_100_000).toString('base64'));
    expect([status, text]).toEqual([413, expect.stringContaining('1048576 (--max-value-bytes)')]);
    expect((await send('GET', 'a')).text === state).toBe(true);
  });

  it('is not reported as missing if it is unavailable or was overwritten', async () => {
    const understated = Buffer.concat([gzipSync('x'.repeat(1_000)), gzipSync('x')]);
    for (const value of ['text', '', gzipSync(''), understated]) {
      await secured.api.put('terraform/{a}/state', value, { Authorization: `Bearer ${admin}` });
      expect(await send('GET', 'a')).toMatchObject({ status: 409 });
    }
    secured.store.rejection = 'noQuorum';
    expect(await send('GET', 'b')).toMatchObject({ status: 503 });
    expect(await send('UNLOCK', 'b', lock('1'))).toMatchObject({ status: 503 });
  });

  it.each([
    '/v1/terraform',
    '/v1/terraform/',
    '/v1/terraform/shop/',
    '/v1/terraform//production',
    '/v1/terraform/shop//production',
    '/v1/terrafrom/shop?strict=true',
    '//v1/terraform/shop?strict=true',
  ])('is not reported as missing for the wrong address %s', async (path) => {
    expect((await secured.api.fetch(path, { headers: basic(admin) })).status).toBe(400);
  });

  it('accepts the strict parameter in every request', async () => {
    expect(await send('GET', 'a?strict=true')).toMatchObject({ status: 404 });
    expect(await send('LOCK', 'a?strict=true', lock('1'))).toEqual(ok);
    for (const method of ['POST', 'DELETE'])
      expect(await send(method, 'a?ID=1&strict=true', '{}')).toEqual(ok);
    expect(await send('UNLOCK', 'a?strict=true', lock('1'))).toEqual(ok);
  });

  it.each([
    ['POST', 'a', ''],
    ['POST', 'a?id=1', '{}'],
    ['POST', 'a}/b', '{}'],
    ['POST', '', '{}'],
    ['POST', 'a'.repeat(1_020), '{}'],
    ['POST', 'a', lock('1')],
    ['DELETE', 'a', lock('1')],
    ['LOCK', 'a/lock', lock('1')],
    ['LOCK', 'a', ''],
    ['LOCK', 'a', 'null'],
    ['UNLOCK', 'a', '{"ID":""}'],
  ])('rejects invalid request %#', async (method, name, body) => {
    expect(await send(method, name, body)).toMatchObject({ status: 400 });
    expect(secured.store.writes).toEqual([]);
  });
});

describe('access to Terraform state', () => {
  const verbs: AccessVerb[] = ['read', 'write', 'delete'];

  function tokenWith(granted: AccessVerb[]): string {
    const token = generateToken();
    const rules = [{ keys: ['terraform/{shop/*'], verbs: granted }];
    secured.adopt([{ name: 'shop', subjects: [{ tokenSha256: hashToken(token) }], rules, limits: null }]);
    return token;
  }

  it.each([
    ['GET', null, ['read']],
    ['LOCK', lock('1'), ['read', 'write']],
    ['UNLOCK', lock('1'), ['read', 'delete']],
    ['POST', '{}', ['read', 'write']],
    ['DELETE', null, ['read', 'delete']],
  ] as [string, string | null, AccessVerb[]][])('%s requires permissions', async (method, body, required) => {
    await send('POST', 'shop/a', '{}');
    expect(await send(method, 'shop/a', body, generateToken())).toMatchObject({ status: 401 });
    expect(await send(method, 'other', body, tokenWith(verbs))).toMatchObject({ status: 403 });
    for (const missing of required) {
      const token = tokenWith(verbs.filter((verb) => verb !== missing));
      expect(await send(method, 'shop/a', body, token)).toMatchObject({ status: 403 });
    }
    expect(await send(method, 'shop/a', body, tokenWith(required))).toMatchObject({ status: 200 });
  });

  it('requires write permission on the lock for a POST with a lock ID', async () => {
    const token = generateToken();
    const rules: AccessGrant['rules'] = [
      { keys: ['terraform/{a}/*'], verbs: ['read'] },
      { keys: ['terraform/{a}/state'], verbs: ['write'] },
    ];
    secured.adopt([{ name: 'a', subjects: [{ tokenSha256: hashToken(token) }], rules, limits: null }]);
    expect(await send('POST', 'a', '{}', token)).toEqual(ok);
    await send('LOCK', 'a', lock('1'));
    expect(await send('POST', 'a?ID=1', '{}', token)).toMatchObject({ status: 403 });
  });

  it('is the only use of Basic authentication', async () => {
    await send('GET', 'a');
    for (const path of ['/v1/kv/a', '/v1/whoami'])
      expect((await secured.api.fetch(path, { headers: basic(admin) })).status).toBe(401);
  });

  it('is audited and rate limited', async () => {
    const token = secured.limitedToken({ requestsPerSecond: 1 });
    await send('POST', 'a', '{}', token);
    expect(secured.audit).toMatchObject([{ audit: 'allowed', verb: 'write', key: 'terraform/{a}/state' }]);
    const statuses: number[] = [];
    while (statuses.length < 20) statuses.push((await send('GET', 'a', null, token)).status);
    expect(statuses).toContain(429);
  });
});
