/**
 * Injects exceptions into each stage of request handling. Those in parsing and authentication fail one
 * request; failed assertions and exceptions in the `Store` terminate the process.
 *
 * @level gate
 */
import { afterEach, beforeEach, describe, expect, it, jest } from '@jest/globals';
import { AssertionError } from '../../../core/assert.js';
import { PolicyAuthorizer } from '../../../node/rest/auth/policy-authorizer.js';
import { BatchEndpoint } from '../../../node/rest/routes/batch-endpoint.js';
import { BodyReader } from '../../../node/rest/server/body.js';
import { KvEndpoint } from '../../../node/rest/routes/kv-endpoint.js';
import { NdjsonLines } from '../../../node/service/import/ndjson-lines.js';
import { Permissions } from '../../../core/access/permissions.js';
import type { AccessGrant } from '../../../platform/access/policy-parser.js';
import { JwtVerifier } from '../../../platform/access/jwt-verifier.js';
import { OriginGuard } from '../../../platform/http/origin-guard.js';
import { Metrics } from '../../../platform/metrics/metrics.js';
import { FakeTokenIssuer } from '../../support/token-issuer.js';
import { until } from '../../support/until.js';
import { RunningApi } from './running-api.js';

const everything: AccessGrant = {
  name: 'all',
  subjects: [{ serviceAccount: { namespace: '*', name: '*' } }],
  rules: [{ keys: ['*'], verbs: ['read', 'write', 'delete', 'view'] }],
  limits: null,
};
let tokenIssuer: FakeTokenIssuer;
let gate: PolicyAuthorizer;
let api: RunningApi;
let metrics: Metrics;
let exitCodes: unknown[];

beforeEach(async () => {
  exitCodes = [];
  jest.spyOn(process, 'exit').mockImplementation((code) => exitCodes.push(code) as never);
  tokenIssuer = await FakeTokenIssuer.create();
  gate = new PolicyAuthorizer({ isInternal: () => false, audit: { level: 'none', append: () => undefined } });
  gate.adopt({ mode: 'enforce', grants: [everything], issuers: [tokenIssuer.known] });
  metrics = new Metrics();
  api = await new RunningApi({}, { authorizer: gate, metrics }).start();
});
afterEach(async () => {
  await api.stop();
  jest.restoreAllMocks();
});

type Request = [method: string, target: string, body?: string];
type Method = [owner: object, name: string];

const put: Request = ['PUT', '/v1/kv/a', 'x'];
const largePut: Request = ['PUT', '/v1/kv/a', 'x'.repeat(200_000)];
const batch: Request = ['POST', '/v1/batch', '[{"op":"put","key":"a","value":"x"}]'];
const importRow: Request = ['POST', '/v1/import?partial=true', '{"key":"a","value":"x"}'];
const status: Request = ['GET', '/v1/status'];

/** Returns the status of the response, or 0 if the connection was closed without one. */
async function send([method, target, body]: Request, token: string): Promise<number> {
  const init = { method, body: body ?? null, headers: { Authorization: `Bearer ${token}` } };
  return api.fetch(target, init).then(
    (response) => response.status,
    () => 0,
  );
}

function inject([owner, name]: Method, error: Error) {
  return jest.spyOn(owner as Record<string, () => unknown>, name).mockImplementation(() => {
    throw error;
  });
}

async function exceptionCount(): Promise<number> {
  return Number(/^kvorum_request_exceptions_total (\d+)$/m.exec(await metrics.text())?.[1]);
}

async function expectTermination(): Promise<void> {
  await until(() => exitCodes.length > 0);
  expect(exitCodes[0]).toBe(1);
  expect(api.logLines[0]).toMatch(/fatal error; exiting/);
  expect(api.logLines[0]).toMatch(/injected/);
}

