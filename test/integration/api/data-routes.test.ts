/**
 * Tests the behavior that every entry in the route table gets, using two additional routes. The first accepts
 * a body, and the second streams its response.
 */
import { afterAll, beforeAll, beforeEach, expect, it } from '@jest/globals';
import { KvorumError } from '../../../core/errors.js';
import { dataRoutes, type DataRoute } from '../../../node/rest/data-routes.js';
import type { Endpoint } from '../../../node/rest/endpoint.js';
import type { ResponseBodySink, ResponseBodySource } from '../../../platform/http/response.js';
import { until } from '../../support/until.js';
import { RunningApi } from './running-api.js';

/** Endpoint that echoes the request body. */
const echo: Endpoint = {
  bodyBytesMax: 10,
  bodyTooLarge: () => new KvorumError('value-too-large', 'Ten bytes at most.'),
  accept: () => ({ type: 'view' }),
  perform: (_call, _caller, respond, body) => respond({ status: 200, headers: [], body }),
};

/** Streaming response source that the test writes to. */
class Watched implements ResponseBodySource {
  isEndless = false;
  output: ResponseBodySink | null = null;
  drains = 0;
  stops = 0;

  begin(output: ResponseBodySink): void {
    this.output = output;
    output.write(Buffer.from('first'));
  }

  drained(): void {
    this.drains += 1;
  }

  stopped(): void {
    this.stops += 1;
  }
}

let watched: Watched;
const watch: Endpoint = {
  ...echo,
  perform: (_call, _caller, respond) =>
    respond({ status: 200, headers: ['Content-Type', 'text/event-stream'], body: '', source: watched }),
};

const routes: DataRoute[] = [
  ...dataRoutes,
  { path: '/v1/echo', pathItem: { post: {} }, endpoint: () => echo },
  { path: '/v1/watch', pathItem: { get: {} }, endpoint: () => watch },
];

let api: RunningApi;
beforeAll(async () => {
  api = await new RunningApi({}, { routes }).start();
});
afterAll(() => api.stop());
beforeEach(() => {
  watched = new Watched();
});

const get = (version: string) => `GET /v1/watch HTTP/${version}\r\nHost: x\r\n\r\n`;

it('the HTTP server enforces the body limit, the allowed methods and the exact path of a route', async () => {
  const request = (method: string, body: string | null) => api.fetch('/v1/echo', { method, body });
  expect(await (await request('POST', 'hello')).text()).toBe('hello');
  expect((await request('POST', 'more than ten')).status).toBe(413);
  const other = await request('GET', null);
  expect([other.status, other.headers.get('Allow')]).toEqual([405, 'POST']);
  expect((await api.fetch('/v1/echo/more')).status).toBe(404);
});

it('the HTTP server streams a chunked response and then reuses the connection', async () => {
  const connection = api.connect();
  connection.send(get('1.1') + 'GET /v1/kv/none HTTP/1.1\r\nHost: x\r\n\r\n');
  const started = await connection.untilReceived('5\r\nfirst\r\n');
  expect(started).toContain('Transfer-Encoding: chunked\r\n');
  expect(started).not.toContain('Content-Length');
  watched.output?.write(Buffer.from('0123456789abcdef'));
  watched.output?.end();
  expect(watched.output?.write(Buffer.from('late'))).toBe(false);
  const whole = await connection.untilReceived('key-not-found');
  expect(whole).toContain('10\r\n0123456789abcdef\r\n0\r\n\r\nHTTP/1.1 404 ');
  expect([watched.stops, whole.includes('late')]).toEqual([0, false]);
  connection.socket.destroy();
});

it('the HTTP server finishes sending a streamed response to a slow client before it sends the next response', async () => {
  const connection = api.connect();
  connection.send(get('1.1'));
  await connection.untilReceived('first');
  connection.socket.pause();
  watched.output?.write(new Uint8Array(8 * 1024 * 1024));
  watched.output?.end();
  connection.send('GET /v1/kv/none HTTP/1.1\r\nHost: x\r\n\r\n');
  connection.socket.resume();
  expect(await connection.untilReceived('key-not-found')).toContain('\r\n0\r\n\r\nHTTP/1.1 404 ');
  connection.socket.destroy();
});

it('the HTTP server ends a streamed response by closing the connection for HTTP/1.0', async () => {
  const connection = api.connect();
  connection.send(get('1.0'));
  await connection.untilReceived('first');
  watched.output?.end();
  const whole = await connection.untilClosed();
  expect(whole).toMatch(/Connection: close\r\n\r\nfirst$/);
});

it('the HTTP server notifies the producer of a streamed response when a slow client catches up or disconnects', async () => {
  const connection = api.connect();
  connection.send(get('1.1'));
  await connection.untilReceived('first');
  connection.socket.pause();
  const part = new Uint8Array(1024 * 1024);
  while (watched.output?.write(part) === true);
  expect(watched.drains).toBe(0);
  connection.socket.resume();
  await until(() => watched.drains > 0);
  connection.socket.destroy();
  await until(() => watched.output?.write(Buffer.from('still there?')) === false && watched.stops > 0);
  expect([watched.stops, watched.output?.write(part)]).toEqual([1, false]);
});

it('the HTTP server tells the client of an endless stream not to reuse the connection', async () => {
  watched.isEndless = true;
  const connection = api.connect();
  connection.send(get('1.1'));
  expect(await connection.untilReceived('first')).toContain('Connection: close\r\n');
  connection.socket.destroy();
});

it('the HTTP server answers one more request if it dismisses a client whose stream promised keep-alive', async () => {
  const isUnfit = () => {
    if (watched.output === null) return false;
    // Ends the stream right after the dismissal.
    queueMicrotask(() => watched.output?.end());
    return true;
  };
  const unfit = await new RunningApi({}, { routes, isUnfit }).start();
  const connection = unfit.connect();
  connection.send(get('1.1') + 'GET /v1/kv/none HTTP/1.1\r\nHost: x\r\n\r\n');
  const whole = await connection.untilClosed();
  await unfit.stop();
  expect(whole).toMatch(/\r\n0\r\n\r\nHTTP\/1.1 404 .*Connection: close\r\n/s);
});

it('the HTTP server terminates a stream cleanly when the worker stops', async () => {
  watched.isEndless = true;
  const stopping = await new RunningApi({}, { routes }).start();
  const connection = stopping.connect();
  connection.send(get('1.1'));
  await connection.untilReceived('first');
  await stopping.stop();
  expect(await connection.untilClosed()).toMatch(/first\r\n0\r\n\r\n$/);
  expect(watched.stops).toBe(1);
});
