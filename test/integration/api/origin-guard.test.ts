/**
 * Tests that a worker rejects cross-origin browser requests and DNS rebinding, except from allowed origins.
 */
import { request } from 'node:http';
import { afterAll, beforeAll, describe, expect, it } from '@jest/globals';
import { RunningApi } from './running-api.js';

let api: RunningApi;
beforeAll(async () => {
  api = await new RunningApi({}, { allowedHosts: ['store.test'] }).start();
  await api.put('secret', 'value');
});
afterAll(() => api.stop());

interface Answer {
  status: number;
  headers: Record<string, unknown>;
  body: string;
}

function send(method: string, path: string, headers: Record<string, string>, server = api): Promise<Answer> {
  return new Promise((resolve, reject) => {
    const sent = request({ host: '127.0.0.1', port: server.port, method, path, headers }, (response) => {
      let body = '';
      response.on('data', (chunk: Buffer) => (body += chunk.toString()));
      response.on('end', () =>
        resolve({ status: response.statusCode ?? 0, headers: response.headers, body }),
      );
    });
    sent.on('error', reject);
    sent.end(method === 'PUT' || method === 'POST' ? 'evil' : undefined);
  });
}

const here = () => `localhost:${api.port}`;
const key = '/v1/kv/secret';

describe('a browser request', () => {
  const rejected: [string, string, Record<string, string>][] = [
    ['PUT', key, { Host: 'x', Origin: 'http://evil.test' }],
    ['PUT', key, { Origin: 'null' }],
    ['DELETE', key, { Origin: 'http://localhost:3000' }],
    ['GET', key, { 'Sec-Fetch-Site': 'cross-site', 'Sec-Fetch-Mode': 'no-cors' }],
    ['POST', key, { 'Sec-Fetch-Site': 'cross-site', 'Sec-Fetch-Mode': 'navigate' }],
    ['GET', key, { Host: 'rebound.evil.test' }],
    ['GET', key, { Host: 'localhost.evil.test:80' }],
    ['GET', '/v1/status', { Host: 'rebound.evil.test' }],
    ['GET', '/metrics', { Origin: 'https://evil.test' }],
  ];
  it.each(rejected)('%s %s with %j is rejected', async (method, path, headers) => {
    const { status, body } = await send(method, path, { Host: here(), ...headers });
    expect(status).toBe(403);
    expect(JSON.parse(body)).toMatchObject({ code: 'origin-not-allowed', applied: 'nothing' });
    expect((await send('GET', key, {})).body).toBe('value');
  });

  const allowed: [string, Record<string, string>][] = [
    ['from the same origin', { 'Sec-Fetch-Site': 'same-origin', 'Sec-Fetch-Mode': 'cors' }],
    ['that follows a link', { 'Sec-Fetch-Site': 'cross-site', 'Sec-Fetch-Mode': 'navigate' }],
    ['by an address', { Host: '127.0.0.1:1' }],
    ['by an IPv6 address', { Host: '[::1]:7401' }],
    ['by an allowed host name', { Host: 'Store.Test:80' }],
  ];
  it.each(allowed)('%s is served', async (_title, headers) => {
    const { status, headers: fields } = await send('GET', key, { Host: here(), ...headers });
    expect(status).toBe(200);
    expect(fields['cross-origin-resource-policy']).toBe('same-origin');
  });

  it('can write from a same-origin page', async () => {
    const { status } = await send('PUT', '/v1/kv/own', { Host: here(), Origin: `http://${here()}` });
    expect(status).toBe(201);
  });
});

describe('CORS with a list of allowed origins', () => {
  const page = 'https://app.test';
  let open: RunningApi;
  beforeAll(async () => {
    open = await new RunningApi({}, { allowedOrigins: ['https://App.test'] }).start();
  });
  afterAll(() => open.stop());

  it.each([
    ['/v1/kv?key=a', 'GET, HEAD, PUT, POST, DELETE'],
    ['/v1/kv/a', 'GET, HEAD, PUT, POST, DELETE'],
    ['/v1/status', 'GET, HEAD'],
  ])('responds to a preflight request for %s by allowing %s', async (path, methods) => {
    const preflight = {
      Origin: page,
      'Access-Control-Request-Method': 'GET',
      'Sec-Fetch-Site': 'cross-site',
    };
    const { status, headers, body } = await send('OPTIONS', path, preflight, open);
    expect([status, body]).toEqual([204, '']);
    expect(headers).toMatchObject({
      'access-control-allow-origin': page,
      'access-control-allow-methods': methods,
      'access-control-allow-headers': 'Authorization, *',
    });
  });

  it('lets an allowed origin read every response and its headers, including errors', async () => {
    const shared = {
      'access-control-allow-origin': page,
      'access-control-expose-headers': '*',
      vary: 'Origin',
    };
    for (const [method, path, status] of [
      ['PUT', '/v1/kv?key=a', 201],
      ['GET', '/v1/kv?key=a', 200],
      ['GET', '/v1/kv?key=none', 404],
      ['GET', '/v1/kv?key=', 400],
      ['GET', '/v1/status', 200],
      ['GET', '/nowhere', 404],
    ] as const) {
      const response = await send(method, path, { Origin: page, 'Sec-Fetch-Site': 'cross-site' }, open);
      expect([path, response.status]).toEqual([path, status]);
      expect(response.headers).toMatchObject(shared);
    }
  });

  it('rejects cross-origin requests from any other origin with 403', async () => {
    for (const method of ['OPTIONS', 'PUT', 'GET']) {
      const response = await send(method, '/v1/kv/a', { Origin: 'https://app.test.evil' }, open);
      expect([response.status, response.headers['access-control-allow-origin']]).toEqual([403, undefined]);
    }
    const own = await send('GET', '/v1/status', {}, open);
    expect(own.headers['access-control-allow-origin']).toBeUndefined();
    const image = await send('GET', '/v1/status', { 'Sec-Fetch-Site': 'cross-site' }, open);
    expect(image.status).toBe(403);
  });
});
