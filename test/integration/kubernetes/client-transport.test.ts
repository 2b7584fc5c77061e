/**
 * Tests how the Kubernetes client transport reports network failures to the operator.
 *
 * @level gate
 */
import http from 'node:http';
import { createSecureServer } from 'node:http2';
import { createServer, type AddressInfo, type Socket } from 'node:net';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it, jest } from '@jest/globals';
import { ClientTransport } from '../../../operator/kubernetes/api/client-transport.js';
import { PooledKubeConfig } from '../../../operator/kubernetes/api/kube-configuration.js';
import { CertificateDirectory } from '../../support/certificates.js';

type Answer = (request: http.IncomingMessage, response: http.ServerResponse) => void;

let server: http.Server;
let connections = 0;
let reply: Answer = () => undefined;
let transport: ClientTransport;
let directory = '';
let tokenFile = '';

beforeEach(async () => {
  connections = 0;
  server = http.createServer((request, response) => reply(request, response));
  server.on('connection', () => (connections += 1));
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  directory = mkdtempSync(path.join(tmpdir(), 'kvorum-token-'));
  tokenFile = path.join(directory, 'token');
  writeFileSync(tokenFile, 'first');
  const address = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const config = new PooledKubeConfig();
  config.loadFromClusterAndUser(
    { name: 'fake', server: address, skipTLSVerify: true },
    { name: 'operator', authProvider: { name: 'tokenFile', config: { tokenFile } } },
  );
  transport = new ClientTransport(config);
});

afterEach(() => {
  jest.useRealTimers();
  jest.restoreAllMocks();
  server.closeAllConnections();
  server.close();
  rmSync(directory, { recursive: true });
});

/** Returns the scheduling APIs that the fake timers must leave untouched. */
const concurrent = () => [
  'nextTick' as const,
  'queueMicrotask' as const,
  'setImmediate' as const,
  'performance' as const,
];

const get = (timeoutMs = 60_000) => transport.request({ method: 'GET', path: '/api', timeoutMs });

describe('a request to the Kubernetes API', () => {
  it('reuses connections', async () => {
    reply = (_request, response) => response.end('{}');
    for (let count = 0; count < 5; count += 1) expect((await get()).type).toBe('done');
    expect(connections).toBeLessThan(5);
  });

  it.each(['during', 'after'])('avoids a connection that stalled %s its TLS handshake', async (stall) => {
    const certificates = new CertificateDirectory();
    const { tlsCert, tlsKey } = certificates.files;
    const options = { cert: readFileSync(tlsCert), key: readFileSync(tlsKey), allowHTTP1: true };
    const sockets: Socket[] = [];
    // The server offers HTTP/2. The first connection of the load balancer leads to a server that has vanished.
    const secure = createSecureServer(options, ({ socket }, response) => {
      if (socket.remotePort !== sockets[0]?.remotePort) response.end('{}');
    });
    const balancer = createServer((socket) => {
      if (sockets.push(socket) > 1 || stall === 'after') secure.emit('connection', socket);
    });
    await once(balancer.listen(0, '127.0.0.1'), 'listening');
    const config = new PooledKubeConfig();
    const address = `https://127.0.0.1:${(balancer.address() as AddressInfo).port}`;
    config.loadFromClusterAndUser(
      { name: 'fake', server: address, caFile: certificates.caFile, skipTLSVerify: false },
      { name: 'operator' },
    );
    transport = new ClientTransport(config);
    try {
      expect((await get(1_000)).type).toBe('unanswered');
      // This timeout ends before the library's 10-second limit for the first handshake.
      expect((await get(8_000)).type).toBe('done');
    } finally {
      for (const socket of sockets) socket.destroy();
      balancer.close();
      certificates.remove();
    }
  });

  it('has an unknown outcome when the response is missing or truncated', async () => {
    reply = () => undefined;
    expect(await get(50)).toMatchObject({ type: 'unanswered' });
    reply = (_request, response) => {
      response.writeHead(200, { 'content-length': 100 });
      response.write('{"kind":', () => response.destroy());
    };
    expect(await get()).toMatchObject({ type: 'unanswered' });
    server.closeAllConnections();
    await new Promise((resolve) => server.close(resolve));
    await get();
    const rejected = await get();
    expect(rejected.type === 'unanswered' && rejected.reason).toContain('ECONNREFUSED');
  });

  it('returns the non-JSON error body of a proxy', async () => {
    reply = (_request, response) => response.writeHead(502).end('<html>');
    expect(await get()).toEqual({ type: 'refused', status: 502, body: '<html>' });
  });

  it('reloads the token from its file', async () => {
    const seen: (string | undefined)[] = [];
    reply = (request, response) => {
      seen.push(request.headers.authorization);
      response.end('{}');
    };
    await get();
    writeFileSync(tokenFile, 'second');
    jest.useFakeTimers({ now: Date.now() + 61_000, advanceTimers: true, doNotFake: concurrent() });
    await get();
    expect(seen).toEqual(['Bearer first', 'Bearer second']);
  });
});

