/** Tests that the retry budget limits retries only while the server fails. */
import { afterEach, expect, it, jest } from '@jest/globals';
import { connect, type KvorumError } from '../../../client/src/index.js';
import type { ErrorCode } from '../../../core/errors.js';
import { problemResponse } from '../../../platform/http/response.js';

afterEach(() => void jest.useRealTimers());

/** Sends 100 concurrent writes, whose first attempts get 503 and whose retries get `retryResult`. */
async function writeDuringFailover(retryResult: ErrorCode) {
  jest.useFakeTimers();
  let attempts = 0;
  const fetch = () => {
    attempts += 1;
    const { status, body } = problemResponse(attempts <= 100 ? 'unavailable' : retryResult, '');
    const headers = { 'Content-Type': 'application/problem+json' };
    return Promise.resolve(new Response(String(body), { status, headers }));
  };
  const kv = connect('http://worker', { fetch, autoBatch: false });
  const codes = Array.from({ length: 100 }, () =>
    kv.put('key', 'value').catch((error: unknown) => (error as KvorumError).code),
  );
  await jest.advanceTimersByTimeAsync(20_000);
  return { codes: new Set(await Promise.all(codes)), retries: attempts - 100 };
}

it('retries all calls if the retries end with a failed condition', async () => {
  expect(await writeDuringFailover('precondition-failed')).toEqual({
    codes: new Set(['precondition-failed']),
    retries: 100,
  });
});

it('retries few calls while the server is overloaded', async () => {
  expect((await writeDuringFailover('overloaded')).retries).toBeLessThan(30);
});
