/** Tests that client input cannot occupy an event loop iteration for long. */
import { afterEach, expect, it } from '@jest/globals';
import { TimeSlicer } from '../../../node/rest/server/time-slicer.js';
import { ManualTimers } from '../../support/manual-timers.js';
import { until } from '../../support/until.js';
import { RunningApi } from './running-api.js';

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
