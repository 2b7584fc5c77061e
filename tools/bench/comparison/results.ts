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
  target?: Target;
  /** Whether the target refers to etcd with clients on its leader, as opposed to on any member. */
  isTargetOnLeader?: boolean;
  /** Whether the benchmark runs only if `--rows` selects it. */
  isOptional?: boolean;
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
  /** etcd with clients on its leader. In `reference`, they are on any member. */
  leader?: Reading[];
}

/** Returns the reading of a measurement that threw `error`. */
export function failedReading(error: unknown): Reading {
  return { value: NaN, failed: 0, firstError: String(error) };
}

/** Returns the result tables, and a chart of the throughput relative to etcd. */
export function reportComparisons(comparisons: readonly Comparison[], etcdName: string): Report {
  const againstEtcd = comparisons.filter(({ isAgainstEtcd }) => isAgainstEtcd);
  const withTarget = comparisons.filter(({ benchmark }) => benchmark.target !== undefined);
  const chart = ratioChart(againstEtcd, etcdName);
  return {
    tables: [
      { title: `Kvorum and ${etcdName}`, rows: againstEtcd.map(etcdRow) },
      { title: 'Targets', rows: withTarget.map(comparisonRow) },
      { title: 'Progress under contention', rows: comparisons.flatMap(progressRows) },
    ],
    charts: chart.bars.length > 0 ? [chart] : undefined,
    samples: [...comparisons],
  };
}

/** Compares Kvorum with both ways of connecting to etcd. An error fails the run, even without a target. */
function etcdRow({ benchmark: { title, unit }, own, reference, leader = [] }: Comparison): Row {
  const [toLeader, toAnyMember] = [pairedRatio(own, leader), pairedRatio(own, reference)];
  const errors = [...describeErrors('Kvorum', own), ...describeErrors('etcd', [...leader, ...reference])];
  return {
    benchmark: title,
    unit,
    Kvorum: median(own),
    'etcd, leader': median(leader),
    'etcd, any member': median(reference),
    '÷ leader': toLeader,
    '÷ any member': toAnyMember,
    faster: errors.length > 0 ? null : winner([toLeader ?? [], toAnyMember ?? []].flat(), unit),
    ...(errors.length > 0 && { result: 'MISSED', errors: errors.join('; ') }),
  };
}

/** Evaluates a comparison against its target. An error on either side distorts the ratio, so it is a miss. */
export function comparisonRow(comparison: Comparison): Row {
  const { benchmark, isAgainstEtcd, own } = comparison;
  const { title, unit, target, isTargetOnLeader = false } = benchmark;
  const reference = isTargetOnLeader ? (comparison.leader ?? []) : comparison.reference;
  const ratio = pairedRatio(own, reference);
  const errors = [...describeErrors('Kvorum', own), ...describeErrors('reference', reference)];
  const isMet = errors.length === 0 && (target === undefined || meets(ratio, target));
  return {
    benchmark: isAgainstEtcd ? `${title} ÷ etcd (${isTargetOnLeader ? 'leader' : 'any member'})` : title,
    Kvorum: median(own),
    reference: median(reference),
    unit,
    ratio,
    target: target === undefined ? null : formatTarget(target),
    result: isMet ? 'met' : 'MISSED',
    ...(errors.length > 0 && { errors: errors.join('; ') }),
  };
}

/** Checks that the slowest Kvorum client of a contended benchmark made progress, in the worst round. */
function progressRows({ benchmark, own }: Comparison): Row[] {
  if (benchmark.isContended !== true) return [];
  const fewest = Math.min(...own.map(({ slowestClientSteps = 0 }) => slowestClientSteps));
  return [check(`${benchmark.title}: fewest completed by a client in a round`, fewest, { atLeast: 1 })];
}

/** Names the faster system. Kvorum must be faster than every way of connecting to etcd. */
function winner(ratios: readonly Summary[], unit: Benchmark['unit']): string {
  return ratios.every((ratio) => (unit === 'ops/s' ? ratio.median > 1 : ratio.median < 1))
    ? 'Kvorum'
    : 'etcd';
}

function pairedRatio(own: Reading[], reference: Reading[]): Summary | null {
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
  const bars = comparisons.flatMap(({ benchmark: { title, unit }, own, reference, leader }) => {
    const ratios = [reference, leader ?? reference].map((other) => pairedRatio(own, other)?.median ?? NaN);
    const ratio = Math.min(...ratios);
    return unit === 'ops/s' && Number.isFinite(ratio) ? { label: title, ratio } : [];
  });
  const title = `Throughput of Kvorum ÷ ${etcdName} (leader or any member, whichever is faster)`;
  return { kind: 'ratios', title, sides: ['etcd', 'Kvorum'], bars };
}
