/** Tests that a rejection is counted once, with the name of its limit, on every path to the client. */
import { afterEach, beforeEach, expect, it } from '@jest/globals';
import { limitOf, overloadedOutcome } from '../../../core/rejections.js';
import { RunningApi } from './running-api.js';

let api: RunningApi;
beforeEach(async () => {
  api = await new RunningApi({ maxValueBytes: 1_024 }).start();
  for (const method of ['read', 'write', 'list', 'history'] as const)
    api.store[method] = (_operation: unknown, done: (outcome: typeof rejection) => void) => done(rejection);
});
afterEach(() => api.stop());

const rejection = overloadedOutcome('lock_queue');

async function counted(): Promise<string[] | null> {
  return (await (await api.fetch('/metrics')).text()).match(/(?<=^kvorum_rejections_total)\S+ [^0].*/gm);
}

it.each<[string, string, unknown]>([
  ['GET', '/v1/kv/a', undefined],
  ['PUT', '/v1/kv/a', 'v'],
  ['POST', '/v1/kv/a?increment=1', undefined],
  ['GET', '/v1/keys', undefined],
  ['DELETE', '/v1/keys?prefix=a', undefined],
  ['GET', '/v1/export', undefined],
  ['GET', '/v1/history?key=a', undefined],
  ['GET', '/v1/terraform/a', undefined],
  ['POST', '/v1/claim?prefix={q}/', undefined],
  ['POST', '/v1/txn', { do: [{ op: 'delete', key: 'a' }] }],
  ['POST', '/v1/batch', ['a', 'b'].map((key) => ({ op: 'get', key }))],
])('%s %s reports and counts the limit of the primary', async (method, target, body) => {
  const response = await api.fetch(target, { method, body: JSON.stringify(body) });
  expect([response.status, response.headers.get('Retry-After')]).toEqual([429, '1']);
  expect(await response.text()).toContain('(limit: lock_queue)');
  expect(await counted()).toEqual(['{limit="lock_queue"} 1']);
});

it('multiplexed requests are counted separately', async () => {
  const body = JSON.stringify(Array(2).fill({ method: 'GET', query: 'key=a' }));
  const text = await (await api.fetch('/v1/multiplex', { method: 'POST', body })).text();
  expect(text.match(/"retry-after":"1"/g)).toHaveLength(2);
  expect(await counted()).toEqual(['{limit="lock_queue"} 2']);
});

it('a request that is rejected before its body is read is counted', async () => {
  expect((await api.put('a', 'v'.repeat(2_000))).status).toBe(413);
  expect(await counted()).toEqual(['{limit="request_size"} 1']);
});

it('a client cannot choose the label through input that an error quotes', async () => {
  expect(await (await api.fetch('/v1/kv/a?(limit:+lock_queue)')).text()).toContain('(limit: lock_queue)');
  expect(await counted()).toBeNull();
});

it('a limit is recognized after retries have timed out, and an unknown one is still counted', () => {
  expect(limitOf('unavailable', rejection.detail)).toBe('lock_queue');
  expect(limitOf('unavailable', 'the primary is unknown')).toBeUndefined();
  expect(limitOf('overloaded', 'full (limit: newer)')).toBe('other');
});
