/**
 * Tests TLS and plaintext on the same port in each TLS mode, handshake failures, access with the cluster key,
 * and the loopback bypass.
 */
import { request, type RequestOptions } from 'node:https';
import { connect } from 'node:net';
import { connect as connectSecurely, type ConnectionOptions, type TLSSocket } from 'node:tls';
import { once } from 'node:events';
import { afterAll, afterEach, describe, expect, it } from '@jest/globals';
import { PolicyAuthorizer } from '../../../node/rest/auth/policy-authorizer.js';
import { ClientTls } from '../../../node/rest/server/client-tls.js';
import type { TlsMode } from '../../../platform/configuration/tls-settings.js';
import { fetchInternalJson } from '../../../platform/http/internal-client.js';
import { LoopbackAuthBypass } from '../../../platform/http/loopback-auth-bypass.js';
import { ClusterKeys } from '../../../platform/stream/cluster-keys.js';
import { ServerCertificate } from '../../../platform/tls/server-certificate.js';
import { CertificateDirectory } from '../../support/certificates.js';
import { RawConnection, RunningApi } from './running-api.js';
import { until } from '../../support/until.js';

const certificates = new CertificateDirectory();
const { ca } = certificates;
const keys = new ClusterKeys();
keys.replace('a1'.repeat(32), 'the test');
const otherKeys = new ClusterKeys();
otherKeys.replace('b2'.repeat(32), 'the test');
const apis: RunningApi[] = [];
afterEach(() => Promise.all(apis.splice(0).map((api) => api.stop())));
afterAll(() => certificates.remove());

async function started(mode: TlsMode, options: ConstructorParameters<typeof RunningApi>[1] = {}) {
  const certificate = new ServerCertificate(certificates.files, keys);
  certificate.read();
  const tls = new ClientTls(mode, certificate, keys);
  const api = await new RunningApi({}, { tls, ...options }).start(
    options.loopbackBypass ? 'loopbackServer' : 'server',
  );
  apis.push(api);
  return { api, tls, certificate };
}

interface Answer {
  status: number;
  body: string;
}

function send(api: RunningApi, path: string, options: RequestOptions = {}, value?: string): Promise<Answer> {
  return new Promise((resolve, reject) => {
    const target = { host: '127.0.0.1', port: api.port, path, ca, agent: false, ...options };
    const sent = request(target, (response) => {
      let body = '';
      response.on('data', (chunk: Buffer) => (body += chunk.toString()));
      response.on('end', () => resolve({ status: response.statusCode ?? 0, body }));
      response.on('error', reject);
    });
    sent.on('error', reject);
    sent.end(value);
  });
}

async function secured(api: RunningApi, options: ConnectionOptions = {}): Promise<TLSSocket> {
  const socket = connectSecurely({ host: '127.0.0.1', port: api.port, ca, ...options });
  await once(socket, 'secureConnect');
  return socket;
}

const get = (path: string) => `GET ${path} HTTP/1.1\r\nHost: x\r\n\r\n`;
const plainStatus = async (api: RunningApi) => (await api.fetch('/v1/kv/a')).status;

describe('clients of a worker with TLS', () => {
  it.each([
    ['none', 200, false],
    ['optional', 200, true],
    ['required', 403, true],
  ] as const)('are accepted or rejected according to the TLS mode %s', async (mode, plain, hasTls) => {
    const { api, tls } = await started(mode);
    api.store.rows.clear();
    const put = send(api, '/v1/kv/a', { method: 'PUT' }, 'by TLS').then(({ status }) => status);
    expect(await put.catch(() => 0)).toBe(hasTls ? 201 : 0);
    if (!hasTls) await api.put('a', 'plaintext');
    expect(await plainStatus(api)).toBe(plain);
    for (const path of ['/livez', '/v1/status', '/v1/kv/a'])
      if (hasTls) expect([path, (await send(api, path)).status]).toEqual([path, 200]);
    const counted = { none: [0, 0], optional: [1, 0], required: [0, 1] }[mode];
    expect([tls.plaintextCounts.served, tls.plaintextCounts.rejected]).toEqual(counted);
    expect(tls.takePlaintextAddresses()).toEqual(mode === 'none' ? [] : ['127.0.0.1']);
  });

  it('get tls-required for a plaintext request when TLS is required', async () => {
    const { api } = await started('required');
    const reply = await api.fetch('/livez');
    expect(await reply.json()).toMatchObject({ status: 403, code: 'tls-required', applied: 'nothing' });
  });

  it('can send large values, and fragmented or pipelined requests, over TLS', async () => {
    const { api } = await started('optional');
    const value = 'v'.repeat(1_000_000);
    expect((await send(api, '/v1/kv/big', { method: 'PUT' }, value)).status).toBe(201);
    expect((await send(api, '/v1/kv/big')).body).toBe(value);
    const connection = new RawConnection(await secured(api));
    for (const byte of get('/v1/kv/none')) {
      connection.send(byte);
      await new Promise((resolve) => setImmediate(resolve));
    }
    await connection.untilReceived('404 Not Found');
    connection.send(get('/v1/kv/none') + get('/livez'));
    expect((await connection.untilClosed()).match(/HTTP\/1.1 \d+/g)).toEqual(
      [404, 404, 200].map((status) => `HTTP/1.1 ${status}`),
    );
  });

  it('are disconnected when they stop reading responses', async () => {
    const { api } = await started('optional', { httpLimits: { writeMs: 200 } });
    await api.put('big', 'v'.repeat(1_000_000));
    const socket = await secured(api);
    socket.pause();
    socket.on('error', () => undefined);
    for (let count = 0; count < 100; count += 1) socket.write(get('/v1/kv/big'));
    await api.api.close(60_000);
    expect(api.store.reads.length).toBeLessThan(100);
    socket.destroy();
  });

  it('have their plaintext watches closed when TLS becomes required, while their TLS watches stay open', async () => {
    const { api, tls } = await started('optional');
    const waitForHandshakes = async (count: number) => {
      await until(() => api.store.watches.length >= count);
      api.store.watches[count - 1]?.sink.live();
    };
    const plain = api.fetch('/v1/watch?prefix=a');
    await waitForHandshakes(1);
    const secure = new RawConnection(await secured(api));
    secure.send(get('/v1/watch?prefix=a'));
    await waitForHandshakes(2);
    await secure.untilReceived('event: synced');
    tls.mode = 'required';
    api.api.recheck();
    await (await plain).text();
    expect(api.store.watches.map(({ isStopped }) => isStopped)).toEqual([true, false]);
    secure.socket.destroy();
  });
});

