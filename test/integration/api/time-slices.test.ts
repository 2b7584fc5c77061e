/** Tests that client input cannot occupy an event loop iteration for long. */
import { once } from 'node:events';
import type { IncomingMessage, RequestListener } from 'node:http';
import { connect, createServer, type Socket } from 'node:net';
import { text as readText } from 'node:stream/consumers';
import { afterEach, describe, expect, it, jest } from '@jest/globals';
import { createHttpListener } from '../../../platform/admission/http-protocol.js';
import type { Listener } from '../../../platform/admission/listener.js';
import { readInSlices } from '../../../platform/admission/sliced-input.js';
import { subscribeToSocketData } from '../../../platform/socket-read-buffer.js';
import { listenOnAddress } from '../../../platform/listen.js';
import { TimeSlicer } from '../../../platform/admission/time-slicer.js';
import { ManualTimers } from '../../support/manual-timers.js';
import { until } from '../../support/until.js';
import { RawConnection, RunningApi } from './running-api.js';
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

describe('a body of one-byte chunks on an HTTP listener', () => {
  const body = '0123456789'.repeat(2_000);
  let listener: Listener;
  afterEach(() => {
    jest.restoreAllMocks();
    listener.close();
  });

  async function upload(handle: RequestListener): Promise<string> {
    listener = createHttpListener(handle, {});
    const port = await listenOnAddress(listener.server, '127.0.0.1', 0);
    const connection = new RawConnection(connect(port, '127.0.0.1'));
    const fields = 'Host: a\r\nConnection: close\r\nTransfer-Encoding: chunked';
    connection.send(`POST / HTTP/1.1\r\n${fields}\r\n\r\n${body.replace(/./g, '1\r\n$&\r\n')}0\r\n\r\n`);
    return (await connection.untilClosed()).split('\r\n\r\n')[1] ?? '';
  }

  it('is spread over iterations, and arrives intact', async () => {
    const iterations: number[] = [];
    let [received, chunks] = ['', 0];
    // One hundred chunks take 1 ms.
    jest.spyOn(performance, 'now').mockImplementation(() => received.length / 100);
    const record = (chunk: Buffer) => {
      received += String(chunk);
      if ((chunks += 1) > 1) return;
      setImmediate(() => {
        iterations.push(chunks);
        chunks = 0;
      });
    };
    expect(
      await upload((request, response) => request.on('data', record).on('end', () => response.end(received))),
    ).toBe(body);
    expect(Math.max(...iterations)).toBeLessThan(1_500);
  });

  it('is not buffered until the handler reads it', async () => {
    let buffered = Infinity;
    const readLate = async (request: IncomingMessage) => {
      for (let turn = 0; turn < 20; turn += 1) await new Promise((resolve) => setImmediate(resolve));
      buffered = request.readableLength;
      return readText(request);
    };
    expect(
      await upload((request, response) => void readLate(request).then((text) => response.end(text))),
    ).toBe(body);
    expect(buffered).toBeLessThan(200);
  });
});

it('a socket that was handed over is not read faster than its input is parsed', async () => {
  const server = createServer();
  const client = connect(await listenOnAddress(server, '127.0.0.1', 0), '127.0.0.1');
  const [socket] = (await once(server, 'connection')) as [Socket];
  server.close();
  subscribeToSocketData(socket, () => undefined).release();
  // Start with a backlog of several reads.
  const read = Buffer.alloc(64 * 1024, '\n');
  socket.push(read);
  socket.push(read);
  client.end(Buffer.alloc(30 * read.length, '\n'));
  const clock = new ManualTimers();
  let [parsed, buffered] = [0, 0];
  readInSlices(socket, new TimeSlicer(clock), ({ length }) => {
    clock.advance(0.1);
    parsed += length;
    buffered = Math.max(buffered, socket.readableLength);
  });
  await once(socket, 'close');
  expect(parsed).toBe(32 * read.length);
  expect(buffered).toBeLessThanOrEqual(4 * read.length);
});
