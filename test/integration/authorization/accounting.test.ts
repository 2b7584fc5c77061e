/** Rate limits and audit records under concurrency, revocation and streamed imports. */
import { afterEach, beforeEach, describe, expect, it, jest } from '@jest/globals';
import { admin, SecuredApi, serialize, type HttpRequest } from './secured-api.js';
import { until } from '../../support/until.js';

jest.setTimeout(60_000);

let secured: SecuredApi;
beforeEach(async () => {
  secured = new SecuredApi();
  await secured.api.start();
});
afterEach(() => secured.api.stop());

const put = { method: 'PUT', target: '/v1/kv/a', body: 'x' };

function importOf(rows: number, valueBytes: number, query = ''): HttpRequest {
  const value = 'x'.repeat(valueBytes);
  const lines = Array.from({ length: rows }, (_, row) => JSON.stringify({ key: `k${row}`, value }));
  return { method: 'PUT', target: `/v1/import?partial=true${query}`, body: lines.join('\n') };
}

/** Sends ten requests while the store withholds its responses, and expects `admitted` to reach it. */
async function expectAdmitted(request: HttpRequest, token: string, admitted: number): Promise<void> {
  secured.store.held = [];
  const statuses: number[] = [];
  const all = Array.from({ length: 10 }, async () =>
    statuses.push((await secured.send(request, token)).status),
  );
  await until(() => statuses.length + (secured.store.held?.length ?? 0) === 10);
  expect(statuses).toEqual(Array.from({ length: 10 - admitted }, () => 429));
  secured.store.release();
  await Promise.all(all);
  expect(statuses.filter((status) => status < 300)).toHaveLength(admitted);
}

describe('the request rate limit', () => {
  it.each<HttpRequest>([
    put,
    { method: 'GET', target: '/v1/kv?key={t}a/text&wait=60' },
    { method: 'GET', target: '/v1/export' },
    { method: 'POST', target: '/v1/batch', body: '[{"op":"put","key":"a","value":"x"}]' },
    { method: 'POST', target: '/v1/txn', body: '{"read":["a"]}' },
    importOf(1, 1),
  ])('bounds concurrent requests to $method $target', (request) =>
    expectAdmitted(request, secured.limitedToken({ requestsPerSecond: 3 }), 3),
  );

  it('in permissive mode counts the requests that exceed the limit, but rejects none', async () => {
    const token = secured.limitedToken({ requestsPerSecond: 3 }, 'permissive');
    await expectAdmitted({ method: 'POST', target: '/v1/txn', body: '{"read":["a"]}' }, token, 10);
    expect(secured.gate.permissiveDenials.limited).toBe(7);
  });
});

describe('the byte rate limit', () => {
  it('is enforced for concurrent uploads that all send their headers before any body', async () => {
    const token = secured.limitedToken({ bytesPerSecond: 1_000 });
    const head = serialize(
      { ...put, body: '', headers: { 'Content-Length': '600', Expect: '100-continue' } },
      token,
    );
    const connections = Array.from({ length: 5 }, () => secured.api.connect());
    for (const connection of connections) connection.send(head);
    await Promise.all(connections.map((connection) => connection.untilReceived('100 Continue')));
    for (const connection of connections) connection.send('x'.repeat(600));
    const responses = await Promise.all(connections.map((connection) => connection.untilReceived('}\n')));
    expect(responses.filter((response) => response.includes('rate-limited'))).toHaveLength(3);
    expect(secured.store.writes).toHaveLength(2);
  });

  it('slows an import down to the limit', async () => {
    const token = secured.limitedToken({ bytesPerSecond: 200_000 });
    const delayMs = secured.gate.delayMs.bind(secured.gate);
    // Advances the limiter's clock by each delay instead of waiting for it.
    secured.gate.delayMs = (visit) => {
      secured.now += delayMs(visit);
      return delayMs(visit);
    };
    expect((await secured.send(importOf(20, 100_000), token)).status).toBe(200);
    expect(secured.store.writes).toHaveLength(20);
    // 2 MB take 10 s, less the initial burst of 1 s and the bytes after the last check.
    expect(secured.now).toBeGreaterThan(7_500);
    expect(secured.now).toBeLessThan(10_000);
  });

  it('pauses an import that exceeds the limit, and resumes it later', async () => {
    const token = secured.limitedToken({ bytesPerSecond: 10_000 });
    const delays = jest.spyOn(secured.gate, 'delayMs');
    const response = secured.send(importOf(2, 100_000), token);
    await until(() => delays.mock.calls.length >= 3);
    expect(secured.store.writes).toEqual([]);
    expect((await secured.send(put, admin)).status).toBe(201);
    secured.now += 60_000;
    expect((await response).status).toBe(200);
  });
});

describe('the audit log', () => {
  it('records the identity of the client for a write, even if its token is revoked while the write is in flight', async () => {
    secured.pausedWrites = [];
    const response = secured.send(put, secured.limitedToken({}));
    await until(() => secured.pausedWrites?.length === 1);
    secured.adopt([]);
    secured.releaseWrites();
    await response;
    const subject = expect.stringMatching(/^limited via/) as unknown;
    expect(secured.audit.at(-1)).toMatchObject({ audit: 'allowed', subject, verb: 'write', status: 201 });
  });

  it.each([
    ['a dry run', importOf(2, 1, '&onConflict=skip&dryRun=true')],
    ['a rejected file', { ...importOf(2, 1), target: '/v1/import' }],
  ])('has no write records for %s', async (_name, request) => {
    await secured.send(request, admin);
    expect([secured.store.writes, secured.audit]).toEqual([[], []]);
  });
});

it('an import stops with 401 and stores no further rows if its token is revoked during the upload', async () => {
  const charges = jest.spyOn(secured.gate, 'charge');
  const request = importOf(1, 1);
  const text = serialize({ ...request, body: `${request.body}\n\n` }, secured.limitedToken({}));
  const connection = secured.api.connect();
  connection.send(text.slice(0, -1));
  await until(() => charges.mock.calls.some(([, bytes]) => bytes > 0));
  secured.adopt([]);
  connection.send('\n');
  expect(await connection.untilClosed()).toContain('401 Unauthorized');
  expect(secured.store.writes).toEqual([]);
});
