/** The row of a dependent key reveals its owner, so exporting it requires permission to read the owner. */
import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { admin, callers, findLeaks, SecuredApi } from './secured-api.js';

const secured = new SecuredApi();
beforeAll(async () => {
  await secured.api.start();
  await secured.send({ method: 'PUT', target: '/v1/kv?key={t}b/canary-b&ttl=600', body: '' }, admin);
  await secured.send(
    { method: 'PUT', target: '/v1/kv?key={t}a/dependent&owner={t}b/canary-b', body: '' },
    admin,
  );
});
afterAll(() => secured.api.stop());

async function exportAs(name: string): Promise<string> {
  const token = callers.find((caller) => caller.name === name)?.token ?? null;
  return (await secured.send({ method: 'GET', target: '/v1/export?prefix={t}a/d' }, token)).text;
}

it('an export includes a dependent key with the expiry time of its owner key, even if the owner is outside the range', async () => {
  expect(await exportAs('read+owner')).toMatch(
    /"owner":"\{t\}b\/canary-b","expiresAt":".*\n\{"end":true,"rows":1\}/,
  );
});

it('an export skips a dependent key if the client may not read its owner key, and reports it as omitted', async () => {
  const text = await exportAs('read');
  expect(text).toContain('{"end":true,"rows":0,"omitted":1}');
  expect(findLeaks(text, ['read'])).toEqual([]);
});
