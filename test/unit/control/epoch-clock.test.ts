import { describe, expect, it } from '@jest/globals';
import fc from 'fast-check';
import {
  EpochClock,
  leadMax,
  raisedCounter,
  restoredEpoch,
  unheardMax,
} from '../../../core/control/ring/epoch-clock.js';

const start = Date.UTC(2026, 0, 1);
const today = Date.UTC(2026, 11, 18);
const clockToday = ((today - start) / 1_000) * 16;
const turn = 2 ** 32;
const dayMs = 86_400_000;

function clockAt(wall: number, now = 0): EpochClock {
  const epochs = new EpochClock();
  epochs.tell(now, wall);
  return epochs;
}

describe('who takes over', () => {
  it('begins at the clock’s value, and counts on from there', () => {
    const epochs = clockAt(today);
    expect(epochs.next(41)).toBe(clockToday + 1);
    expect(epochs.next(clockToday + 1)).toBe(clockToday + 2);
  });

  it('begins above all epochs that were used before everything was restored', () => {
    const used = clockAt(today).next(41) + 5;
    expect(clockAt(today + 1_000).next(41)).toBeGreaterThan(used);
  });

  it('begins anew where an older document has taken the place of the one it knew', () => {
    const epochs = clockAt(today);
    epochs.next(41);
    epochs.tell(dayMs, today + dayMs);
    expect(epochs.next(41)).toBe(clockToday + 1);
    epochs.beginAnew();
    expect(epochs.next(41)).toBe(clockToday + (dayMs / 1_000) * 16 + 1);
  });
});

it('one backup restored twice has versions above all that the first of the two stores gave out', () => {
  const highest = clockToday - 100;
  const first = restoredEpoch(highest, today);
  const later = today + 600_000;
  const used = clockAt(later).next(clockAt(today).next(first) + 20) + 20;
  expect(first).toBeGreaterThan(clockAt(today).next(highest));
  expect(restoredEpoch(highest, later)).toBeGreaterThan(used);
});

describe('a counter above the clock', () => {
  it('of a document whose counter is far ahead of the clock: continues immediately, one wrap higher', () => {
    const rebuilt = turn + 73;
    const epochs = clockAt(today);
    expect(epochs.next(rebuilt)).toBe(turn + clockToday + 1);
    expect(epochs.isFree(rebuilt, false)).toBe(true);
    expect(epochs.isFree(rebuilt, true)).toBe(true);
    // Each time that everything is restored, later is higher there too.
    expect(clockAt(today + dayMs).next(rebuilt)).toBeGreaterThan(epochs.next(rebuilt) + leadMax);
  });

  it('stays on its turn for as long as it is used', () => {
    let counter = turn + 73;
    for (let year = 0; year < 40; year += 1) {
      const passedMs = year * 365 * dayMs;
      counter = clockAt(today + passedMs).next(counter);
      expect(counter).toBe(turn + clockToday + (passedMs / 1_000) * 16 + 1);
    }
  });

  it('by as much as clocks differ: just goes on', () => {
    const epochs = clockAt(today - 30_000);
    expect(epochs.next(clockToday)).toBe(clockToday + 1);
    expect(epochs.isFree(clockToday, true)).toBe(true);
  });

  it('since a clock was a day ahead: goes on at once', () => {
    const epochs = clockAt(today);
    const ahead = clockToday + (dayMs / 1_000) * 16;
    expect(epochs.next(ahead)).toBe(turn + clockToday + 1);
    expect(epochs.isFree(ahead, false)).toBe(true);
  });
});

it.each([0, Date.UTC(2025, 11, 31), 1e17, Number.NaN])('a clock that shows %d says nothing', (wall) => {
  const epochs = clockAt(wall);
  expect(epochs.next(41)).toBe(42);
  expect(epochs.isFree(41, true)).toBe(true);
});

it('never falls, and leaves room for the numbers of copies', () => {
  const counters = fc.double({ min: 0, max: 2 ** 42, noNaN: true }).map(Math.floor);
  fc.assert(
    fc.property(counters, fc.double({ min: 0, max: 1e15, noNaN: true }), (least, wall) => {
      const raised = raisedCounter(least, wall, 0);
      expect(raised).toBeGreaterThanOrEqual(least);
      expect((raised + 2 ** 40) * 1_024).toBeLessThan(Number.MAX_SAFE_INTEGER);
    }),
  );
});

describe('attempts', () => {
  it('are held up when they outrun the clock, planned ones first', () => {
    const epochs = clockAt(today);
    epochs.next(41);
    expect(epochs.isFree(clockToday + 15, true)).toBe(true);
    expect(epochs.isFree(clockToday + 16, true)).toBe(false);
    expect(epochs.isFree(clockToday + leadMax - 1, false)).toBe(true);
    expect(epochs.isFree(clockToday + leadMax, false)).toBe(false);
    epochs.tell(1_000, today + 1_000);
    expect(epochs.isFree(clockToday + 16, true)).toBe(true);
    expect(epochs.isFree(clockToday + leadMax, false)).toBe(true);
  });

  it('are not held up by a wall clock that is set back', () => {
    const epochs = clockAt(today);
    expect(epochs.isFree(clockToday + 100, false)).toBe(true);
    epochs.tell(10_000, today - dayMs);
    expect(epochs.isFree(clockToday + 100, true)).toBe(true);
  });
});

describe('a document that is made or rebuilt', () => {
  it('is gone on with at once by the controller that rebuilt it, also a turn higher', () => {
    const epochs = clockAt(today);
    const known = epochs.next(clockToday + 3);
    const { epochCounter } = epochs.countersAbove({ version: 9, epochCounter: known });
    epochs.beginAnew();
    expect(epochCounter).toBeGreaterThan(turn);
    expect(epochs.isFree(epochCounter, false)).toBe(true);
  });

  it('counts from 1 where no clock was set and nothing was seen', () => {
    expect(clockAt(0).countersAbove({ version: 0, epochCounter: 0 })).toEqual({
      version: 1,
      epochCounter: 0,
    });
  });

  it('has numbers at the clock, above all that the one before it may have had', () => {
    const made = clockAt(today).countersAbove({ version: 0, epochCounter: 0 });
    expect(made).toEqual({ version: clockToday + 1, epochCounter: clockToday });
    const again = clockAt(today + 10_000).countersAbove(made);
    expect(again.version).toBeGreaterThan(made.version + unheardMax);
    expect(again.epochCounter).toBeGreaterThanOrEqual(made.epochCounter + unheardMax);
  });

  it('is no further ahead of the clock than a restore right after it could bear', () => {
    const made = clockAt(today).countersAbove({ version: 0, epochCounter: 0 });
    const again = clockAt(today).countersAbove(made);
    expect(again.epochCounter).toBe(turn + clockToday);
    expect(clockAt(today + 1_000).next(again.epochCounter)).toBe(turn + clockToday + 17);
  });
});
