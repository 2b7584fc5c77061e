/**
 * Tests the client's Node.js transport, and its token and CA files, against real sockets.
 *
 * @level gate
 */
import { execFile } from 'node:child_process';
import { readFileSync, rmSync } from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import { promisify } from 'node:util';
import { afterEach, beforeEach, describe, expect, it, jest } from '@jest/globals';
import { AccessError, bytes, connect, InvalidRequestError, type Fetch } from '@kvorum/client';
import { CertificateDirectory } from '../../support/certificates.js';
import { until } from '../../support/until.js';

let files: CertificateDirectory;
const cleanups: (() => void)[] = [];

beforeEach(() => {
  files = new CertificateDirectory();
});

afterEach(() => {
  files.remove();
  jest.restoreAllMocks();
  for (const cleanup of cleanups.splice(0)) cleanup();
});

function setVariable(name: string, value: string): void {
  process.env[name] = value;
  cleanups.push(() => Reflect.deleteProperty(process.env, name));
}

function identityOf({ files: { tlsCert, tlsKey } }: CertificateDirectory) {
  return { cert: readFileSync(tlsCert), key: readFileSync(tlsKey) };
}

/** Starts a server that returns the value `hi` to every request that `state` allows. */
async function serve<Server extends http.Server>(server: Server) {
  const state = { token: '', isResetting: false, tokens: [] as (string | undefined)[], connections: 0 };
  server.on('connection', () => (state.connections += 1));
  server.on('request', ({ headers, socket }: http.IncomingMessage, response: http.ServerResponse) => {
    state.tokens.push(headers.authorization?.replace('Bearer ', ''));
    if (state.isResetting) server.close(() => undefined);
    if (state.isResetting) socket.destroy();
    else if (state.token !== '' && state.token !== state.tokens.at(-1)) response.writeHead(401).end();
    else response.writeHead(200, { ETag: '"1-1"' }).end('hi');
  });
  // Idle connections stay open for longer than a test may take.
  server.keepAliveTimeout = 600_000;
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  cleanups.push(() => server.close().closeAllConnections());
  const scheme = server instanceof https.Server ? 'https' : 'http';
  return { server, state, url: `${scheme}://127.0.0.1:${(server.address() as AddressInfo).port}` };
}

describe('the Node.js transport', () => {
  it('reuses one connection without `fetch`, and returns values that own their memory', async () => {
    const fetch = jest.spyOn(globalThis, 'fetch');
    const { url, state } = await serve(http.createServer());
    const kv = connect(url).collection('', bytes);
    await kv.put('key', new Uint8Array(3));
    expect((await kv.get('key'))?.value.buffer.byteLength).toBe(2);
    expect([state.connections, fetch.mock.calls.length]).toEqual([1, 0]);
  });

  it('has no reference to an idle connection that would keep the process alive', async () => {
    const { url } = await serve(http.createServer());
    const code = `require('@kvorum/client').connect('${url}').get('key').then(() =>
      setTimeout(() => console.log('still alive'), 5000).unref())`;
    const cwd = path.resolve(import.meta.dirname, '../../../../client');
    expect((await promisify(execFile)(process.execPath, ['--eval', code], { cwd })).stdout).toBe('');
  });

  it('reports an unknown outcome after a reused connection closes, and none if it cannot connect', async () => {
    const { url, state } = await serve(http.createServer());
    const kv = connect(url, { timeoutMs: 500 });
    await kv.get('key');
    state.isResetting = true;
    await expect(kv.put('key', 'value')).rejects.toMatchObject({ applied: 'unknown' });
    await expect(kv.put('key', 'value')).rejects.toMatchObject({ applied: 'nothing' });
    expect(state.connections).toBe(1);
  });
});

