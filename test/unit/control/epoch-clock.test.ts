import { describe, expect, it } from '@jest/globals';
import fc from 'fast-check';
import {
  EpochClock,
  maxEpochsAheadOfClock,
  initialEpochCounter,
  restoredEpoch,
  maxUnobservedEpochs,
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

describe('a controller that takes over', () => {
  it('starts epochs at the clock value and increments from there', () => {
    const epochs = clockAt(today);
    expect(epochs.next(41)).toBe(clockToday + 1);
    expect(epochs.next(clockToday + 1)).toBe(clockToday + 2);
  });

  it('starts above all epochs used before the whole cluster was rolled back', () => {
    const used = clockAt(today).next(41) + 5;
    expect(clockAt(today + 1_000).next(41)).toBeGreaterThan(used);
  });

  it('rereads the clock when the ring configuration has been replaced by an older one', () => {
    const epochs = clockAt(today);
    epochs.next(41);
    epochs.setTime(dayMs, today + dayMs);
    expect(epochs.next(41)).toBe(clockToday + 1);
    epochs.restart();
    expect(epochs.next(41)).toBe(clockToday + (dayMs / 1_000) * 16 + 1);
  });
});

it('a second restore of a backup gets higher epochs than any that the first restore used', () => {
  const highest = clockToday - 100;
  const first = restoredEpoch(highest, today);
  const later = today + 600_000;
  const used = clockAt(later).next(clockAt(today).next(first) + 20) + 20;
  expect(first).toBeGreaterThan(clockAt(today).next(highest));
  expect(restoredEpoch(highest, later)).toBeGreaterThan(used);
});

describe('an epoch counter that is ahead of the clock', () => {
  it('continues immediately at the clock value plus a multiple of 2^32, if it is far ahead', () => {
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

  it('stays within the same range of 2^32 epochs for decades', () => {
    let counter = turn + 73;
    for (let year = 0; year < 40; year += 1) {
      const passedMs = year * 365 * dayMs;
      counter = clockAt(today + passedMs).next(counter);
      expect(counter).toBe(turn + clockToday + (passedMs / 1_000) * 16 + 1);
    }
  });

  it('increments normally if the difference is within clock skew', () => {
    const epochs = clockAt(today - 30_000);
    expect(epochs.next(clockToday)).toBe(clockToday + 1);
    expect(epochs.canAllocate(clockToday, true)).toBe(true);
  });

  it('continues without waiting if an earlier controller’s clock was a day ahead', () => {
    const epochs = clockAt(today);
    const ahead = clockToday + (dayMs / 1_000) * 16;
    expect(epochs.next(ahead)).toBe(turn + clockToday + 1);
    expect(epochs.canAllocate(ahead, false)).toBe(true);
  });
});

it.each([0, Date.UTC(2025, 11, 31), 1e17, Number.NaN])(
  'ignores an implausible clock reading of %d',
  (wall) => {
    const epochs = clockAt(wall);
    expect(epochs.next(41)).toBe(42);
    expect(epochs.canAllocate(41, true)).toBe(true);
  },
);

it('the epoch counter is never lowered, and leaves headroom for numbering snapshot transfers', () => {
  const counters = fc.double({ min: 0, max: 2 ** 42, noNaN: true }).map(Math.floor);
  fc.assert(
    fc.property(counters, fc.double({ min: 0, max: 1e15, noNaN: true }), (least, wall) => {
      const raised = initialEpochCounter(least, wall, 0);
      expect(raised).toBeGreaterThanOrEqual(least);
      expect((raised + 2 ** 40) * 1_024).toBeLessThan(Number.MAX_SAFE_INTEGER);
    }),
  );
});

describe('reconfigurations', () => {
  it('are throttled when epochs advance faster than the clock, starting with planned reconfigurations', () => {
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

  it('are not throttled by a wall clock that is set back', () => {
    const epochs = clockAt(today);
    expect(epochs.canAllocate(clockToday + 100, false)).toBe(true);
    epochs.setTime(10_000, today - dayMs);
    expect(epochs.canAllocate(clockToday + 100, true)).toBe(true);
  });
});

describe('a newly created or recovered ring configuration', () => {
  it('is usable immediately by the controller that recovered it, even if its epochs are 2^32 higher', () => {
    const epochs = clockAt(today);
    const known = epochs.next(clockToday + 3);
    const { epochCounter } = epochs.countersAbove({ version: 9, epochCounter: known });
    epochs.restart();
    expect(epochCounter).toBeGreaterThan(turn);
    expect(epochs.canAllocate(epochCounter, false)).toBe(true);
  });

  it('starts at version 1 when the clock is unset and no earlier ring is known', () => {
    expect(clockAt(0).countersAbove({ version: 0, epochCounter: 0 })).toEqual({
      version: 1,
      epochCounter: 0,
    });
  });

  it('derives its counters from the clock, above any that its predecessor may have used', () => {
    const created = clockAt(today).countersAbove({ version: 0, epochCounter: 0 });
    expect(created).toEqual({ version: clockToday + 1, epochCounter: clockToday });
    const again = clockAt(today + 10_000).countersAbove(created);
    expect(again.version).toBeGreaterThan(created.version + maxUnobservedEpochs);
    expect(again.epochCounter).toBeGreaterThanOrEqual(created.epochCounter + maxUnobservedEpochs);
  });

  it('is never so far ahead of the clock that an immediate restore would reuse epochs', () => {
    const created = clockAt(today).countersAbove({ version: 0, epochCounter: 0 });
    const again = clockAt(today).countersAbove(created);
    expect(again.epochCounter).toBe(turn + clockToday);
    expect(clockAt(today + 1_000).next(again.epochCounter)).toBe(turn + clockToday + 17);
  });
});
