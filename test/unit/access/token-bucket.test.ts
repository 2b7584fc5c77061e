/** Tests rate limits: tokens refill over time, and at most one second's worth accumulates. */
import { expect, it } from '@jest/globals';
import { ClientRateLimiter } from '../../../node/rest/auth/token-bucket.js';

it('the rate limiter blocks a client that exceeds this worker’s share of the rate limit until its token bucket refills', () => {
  let now = 0;
  const allowance = new ClientRateLimiter(
    { requestsPerSecond: 8, bytesPerSecond: 4_000 },
    () => 4,
    () => now,
  );
  const request = (bytes: number) => {
    if (allowance.isExhausted) return false;
    allowance.spendRequest();
    allowance.spendBytes(bytes);
    return true;
  };
  expect([request(0), request(0), request(0)]).toEqual([true, true, false]);
  now = 60_000;
  expect([request(0), request(0), request(0)]).toEqual([true, true, false]);
  now += 1_000;
  // One request spends three seconds' worth of bytes.
  expect([request(3_000), request(0)]).toEqual([true, false]);
  expect(allowance.byteDelayMs).toBe(2_001);
  now += 1_900;
  expect(request(0)).toBe(false);
  now += 200;
  expect(request(0)).toBe(true);
});

it('the rate limiter never throttles without a configured limit', () => {
  const allowance = new ClientRateLimiter(
    { requestsPerSecond: Infinity, bytesPerSecond: Infinity },
    () => 3,
    () => 0,
  );
  for (let times = 0; times < 3; times += 1) allowance.spendBytes(1e12);
  expect(allowance.isExhausted).toBe(false);
});

it('the rate limiter reduces the share of each worker when workers are added', () => {
  let [now, workers] = [0, 0];
  const limits = { requestsPerSecond: 8, bytesPerSecond: Infinity };
  const allowance = new ClientRateLimiter(
    limits,
    () => workers,
    () => now,
  );
  const served = () => {
    let count = 0;
    for (; !allowance.isExhausted; count += 1) allowance.spendRequest();
    return count;
  };
  expect(served()).toBe(8);
  workers = 4;
  now = 10_000;
  expect(served()).toBe(2);
});
