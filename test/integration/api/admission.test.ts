/**
 * Tests the admission rules that all listeners share, over real sockets.
 *
 * @level gate
 */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { afterEach, describe, expect, it } from '@jest/globals';
import { createBackupFileServer } from '../../../backup/targets/backup-file-server.js';
import { DirectoryTarget } from '../../../backup/targets/directory-target.js';
import type { ApiOptions } from '../../../node/rest/api.js';
import { PolicyAuthorizer } from '../../../node/rest/auth/policy-authorizer.js';
import { createOpsServer } from '../../../node/rest/ops-server.js';
import { ClientTls } from '../../../node/rest/server/client-tls.js';
import { defaultListenerLimits, type ListenerLimits } from '../../../platform/admission/admission.js';
import { createHttpListener } from '../../../platform/admission/http-protocol.js';
import type { Listener } from '../../../platform/admission/listener.js';
import { LoopbackAuthBypass } from '../../../platform/http/loopback-auth-bypass.js';
import { listenOnAddress } from '../../../platform/listen.js';
import { Metrics } from '../../../platform/metrics/metrics.js';
import { dial } from '../../../platform/stream/transport.js';
import { testKeys } from '../../support/cluster-keys.js';
import { repositoryFiles } from '../../support/scripts.js';
import { FakeTokenIssuer } from '../../support/token-issuer.js';
import { until } from '../../support/until.js';
import { RawConnection, RunningApi } from './running-api.js';

const host = '127.0.0.1';
const cleanups: (() => unknown)[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
});

const head = (line: string, fields = '') => `${line} HTTP/1.1\r\nHost: localhost\r\n${fields}\r\n`;
const partialHello = '\x16\x03\x01\x00\xff\x01';
const closedCount = (all: RawConnection[]) => all.filter(({ socket }) => socket.closed).length;

function open(port: number, text: string, socket = connect(port, host)): RawConnection {
  const connection = new RawConnection(socket);
  cleanups.push(() => socket.destroy());
  connection.send(text);
  return connection;
}

/** Opens more connections than `allowance`, and waits until the server has closed the excess. */
async function flood(port: number, text: string, allowance: number): Promise<void> {
  const all: RawConnection[] = [];
  while (all.length < allowance + 8) {
    const connection = open(port, text);
    all.push(connection);
    await once(connection.socket, 'connect');
  }
  await until(() => closedCount(all) >= 8);
  expect(closedCount(all)).toBe(8);
}

function listen(listener: Listener): Promise<number> {
  cleanups.push(() => listener.close());
  return listenOnAddress(listener.server, host, 0);
}

/** Starts an API at which only the namespace `shop` has permissions. */
async function startApi(options: Partial<ApiOptions> = {}) {
  const issuer = await FakeTokenIssuer.create();
  const authorizer = new PolicyAuthorizer({
    isInternal: () => false,
    audit: { level: 'none', append: () => undefined },
  });
  const subjects = [{ serviceAccount: { namespace: 'shop', name: '*' } }];
  const rules = [{ keys: ['*'], verbs: ['read', 'write'] as const }];
  authorizer.adopt({
    mode: 'enforce',
    grants: [{ name: 'shop', subjects, rules, limits: null }],
    issuers: [issuer.known],
  });
  const api = await new RunningApi(
    {},
    { authorizer, tls: new ClientTls('none', null, testKeys), ...options },
  ).start();
  cleanups.push(() => api.stop());
  const as = async (account: string, signer = issuer) =>
    `Authorization: Bearer ${await signer.token(account)}\r\n`;
  return { api, port: api.port, as };
}

