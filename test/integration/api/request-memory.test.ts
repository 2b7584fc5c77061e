/**
 * Tests that every kind of request reserves memory from the worker's budget, and returns it.
 *
 * @level gate
 */
import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import { memoryPools, type MemoryBudget } from '../../../core/memory/memory-budget.js';
import type { Change } from '../../../node/cluster/watch/change.js';
import { ManualTimers } from '../../support/manual-timers.js';
import { createBudget, exhaust } from '../../support/memory-budget.js';
import { until } from '../../support/until.js';
import { RunningApi } from './running-api.js';

const mebibyte = 2 ** 20;
const self = '127.0.0.1';
const large = 'x'.repeat(100_000);
let api: RunningApi;
let memory: MemoryBudget;
let clock: ManualTimers;

beforeEach(async () => {
  clock = new ManualTimers();
  memory = createBudget({ requests: 64 * mebibyte, streams: mebibyte }, clock);
  api = await new RunningApi({ maxValueBytes: 16 * mebibyte }, { memory }).start();
  await api.put('large', large);
});

afterEach(async () => {
  await api.stop();
  await until(() => memoryPools.every((pool) => memory.utilization(pool) === 0));
});

/** Sends a request, and lets any wait for memory time out. */
async function send(method: string, path: string, body?: unknown) {
  const ticker = setInterval(() => {
    clock.advance(1_000);
    memory.tick();
  }, 5);
  const response = await api.fetch(path, { method, body: JSON.stringify(body) });
  clearInterval(ticker);
  return { status: response.status, text: await response.text() };
}

async function stall(request: string) {
  const accepted = await api.accept();
  accepted.connection.socket.pause();
  accepted.connection.send(request);
  await until(() => accepted.serverSocket.bytesRead === request.length);
  return accepted;
}

function changeOf(bytes: number): Change {
  const content = { key: Buffer.from('k'), value: Buffer.alloc(bytes, 'x'), contentType: '' };
  return { ...content, kind: 'put', created: true, version: { epoch: 3, seq: 8 } };
}

it.each<[string, string, unknown, number]>([
  ['GET', '/v1/kv/large', undefined, 200],
  ['GET', '/v1/kv/large?includeTtl=true', undefined, 200],
  ['PUT', '/v1/kv/large', large, 200],
  ['GET', '/v1/keys?values=true', undefined, 200],
  ['DELETE', '/v1/keys?prefix=l', undefined, 200],
  ['GET', '/v1/export', undefined, 200],
  ['POST', '/v1/import?partial=true', { key: 'k', value: large }, 200],
  ['POST', '/v1/batch', [{ op: 'get', key: 'large' }], 200],
  ['POST', '/v1/multiplex', [{ method: 'PUT', query: 'key=k', body: large }], 200],
  ['POST', '/v1/txn', { read: ['large'] }, 200],
  ['POST', '/v1/txn', { if: [{ key: 'large', absent: true }] }, 412],
  ['GET', '/v1/history?key=large&values=true', undefined, 200],
  ['GET', '/v1/terraform/state', undefined, 200],
  ['POST', '/v1/terraform/state', {}, 200],
])(
  '%s %s is rejected only for the client that has used up the memory',
  async (method, path, body, status) => {
    await api.stop();
    api = await new RunningApi({}, { memory }).start();
    await api.put('large', large);
    await send('POST', '/v1/terraform/state', large);
    let release = exhaust(memory, self);
    const rejected = await send(method, path, body);
    expect([rejected.status, rejected.text.includes('(limit: request_memory)')]).toEqual([429, true]);
    expect((await send('PUT', '/v1/kv/small', 1)).status).toBe(201);
    release();
    release = exhaust(memory, 'another client');
    expect((await send(method, path, body)).status).toBe(status);
    release();
  },
);

it('a watch reserves memory for each of its keys', async () => {
  const keys = Array.from({ length: 64 }, (_, index) => `key=${index}`).join('&');
  const { connection } = await stall(`GET /v1/watch?${keys}&wait=1 HTTP/1.1\r\nHost: a\r\n\r\n`);
  await until(() => memory.utilization('requests') > 0);
  expect(memory.utilization('requests') * 64 * mebibyte).toBeGreaterThan(30_000);
  connection.socket.destroy();
});

