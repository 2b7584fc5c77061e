/** Tests which epochs a process accepts as in range, including when its clock is wrong. */
import { describe, expect, it } from '@jest/globals';
import {
  wallClockToEpoch,
  maxEpochNumber,
  isEpochInRange,
  maxEpochJump,
  epochWrapSize,
} from '../../../core/ring/epoch-bounds.js';

const today = Date.UTC(2027, 0, 15);
const hourMs = 3_600_000;
const now = wallClockToEpoch(today);

describe('an epoch is in range', () => {
  it.each([
    ['for a new worker that knows no epoch', now + 5, 0, today],
    ['for a worker that was down for a year', now, now - 16 * 365 * 24 * 3_600, today],
    ['when clocks are hours apart', now, 7, today - 12 * hourMs],
    ['in a higher wrap, after a clock was set back', now + 3 * epochWrapSize, now, today],
    ['after a restore from an old backup', now + 1_024, 12, today],
    [
      'slightly above the known epoch, regardless of the clock',
      now + maxEpochJump,
      now,
      today - 1_000 * hourMs,
    ],
    ['on a host whose clock is not set', now, 0, 0],
  ])('%s', (_title, epoch, known, wall) => {
    expect(isEpochInRange(epoch, known, wall)).toBe(true);
  });
});

describe('an epoch is out of range', () => {
  it.each([
    ['far above both the clock and the known epoch', now + maxEpochJump + 1, 7, today],
    ['at the maximum safe integer, even with an unset clock', Number.MAX_SAFE_INTEGER, now, 0],
    ['at the upper limit of all epochs', maxEpochNumber, now, today],
  ])('%s', (_title, epoch, known, wall) => {
    expect(isEpochInRange(epoch, known, wall)).toBe(false);
  });
});