describe('the client port', () => {
  it.each<[string, (token: string) => string]>([
    ['nothing', () => ''],
    ['part of a TLS handshake', () => partialHello],
    ['part of a request', () => 'GET /v1/kv/a HT'],
    ['no token', () => head('GET /v1/kv/a')],
    ['a token without permissions', (token) => head('GET /v1/kv/a', token)],
  ])('serves clients and probes next to callers that send %s', async (_title, text) => {
    const httpLimits = { connectionsMax: 4, unauthenticatedMax: 4, handshakeGraceMs: 0 };
    const { api, port, as } = await startApi({ httpLimits });
    const token = await as('shop/cart');
    const idle = open(port, head('GET /v1/kv/a', token));
    await idle.untilReceived('404 Not');
    await flood(port, text(await as('other/app')), 4);
    idle.send(head('PUT /v1/kv/a', `${token}Content-Length: 0\r\n`));
    await idle.untilReceived('201 Created');
    await open(port, head('GET /v1/kv/a', token)).untilReceived('200 OK');
    expect((await api.fetch('/livez')).status).toBe(200);
    expect(await (await api.fetch('/metrics')).text()).toMatch(
      /rejections_total\{limit="unauthenticated"\} [1-9]/,
    );
  });

  it.each(['batch', 'txn', 'multiplex', 'import', 'terraform/a'])(
    'rejects a forged token and a subject without permissions before the body of /v1/%s',
    async (route) => {
      const { port, as } = await startApi();
      const post = (token: string) =>
        open(port, head(`POST /v1/${route}`, `${token}Content-Length: 100000\r\n`)).untilClosed();
      expect(await post(await as('other/app'))).toMatch(/^HTTP\/1.1 403/);
      expect(await post(await as('shop/cart', await FakeTokenIssuer.create()))).toMatch(/^HTTP\/1.1 401/);
    },
  );

  it('serves a burst of TLS connections that exceeds the allowance for unauthenticated callers', async () => {
    const { port, as } = await startApi({ httpLimits: { unauthenticatedMax: 2, handshakeGraceMs: 60_000 } });
    const request = head('GET /v1/kv/a', await as('shop/cart'));
    const send = () => open(port, request, dial({ host, port }, testKeys.forAttempt(0)));
    await Promise.all(Array.from({ length: 50 }, () => send().untilReceived('404 Not')));
  });

  it('responds in order to pipelined requests with and without a token', async () => {
    const { port, as } = await startApi();
    const requests = ['', await as('shop/cart'), await as('other/app'), 'Connection: close\r\n'];
    const received = await open(
      port,
      requests.map((fields) => head('GET /v1/kv/a', fields)).join(''),
    ).untilClosed();
    expect(received.match(/(?<=HTTP\/1.1 )\d+/g)).toEqual(['401', '404', '403', '401']);
  });

  it('admits a client while another one keeps all connections busy', async () => {
    const { api, port, as } = await startApi({ httpLimits: { connectionsMax: 4 } });
    const put = head(
      'PUT /v1/kv/a',
      `${await as('shop/greedy')}Content-Length: 1\r\nExpect: 100-continue\r\n`,
    );
    for (let count = 0; count < 4; count += 1) await open(port, put).untilReceived('100 Continue');
    expect(await open(port, put).untilClosed()).toMatch(/429[^]*Retry-After[^]*limit: connections/);
    await open(port, head('GET /v1/kv/a', await as('shop/cart'))).untilReceived('404 Not');
    expect(api.store.writes).toEqual([]);
  });

  it('accepts a few empty lines before each request, but not a flood', async () => {
    const { port } = await startApi({ authorizer: null });
    const received = await open(
      port,
      `\r\n${head('GET /v1/kv/a')}`.repeat(10) + '\r\n'.repeat(9),
    ).untilClosed();
    expect(received.match(/(?<=HTTP\/1.1 )\d+/g)?.join()).toBe(`${'404,'.repeat(10)}400`);
  });

  it('requires a token from a proxy in the pod, unlike the loopback port', async () => {
    const { api, port } = await startApi({ loopbackBypass: new LoopbackAuthBypass(true) });
    const loopbackPort = await listenOnAddress(api.api.loopbackServer, host, 0);
    for (const path of ['/v1/keys', '/v1/status', '/v1/whoami']) {
      const statusAt = async (at: number) => (await fetch(`http://${host}:${at}${path}`)).status;
      expect([path, await statusAt(port), await statusAt(loopbackPort)]).toEqual([path, 401, 200]);
    }
  });
});

