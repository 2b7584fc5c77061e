/** Turns paired measurements into the tables and the chart of the comparison report. */
import type { Report } from '../harness/scenario.js';
import { sum, summarize, summarizeRatios, type Summary } from '../harness/statistics.js';
import { check, formatTarget, meets, type Row, type Target } from '../report/table.js';
import type { RatioChart } from '../report/ratio-chart.js';

/** One row of the report. Its result is Kvorum's value divided by the reference value. */
export interface Benchmark {
  /** Name for `--rows`. */
  id: string;
  title: string;
  /** Higher is better for `ops/s`, and lower is better for the other units. */
  unit: 'ops/s' | 'ms' | 'CPU µs';
  /** Benchmarks without a target run only on request, unless `runsByDefault` is set. */
  target?: Target;
  runsByDefault?: boolean;
  /** Whether the clients compete for keys. Each of them must then make progress in every round. */
  isContended?: boolean;
}

/** Result of one measurement. `value` is NaN if the measurement could not be completed. */
export interface Reading {
  value: number;
  /** Requests of the client that completed the fewest. Absent if the workload does not count them. */
  slowestClientSteps?: number;
  failed: number;
  firstError: string | null;
}

/** The readings of one benchmark, paired by round. */
export interface Comparison {
  benchmark: Benchmark;
  /** Whether the reference is etcd, as opposed to Kvorum under other conditions. */
  isAgainstEtcd: boolean;
  own: Reading[];
  reference: Reading[];
}

/** Returns the reading of a measurement that threw `error`. */
export function failedReading(error: unknown): Reading {
  return { value: NaN, failed: 0, firstError: String(error) };
}

/** Returns the result tables, and a chart of the throughput relative to etcd. */
export function reportComparisons(comparisons: readonly Comparison[], etcdName: string): Report {
  const againstEtcd = comparisons.filter(({ isAgainstEtcd }) => isAgainstEtcd);
  const others = comparisons.filter(({ isAgainstEtcd }) => !isAgainstEtcd);
  const chart = ratioChart(againstEtcd, etcdName);
  return {
    tables: [
      { title: `Kvorum ÷ ${etcdName}`, rows: againstEtcd.map(comparisonRow) },
      { title: 'Kvorum under different conditions', rows: others.map(comparisonRow) },
      { title: 'Progress under contention', rows: comparisons.flatMap(progressRows) },
    ],
    charts: chart.bars.length > 0 ? [chart] : undefined,
    samples: [...comparisons],
  };
}

/** Returns the table row of a comparison. An error on either side distorts the ratio, so it misses the target. */
export function comparisonRow(comparison: Comparison): Row {
  const { benchmark, isAgainstEtcd, own, reference } = comparison;
  const { title, unit, target } = benchmark;
  const referenceName = isAgainstEtcd ? 'etcd' : 'reference';
  const ratio = pairedRatio(comparison);
  const errors = [...describeErrors('Kvorum', own), ...describeErrors(referenceName, reference)];
  const isMet = errors.length === 0 && (target === undefined || meets(ratio, target));
  return {
    benchmark: title,
    Kvorum: median(own),
    [referenceName]: median(reference),
    unit,
    ratio,
    ...(isAgainstEtcd && { better: ratio === null ? null : winner(ratio.median, unit) }),
    target: target === undefined ? null : formatTarget(target),
    result: isMet ? (target === undefined ? null : 'met') : 'MISSED',
    ...(errors.length > 0 && { errors: errors.join('; ') }),
  };
}

/** Checks that the slowest Kvorum client of a contended benchmark made progress, in the worst round. */
function progressRows({ benchmark, own }: Comparison): Row[] {
  if (benchmark.isContended !== true) return [];
  const fewest = Math.min(...own.map(({ slowestClientSteps = 0 }) => slowestClientSteps));
  return [check(`${benchmark.title}: fewest completed by a client in a round`, fewest, { atLeast: 1 })];
}

function winner(ratio: number, unit: Benchmark['unit']): string {
  return (unit === 'ops/s' ? ratio >= 1 : ratio <= 1) ? 'Kvorum' : 'etcd';
}

function pairedRatio({ own, reference }: Comparison): Summary | null {
  const values = (readings: Reading[]) => readings.map(({ value }) => value);
  if (![...values(own), ...values(reference)].every(Number.isFinite)) return null;
  return summarizeRatios(values(own), values(reference));
}

function median(readings: readonly Reading[]): number | null {
  const values = readings.map(({ value }) => value).filter(Number.isFinite);
  return values.length === 0 ? null : summarize(values).median;
}

function describeErrors(side: string, readings: readonly Reading[]): string[] {
  const error = readings.find(({ firstError }) => firstError !== null)?.firstError ?? null;
  if (error === null) return [];
  const failed = sum(readings.map((reading) => reading.failed));
  const message = error.replaceAll(/[\s|]+/g, ' ').slice(0, 200);
  return [`${side}: ${failed > 0 ? `${failed} failed, first with ` : ''}${message}`];
}

function ratioChart(comparisons: readonly Comparison[], etcdName: string): RatioChart {
  const bars = comparisons.flatMap((comparison) => {
    const { title, unit, target } = comparison.benchmark;
    const ratio = pairedRatio(comparison);
    if (unit !== 'ops/s' || ratio === null) return [];
    return {
      label: title,
      ratio: ratio.median,
      target: target && 'atLeast' in target ? target.atLeast : null,
    };
  });
  return { kind: 'ratios', title: `Throughput of Kvorum ÷ ${etcdName}`, sides: ['etcd', 'Kvorum'], bars };
}
