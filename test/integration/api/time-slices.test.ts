/** Tests that client input cannot occupy an event loop iteration for long. */
import { afterEach, expect, it } from '@jest/globals';
import { TimeSlicer } from '../../../node/rest/server/time-slicer.js';
import { ManualTimers } from '../../support/manual-timers.js';
import { until } from '../../support/until.js';
import { RunningApi } from './running-api.js';
import { createBudget } from '../../support/memory-budget.js';

let running: RunningApi | undefined;
afterEach(async () => {
  await running?.stop();
  running = undefined;
});

/** Starts an API on whose clock a read takes 1 ms, and which records the reads of each event loop iteration. */
async function start() {
  const clock = new ManualTimers();
  const api = (running = await new RunningApi({}, { clock }).start());
  const iterations: number[] = [];
  let reads = 0;
  api.store.read = (_operation, done) => {
    if ((reads += 1) === 1)
      setImmediate(() => {
        iterations.push(reads);
        reads = 0;
      });
    clock.advance(1);
    done({ type: 'missing', partition: 0, staleMs: null });
  };
  return { api, iterations };
}

it('clients take turns, however many tasks they have', async () => {
  const clock = new ManualTimers();
  const slices = new TimeSlicer(clock);
  let order = '';
  for (const client of 'aaaaaaaabbbc')
    slices.run(client, () => {
      order += client;
      clock.advance(2);
    });
  await until(() => order.length === 12);
  expect(order).toBe('aaaabbcabaaa');
});

it('pipelined requests are spread over iterations, and all are served although the client has half-closed', async () => {
  const { api, iterations } = await start();
  const connection = api.connect();
  connection.socket.end(`GET /v1/kv/a HTTP/1.1\r\nHost: a\r\nX: ${'x'.repeat(500)}\r\n\r\n`.repeat(500));
  expect((await connection.untilClosed()).match(/HTTP\/1.1 \d+/g)).toEqual(Array(500).fill('HTTP/1.1 404'));
  expect(Math.max(...iterations)).toBeLessThanOrEqual(8);
});

it('an import whose rows need no I/O is spread over iterations', async () => {
  const { api, iterations } = await start();
  const body = '{"key":"a","value":""}\n'.repeat(3_000);
  const response = await api.fetch('/v1/import?partial=true&onConflict=skip&dryRun=true', {
    method: 'POST',
    body,
  });
  expect(response.status).toBe(200);
  expect(Math.max(...iterations)).toBeLessThan(1_100);
});

it('a line of an import has a limited number of JSON values', async () => {
  const { api } = await start();
  const response = await api.fetch('/v1/import', { method: 'POST', body: `{"key":[${'{},'.repeat(1e5)}0]}` });
  expect(await response.json()).toMatchObject({
    status: 400,
    applied: 'nothing',
    reason: 'it has more than 16384 JSON values',
  });
});

it('a batch stops loading values once its response is full', async () => {
  const api = (running = await new RunningApi().start());
  await api.put('large', 'v'.repeat(2 ** 20));
  const read = api.store.read.bind(api.store);
  let loaded = 0;
  api.store.read = (operation, done) => {
    loaded += 1;
    read(operation, done);
  };
  const body = JSON.stringify(
    Array<string>(100)
      .fill('large')
      .map((key) => ({ op: 'get', key })),
  );
  const { results } = (await (await api.fetch('/v1/batch', { method: 'POST', body })).json()) as {
    results: { status: number }[];
  };
  expect([7, 8, 98, 99].map((index) => results[index]?.status)).toEqual([200, 413, 413, 413]);
  expect(loaded).toBe(9);
});

it('pipelined input that waits for an earlier request is charged to the memory budget', async () => {
  const memory = createBudget();
  const api = (running = await new RunningApi({}, { memory }).start());
  api.store.held = [];
  const connection = api.connect();
  connection.send('PUT /v1/kv/a HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\n\r\nv');
  await until(() => api.store.writes.length === 1);
  const before = memory.utilization('requests');
  connection.send('GET /v1/kv/a HTTP/1.1\r\nHost: a\r\n\r\n'.repeat(1_000));
  await until(() => memory.utilization('requests') > before);
  api.store.release();
  await until(() => memory.utilization('requests') === 0);
});

it('pipelined input yields its memory to a lighter client', async () => {
  const memory = createBudget();
  const api = (running = await new RunningApi({}, { memory }).start());
  api.store.held = [];
  const connection = api.connect();
  connection.send(`DELETE /v1/kv/a HTTP/1.1\r\nHost: a\r\n\r\n${'x'.repeat(20_000)}`);
  await until(() => api.store.writes.length === 1);
  for (const client of ['a', 'b']) memory.open('requests', client).resize(Infinity);
  memory.open('requests', 'light').grow(1);
  expect(await connection.untilClosed()).toBe('');
});
