/** Tests when the slices of a long task are separated by pauses. */
import { expect, it, jest } from '@jest/globals';
import { SliceScheduler } from '../../../platform/time/slice-scheduler.js';

it('the slice scheduler pauses only in a burst that is neither short nor a persistent backlog', () => {
  jest.useFakeTimers();
  const setTimer = jest.spyOn(globalThis, 'setTimeout');
  try {
    let now = 0;
    const scheduler = new SliceScheduler({ now: () => now });
    /** Runs a burst whose slices end at the given times, and returns the pause before each slice. */
    const runBurst = (endTimes: number[]) => {
      const pauses: number[] = [];
      const slice = () => {
        pauses.push(setTimer.mock.calls[0]?.[1] ?? 0);
        setTimer.mockClear();
        now = endTimes[pauses.length - 1] ?? NaN;
        if (pauses.length < endTimes.length) scheduler.next(slice);
      };
      scheduler.next(slice);
      jest.runAllTimers();
      return pauses;
    };
    expect(runBurst([19, 20, 250, 7_999, 8_000, 9_000])).toEqual([0, 0, 1, 3, 3, 0]);
    expect(runBurst([9_001, 9_100, 9_200])).toEqual([0, 0, 1]);
  } finally {
    setTimer.mockRestore();
    jest.useRealTimers();
  }
});