describe('a TLS handshake', () => {
  it('that stalls or is malformed closes the connection', async () => {
    const { api } = await started('required', { httpLimits: { headMs: 100 } });
    const hello = connect(api.port, '127.0.0.1');
    // The header of a TLS record whose body never arrives.
    hello.write(Buffer.from('16030100ff01', 'hex'));
    await new RawConnection(hello).untilClosed();
    const noise = connect(api.port, '127.0.0.1');
    noise.write(Buffer.concat([Buffer.of(0x16), Buffer.alloc(500, 7)]));
    await new RawConnection(noise).untilClosed();
    expect((await send(api, '/livez')).status).toBe(200);
  });

  it('resumes a session on any worker of the cluster', async () => {
    const [first, second] = [await started('required'), await started('required')];
    const socket = await secured(first.api);
    const got = once(socket, 'session') as Promise<[Buffer]>;
    socket.write(get('/livez'));
    const [session] = await got;
    const again = await secured(second.api, { session });
    expect(again.isSessionReused()).toBe(true);
    for (const each of [socket, again]) each.destroy();
  });

  it('presents a renewed certificate, and keeps the old one if the files are invalid', async () => {
    const { api, certificate } = await started('required');
    const shown = async () => {
      const socket = await secured(api);
      const { serialNumber } = socket.getPeerCertificate();
      socket.destroy();
      return serialNumber;
    };
    const before = await shown();
    certificates.write('tls.key', 'no key');
    expect(() => certificate.read()).toThrow('cannot be used');
    expect(await shown()).toBe(before);
    certificates.renew();
    expect([certificate.read(), certificate.read()]).toEqual([true, false]);
    expect(await shown()).not.toBe(before);
  });
});

describe('requests between cluster processes', () => {
  const requestOptions = (api: RunningApi) => ({
    url: api.url('/v1/status'),
    timeoutMs: 5_000,
    maxBytes: 1_000_000,
  });

  it.each(['none', 'optional', 'required'] as const)(
    'authenticate with the cluster key in TLS mode %s',
    async (mode) => {
      const { api } = await started(mode);
      const response = await fetchInternalJson(keys, requestOptions(api));
      expect(response).toMatchObject({ reportedBy: 'a' });
      await expect(fetchInternalJson(otherKeys, requestOptions(api))).rejects.toThrow();
    },
  );

  it('do not fall back from TLS to plaintext', async () => {
    const api = await new RunningApi().start();
    apis.push(api);
    await expect(fetchInternalJson(keys, requestOptions(api))).rejects.toThrow();
  });
});

describe('a request on the loopback port when unauthenticated loopback access is enabled', () => {
  it('requires neither TLS nor authentication, unless the request was proxied', async () => {
    const { api } = await started('required', { loopbackBypass: new LoopbackAuthBypass(true) });
    expect(await plainStatus(api)).toBe(404);
    expect((await api.fetch('/v1/status')).status).toBe(200);
    for (const field of ['X-Forwarded-For', 'Forwarded']) {
      const { status } = await api.fetch('/v1/kv/a', { headers: { [field]: 'for=10.0.0.9' } });
      expect([field, status]).toEqual([field, 403]);
    }
  });

  it('still requires authentication if it is a cross-origin browser request, even from an allowed origin', async () => {
    const audit = { level: 'none', append: () => undefined } as const;
    const gate = new PolicyAuthorizer({ isInternal: () => false, audit });
    gate.adopt({ mode: 'enforce', grants: [], issuers: [] });
    const bypass = new LoopbackAuthBypass(true);
    const { api } = await started('optional', {
      loopbackBypass: bypass,
      authorizer: gate,
      allowedOrigins: ['*'],
    });
    const own = api.url('');
    for (const path of ['/v1/kv/a', '/v1/status', '/v1/whoami']) {
      const send = async (Origin: string) => (await api.fetch(path, { headers: { Origin } })).status;
      expect([path, await send('https://app.example')]).toEqual([path, 401]);
      expect([path, await send(own)]).toEqual([path, path === '/v1/kv/a' ? 404 : 200]);
    }
  });
});
