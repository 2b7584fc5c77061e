/**
 * A worker that is degraded or isolated makes its clients reconnect, because a Service does not move them.
 *
 * @level full
 */
import { afterEach, beforeEach, expect, it } from '@jest/globals';
import { until } from '../../support/until.js';
import { RunningApi } from './running-api.js';

let api: RunningApi;
let isUnfit: boolean;

beforeEach(async () => {
  isUnfit = false;
  api = await new RunningApi({}, { isUnfit: () => isUnfit }).start();
});
afterEach(() => api.stop());

it('serves requests with Connection: close until it is fit again', async () => {
  const idle = api.connect();
  const header = async () => {
    const response = await api.put('a', 'one');
    expect(response.ok).toBe(true);
    return response.headers.get('Connection');
  };
  expect(await header()).toBeNull();
  isUnfit = true;
  await until(async () => (await header()) === 'close');
  expect(await idle.untilClosed()).toBe('');
  isUnfit = false;
  await until(async () => (await header()) === null);
});

it.each([
  ['watch', ''],
  ['long poll', '&wait=60'],
])('ends a %s, even if its client returns', async (_name, query) => {
  for (const index of [0, 1]) {
    const connection = api.connect();
    connection.send(`GET /v1/watch?prefix=a${query} HTTP/1.1\r\nHost: x\r\n\r\n`);
    await until(() => api.store.watches.length > index);
    api.store.watches[index]?.sink.live();
    isUnfit = true;
    expect(await connection.untilClosed()).toMatch(/^HTTP\/1\.1 200 /);
    expect(api.store.watches[index]?.isStopped).toBe(true);
  }
});

it.each([
  ['blocking read', '/v1/kv/absent?wait=60', {}],
  [
    'lock request',
    '/v1/kv/held?ttl=30&wait=60',
    { method: 'PUT', body: 'me', headers: { 'If-None-Match': '*' } },
  ],
  ['claim', '/v1/claim?prefix={jobs}/&ttl=30&wait=60', { method: 'POST' }],
])('ends a %s with a retryable error instead of a timeout', async (_name, target, init) => {
  await api.put('held', 'other');
  const response = api.fetch(target, init);
  await until(() => api.store.watches.length > 0);
  isUnfit = true;
  expect((await response).status).toBe(503);
});

it('answers a padded readiness probe with more than one packet', async () => {
  const { headers } = await api.fetch('/readyz', { headers: { 'Kvorum-Padding': 'X' } });
  expect(headers.get('Kvorum-Padding')).toHaveLength(1_500);
});
