/**
 * Tests the plan, targets and tables of the throughput scenario with synthetic results.
 *
 * @level gate
 */
import { describe, expect, it } from '@jest/globals';
import { renderCharts } from '../../../tools/bench/report/svg.js';
import { formatTables } from '../../../tools/bench/report/table.js';
import {
  buildReport,
  planSteps,
  secondsPerStep,
  type Measurement,
} from '../../../tools/bench/scenarios/throughput.js';
import { kvorum } from '../../../tools/bench/systems/kvorum.js';
import { sample } from './sample.js';

function puts(endpoint: string, rates: number[], ms = 10): Measurement[] {
  return rates.map((rate) => ({
    endpoint,
    workload: 'PUT, 256-byte values',
    clients: 64,
    ...sample(rate, ms),
  }));
}

function report(measurements: Measurement[][], idleCpuPercent: number | null = null) {
  const result = { idleCpuPercent, fsyncsPerWrite: [1, 0.5], residentMegabytes: 100, verifiedKeys: 7 };
  return buildReport(measurements.flat(), [{ system: kvorum, ...result }]);
}

function targets(...args: Parameters<typeof report>) {
  return report(...args).tables.find(({ title }) => title === 'Targets')?.rows ?? [];
}

it('the throughput benchmark checks the idle CPU usage if it was measured', () => {
  const results = [5.1, 5, null].map((percent) => targets([], percent).map(({ result }) => result));
  expect(results).toEqual([['MISSED'], ['met'], []]);
});

it('the throughput benchmark measures a restricted endpoint only at the requested client counts', () => {
  expect(planSteps('etcd-any', [16, 64]).map(({ clients }) => clients)).toEqual([64, 64]);
});

it('the throughput benchmark divides its run time among the measurements, with a minimum for each', () => {
  const seconds = (minutes: number) =>
    secondsPerStep({ duration: minutes * 60, rounds: 3, idle: 20, warmUp: 25, settle: 8 }, 3, 45);
  expect(seconds(13)).toBeGreaterThan(1);
  expect(seconds(13) * 3 * 45).toBeLessThan(13 * 60);
  expect(seconds(26)).toBeGreaterThan(2 * seconds(13));
  expect(seconds(0.1)).toBe(0.5);
});

describe('the throughput benchmark report', () => {
  const { tables, charts = [], samples } = report([puts('kvorum', [300, 100]), puts('etcd', [100, 100])], 3);

  it('shows rates with their range, the load generator CPU time, and ratios to other systems', () => {
    const text = formatTables(tables);
    expect(text).toMatch(/\| +64 \| kvorum +\| 200 \(100 to 300\) \|.*\| +20 \| +25 \| +\| +0 \|/);
    expect(text).toMatch(/\| +64 \| etcd .*\| +2 \(1 to 3\) \|/);
    expect(text).toMatch(/\| kvorum \| fsync .*\| 1 \+ 0\.5 +\| +3 \| +100 \| +7 \|/);
  });

  it('includes every round and charts the medians', () => {
    expect(samples).toMatchObject([300, 100, 100, 100].map((perSecond) => ({ perSecond })));
    expect(renderCharts(charts)).toContain('kvorum: 200');
    expect(renderCharts(charts)).not.toContain('NaN');
  });
});