interface WatchResult {
  events: string[];
  ended: Promise<[number, string]>;
  end: () => void;
}

function watch(): WatchResult {
  const events: string[] = [];
  let end: () => void = () => undefined;
  const ended = new Promise<[number, string]>((resolve) => {
    end = transport.watch(
      '/api',
      {},
      {
        event: ({ type, object }) => events.push(`${type} ${object.metadata?.name ?? ''}`),
        ended: (status, reason) => resolve([status, reason]),
      },
    );
  });
  return { events, ended, end };
}

const line = (name: string) => `${JSON.stringify({ type: 'ADDED', object: { metadata: { name } } })}\n`;

describe('a watch on the Kubernetes API', () => {
  it('delivers the complete events of a truncated stream', async () => {
    reply = (_request, response) => {
      const bytes = Buffer.from(line('ä€😀') + line('b') + line('c').slice(0, -9));
      for (const byte of bytes) response.write(Buffer.from([byte]));
      response.end();
    };
    const result = watch();
    expect(await result.ended).toEqual([200, 'ended']);
    expect(result.events).toEqual(['ADDED ä€😀', 'ADDED b']);
  });

  it('reports the HTTP status of a rejection, and status 0 for a connection failure', async () => {
    reply = (_request, response) => response.writeHead(410).end('{}');
    expect((await watch().ended)[0]).toBe(410);
    server.closeAllConnections();
    await new Promise((resolve) => server.close(resolve));
    expect((await watch().ended)[0]).toBe(0);
  });

  it('closes after an idle timeout, as when the server has vanished', async () => {
    const isOpen = new Promise<void>((resolve) => {
      reply = (_request, response) => response.write(line('a'), () => resolve());
    });
    jest.useFakeTimers({ doNotFake: concurrent() });
    const result = watch();
    await isOpen;
    while (result.events.length === 0) await new Promise((resolve) => setImmediate(resolve));
    jest.advanceTimersByTime(31_000);
    expect((await result.ended)[0]).toBe(0);
  });

  it('does not swallow an exception from its handler', async () => {
    reply = (_request, response) => response.write(line('a'));
    const later = queueMicrotask;
    const thrown = new Promise((resolve) => {
      jest.spyOn(globalThis, 'queueMicrotask').mockImplementation((run) =>
        later(() => {
          try {
            run();
          } catch (error) {
            resolve(error);
          }
        }),
      );
    });
    const broken = () => {
      throw new Error('a broken invariant');
    };
    const end = transport.watch('/api', {}, { event: broken, ended: () => undefined });
    expect(await thrown).toMatchObject({ message: 'a broken invariant' });
    end();
  });

  it('delivers no events after it is cancelled', async () => {
    const isClosed = new Promise<void>((resolve) => {
      reply = (_request, response) => {
        response.on('close', resolve);
        result.end();
        response.write(line('a'));
      };
    });
    const result = watch();
    await isClosed;
    expect(result.events).toEqual([]);
  });
});
