/** Tests the plan, targets and tables of the throughput scenario with synthetic results. */
import { describe, expect, it } from '@jest/globals';
import { renderCharts } from '../../../tools/bench/report/svg.js';
import { formatTables } from '../../../tools/bench/report/table.js';
import {
  buildReport,
  planSteps,
  ratioTargets,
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

describe('throughput benchmark goals', () => {
  it('are evaluated by the median of the per-round ratios between systems', () => {
    const against = (own: number[]) => targets([puts('kvorum', own, 1), puts('etcd', [100, 100, 100], 1.5)]);
    expect(against([100, 150, 400])).toMatchObject([
      { measured: { median: 1.5, min: 1, max: 4 }, result: 'met' },
      { metric: 'PUT p99, clients 64: kvorum ÷ etcd', measured: { median: 2 / 3 }, result: 'met' },
    ]);
    expect(against([149])[0]?.result).toBe('MISSED');
    expect(against([250])[0]?.result).toBe('goal met');
  });

  it('are evaluated separately for each pairing of a Kvorum configuration with an etcd configuration', () => {
    const rows = targets([
      puts('kvorum', [160]),
      puts('kvorum-3', [140]),
      puts('etcd', [160]),
      puts('etcd-any', [100]),
    ]);
    expect(rows.slice(0, 3)).toMatchObject([
      { metric: 'PUT/s, clients 64: kvorum ÷ etcd-any', result: 'met' },
      { metric: 'PUT/s, clients 64: kvorum-3 ÷ etcd-any', result: 'MISSED' },
      { metric: 'PUT/s, clients 64: kvorum ÷ etcd', result: 'MISSED' },
    ]);
  });

  it('are evaluated at the client count with the worst result, and only if every client count was measured', () => {
    const gets = (endpoint: string, clients: number, rate: number) => [
      { endpoint, workload: 'GET, 256-byte values', clients, ...sample(rate) },
    ];
    const at64 = [gets('kvorum', 64, 700), gets('etcd', 64, 100)];
    expect(targets(at64)).toEqual([]);
    expect(targets([...at64, gets('kvorum', 256, 360), gets('etcd', 256, 100)])).toMatchObject([
      { measured: { median: 3.6 }, result: 'met' },
    ]);
  });

  it('include idle CPU usage, where lower is better', () => {
    const results = [5.1, 5, 2, null].map((percent) => targets([], percent).map(({ result }) => result));
    expect(results).toEqual([['MISSED'], ['met'], ['goal met'], []]);
  });

  it('depend only on measurements that the benchmark actually takes', () => {
    for (const [, pairs, workload, , counts] of ratioTargets) {
      for (const endpoint of pairs.flat()) {
        const planned = planSteps(endpoint, [1, 16, 64, 256]).filter((step) => step.workload === workload);
        expect(planned.map(({ clients }) => clients)).toEqual(expect.arrayContaining(counts));
      }
    }
  });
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
    expect(text).toMatch(/PUT\/s, clients 64: kvorum ÷ etcd .*2 \(1 to 3\) .*met/);
  });

  it('includes every round and charts the medians', () => {
    expect(samples).toMatchObject([300, 100, 100, 100].map((perSecond) => ({ perSecond })));
    expect(renderCharts(charts)).toContain('kvorum: 200');
    expect(renderCharts(charts)).not.toContain('NaN');
  });
});
