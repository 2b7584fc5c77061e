/**
 * Tests HTTP connection handling: keep-alive, pipelining, half-close, slow clients, limits and graceful
 * shutdown.
 *
 * @level full
 */
import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import { ManualTimers } from '../../support/manual-timers.js';
import { until } from '../../support/until.js';
import { RunningApi } from './running-api.js';
import { createBudget } from '../../support/memory-budget.js';

let api: RunningApi;

beforeEach(async () => {
  api = await new RunningApi({}, { httpLimits: { lingerMs: 100 } }).start();
});
afterEach(() => api.stop());

const get = (path: string, fields = '') => `GET ${path} HTTP/1.1\r\nHost: x\r\n${fields}\r\n`;
const put = (path: string, body: string, fields = '') =>
  `PUT ${path} HTTP/1.1\r\nHost: x\r\nContent-Length: ${body.length}\r\n${fields}\r\n${body}`;
const last = 'Connection: close\r\n';
const bodies = (received: string) =>
  received
    .split(/HTTP\/1\.1 \d+ /)
    .slice(1)
    .map((reply) => reply.slice(reply.indexOf('\r\n\r\n') + 4));
const statuses = (received: string) =>
  [...received.matchAll(/HTTP\/1\.1 (\d+)/g)].map((match) => Number(match[1]));

describe('a single HTTP connection', () => {
  it('serves pipelined requests in order', async () => {
    const requests = [
      put('/v1/kv/a', 'one'),
      get('/v1/kv/a'),
      '\r\n',
      put('/v1/kv/a', 'two'),
      get('/v1/kv/a'),
      'HEAD /v1/kv/a HTTP/1.1\r\nHost: x\r\n\r\n',
      'DELETE /v1/kv/a HTTP/1.1\r\nHost: x\r\n\r\n',
      put('/v1/kv/b', 'three', 'Expect: 100-continue\r\n'),
      get('/v1/kv/b', last),
    ];
    const received = await api.raw(requests.join(''));
    expect(statuses(received)).toEqual([201, 200, 200, 200, 200, 204, 201, 200]);
    expect(bodies(received).filter((body) => !body.startsWith('{'))).toEqual(['one', 'two', '', '', 'three']);
  });

  it('parses requests that arrive one byte at a time', async () => {
    const connection = api.connect();
    const chunked =
      'PUT /v1/kv/c HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n' +
      '3\r\nabc\r\n2;x\r\nde\r\n0\r\n\r\n';
    const bytes = put('/v1/kv/a', 'hello') + chunked + get('/v1/kv/a') + get('/v1/kv/c', last);
    for (const byte of bytes) {
      connection.send(byte);
      await new Promise((resolve) => setImmediate(resolve));
    }
    const received = await connection.untilClosed();
    expect(bodies(received).slice(2)).toEqual(['hello', 'abcde']);
  });

  it('is parsed correctly while other connections are sending request fragments at the same time', async () => {
    const names = ['a', 'b', 'c', 'd'];
    const clients = names.map((name) => ({
      connection: api.connect(),
      bytes: put(`/v1/kv/${name}`, name.repeat(40)) + get(`/v1/kv/${name}`, last),
    }));
    for (let at = 0; at < 300; at += 7) {
      for (const { connection, bytes } of clients) connection.send(bytes.slice(at, at + 7));
      await new Promise((resolve) => setImmediate(resolve));
    }
    for (const [index, { connection }] of clients.entries())
      expect(bodies(await connection.untilClosed())[1]).toBe(names[index]?.repeat(40));
  });

  it('does not start a pipelined request before the previous one has a response', async () => {
    api.store.held = [];
    const { connection, serverSocket } = await api.accept();
    const requests = put('/v1/kv/a', 'one') + put('/v1/kv/a', 'two') + get('/v1/kv/a', last);
    connection.send(requests);
    await until(() => serverSocket.bytesRead === requests.length && api.store.writes.length > 0);
    expect(api.store.writes).toHaveLength(1);
    api.store.release();
    expect(bodies(await connection.untilClosed())[2]).toBe('two');
  });

  it('applies backpressure to pipelined requests without dropping any', async () => {
    api.store.held = [];
    const connection = api.connect();
    const count = 5_000;
    const value = 'v'.repeat(100);
    connection.send(put('/v1/kv/0', value));
    for (let index = 1; index < count; index += 1) connection.send(put(`/v1/kv/${index}`, value));
    connection.send(get('/v1/kv/0', last));
    while (api.store.writes.length === 0) await new Promise((resolve) => setImmediate(resolve));
    api.store.release();
    expect(statuses(await connection.untilClosed())).toHaveLength(count + 1);
    expect(api.store.rows.size).toBe(count);
  });

  it('responds to Expect: 100-continue with 100 or an error', async () => {
    const connection = api.connect();
    connection.send('PUT /v1/kv/a HTTP/1.1\r\nHost: x\r\nExpect: 100-continue\r\nContent-Length: 2\r\n\r\n');
    expect(await connection.untilReceived('\r\n\r\n')).toBe('HTTP/1.1 100 Continue\r\n\r\n');
    connection.send('ok');
    await connection.untilReceived('201 Created');
    const rejected = await api.raw(
      'PUT /v1/kv/a HTTP/1.1\r\nHost: x\r\nExpect: 100-continue\r\nContent-Length: 99999999\r\n\r\n',
    );
    expect(statuses(rejected)).toEqual([413]);
  });

  it('is kept alive after a key-value request, but closed after a request to a status endpoint', async () => {
    const connection = api.connect();
    connection.send(put('/v1/kv/a', 'one') + get('/livez'));
    const received = await connection.untilClosed();
    expect(statuses(received)).toEqual([201, 200]);
    expect(bodies(received)[1]).toBe('{"status":"ok"}\n');
    const other = await api.raw(get('/livez') + get('/v1/kv/a'));
    expect(statuses(other)).toEqual([200]);
    expect(other).toContain('Connection: close');
  });

  it('serves a client that half-closes after sending its requests', async () => {
    const connection = api.connect();
    connection.send(put('/v1/kv/a', 'one') + get('/v1/kv/a'));
    connection.socket.end();
    const received = await connection.untilClosed();
    expect(statuses(received)).toEqual([201, 200]);
  });

  it('is closed after an HTTP/1.0 request', async () => {
    await api.put('a', 'one');
    const received = await api.raw('GET /v1/kv/a HTTP/1.0\r\n\r\n');
    expect(bodies(received)).toEqual(['one']);
    expect(received).toContain('Connection: close');
  });

  it('accepts an absolute-form request target', async () => {
    await api.put('a', 'one');
    expect(bodies(await api.raw(get('http://anything:1/v1/kv/a', last)))).toEqual(['one']);
  });

  it('sends a Date header', async () => {
    const received = await api.raw(get('/v1/kv/a', last));
    const date = /^Date: (.*)$/m.exec(received)?.[1] ?? '';
    expect(Math.abs(Date.parse(date) - Date.now())).toBeLessThan(60_000);
  });
});

