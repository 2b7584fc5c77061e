/** Requests with a plausible but unknown parameter, field or operation are rejected as a whole. */
import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { connect, importKeys } from '../../../client/src/index.js';
import { MemoryStore } from './memory-store.js';
import { RunningApi } from './running-api.js';

const store = new MemoryStore();
const api = new RunningApi({}, { store });
beforeAll(() => api.start());
afterAll(() => api.stop());

const rows = [
  '"key":"{t}a","base64":"/w=="',
  '"key":"{t}a","value":"x","type":"image/png"',
  '"key":"{t}a","value":"x","owner":"{t}b"',
];

it.each<[string, string, string | null]>([
  ['GET', '/v1/kv/a?atLeast=3-1', null],
  ['GET', '/v1/kv/a?expires=true', null],
  ['PUT', '/v1/kv/{t}a?owner={t}b', 'x'],
  ['PUT', '/v1/kv?key={t}a&ttl=5&owner=', 'x'],
  ['POST', '/v1/kv?key={t}q/&enqueue&owner={t}a', 'x'],
  ['POST', '/v1/kv?key={t}n&increment=1&owner={t}a', ''],
  ['POST', '/v1/kv/{t}q/?append', 'x'],
  ['POST', '/v1/import?partial=true&existing=keep', '{"key":"a","value":"x"}\n'],
  ['POST', '/v1/txn', '{"do":[{"op":"append","key":"{t}q/","value":"x"}]}'],
  ...rows.flatMap((row): [string, string, string][] => [
    ['POST', '/v1/import?partial=true', `{${row}}\n`],
    ['POST', '/v1/batch', `[{"op":"put",${row}}]`],
    ['POST', '/v1/txn', `{"do":[{"op":"put",${row}}]}`],
  ]),
])('%s %s %s returns 400 and stores nothing', async (method, target, body) => {
  const { status } = await api.fetch(target, { method, body });
  expect([status, store.rows.size]).toEqual([400, 0]);
});

it('a multiplexed request with an unknown parameter returns 400 and stores nothing', async () => {
  const body = JSON.stringify([{ method: 'PUT', query: 'key={t}b&owner={t}a', body: '' }]);
  const text = await (await api.fetch('/v1/multiplex', { method: 'POST', body })).text();
  expect(text).toMatch(/400[^]*Nothing was applied: unknown query parameters/);
  expect(api.store.writes).toEqual([]);
});

it.each(rows)('importKeys rejects the row {%s}', async (row) => {
  const imported = importKeys(connect(api.url('')), [`{${row}}\n`], { partial: true });
  await expect(imported).rejects.toMatchObject({ code: 'invalid-export', applied: 'nothing' });
});
