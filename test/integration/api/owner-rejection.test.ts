/** Tests that every entry point rejects `owner`, instead of storing a key that never expires. */
import { afterAll, afterEach, beforeAll, expect, it, jest } from '@jest/globals';
import { createProgram } from '../../../cli/root-command.js';
import { connect, importKeys } from '../../../client/src/index.js';
import { MemoryStore } from '../../../client/src/testing/in-memory-store.js';
import { RunningApi } from './running-api.js';

const api = new RunningApi();
beforeAll(() => api.start());
afterAll(() => api.stop());
afterEach(() => {
  jest.restoreAllMocks();
});

const advice = 'give each key a TTL, or use lease()';
const rejection = { applied: 'nothing', detail: expect.stringContaining(advice) };
const valid = { key: '{t}a', value: '' };
const invalid = { key: '{t}b', value: '', owner: '{t}a' };
const puts = [valid, invalid].map((row) => ({ op: 'put', ...row }));
const file = [valid, invalid].map((row) => JSON.stringify(row)).join('\n');

it.each([
  ['PUT', '/v1/kv/{t}b?owner={t}a', ''],
  ['PUT', '/v1/kv?key={t}b&ttl=5&owner=', ''],
  ['POST', '/v1/kv?key={t}q/&enqueue&owner={t}a', ''],
  ['POST', '/v1/kv?key={t}n&increment=1&owner={t}a', ''],
  ['POST', '/v1/batch', JSON.stringify(puts)],
  ['POST', '/v1/txn', JSON.stringify({ do: puts })],
  ['POST', '/v1/txn', JSON.stringify({ do: [{ op: 'enqueue', ...invalid }] })],
  ['POST', '/v1/import?partial=true', file],
  ['POST', '/v1/import?partial=true&onConflict=skip', file],
])('the worker and the in-memory store reject an owner in %s %s', async (method, target, body) => {
  const init = {
    method,
    body,
    headers: {},
    signal: new AbortController().signal,
    redirect: 'manual',
    cache: 'no-store',
  } as const;
  for (const response of [
    await api.fetch(target, init),
    await new MemoryStore().fetch(`http://memory${target}`, init),
  ]) {
    expect(response.status).toBe(400);
    expect(JSON.parse(Buffer.from(await response.arrayBuffer()).toString())).toMatchObject(rejection);
  }
  expect(api.store.writes).toEqual([]);
});

it('the worker rejects an owner in a multiplexed request', async () => {
  const body = JSON.stringify([{ method: 'PUT', query: 'key={t}b&owner={t}a', body: '' }]);
  const text = await (await api.fetch('/v1/multiplex', { method: 'POST', body })).text();
  for (const part of ['400', 'Nothing was applied', advice]) expect(text).toContain(part);
  expect(api.store.writes).toEqual([]);
});

it('importKeys rejects a row with an owner', async () => {
  const kv = connect('http://memory', { fetch: new MemoryStore().fetch });
  await expect(importKeys(kv, [file], { partial: true })).rejects.toThrow(
    /line 2.*lease\(\).*Nothing was stored/,
  );
  expect(await kv.get(valid.key)).toBeUndefined();
});

it.each(['put k v --owner o', 'undo k --owner=o'])('the CLI rejects `%s`', async (line) => {
  jest.spyOn(process.stderr, 'write').mockReturnValue(true);
  const run = jest.fn(() => Promise.resolve());
  const parsed = createProgram(run).parseAsync(line.split(' '), { from: 'user' });
  await expect(parsed).rejects.toThrow(/Nothing was applied.*TTL.*lease\(\)/);
  expect(run).not.toHaveBeenCalled();
});
