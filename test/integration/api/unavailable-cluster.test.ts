/**
 * Tests the error responses for requests that the cluster cannot serve: what was applied, and whether to
 * retry.
 */
import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import type { NotAppliedReason } from '../../../core/protocol/model/operation.js';
import { kvPath, parseProblem } from './openapi-validator.js';
import { RunningApi } from './running-api.js';

let api: RunningApi;

beforeEach(async () => {
  api = await new RunningApi().start();
});
afterEach(() => api.stop());

describe('a write that was not applied', () => {
  it.each<[NotAppliedReason, number, string, string | null]>([
    ['noQuorum', 503, 'no-quorum', '1'],
    ['moving', 503, 'partition-moving', '1'],
    ['moved', 503, 'unavailable', '1'],
    ['unavailable', 503, 'unavailable', '1'],
    ['overloaded', 429, 'overloaded', '1'],
    ['full', 507, 'disk-full', '1'],
    ['idempotencyConflict', 422, 'idempotency-key-reused', null],
  ])('because of %s returns %d', async (reason, status, code, retryAfter) => {
    api.store.rejection = reason;
    for (const method of ['PUT', 'DELETE']) {
      const response = await api.fetch('/v1/kv/a', { method, body: method === 'PUT' ? 'x' : null });
      expect(response.headers.get('Retry-After')).toBe(retryAfter);
      const problem = await parseProblem(method, kvPath, response);
      expect(problem).toMatchObject({ status, code, applied: 'nothing', retryable: retryAfter !== null });
      expect(problem.detail).toContain(`because ${reason}`);
    }
  });
});

describe('a write whose outcome is unknown', () => {
  it('returns 504 and explains that it may have been applied', async () => {
    api.store.rejection = 'unknown';
    for (const method of ['PUT', 'DELETE']) {
      const response = await api.fetch('/v1/kv/a', { method, body: method === 'PUT' ? 'x' : null });
      expect(response.headers.get('Retry-After')).toBeNull();
      const problem = await parseProblem(method, kvPath, response);
      expect(problem).toMatchObject({ status: 504, code: 'outcome-unknown', applied: 'unknown' });
      expect(problem).toMatchObject({ retryable: false });
      expect(problem.detail).toMatch(/may or may not .* the stream broke/);
    }
  });
});

describe('a request', () => {
  it('that fails is logged with the request ID that the client receives', async () => {
    api.store.rejection = 'noQuorum';
    const response = await api.fetch('/v1/kv/a', { method: 'PUT', body: 'x' });
    const requestId = response.headers.get('X-Request-Id') ?? '';
    expect(requestId).toMatch(/^[0-9a-f]{32}$/);
    expect(api.logLines.map((line) => JSON.parse(line) as object)).toMatchObject([
      { level: 'warn', event: 'request_failed', requestId, method: 'PUT', status: 503, code: 'no-quorum' },
    ]);
  });

  it.each(['/v1/kv/a', '/v1/status', '/nowhere', '/v1/kv/'])(
    'to %s echoes a valid request ID from the client',
    async (path) => {
      const named = await api.fetch(path, { headers: { 'X-Request-Id': 'order-4711' } });
      expect(named.headers.get('X-Request-Id')).toBe('order-4711');
      const next = await api.fetch(path);
      expect(next.headers.get('X-Request-Id')).toBeNull();
      const unusable = await api.fetch(path, { headers: { 'X-Request-Id': 'x'.repeat(129) } });
      expect(unusable.headers.get('X-Request-Id')).toBeNull();
      expect(unusable.status).toBe(next.status);
    },
  );
});

describe('a read that cannot be served', () => {
  it.each<[NotAppliedReason, number]>([
    ['noQuorum', 503],
    ['unavailable', 503],
    ['overloaded', 429],
  ])('because of %s returns %d', async (reason, status) => {
    api.store.rejection = reason;
    const response = await api.fetch('/v1/kv/a');
    expect(await parseProblem('GET', kvPath, response)).toMatchObject({ status, retryable: true });
  });
});
