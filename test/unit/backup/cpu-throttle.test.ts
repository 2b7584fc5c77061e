import { expect, it } from '@jest/globals';
import { throttleDelayMs } from '../../../node/backup/snapshot/cpu-throttle.js';

it('background work is throttled only under CPU contention', () => {
  expect(throttleDelayMs(10, 10)).toBe(0);
  expect(throttleDelayMs(10, 9)).toBe(0);
  expect(throttleDelayMs(10, 5)).toBe(30);
  // The pause is capped, so that work continues however busy the host is.
  expect(throttleDelayMs(10_000, 5_000)).toBe(500);
});