describe('concurrent HTTP connections', () => {
  beforeEach(async () => {
    // With a stopped clock, no input waits for a time slice. It would count toward this very small pool.
    await api.stop();
    const memory = createBudget({ requests: 300_000 });
    api = await new RunningApi({}, { clock: new ManualTimers(), memory }).start();
  });

  it('get 429 for a new upload while unfinished uploads use all the memory reserved for request bodies', async () => {
    const slow = api.connect();
    slow.send(put('/v1/kv/slow', 'x'.repeat(150_000)).slice(0, -10));
    const isArriving = async () => (await api.put('b', 'y'.repeat(100_000))).status === 429;
    await until(() => isArriving());
    const rejected = await api.put('b', 'y'.repeat(100_000));
    expect(rejected.headers.get('Retry-After')).toBe('1');
    expect(await rejected.json()).toMatchObject({ code: 'overloaded', applied: 'nothing' });
    slow.send('x'.repeat(10));
    await slow.untilReceived('201 Created');
    expect((await api.put('b', 'y'.repeat(100_000))).ok).toBe(true);
  });

  it('can send a small body in parts while a large upload uses all the memory for request bodies', async () => {
    const { connection, serverSocket } = await api.accept();
    const partial = put('/v1/kv/slow', 'x'.repeat(200_000)).slice(0, -10);
    connection.send(partial);
    await until(() => serverSocket.bytesRead === partial.length);
    const small = api.connect();
    small.send(put('/v1/kv/small', 'value', `Expect: 100-continue\r\n${last}`));
    expect(statuses(await small.untilClosed())).toEqual([201]);
    connection.socket.destroy();
  });

  it('can upload a body as large as the memory for request bodies next to a small upload', async () => {
    const { connection, serverSocket } = await api.accept();
    const partial = put('/v1/kv/slow', 'x'.repeat(1_000)).slice(0, -10);
    connection.send(partial);
    await until(() => serverSocket.bytesRead === partial.length);
    expect((await api.put('large', 'y'.repeat(200_000))).status).toBe(201);
    connection.socket.destroy();
  });

  it('release their memory when the client disconnects during an upload', async () => {
    for (let round = 0; round < 5; round += 1) {
      const { connection, serverSocket } = await api.accept();
      const partial = put('/v1/kv/gone', 'x'.repeat(150_000)).slice(0, -10);
      connection.send(partial);
      await until(() => serverSocket.bytesRead === partial.length);
      connection.socket.destroy();
      await until(() => serverSocket.closed);
    }
    const arrives = async () => (await api.put('b', 'y'.repeat(100_000))).ok;
    await until(() => arrives());
    expect(api.store.rows.has('gone')).toBe(false);
  });
});

