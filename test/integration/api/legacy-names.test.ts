/** Requests, export files and responses that use the names of release 0.2.0. */
import { afterAll, beforeAll, beforeEach, describe, expect, it } from '@jest/globals';
import { bytes, connect, exportKeys, importKeys, list, verifyExport } from '../../../client/src/index.js';
import { MemoryStore } from './memory-store.js';
import { RunningApi } from './running-api.js';

const store = new MemoryStore();
const api = new RunningApi({}, { store });
beforeAll(() => api.start());
afterAll(() => api.stop());
beforeEach(async () => {
  store.rows.clear();
  await api.fetch('/v1/kv/{t}owner', { method: 'PUT', body: 'old' });
});

const legacyRow = '{"key":"{t}a","base64":"/w==","type":"image/png","with":"{t}owner"}';
const currentRow = { key: '{t}a', valueBase64: '/w==', contentType: 'image/png', owner: '{t}owner' };
const legacyPut = `{"op":"put",${legacyRow.slice(1)}`;
const changedOwner = '{"key":"{t}owner","value":"new"}\n';

async function storedRows(): Promise<object[]> {
  return ((await (await api.fetch('/v1/export?limit=10')).json()) as { keys: object[] }).keys;
}

describe('a request with deprecated parameter names', () => {
  const job = { key: expect.stringMatching(/^\{t\}q\//) as unknown, value: 'x' };
  it.each<[string, string, string, object]>([
    ['PUT', '/v1/kv/{t}a?with={t}owner', 'x', { key: '{t}a', owner: '{t}owner' }],
    ['POST', '/v1/kv/{t}q/?append', 'x', job],
    ['POST', '/v1/import?partial=true&existing=keep', changedOwner, { value: 'old' }],
    ['POST', '/v1/import?partial=true&existing=replace', changedOwner, { value: 'new' }],
    ['POST', '/v1/import?partial=true', `${legacyRow}\n`, currentRow],
    ['POST', '/v1/batch', `[${legacyPut}]`, currentRow],
    ['POST', '/v1/txn', `{"do":[${legacyPut}]}`, currentRow],
    ['POST', '/v1/txn', '{"do":[{"op":"append","key":"{t}q/","value":"x"}]}', job],
  ])('is applied: %s %s %s', async (method, target, body, row) => {
    expect((await api.fetch(target, { method, body })).ok).toBe(true);
    expect(await storedRows()).toContainEqual(expect.objectContaining(row));
  });

  it('is still served if it uses the old query parameter `atLeast` or `expires`', async () => {
    await api.fetch('/v1/kv/a?ttl=60', { method: 'PUT', body: '' });
    expect((await api.fetch('/v1/kv/a?expires=true')).headers.has('Kvorum-Expires-In')).toBe(true);
    await api.fetch('/v1/kv/a?atLeast=3-1');
    expect(store.reads.at(-1)).toMatchObject({ minVersion: { epoch: 3, seq: 1 } });
  });

  it.each([
    ['PUT', '/v1/kv/{t}a?with={t}owner&owner={t}b', 'x', 'owner is given more than once'],
    ['PUT', '/v1/kv/a?expires=true', 'x', 'unknown query parameters'],
    [
      'POST',
      '/v1/batch',
      '[{"op":"put","key":"a","value":"","type":"a/b","contentType":"a/c"}]',
      'unknown field',
    ],
  ])('is rejected if it is ambiguous or misplaced: %s %s %s', async (method, target, body, message) => {
    const response = await api.fetch(target, { method, body });
    expect([response.status, await response.text()]).toEqual([400, expect.stringContaining(message)]);
  });
});

describe('the client', () => {
  it('imports and verifies an export file of 0.2.0', async () => {
    const kv = connect(api.url(''));
    const file = [`${legacyRow}\n{"end":true,"rows":1}\n`];
    expect(await verifyExport(file, { against: kv })).toMatchObject({ rows: 1, different: 1 });
    await importKeys(kv, file);
    expect(await storedRows()).toContainEqual(expect.objectContaining(currentRow));
    expect(await verifyExport(file, { against: kv })).toMatchObject({ rows: 1, different: 0 });
  });

  it('reads all pages and binary values from a worker of 0.2.0', async () => {
    const pages = [`{"keys":[${legacyRow}],"after":"{t}a"}`, '{"keys":[{"key":"b","value":"b"}]}'];
    const fetch = (url: string) => Promise.resolve(new Response(pages[url.includes('after=') ? 1 : 0]));
    const kv = connect('http://worker', { fetch }).collection('', bytes);
    const values: number[][] = [];
    for await (const { value } of list(kv)) values.push([...value]);
    expect(values).toEqual([[0xff], [0x62]]);
    const { value: firstPage } = await exportKeys(kv).next();
    expect(JSON.parse(firstPage ?? '')).toEqual(currentRow);
  });
});
