/**
 * Tests how the comparison selects benchmarks, evaluates results and presents them.
 *
 * @level gate
 */
import { describe, expect, it } from '@jest/globals';
import {
  comparisonRow,
  failedReading,
  reportComparisons,
  type Benchmark,
  type Comparison,
} from '../../../tools/bench/comparison/results.js';
import { renderCharts } from '../../../tools/bench/report/svg.js';
import { parseRows } from '../../../tools/bench/scenarios/compare.js';
import { describeEtcd } from '../../../tools/bench/systems/etcd.js';

function comparison(own: number[], reference: number[], changes: Partial<Benchmark> = {}): Comparison {
  const readings = (values: number[]) => values.map((value) => ({ value, failed: 0, firstError: null }));
  return {
    benchmark: { id: 'put', title: 'PUT', unit: 'ops/s', target: { atLeast: 2 }, ...changes },
    isAgainstEtcd: true,
    own: readings(own),
    reference: readings(reference),
  };
}

describe('a benchmark comparison', () => {
  it('is evaluated by the median of the per-round ratios', () => {
    expect(comparisonRow(comparison([200, 600, 100], [100, 200, 100]))).toMatchObject({
      Kvorum: 200,
      reference: 100,
      ratio: { median: 2, min: 1, max: 3 },
      result: 'met',
    });
  });

  it('names Kvorum as faster only if it beats both ways of connecting to etcd', () => {
    const report = (own: number, changes: Partial<Benchmark> = {}) =>
      reportComparisons(
        [{ ...comparison([own], [100], changes), leader: comparison([200], []).own }],
        'etcd',
      );
    expect(report(150).tables[0]?.rows).toMatchObject([
      { '÷ leader': { median: 0.75 }, '÷ any member': { median: 1.5 }, faster: 'etcd' },
    ]);
    expect(report(150).charts).toMatchObject([{ bars: [{ ratio: 0.75 }] }]);
    expect(report(250).tables[0]?.rows).toMatchObject([{ faster: 'Kvorum' }]);
    expect(report(70, { unit: 'ms' }).tables[0]?.rows).toMatchObject([{ faster: 'Kvorum' }]);
  });

  it.each([
    [false, 'met'],
    [true, 'MISSED'],
  ])('with a target on the leader (%p) is %s if only the leader is fast', (isTargetOnLeader, result) => {
    const leader = comparison([200], []).own;
    expect(comparisonRow({ ...comparison([300], [100], { isTargetOnLeader }), leader })).toMatchObject({
      result,
    });
  });

  it.each(['own', 'reference'] as const)('misses its target if requests failed on the %s side', (side) => {
    const flawed = comparison([900], [100]);
    flawed[side] = flawed[side].map((reading) => ({ ...reading, failed: 3, firstError: 'status 503' }));
    expect(comparisonRow(flawed)).toMatchObject({
      result: 'MISSED',
      errors: expect.stringContaining('3 failed, first with status 503'),
    });
  });

  it('has no ratio and no bar if a round could not be measured', () => {
    const incomplete = comparison([900], [100, 100]);
    incomplete.own.push(failedReading('rejected'));
    expect(comparisonRow(incomplete)).toMatchObject({ ratio: null, result: 'MISSED' });
    expect(reportComparisons([incomplete], 'etcd').charts).toBeUndefined();
  });

  it('misses its target under contention if a client made no progress in any one round', () => {
    const progress = (...slowest: number[]) => {
      const contended = comparison([], [], { target: undefined, isContended: true });
      contended.own = slowest.map((steps) => ({
        value: 900,
        slowestClientSteps: steps,
        failed: 0,
        firstError: null,
      }));
      contended.reference = contended.own;
      return reportComparisons([contended], 'etcd').tables.at(-1)?.rows;
    };
    expect(progress(7, 4, 9)).toMatchObject([{ measured: 4, result: 'met' }]);
    expect(progress(7, 0, 9)).toMatchObject([{ measured: 0, result: 'MISSED' }]);
  });

  it('is charted so that a loss is as long as a win by the same factor', () => {
    const { charts = [] } = reportComparisons([comparison([4], [1]), comparison([1], [4])], 'etcd 3.6.5');
    const svg = renderCharts(charts);
    const [win, loss] = [...svg.matchAll(/<rect x="(\d+)" y="\d+" width="(\d+)"/g)].map(([, x, width]) => ({
      x: Number(x),
      width: Number(width),
    }));
    expect(loss).toEqual({ x: Number(win?.x) - Number(win?.width), width: win?.width });
    expect(svg).toContain('etcd 3.6.5');
  });
});

it('benchmarks are selected by name, by prefix or as a set', () => {
  expect(parseRows('get,cpu-*')).toEqual(['get', 'cpu-get', 'cpu-put', 'cpu-mixed']);
  expect(parseRows('default')).toContain('watchers');
  expect(parseRows('default')).toEqual(
    expect.arrayContaining(parseRows('ycsb-*,p99,list-writes,txn-etcd,txn-contended')),
  );
  expect(parseRows('default')).not.toContain('renew');
  expect(parseRows('all')).toContain('renew');
  expect(() => parseRows('get,puts')).toThrow('Unknown benchmark puts');
});

it('the comparison rejects an etcd older than 3.6 unless it is allowed, and then marks it', () => {
  expect(['3.6.0', '3.10.1', '4.0.0'].map((version) => describeEtcd(version, false))).toEqual([
    'etcd 3.6.0',
    'etcd 3.10.1',
    'etcd 4.0.0',
  ]);
  for (const version of ['3.5.21', 'unknown']) expect(() => describeEtcd(version, false)).toThrow('too old');
  expect(describeEtcd('3.4.23', true)).toContain('OUTDATED');
  expect(() => describeEtcd(null, true)).toThrow('not installed');
});