describe('the HTTP server at its connection limit', () => {
  const connectionsMax = 20;
  beforeEach(async () => {
    await api.stop();
    api = await new RunningApi({}, { httpLimits: { connectionsMax } }).start();
  });

  it('closes the connection that has been idle the longest to serve a health probe', async () => {
    const idle = [];
    while (idle.length < connectionsMax) {
      const connection = api.connect();
      connection.send(get('/v1/kv/a'));
      await connection.untilReceived('404');
      idle.push(connection);
    }
    const [first, second] = idle;
    first?.send(put('/v1/kv/a', 'one'));
    await first?.untilReceived('201 Created');
    expect((await api.fetch('/livez')).status).toBe(200);
    await second?.untilClosed();
    first?.send(get('/v1/kv/a'));
    await first?.untilReceived('one');
    for (const { socket } of idle) socket.destroy();
  });

  it('responds with 429 to a key-value request while all connections are busy, but still serves health probes', async () => {
    api.store.held = [];
    const busy = Array.from({ length: connectionsMax }, () => api.connect());
    for (const connection of busy) connection.send(put('/v1/kv/a', 'one'));
    await until(() => (api.store.held?.length ?? 0) >= connectionsMax);
    expect((await api.fetch('/v1/kv/a')).status).toBe(429);
    expect((await api.fetch('/livez')).status).toBe(200);
    for (const { socket } of busy) socket.destroy();
  });
});

