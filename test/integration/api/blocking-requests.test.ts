/**
 * Tests blocking requests and range deletes over real sockets. The tests deliver the store's watch events by
 * hand.
 *
 * @level gate
 */
import { afterAll, beforeAll, beforeEach, describe, expect, it } from '@jest/globals';
import { once } from 'node:events';
import { validateResponse, parseProblem } from './openapi-validator.js';
import { RunningApi } from './running-api.js';
import { until } from '../../support/until.js';

let api: RunningApi;
beforeAll(async () => {
  api = await new RunningApi().start();
});
afterAll(() => api.stop());
beforeEach(() => {
  api.store.rows.clear();
  api.store.watches.length = 0;
  api.store.writes.length = 0;
});

const watching = () => until(() => api.store.watches[0]);

const lock = (query: string, headers: Record<string, string> = { 'If-None-Match': '*' }) =>
  api.fetch(`/v1/kv/lock?${query}`, { method: 'PUT', body: 'me', headers });

describe('a blocking read (GET with the `wait` parameter)', () => {
  it('returns as soon as the version of the key differs from the If-None-Match header', async () => {
    const { headers } = await api.put('colour', 'blue');
    const tag = headers.get('ETag') ?? '';
    const other = await api.fetch('/v1/kv/colour?wait=60', { headers: { 'If-None-Match': '"3-9999"' } });
    expect(other.status).toBe(200);
    const reply = api.fetch('/v1/kv/colour?wait=60', { headers: { 'If-None-Match': tag } });
    const { sink } = await watching();
    // Nothing has changed, so the request keeps waiting.
    sink.live();
    await api.put('colour', 'red');
    sink.changes([]);
    const changed = await reply;
    expect(changed.headers.get('Kvorum-Waited-Seconds')).toMatch(/^\d+\.\d{3}$/);
    expect(Buffer.from(await validateResponse('GET', '/v1/kv/{key}', changed)).toString()).toBe('red');
    expect(api.store.watches[0]?.isStopped).toBe(true);
  });

  it('does not miss a write that happens just before the request starts waiting for changes', async () => {
    const reply = api.fetch('/v1/kv/late?wait=60');
    const { sink } = await watching();
    await api.put('late', 'x');
    sink.live();
    expect((await reply).status).toBe(200);
  });

  it('fails instead of returning a stale response when the worker has lost its quorum', async () => {
    const replies = [api.fetch('/v1/kv/never?wait=60'), api.fetch('/v1/kv/never?wait=1')];
    await until(() => api.store.watches.length >= 2);
    api.store.rejection = 'noQuorum';
    await replies[1];
    for (const { sink } of api.store.watches) sink.ended();
    const statuses = (await Promise.all(replies)).map(({ status }) => status);
    api.store.rejection = null;
    expect(statuses).toEqual([503, 503]);
  });

  it('returns the current state of the key when the wait times out or its internal watch is closed', async () => {
    expect((await api.fetch('/v1/kv/never?wait=1')).status).toBe(404);
    api.store.watches.length = 0;
    const reply = api.fetch('/v1/kv/never?wait=60');
    (await watching()).sink.ended();
    expect((await reply).status).toBe(404);
  });
});

describe('a blocking lock acquisition', () => {
  it('succeeds as soon as the key is deleted', async () => {
    await api.put('lock', 'other');
    const reply = lock('ttl=15&wait=60');
    const { sink } = await watching();
    api.store.rows.delete('lock');
    sink.changes([]);
    const had = await reply;
    expect(had.status).toBe(201);
    await validateResponse('PUT', '/v1/kv/{key}', had);
  });

  it('does not acquire the lock for a client that has disconnected', async () => {
    await api.put('lock', 'other');
    api.store.writes.length = 0;
    const { connection, serverSocket } = await api.accept();
    const head = 'PUT /v1/kv/lock?ttl=15&wait=60 HTTP/1.1\r\nHost: localhost\r\nIf-None-Match: *\r\n';
    connection.send(`${head}Content-Length: 2\r\n\r\nme`);
    const watch = await watching();
    connection.socket.end();
    await once(serverSocket, 'end');
    api.store.rows.delete('lock');
    watch.sink.changes([]);
    await connection.untilClosed();
    expect(watch.isStopped).toBe(true);
    expect(api.store.writes).toHaveLength(1);
    expect(api.store.rows.has('lock')).toBe(false);
  });

  it.each([
    ['ttl=15&wait=61', { 'If-None-Match': '*' }],
    ['ttl=15&wait=soon', { 'If-None-Match': '*' }],
    ['ttl=15&wait=5', {}],
    ['ttl=15&wait=5', { 'If-Match': '"3-1"' }],
    ['wait=5', { 'If-None-Match': '*' }],
  ])('rejects invalid wait options: %s', async (query, headers) => {
    expect(await parseProblem('PUT', '/v1/kv/{key}', await lock(query, headers))).toMatchObject({
      status: 400,
      code: 'malformed-query',
    });
    expect(api.store.writes).toHaveLength(0);
  });
});

describe('a range delete', () => {
  const remove = async (query: string) => {
    const response = await api.fetch(`/v1/keys?${query}`, { method: 'DELETE' });
    if (response.status !== 200) return parseProblem('DELETE', '/v1/keys', response);
    return JSON.parse(
      Buffer.from(await validateResponse('DELETE', '/v1/keys', response)).toString(),
    ) as unknown;
  };

  it('deletes exactly the keys in the range, across several pages', async () => {
    for (let index = 0; index < 1_201; index += 1) await api.put(`tmp/${index}`, '');
    await api.put('tmq', 'stays');
    expect(await remove('prefix=tmp/&dryRun=true')).toEqual({ count: 1_201 });
    expect(await remove('prefix=tmp/')).toEqual({ deleted: 1_201, complete: true });
    expect([...api.store.rows.keys()]).toEqual(['tmq']);
  });

  it('fails when writes are rejected, and succeeds on retry', async () => {
    await api.put('tmp/1', '');
    api.store.rejectsWrites = true;
    expect(await remove('prefix=tmp/')).toMatchObject({ code: 'no-quorum', status: 503 });
    api.store.rejectsWrites = false;
    expect(await remove('prefix=tmp/')).toMatchObject({ deleted: 1 });
  });

  it('deletes all keys only with all=true', async () => {
    await api.put('precious', '');
    for (const query of ['', 'prefix=', 'start=', 'prefix=a&all=true', 'prefix=a&limit=2'])
      expect(await remove(query)).toMatchObject({ status: 400 });
    expect(api.store.rows.size).toBe(1);
    expect(await remove('all=true')).toEqual({ deleted: 1, complete: true });
  });
});
