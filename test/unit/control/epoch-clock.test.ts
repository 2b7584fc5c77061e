import { describe, expect, it } from '@jest/globals';
import * as fc from 'fast-check';
import {
  EpochClock,
  maxEpochsAheadOfClock,
  initialEpochCounter,
  initialEpochAfterRestore,
  recoveryEpochSafetyMargin,
} from '../../../core/control/ring/epoch-clock.js';

const start = Date.UTC(2026, 0, 1);
const today = Date.UTC(2026, 11, 18);
const clockToday = ((today - start) / 1_000) * 16;
const turn = 2 ** 32;
const dayMs = 86_400_000;

function clockAt(wall: number, now = 0): EpochClock {
  const epochs = new EpochClock();
  epochs.setTime(now, wall);
  return epochs;
}

describe('the clock-based epoch allocator of a new controller', () => {
  it('derives its first epoch from the wall clock and then increments it', () => {
    const epochs = clockAt(today);
    expect(epochs.next(41)).toBe(clockToday + 1);
    expect(epochs.next(clockToday + 1)).toBe(clockToday + 2);
  });

  it('starts above all previously used epochs even if the whole cluster was rolled back', () => {
    const used = clockAt(today).next(41) + 5;
    expect(clockAt(today + 1_000).next(41)).toBeGreaterThan(used);
  });

  it('derives the next epoch from the current wall clock time after it is reset', () => {
    const epochs = clockAt(today);
    epochs.next(41);
    epochs.setTime(dayMs, today + dayMs);
    expect(epochs.next(41)).toBe(clockToday + 1);
    epochs.restart();
    expect(epochs.next(41)).toBe(clockToday + (dayMs / 1_000) * 16 + 1);
  });
});

it('a second restore of the same backup gets higher epochs than the first restored cluster used', () => {
  const highest = clockToday - 100;
  const first = initialEpochAfterRestore(highest, today);
  const later = today + 600_000;
  const used = clockAt(later).next(clockAt(today).next(first) + 20) + 20;
  expect(first).toBeGreaterThan(clockAt(today).next(highest));
  expect(initialEpochAfterRestore(highest, later)).toBeGreaterThan(used);
});

describe('the clock-based epoch allocator, when the stored epoch is ahead of the wall clock', () => {
  it('skips ahead to the current clock value plus a multiple of 2^32 if the stored epoch is far ahead', () => {
    const rebuilt = turn + 73;
    const epochs = clockAt(today);
    expect(epochs.next(rebuilt)).toBe(turn + clockToday + 1);
    expect(epochs.canAllocate(rebuilt, false)).toBe(true);
    expect(epochs.canAllocate(rebuilt, true)).toBe(true);
    // In the higher wrap, too, a later rollback of the whole cluster gets higher epochs.
    expect(clockAt(today + dayMs).next(rebuilt)).toBeGreaterThan(
      epochs.next(rebuilt) + maxEpochsAheadOfClock,
    );
  });

  it('adds the offset of 2^32 only once, not at every controller start', () => {
    let counter = turn + 73;
    for (let year = 0; year < 40; year += 1) {
      const passedMs = year * 365 * dayMs;
      counter = clockAt(today + passedMs).next(counter);
      expect(counter).toBe(turn + clockToday + (passedMs / 1_000) * 16 + 1);
    }
  });

  it('increments normally if the difference is small enough to be clock skew', () => {
    const epochs = clockAt(today - 30_000);
    expect(epochs.next(clockToday)).toBe(clockToday + 1);
    expect(epochs.canAllocate(clockToday, true)).toBe(true);
  });

  it('allocates epochs without waiting even if an earlier controller’s clock was a day ahead', () => {
    const epochs = clockAt(today);
    const ahead = clockToday + (dayMs / 1_000) * 16;
    expect(epochs.next(ahead)).toBe(turn + clockToday + 1);
    expect(epochs.canAllocate(ahead, false)).toBe(true);
  });
});

