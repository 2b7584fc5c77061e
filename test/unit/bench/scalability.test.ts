/**
 * Tests the planning measurement and the extrapolation of the scalability scenario.
 *
 * @level gate
 */
import { describe, expect, it } from '@jest/globals';
import { formatTables } from '../../../tools/bench/report/table.js';
import { checkPlanning, extrapolate, measurePlanning } from '../../../tools/bench/scenarios/scalability.js';

describe('the placement planning benchmark', () => {
  it('times the real placement planner', () => {
    const row = measurePlanning(20);
    expect(row).toMatchObject({ workers: 20, partitions: 512 });
    expect(row['initial ms']).toBeGreaterThan(0);
    expect(row['after a worker loss ms']).toBeGreaterThan(0);
  });

  it('misses its goal if any plan takes more than a second to compute', () => {
    const fast = { 'initial ms': 5, 'after a worker loss ms': 4 };
    const slow = { 'initial ms': 700, 'after a worker loss ms': 1_200 };
    expect(checkPlanning([fast])).toMatchObject({ measured: 5, result: 'met' });
    expect(checkPlanning([fast, slow])).toMatchObject({ measured: 1_200, result: 'MISSED' });
  });
});

describe('the extrapolation of benchmark results to larger sizes', () => {
  const startup = [1, 2, 4].map((millions) => ({
    keys: millions * 1_000_000,
    'startup s': 3 + millions * 0.5,
    'total memory MB': 600 + millions * 40,
  }));

  it('is labeled as an extrapolation and states the costs that it is based on', () => {
    const text = formatTables(extrapolate(startup));
    expect(text).toContain('extrapolated, not measured');
    expect(text).toContain('adds 0.5 s and 40 MB');
    expect(text).toMatch(/\| +39000000 \| +9\.98 \| +22\.5 \| +2160 \|/);
    expect(text).toMatch(/\| +100000000 \| +25\.6 \| +53 \| +4600 \|/);
  });

  it('reports "no growth measured" instead of extrapolating a downward trend', () => {
    const faster = startup.map((row) => ({ ...row, 'startup s': 9 - row.keys / 1e6 }));
    expect(formatTables(extrapolate(faster))).toMatch(/\| +39000000 \|.*\| no growth measured \| +2160 \|/);
  });

  it('is omitted for a single size and for small sizes, where noise dominates', () => {
    expect(extrapolate(startup.slice(0, 1))).toEqual([]);
    expect(extrapolate(startup.map((row) => ({ ...row, keys: row.keys / 1_000 })))).toEqual([]);
  });
});