it('the operations port serves probes next to a flood of connections', async () => {
  const probes = { live: () => null, ready: () => null, started: () => null };
  const port = await listen(createOpsServer({ probes, metrics: new Metrics() }, new RunningApi().api.faults));
  await flood(port, 'GET /met', defaultListenerLimits.unauthenticatedMax);
  expect(await open(port, head('GET /livez')).untilClosed()).toContain('200 OK');
});

it('the backup server keeps the connection of a worker during a flood of handshakes', async () => {
  const counted = new Set<string>();
  const server = createBackupFileServer(new DirectoryTarget('/nonexistent'), testKeys, (limit) =>
    counted.add(limit),
  );
  cleanups.push(() => server.close());
  const port = await listenOnAddress(server, host, 0);
  const worker = open(port, head('POST /a'), dial({ host, port }, testKeys.forAttempt(0)));
  await worker.untilReceived('403 Forbidden');
  await flood(port, partialHello, defaultListenerLimits.unauthenticatedMax);
  worker.send(head('GET /a'));
  await worker.untilReceived('404 Not');
  expect([...counted]).toEqual(['unauthenticated']);
});

it.each<[string, Partial<ListenerLimits>, string, string[]]>([
  ['sends nothing', { idleMs: 20 }, '', []],
  ['does not finish its headers', { headMs: 20 }, 'GET / HT', ['request_time']],
  ['does not finish its body', { headMs: 20 }, head('POST /', 'Content-Length: 9\r\n'), ['request_time']],
  ['sends only empty lines', {}, '\r\n'.repeat(100_000), ['request_size']],
  ['pipelines too many requests', {}, head('GET /').repeat(20), ['pipelining']],
])('an HTTP listener disconnects a caller that %s', async (_title, limits, text, expected) => {
  const counted: string[] = [];
  const faults = { countRejection: (limit: string) => void counted.push(limit) };
  const listener = createHttpListener(() => undefined, { limits, faults });
  await open(await listen(listener), text).untilClosed();
  await until(() => listener.connectionCount === 0);
  expect(counted).toEqual(expected);
});

describe('an HTTP listener that has responded before the end of a body', () => {
  async function startUpload(fields: string) {
    const limits = { idleMs: 600_000, headMs: 600_000, bodyMs: 600_000 };
    const listener = createHttpListener(({ url }, response) => response.end(url), { limits });
    const port = await listen(listener);
    const socket = connect({ port, host, allowHalfOpen: true });
    const upload = open(port, head('POST /first', `${fields}Content-Length: 500000\r\n`), socket);
    await upload.untilReceived('/first');
    return { listener, upload };
  }

  it('discards further input without parsing it', async () => {
    const { upload } = await startUpload('');
    upload.socket.end('x'.repeat(500_000) + head('GET /second'));
    expect(await upload.untilClosed()).toMatch(/\/first$/);
    expect(upload.socket.errored).toBeNull();
  });

  it.each(['close', 'keep-alive'])('disconnects a caller that never sends the rest (%s)', async (mode) => {
    const { listener, upload } = await startUpload(`Connection: ${mode}\r\n`);
    await until(() => listener.connectionCount === 0);
    expect(upload.received).toMatch(/\/first$/);
  });
});

it('the worker, the controller and the backup server accept connections only through the shared listener', () => {
  const creators = repositoryFiles('.')
    .filter((file) => /^(backup|node|operator|platform)\/.*\.ts$/.test(file))
    .filter((file) => /import [^;]*\bcreate(Node)?Server\b/.test(readFileSync(file, 'utf8')));
  expect(creators.sort()).toEqual([
    'platform/admission/http-protocol.ts',
    'platform/admission/listener.ts',
    'platform/http/node-server.ts',
  ]);
});
