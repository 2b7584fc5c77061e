import { describe, expect, it } from '@jest/globals';
import { defaultLimits, derivedLimits, valueBytesUpperBound } from '../../../core/limits.js';
import { memoryPools } from '../../../core/memory/memory-budget.js';
import { minMemoryLimit, planMemory } from '../../../core/memory/memory-plan.js';
import { workerNodeOptions } from '../../../platform/node-options.js';
import { ManualTimers } from '../../support/manual-timers.js';
import { createBudget, exhaust } from '../../support/memory-budget.js';

const mebibyte = 2 ** 20;

describe('the memory plan', () => {
  it.each([512, 513, 700, 1_000, 1_024, 1_500, 65_536])(
    'fits in %d MiB, and has larger pools in twice that',
    (size) => {
      const [plan, larger] = [planMemory(size * mebibyte), planMemory(2 * size * mebibyte)];
      expect(Object.values(plan).reduce((sum, bytes) => sum + bytes)).toBeLessThanOrEqual(size * mebibyte);
      for (const pool of memoryPools) expect(larger[pool]).toBeGreaterThan(plan[pool]);
    },
  );

  it('lets the smallest worker replicate the largest value', () => {
    const { maxApplyLagBytes, maxPeerQueueBytes } = derivedLimits(
      minMemoryLimit,
      defaultLimits.maxValueBytes,
    );
    expect(Math.min(maxApplyLagBytes, maxPeerQueueBytes)).toBeGreaterThanOrEqual(2 * valueBytesUpperBound);
  });

  it.each([
    [512, 8],
    [768, 16],
    [1_024, 32],
    [8_192, 32],
  ])('sizes the V8 heap for %d MiB', (size, semiSpace) => {
    expect(workerNodeOptions(size * mebibyte).slice(0, 2)).toEqual([
      `--max-semi-space-size=${semiSpace}`,
      `--max-old-space-size=${size / 2}`,
    ]);
  });
});

describe('a memory pool', () => {
  function setUp() {
    const clock = new ManualTimers();
    const budget = createBudget({ requests: 64 * mebibyte }, clock);
    const open = (client: string) => budget.open('requests', client);
    return { clock, budget, open, used: () => budget.utilization('requests') };
  }

  it('gives one client three quarters, and seven eighths for small requests', () => {
    const { budget, open, used } = setUp();
    exhaust(budget, 'heavy');
    expect(used()).toBe(3 / 4);
    exhaust(budget, 'heavy', 1024);
    expect(used()).toBe(7 / 8);
    expect(open('light').grow(mebibyte)).toBe(true);
  });

  it('keeps room for small requests, however many clients make large ones', () => {
    const { budget, open, used } = setUp();
    for (let client = 0; client < 1_000; client += 1) exhaust(budget, `heavy ${client}`);
    expect(used()).toBeLessThanOrEqual(15 / 16);
    expect(open('light').grow(16 * 1024)).toBe(true);
  });

  it('admits one reservation at a time that exceeds it', () => {
    const { open } = setUp();
    const sizes = [1, 100, 100, 1];
    expect(sizes.map((size, at) => open(String(at)).grow(size * mebibyte))).toEqual([
      true,
      true,
      false,
      true,
    ]);
  });

  it('ignores a reservation after its release', () => {
    const { open, used } = setUp();
    const reservation = open('a');
    reservation.grow(100 * mebibyte);
    reservation.release();
    reservation.release();
    reservation.resize(1);
    expect([reservation.grow(1), used()]).toEqual([false, 0]);
  });

  it('spreads the start of many waiters over event loop iterations', async () => {
    const { budget, open } = setUp();
    const release = exhaust(budget, 'heavy');
    let started = 0;
    for (let count = 0; count < 6; count += 1) open('heavy').growWhenFree(mebibyte, () => (started += 1));
    release();
    for (const expected of [2, 4, 6]) {
      await Promise.resolve();
      expect(started).toBe(expected);
    }
  });

  it('serves the waiters of a client in order, and rejects them after two seconds', async () => {
    const { clock, budget, open } = setUp();
    const release = exhaust(budget, 'heavy');
    const results: string[] = [];
    const wait = (client: string, size: number) =>
      open(client).growWhenFree(size * mebibyte, (isGranted) =>
        results.push(`${client} ${size} ${isGranted}`),
      );
    for (const size of [30, 20, 1]) wait('heavy', size);
    wait('light', 1);
    release();
    await Promise.resolve();
    expect(results.splice(0)).toEqual(['light 1 true', 'heavy 30 true']);
    clock.advance(2_000);
    budget.tick();
    expect(results).toEqual(['heavy 20 false', 'heavy 1 false']);
  });

  it.each([
    { client: 'light', afterMs: 0, expected: [1] },
    { client: 'slow', afterMs: 9_999, expected: [] },
    { client: 'slow', afterMs: 10_000, expected: [1] },
  ])(
    'reclaims $expected from a slow client for $client after $afterMs ms',
    async ({ client, afterMs, expected }) => {
      const { clock, open } = setUp();
      const aborted: number[] = [];
      for (const index of [0, 1, 2]) {
        const reservation = open('slow');
        reservation.grow(16 * mebibyte);
        reservation.allowReclaim(() => aborted.push(index));
        if (index === 0) reservation.preventReclaim();
      }
      clock.advance(afterMs);
      expect(open(client).grow(10 * mebibyte)).toBe(expected.length > 0);
      await Promise.resolve();
      expect(aborted).toEqual(expected);
    },
  );
});
