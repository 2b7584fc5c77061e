/** Tests timers that are aligned across all processes on a host, so that an idle host wakes rarely. */
import { afterEach, beforeEach, describe, expect, it, jest } from '@jest/globals';
import { msUntilNextAlignedTick, startAlignedTimer } from '../../../platform/time/aligned-timer.js';
import { Ticker } from '../../../platform/time/ticker.js';

describe('msUntilNextAlignedTick', () => {
  it('returns the time until the next multiple of the period, skipping one that is less than a quarter period away', () => {
    for (let wall = 1_000_000; wall < 1_000_500; wall += 1) {
      const wait = msUntilNextAlignedTick(250, wall);
      expect((wall + wait) % 250).toBe(0);
      expect(wait).toBeGreaterThanOrEqual(62.5);
      expect(wait).toBeLessThan(312.5);
    }
  });
});

describe('a timer aligned to multiples of its period', () => {
  beforeEach(() => {
    jest.useFakeTimers({ now: 1_000_090 });
  });
  afterEach(() => {
    jest.useRealTimers();
  });

  it('fires exactly once at each multiple until it is stopped', () => {
    const at: number[] = [];
    const stop = startAlignedTimer(() => at.push(Date.now()), 500);
    jest.advanceTimersByTime(1_600);
    stop();
    jest.advanceTimersByTime(5_000);
    expect(at).toEqual([1_000_500, 1_001_000, 1_001_500]);
  });

  it('can be stopped from its callback', () => {
    let runs = 0;
    const stop = startAlignedTimer(() => {
      runs += 1;
      stop();
    }, 500);
    jest.advanceTimersByTime(5_000);
    expect(runs).toBe(1);
  });

  it('does not schedule duplicate ticks when `wake` is called during a tick', () => {
    let ticks = 0;
    const ticker: Ticker = new Ticker(
      () => {
        ticks += 1;
        ticker.wake();
        return ticks % 2 === 0 ? 'busy' : 'idle';
      },
      { everyMs: 50, idleMs: 250 },
    );
    ticker.start();
    jest.advanceTimersByTime(3_000);
    expect(ticks).toBeLessThan(40);
    ticker.stop();
    expect(jest.getTimerCount()).toBe(0);
  });

  it('fires at the same times as other idle timers, even if they started at different times', () => {
    const at: number[][] = [[], []];
    const pace = { everyMs: 50, idleMs: 250 };
    const tickers = at.map(
      (times) =>
        new Ticker(() => {
          times.push(Date.now());
          return 'idle';
        }, pace),
    );
    for (const ticker of tickers) {
      ticker.start();
      jest.advanceTimersByTime(97);
    }
    jest.advanceTimersByTime(1_000);
    for (const ticker of tickers) ticker.stop();
    const [first = [], second = []] = at;
    expect(first.slice(-3)).toEqual(second.slice(-3));
    expect(first.length).toBeLessThanOrEqual(6);
  });
});
