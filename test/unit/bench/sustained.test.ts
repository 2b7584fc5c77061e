/**
 * Tests the targets of the sustained load scenario with synthetic results.
 *
 * @level gate
 */
import { expect, it } from '@jest/globals';
import { renderCharts } from '../../../tools/bench/report/svg.js';
import {
  evaluate,
  warmUpSeconds,
  windowCharts,
  type Window,
} from '../../../tools/bench/scenarios/sustained.js';
import { sample } from './sample.js';

/** Builds the windows of a ten-minute run. `rate` returns the throughput at each second. */
function run(rate: (second: number) => number, changes?: (second: number) => Partial<Window>): Window[] {
  const sizes = { logMegabytes: 10, tableMegabytes: 20, walMegabytes: 4, residentMegabytes: 500 };
  return Array.from({ length: 120 }, (_, index) => {
    const atSeconds = 5 * (index + 1);
    return { ...sample(rate(atSeconds)), ...sizes, atSeconds, isRebuilding: false, ...changes?.(atSeconds) };
  });
}

function findRow(windows: Window[], text: string) {
  return evaluate(windows, 600).find(({ metric }) => typeof metric === 'string' && metric.includes(text));
}

it('the sustained load benchmark compares the last minute with the first minute after the warm-up', () => {
  const slowing = run((second) => (second <= 60 ? 5_000 : second <= 120 ? 1_000 : 840));
  const steady = run(() => 1_000);
  expect(findRow(slowing, 'last minute')).toMatchObject({ measured: 0.84, result: 'MISSED' });
  expect(findRow(steady, 'last minute')).toMatchObject({ measured: 1, result: 'met' });
});

it('the sustained load benchmark compares throughput during a rebuild with the period before it, if there was a rebuild', () => {
  const isRebuilding = (second: number) => second > 300 && second <= 350;
  const rebuilt = run(
    (second) => (isRebuilding(second) ? 600 : 1_000),
    (second) => ({ isRebuilding: isRebuilding(second), failed: isRebuilding(second) ? 1 : 0 }),
  );
  const steady = run(() => 1_000);
  expect(findRow(rebuilt, 'rebuild')).toMatchObject({ measured: 0.6, result: 'MISSED' });
  expect(findRow(rebuilt, 'last minute')?.measured).toBe(1);
  expect(findRow(rebuilt, 'failed')?.measured).toBe(10);
  expect(findRow(steady, 'rebuild')).toBeUndefined();
});

it('the sustained load benchmark reports peak file sizes and memory growth since the warm-up', () => {
  const windows = run(
    () => 1,
    (second) => ({
      walMegabytes: second === 300 ? 77 : 4,
      residentMegabytes: second <= 60 ? 100 : 400 + second,
    }),
  );
  expect(findRow(windows, 'WAL')?.measured).toBe(77);
  expect(findRow(windows, 'peak memory')?.measured).toBe(1_000);
  expect(findRow(windows, 'memory, at the end')?.measured).toBeCloseTo(1_000 / 465);
});

it('the sustained load benchmark warms up for a minute, or a fifth of a shorter run', () => {
  expect([30, 300, 600].map(warmUpSeconds)).toEqual([6, 60, 60]);
});

it('the sustained load benchmark renders charts', () => {
  const svg = renderCharts(windowCharts(run((second) => second)));
  expect(svg.match(/<polyline/g)).toHaveLength(7);
  expect(svg).not.toContain('NaN');
});
