/** Checks that the limit on in-flight write bytes adapts to disk and peer throughput. */
import { describe, expect, it } from '@jest/globals';
import { WriteCongestionWindow } from '../../../core/replication/primary/write-congestion-window.js';

const valueBytes = 1024 * 1024;
const targetMs = 250;

/**
 * Saturates a pipeline that commits `valuesPerSecond` and returns the number of writes in flight after a
 * minute.
 */
function inFlightAt(valuesPerSecond: number): number {
  const window = new WriteCongestionWindow(targetMs);
  const inFlight: number[] = [];
  let freeAt = 0;
  for (let now = 0; now < 60_000; now += 1) {
    while (window.fits(valueBytes)) {
      window.began(valueBytes, now);
      inFlight.push(now);
    }
    freeAt = Math.max(freeAt, now);
    const everyMs = 1_000 / valuesPerSecond;
    while (freeAt < now + 1) {
      freeAt += everyMs;
      const beganAt = inFlight.shift();
      if (beganAt !== undefined) window.committed(valueBytes, beganAt, now);
    }
  }
  return inFlight.length;
}

describe('the adaptive limit on the bytes of large writes in flight', () => {
  it('converges on the number of bytes that can be committed within the target latency', () => {
    for (const valuesPerSecond of [20, 40, 100]) {
      const inTime = (valuesPerSecond * targetMs) / 1_000;
      const inFlight = inFlightAt(valuesPerSecond);
      expect(inFlight).toBeGreaterThanOrEqual(Math.floor(inTime / 2) - 1);
      expect(inFlight).toBeLessThanOrEqual(inTime + 3);
    }
  });

  it('admits a write of any size if no other write is in flight', () => {
    expect(inFlightAt(0.5)).toBeGreaterThan(0);
    const window = new WriteCongestionWindow(targetMs);
    expect(window.fits(100 * valueBytes)).toBe(true);
    window.began(100 * valueBytes, 0);
    expect(window.fits(1)).toBe(false);
    window.left(100 * valueBytes);
    expect(window.fits(valueBytes)).toBe(true);
  });

  it('is halved only once when several concurrent writes commit slowly', () => {
    const window = new WriteCongestionWindow(targetMs);
    const capacityAt = (now: number) => {
      let count = 0;
      for (; window.fits(valueBytes); count += 1) window.began(valueBytes, now);
      return count;
    };
    const commit = (count: number, beganAt: number, now: number) => {
      for (let at = 0; at < count; at += 1) window.committed(valueBytes, beganAt, now);
    };
    const capacities: number[] = [];
    for (let now = 0; now < 7; now += 1) {
      capacities.push(capacityAt(now));
      commit(capacities.at(-1) ?? 0, now, now + 1);
    }
    expect(capacities).toEqual([2, 3, 4, 5, 6, 7, 8]);
    commit(capacityAt(10), 10, 11 + targetMs);
    expect(capacityAt(400)).toBe(4);
    commit(4, 400, 401);
    expect(capacityAt(60_000)).toBe(2);
  });
});
