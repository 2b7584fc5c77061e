/** Tests the limits that all `node:http` listeners share, over real sockets. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { RequestListener, Server, ServerResponse } from 'node:http';
import { connect, type Socket } from 'node:net';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { text } from 'node:stream/consumers';
import { afterEach, expect, it, jest } from '@jest/globals';
import express from 'express';
import { createNodeServer } from '../../../platform/http/node-server.js';
import { addProbeRoutes } from '../../../platform/http/probe-routes.js';
import { listenOnAddress } from '../../../platform/listen.js';
import { Metrics } from '../../../platform/metrics/metrics.js';
import { repositoryFiles } from '../../support/scripts.js';

let server: Server | undefined;
let port = 0;
const sockets: Socket[] = [];
const close = 'Connection: close\r\n';
const get = (path: string, fields = '') => `GET ${path} HTTP/1.1\r\nHost: localhost\r\n${fields}\r\n`;

async function start(handle: RequestListener): Promise<Server> {
  server = createNodeServer({}, handle);
  port = await listenOnAddress(server, '127.0.0.1', 0);
  return server;
}

function send(requests: string): Socket {
  const socket = connect(port, '127.0.0.1').on('error', () => undefined);
  sockets.push(socket);
  socket.write(requests);
  return socket;
}

afterEach(() => {
  for (const socket of sockets.splice(0)) socket.destroy();
  server?.close().closeAllConnections();
});

it('handles pipelined requests one at a time and in order', async () => {
  let completed = 0;
  await start(({ url }, response) => {
    const body = `<${url} after ${completed}>`;
    setImmediate(() => {
      completed += 1;
      response.end(body);
    });
  });
  const received = await text(send(get('/a') + get('/b') + get('/c', close)));
  expect(received.match(/<.*?>/g)).toEqual(['</a after 0>', '</b after 1>', '</c after 2>']);
});

it('does not start a request that follows a response with Connection: close', async () => {
  const handle = jest.fn<RequestListener>((_request, response) =>
    response.setHeader('Connection', 'close').end(),
  );
  await start(handle);
  expect(await text(send(get('/').repeat(3)))).toContain('200 OK');
  expect(handle).toHaveBeenCalledTimes(1);
});

it('does not limit the number of sequential requests on a connection', async () => {
  await start((_request, response) => response.end());
  const socket = send(get('/'));
  let responses = 0;
  socket.on('data', () => {
    responses += 1;
    if (responses < 50) socket.write(get('/'));
    else socket.end();
  });
  await once(socket, 'close');
  expect(responses).toBe(50);
});

it.each([
  ['valid requests', get('/')],
  ['requests without a Host header', 'GET / HTTP/1.1\r\n\r\n'],
  ['requests with an unsupported Expect header', get('/', 'Expect: x\r\n')],
])('stops parsing a flood of %s and closes the connection', async (_title, request) => {
  await start((_request, response) => response.end());
  const onParsed = jest.fn();
  subscribe('http.server.request.start', onParsed);
  await new Promise((resolve) =>
    send(request.repeat(1_000) + get('/', close))
      .resume()
      .on('close', resolve),
  );
  unsubscribe('http.server.request.start', onParsed);
  expect(onParsed).toHaveBeenCalledTimes(16);
});

it('closes the connections with the oldest unread responses', async () => {
  const body = Buffer.alloc(32 * 1024 * 1024);
  const started = await start((_request, response) => response.end(body));
  const accepted: (Socket | null)[] = [];
  for (let count = 0; count < 3; count += 1) {
    send(get('/'));
    const [, response] = (await once(started, 'request')) as [unknown, ServerResponse];
    accepted.push(response.socket);
  }
  expect(accepted.map((socket) => socket?.destroyed)).toEqual([true, true, false]);
});

it('renders the metrics once for concurrent scrapes, and again for a later one', async () => {
  const metrics = new Metrics();
  let finish: (text: string) => void = () => undefined;
  const first = new Promise<string>((resolve) => (finish = resolve));
  jest.spyOn(metrics, 'text').mockReturnValueOnce(first).mockResolvedValue('second');
  const app = express();
  addProbeRoutes(app, { metrics, probes: { live: () => null, ready: () => null, started: () => null } });
  const started = await start(app);
  const scrape = async () => (await text(send(get('/metrics', close)))).split('\r\n\r\n')[1];
  const scrapes = [];
  for (let count = 0; count < 3; count += 1) {
    scrapes.push(scrape());
    await once(started, 'request');
  }
  finish('first');
  expect([...(await Promise.all(scrapes)), await scrape()]).toEqual(['first', 'first', 'first', 'second']);
});

it('is the only module of the product that creates a node:http server', () => {
  const creators = repositoryFiles('.')
    .filter((file) => /^(backup|cli|node|operator|platform)\/.*\.ts$/.test(file))
    .filter((file) => /\bcreateServer\b[^;]*from 'node:https?'/.test(readFileSync(file, 'utf8')));
  expect(creators).toEqual(['platform/http/node-server.ts']);
});