it.each([0, Date.UTC(2025, 11, 31), 1e17, Number.NaN])(
  'the epoch allocator ignores an implausible clock reading of %d',
  (wall) => {
    const epochs = clockAt(wall);
    expect(epochs.next(41)).toBe(42);
    expect(epochs.canAllocate(41, true)).toBe(true);
  },
);

it('the epoch counter never decreases, and stays far below Number.MAX_SAFE_INTEGER', async () => {
  const counters = fc.double({ min: 0, max: 2 ** 42, noNaN: true }).map(Math.floor);
  await fc.assert(
    fc.property(counters, fc.double({ min: 0, max: 1e15, noNaN: true }), (least, wall) => {
      const raised = initialEpochCounter(least, wall, 0);
      expect(raised).toBeGreaterThanOrEqual(least);
      expect((raised + 2 ** 40) * 1_024).toBeLessThan(Number.MAX_SAFE_INTEGER);
    }),
  );
});

describe('partition reconfigurations, each of which uses a new clock-based epoch', () => {
  it('are throttled if they use up epochs faster than the clock advances, with a higher allowance for failovers', () => {
    const epochs = clockAt(today);
    epochs.next(41);
    expect(epochs.canAllocate(clockToday + 15, true)).toBe(true);
    expect(epochs.canAllocate(clockToday + 16, true)).toBe(false);
    expect(epochs.canAllocate(clockToday + maxEpochsAheadOfClock - 1, false)).toBe(true);
    expect(epochs.canAllocate(clockToday + maxEpochsAheadOfClock, false)).toBe(false);
    epochs.setTime(1_000, today + 1_000);
    expect(epochs.canAllocate(clockToday + 16, true)).toBe(true);
    expect(epochs.canAllocate(clockToday + maxEpochsAheadOfClock, false)).toBe(true);
  });

  it('are not throttled when the wall clock is set back', () => {
    const epochs = clockAt(today);
    expect(epochs.canAllocate(clockToday + 100, false)).toBe(true);
    epochs.setTime(10_000, today - dayMs);
    expect(epochs.canAllocate(clockToday + 100, true)).toBe(true);
  });
});

describe('a newly created or recovered ring configuration', () => {
  it('lets the controller allocate epochs immediately, even if its epoch counter is far ahead of the clock', () => {
    const epochs = clockAt(today);
    const known = epochs.next(clockToday + 3);
    const { epochCounter } = epochs.countersAbove({ version: 9, epochCounter: known });
    epochs.restart();
    expect(epochCounter).toBeGreaterThan(turn);
    expect(epochs.canAllocate(epochCounter, false)).toBe(true);
  });

  it('starts at version 1 if the wall clock reads zero and there is no earlier ring configuration', () => {
    expect(clockAt(0).countersAbove({ version: 0, epochCounter: 0 })).toEqual({
      version: 1,
      epochCounter: 0,
    });
  });

  it('gets a higher version and epoch counter than the previous ring configuration', () => {
    const created = clockAt(today).countersAbove({ version: 0, epochCounter: 0 });
    expect(created).toEqual({ version: clockToday + 1, epochCounter: clockToday });
    const again = clockAt(today + 10_000).countersAbove(created);
    expect(again.version).toBeGreaterThan(created.version + recoveryEpochSafetyMargin);
    expect(again.epochCounter).toBeGreaterThanOrEqual(created.epochCounter + recoveryEpochSafetyMargin);
  });

  it('adds 2^32 to its clock-based epoch counter if the clock has not advanced since the previous ring configuration was created', () => {
    const created = clockAt(today).countersAbove({ version: 0, epochCounter: 0 });
    const again = clockAt(today).countersAbove(created);
    expect(again.epochCounter).toBe(turn + clockToday);
    expect(clockAt(today + 1_000).next(again.epochCounter)).toBe(turn + clockToday + 17);
  });
});