it('a write whose result does not fit has an unknown outcome', async () => {
  const release = exhaust(memory, self);
  const transaction = { do: [{ op: 'put', key: 'written', value: 'v' }], read: ['large'] };
  expect((await send('POST', '/v1/txn', transaction)).status).toBe(504);
  expect((await send('GET', '/v1/kv/written')).status).toBe(200);
  release();
});

it('a write keeps its memory until it completes, even if its client disconnects', async () => {
  api.store.held = [];
  const { connection, serverSocket } = await stall(
    `PUT /v1/kv/k HTTP/1.1\r\nHost: a\r\nContent-Length: ${large.length}\r\n\r\n${large}`,
  );
  await until(() => api.store.held?.length === 1);
  connection.socket.resetAndDestroy();
  await new Promise((resolve) => serverSocket.once('close', resolve));
  expect(memory.utilization('requests') * 64 * mebibyte).toBeGreaterThan(large.length);
  api.store.release();
});

it.each(['GET /v1/kv/huge', 'GET /v1/export', 'PUT /v1/kv/k', 'PUT /v1/import'])(
  'a stalled %s yields its memory to a lighter client',
  async (line) => {
    const huge = 'x'.repeat(15 * mebibyte);
    await api.put('huge', huge);
    const rest = line.startsWith('PUT') ? `Content-Length: ${huge.length + 1}\r\n\r\n${huge}` : '\r\n';
    const { connection, serverSocket } = await stall(`${line} HTTP/1.1\r\nHost: a\r\n${rest}`);
    await until(() => memory.utilization('requests') > 0.2);
    const [others, light] = [memory.open('requests', 'others'), memory.open('requests', 'light')];
    others.resize(32 * mebibyte);
    await until(() => light.grow(8 * mebibyte));
    await until(() => !serverSocket.writable);
    connection.socket.destroy();
    others.release();
    light.release();
  },
);

it('control characters do not multiply the size of a JSON response', async () => {
  await api.put('zeros', Buffer.alloc(100_000));
  for (const path of ['keys?prefix=z&values=true', 'export?prefix=z', 'history?key=zeros&values=true'])
    expect((await send('GET', `/v1/${path}`)).text.length).toBeLessThan(140_000);
});

describe('a watch', () => {
  async function watch(query = '') {
    const count = api.store.watches.length;
    const accepted = await stall(`GET /v1/watch?key=k&values=true${query} HTTP/1.1\r\nHost: a\r\n\r\n`);
    const { sink, request } = await until(() => api.store.watches[count]);
    expect(request.client).toBe(self);
    sink.live();
    return { ...accepted, sink };
  }

  it.each([
    [self, '429'],
    ['another client', '200'],
  ])('next to the streams of %s has status %s', async (client, status) => {
    const release = exhaust(memory, client, 1024, 'streams');
    const { connection } = await watch();
    connection.socket.resume();
    expect(await connection.untilReceived('\r\n')).toContain(`HTTP/1.1 ${status}`);
    release();
  });

  it('is reset if its unsent event does not fit, unless it shares the event with another', async () => {
    const watches = [await watch(), await watch(), await watch()] as const;
    const shared = changeOf(15 * mebibyte);
    watches[0].sink.changes([shared]);
    const release = exhaust(memory, self);
    watches[1].sink.changes([shared]);
    watches[2].sink.changes([changeOf(15 * mebibyte)]);
    expect(watches.map(({ serverSocket }) => serverSocket.destroyed)).toEqual([false, false, true]);
    clock.advance(1_000);
    expect((await api.fetch('/v1/kv/large')).status).toBe(200);
    expect(watches.map(({ serverSocket }) => serverSocket.destroyed)).toEqual([true, true, true]);
    release();
  });

  it('cannot share an event that did not fit', async () => {
    const watches = [await watch(), await watch()];
    const release = exhaust(memory, self);
    const change = changeOf(15 * mebibyte);
    for (const { sink } of watches) sink.changes([change]);
    release();
    expect(watches.map(({ serverSocket }) => serverSocket.destroyed)).toEqual([true, true]);
  });

  it('by long polling is rejected if its changes do not fit', async () => {
    const { connection, sink } = await watch('&wait=30');
    const release = exhaust(memory, self);
    sink.changes([changeOf(mebibyte)]);
    connection.socket.resume();
    expect(await connection.untilReceived('request_memory')).toContain('HTTP/1.1 429');
    release();
  });
});