describe('HTTP clients that are slow or idle', () => {
  it('receive large values intact when they resume reading', async () => {
    const value = 'v'.repeat(150_000);
    await api.put('big', value);
    const { connection, serverSocket } = await api.accept();
    connection.socket.pause();
    for (let count = 0; count < 50; count += 1) connection.send(get('/v1/kv/big'));
    connection.send(get('/v1/kv/big', last));
    // The server is blocked, unless the kernel buffers all responses.
    await until(() => serverSocket.writableLength > 0 || serverSocket.writableEnded);
    connection.socket.resume();
    const received = bodies(await connection.untilClosed());
    expect(received.map((body) => body === value)).toEqual(Array<boolean>(51).fill(true));
  });

  it('receive a large response in full even if the server starts shutting down while they are not reading', async () => {
    // Larger than the kernel's socket buffers.
    const maxValueBytes = 16 * 1024 * 1024;
    await api.stop();
    api = await new RunningApi({ maxValueBytes }, { httpLimits: { lingerMs: 100 } }).start();
    const value = 'v'.repeat(maxValueBytes);
    await api.put('bigger', value);
    const paused = [];
    for (const fields of [last, '']) {
      const { connection, serverSocket } = await api.accept();
      connection.socket.pause();
      connection.send(get('/v1/kv/bigger', fields));
      await until(() => serverSocket.bytesWritten > 0);
      paused.push(connection);
    }
    const closed = api.api.close(20_000);
    // Longer than the linger time of a closing connection.
    await new Promise((resolve) => setTimeout(resolve, 500));
    for (const connection of paused) connection.socket.resume();
    for (const connection of paused) {
      const received = bodies(await connection.untilClosed());
      expect(received).toHaveLength(1);
      expect(received.every((body) => body === value)).toBe(true);
    }
    await closed;
  });

  it('can fill the response buffer of the server, which then rejects reads of large values with 429', async () => {
    const maxValueBytes = 16 * 1024 * 1024;
    await api.stop();
    api = await new RunningApi(
      { maxValueBytes },
      { memory: createBudget({ requests: 4 * maxValueBytes }) },
    ).start();
    await api.put('bigger', 'v'.repeat(maxValueBytes));
    await api.put('small', 'v');
    const stuck = Array.from({ length: 5 }, () => api.connect());
    for (const connection of stuck) {
      connection.socket.pause();
      connection.send(get('/v1/kv/bigger'));
    }
    await until(() => api.store.reads.length >= stuck.length);
    expect((await api.fetch('/v1/kv/bigger')).status).toBe(429);
    expect((await api.fetch('/v1/kv/small')).status).toBe(200);
    for (const { socket } of stuck) socket.destroy();
    const isServed = async () => (await api.fetch('/v1/kv/bigger')).status === 200;
    await until(() => isServed());
  });

  it('receive a response that exceeds the response buffer if the buffer is empty', async () => {
    await api.stop();
    // The clock is stopped, because input that waits for a time slice would count toward this very small pool.
    const memory = createBudget({ requests: 16_000 });
    api = await new RunningApi({}, { clock: new ManualTimers(), memory }).start();
    await api.put('large', 'v'.repeat(20_000));
    expect(await (await api.fetch('/v1/kv/large')).text()).toHaveLength(20_000);
  });

  it('are disconnected when they stop reading responses', async () => {
    await api.stop();
    api = await new RunningApi({}, { httpLimits: { writeMs: 100 } }).start();
    await api.put('big', 'v'.repeat(1_000_000));
    const connection = api.connect();
    connection.socket.pause();
    for (let count = 0; count < 100; count += 1) connection.send(get('/v1/kv/big'));
    await api.api.close(60_000);
    expect(api.store.reads.length).toBeLessThan(100);
    connection.socket.destroy();
  });

  it('are disconnected after the idle timeout', async () => {
    await api.stop();
    api = await new RunningApi({}, { httpLimits: { idleMs: 50, lingerMs: 50 } }).start();
    const connection = api.connect();
    expect(await connection.untilClosed()).toBe('');
  });

  it('get a Keep-Alive timeout that is shorter than the idle timeout', async () => {
    await api.stop();
    api = await new RunningApi({}, { httpLimits: { idleMs: 10_000 } }).start();
    const { headers } = await api.put('a', 'one');
    expect(headers.get('Keep-Alive')).toBe('timeout=8');
    api.api.leave();
    expect((await api.put('a', 'two')).headers.get('Keep-Alive')).toBeNull();
  });
});

describe('graceful shutdown', () => {
  it('keeps serving requests, with Connection: close', async () => {
    expect((await api.put('a', 'one')).headers.get('Connection')).toBeNull();
    const connection = api.connect();
    connection.send(get('/v1/kv/a'));
    await connection.untilReceived('one');
    api.api.leave();
    connection.send(get('/v1/kv/a'));
    const received = await connection.untilClosed();
    expect(statuses(received)).toEqual([200, 200]);
    expect(received).toContain('Connection: close');
  });

  it('finishes requests in flight before it stops', async () => {
    api.store.held = [];
    const busy = api.connect();
    const idle = api.connect();
    busy.send(put('/v1/kv/a', 'one'));
    while (api.store.writes.length === 0) await new Promise((resolve) => setImmediate(resolve));
    const closed = api.api.close(60_000);
    expect(await idle.untilClosed()).toBe('');
    api.store.release();
    expect(statuses(await busy.untilClosed())).toEqual([201]);
    await closed;
    await expect(api.fetch('/livez')).rejects.toThrow();
  });

  it('closes busy connections after a timeout', async () => {
    api.store.held = [];
    const busy = api.connect();
    busy.send(put('/v1/kv/a', 'one'));
    while (api.store.writes.length === 0) await new Promise((resolve) => setImmediate(resolve));
    await api.api.close(50);
    expect(await busy.untilClosed()).toBe('');
  });
});