describe.each<[string, Method, Request, number]>([
  ['checking the header', [OriginGuard.prototype, 'rejectionReason'], put, 500],
  ['parsing the target', [KvEndpoint.prototype, 'accept'], put, 500],
  ['parsing a token', [JwtVerifier.prototype, 'precheck'], put, 500],
  ['parsing a token in express', [JwtVerifier.prototype, 'precheck'], status, 500],
  ['the continuation of a signature check', [JwtVerifier.prototype, 'isValid'], put, 500],
  ['authorization', [Permissions.prototype, 'findMissing'], put, 500],
  ['authorization in express', [Permissions.prototype, 'findMissing'], status, 500],
  ['reading a body', [BodyReader.prototype, 'push'], largePut, 500],
  ['parsing a body', [BatchEndpoint.prototype, 'complete'], batch, 500],
  ['parsing an import', [NdjsonLines.prototype, 'rest'], importRow, 500],
  ['dispatching', [KvEndpoint.prototype, 'perform'], put, 0],
])('fault isolation for an error in %s', (_stage, method, request, expected) => {
  it('an unexpected exception fails that request only, and is logged and counted', async () => {
    const injected = inject(method, new TypeError('injected'));
    expect(await send(request, await tokenIssuer.token('shop/first'))).toBe(expected);
    injected.mockRestore();
    expect([exitCodes, await exceptionCount(), api.store.writes]).toEqual([[], 1, []]);
    expect(api.logLines[0]).toMatch(/TypeError: injected.*unexpected exception in a request/);
    expect([200, 201]).toContain(await send(request, await tokenIssuer.token('shop/second')));
  });

  it('a failed assertion terminates the process', async () => {
    inject(method, new AssertionError('injected'));
    void send(request, await tokenIssuer.token('shop/cart'));
    await expectTermination();
  });
});

describe.each(['new', 'known'])(
  'with a %s token, any exception in the key-value service terminates the process',
  (kind) => {
    it.each<[string, string, Request]>([
      ['PUT', 'write', put],
      ['PUT with a large body', 'write', largePut],
      ['GET', 'read', ['GET', '/v1/kv/a']],
      ['batch', 'write', batch],
      ['transaction', 'write', ['POST', '/v1/txn', '{"do":[{"op":"delete","key":"a"}]}']],
      ['list', 'list', ['GET', '/v1/keys']],
      ['history', 'history', ['GET', '/v1/history?key=a']],
      ['import', 'write', importRow],
      ['import that compares', 'read', ['POST', '/v1/import?partial=true&onConflict=skip', importRow[2]]],
    ])('%s', async (_title, name, request) => {
      const token = await tokenIssuer.token('shop/cart');
      if (kind === 'known') expect(await send(status, token)).toBe(200);
      inject([api.store, name], new TypeError('injected'));
      void send(request, token);
      await expectTermination();
    });
  },
);

it('an exception in the watch subsystem terminates the worker process', async () => {
  const watch = {
    start: () => undefined,
    resume: () => undefined,
    isConfirmed: () => true,
    stop: () => undefined,
    positions: () => new Map(),
  };
  jest.spyOn(api.store, 'watch').mockReturnValue(watch);
  inject([watch, 'start'], new TypeError('injected'));
  void send(['GET', '/v1/watch?key=a&wait=1'], await tokenIssuer.token('shop/cart'));
  await expectTermination();
});

it('a worker closes a watch if an exception occurs while it rechecks the client’s permissions', async () => {
  const headers = { Authorization: `Bearer ${await tokenIssuer.token('shop/cart')}` };
  const watching = api.fetch('/v1/watch?key=a', { headers });
  await until(() => api.store.watches.length > 0);
  api.store.watches[0]?.sink.live();
  const response = await watching;
  inject([Permissions.prototype, 'findMissing'], new TypeError('injected'));
  gate.adopt({ mode: 'enforce', grants: [everything], issuers: [tokenIssuer.known] });
  await response.text();
  expect([exitCodes, await exceptionCount(), api.store.watches[0]?.isStopped]).toEqual([[], 1, true]);
});

it('a client that disconnects during an import is not counted as an unexpected exception', async () => {
  const token = await tokenIssuer.token('shop/cart');
  const pushed = jest.spyOn(NdjsonLines.prototype, 'push');
  const connection = api.connect();
  const fields = `Host: x\r\nAuthorization: Bearer ${token}\r\nContent-Length: 100`;
  connection.send(`POST /v1/import HTTP/1.1\r\n${fields}\r\n\r\n{`);
  await until(() => pushed.mock.calls.length > 0);
  connection.socket.resetAndDestroy();
  expect(await send(status, token)).toBe(200);
  expect([await exceptionCount(), api.logLines]).toEqual([0, []]);
});

it('a repeated unexpected exception is counted every time, but logged only once', async () => {
  const token = await tokenIssuer.token('shop/cart');
  jest.spyOn(performance, 'now').mockReturnValue(0);
  inject([JwtVerifier.prototype, 'precheck'], new TypeError('injected'));
  for (let count = 0; count < 3; count += 1) expect(await send(put, token)).toBe(500);
  expect(await exceptionCount()).toBe(3);
  expect(api.logLines.filter((line) => line.includes('injected'))).toHaveLength(1);
});