describe('token files', () => {
  it('are reloaded after a 401 response', async () => {
    const { url, state } = await serve(http.createServer());
    const kv = connect(url, { tokenFile: files.write('token', 'first\n') });
    await kv.get('key');
    state.token = 'second';
    files.write('token', 'second\n');
    await kv.put('key', 'value');
    expect([state.tokens[0], state.tokens.at(-1)]).toEqual(['first', 'second']);
  });

  it('are reloaded when they change, although the old token is still valid', async () => {
    const { url, state } = await serve(http.createServer());
    setVariable('KVORUM_TOKEN_FILE', files.write('token', 'first'));
    const kv = connect(url);
    await kv.get('key');
    files.write('token', 'second');
    await until('a request with the new token', async () => {
      await kv.get('key');
      return state.tokens.at(-1) === 'second';
    });
    expect(new Set(state.tokens)).toEqual(new Set(['first', 'second']));
  });

  it('fail closed if they are missing or empty', async () => {
    const { url, state } = await serve(http.createServer());
    expect(() => connect(url, { tokenFile: files.of('absent') })).toThrow(InvalidRequestError);
    expect(() => connect(url, { tokenFile: files.write('token', '\n') })).toThrow('does not contain a token');
    const kv = connect(url, { tokenFile: files.write('token', 'first'), timeoutMs: 100 });
    rmSync(files.of('token'));
    await expect(kv.put('key', 'value')).rejects.toThrow('Cannot read the token file');
    expect(state.tokens).toEqual([]);
  });

  it.each(['KVORUM_TOKEN', 'KVORUM_TOKEN_FILE'])(
    'from %s stay off plain HTTP to other hosts',
    async (name) => {
      const tokenFile = files.write('token', 'secret');
      setVariable(name, name === 'KVORUM_TOKEN' ? 'secret' : tokenFile);
      const sendsToken = async (url: string, options = {}) => {
        let isSent = false;
        const fetch: Fetch = (_url, { headers }) => {
          isSent ||= headers.Authorization === 'Bearer secret';
          return Promise.resolve(new Response(null, { status: 401 }));
        };
        const call = connect(url, { fetch, ...options }).get('key');
        await expect(call).rejects.toThrow(AccessError);
        const isExplained = (await call.then(() => '', String)).includes('not sent over plain HTTP');
        expect(isExplained).toBe(!isSent);
        return isSent;
      };
      for (const url of ['http://kv', 'http://127.0.0.1.example.com', 'http://localhost.example.com'])
        expect(await sendsToken(url)).toBe(false);
      for (const url of ['https://kv', 'http://localhost:1', 'http://127.0.0.2', 'http://[::1]'])
        expect(await sendsToken(url)).toBe(true);
      expect(await sendsToken('http://kv', { tokenFile })).toBe(true);
    },
  );
});

describe('CA files', () => {
  it('survive a rotation in which the server changes before the file', async () => {
    const { url, server } = await serve(https.createServer(identityOf(files)));
    setVariable('KVORUM_CA', files.caFile);
    const kv = connect(url);
    await kv.get('key');
    const next = new CertificateDirectory();
    cleanups.push(() => next.remove());
    server.setSecureContext(identityOf(next));
    server.closeAllConnections();
    server.once('tlsClientError', () => setTimeout(() => files.write('ca.crt', next.ca), 100));
    await expect(kv.get('key')).resolves.toMatchObject({ value: 'hi' });
    expect(readFileSync(files.caFile, 'utf8')).toBe(next.ca);
  });

  it('send nothing to a server of another CA, even if another client trusts it', async () => {
    const { url, state } = await serve(https.createServer(identityOf(files)));
    await connect(url, { caFile: files.caFile }).get('key');
    const other = new CertificateDirectory();
    cleanups.push(() => other.remove());
    for (const caFile of [other.caFile, undefined]) {
      const call = connect(url, { caFile }).put('key', 'value');
      await expect(call).rejects.toMatchObject({ applied: 'nothing', attempts: 1 });
      await expect(call).rejects.toThrow('not trusted');
    }
    expect(state.tokens).toHaveLength(1);
  });

  it('are rejected if they are unusable or would be ignored', () => {
    expect(() => connect('https://kv', { caFile: files.of('absent') })).toThrow('Cannot read the CA file');
    expect(() => connect('https://kv', { caFile: files.files.tlsKey })).toThrow('PEM certificate');
    expect(() => connect('https://kv', { caFile: files.caFile, fetch: jest.fn<Fetch>() })).toThrow(
      'no effect',
    );
  });
});
