import { expect, it } from '@jest/globals';
import { FailedRequestLog } from '../../../node/rest/request-id.js';

it('a worker logs at most ten failed requests per second, and counts the suppressed ones', () => {
  const reported: unknown[] = [];
  const clock = { time: 5_000, now: () => clock.time };
  const log = new FailedRequestLog({ warn: (message, fields) => reported.push([message, fields]) }, clock);
  const failed = { requestId: 'order-4711', method: 'PUT', status: 503, code: 'no-quorum' };
  const logged = { ...failed, event: 'request_failed' };
  for (let count = 0; count < 25; count += 1) log.record(failed);
  expect(reported).toEqual(Array.from({ length: 10 }, () => ['request failed', logged]));
  clock.time += 1_000;
  log.record(failed);
  log.record(failed);
  expect(reported.slice(10)).toEqual([
    ['request failed', { ...logged, suppressed: 15 }],
    ['request failed', logged],
  ]);
});
