/** Formats the API benchmark results: each operation with its ratio to etcd and its target. */
import { ratioOf, spreadOf } from '../report/statistics.js';
import { table } from '../report/table.js';
import type { Spread } from '../report/statistics.js';
import type { Figure, Unit } from './plan.js';
import type { MeasuredRow } from './run.js';

export interface JudgedCall {
  what: string;
  target: number;
  /** Ratio to etcd, where above 1 is better. Null if either system has no result. */
  ratio: Spread | null;
  /** Server CPU time per operation of etcd divided by that of Kvorum. Null if not measured. */
  cpuRatio: Spread | null;
  isMet: boolean;
}

const moreIsBetter: Record<Unit, boolean> = {
  'a second': true,
  ms: false,
  'µs of processor time': false,
  'KB of memory': false,
};

export function judgeCall({ what, unit, target, kvorum, etcd }: MeasuredRow): JudgedCall {
  const values = (figures: readonly Figure[]) => figures.map(({ value }) => value);
  const costs = (figures: readonly Figure[]) => figures.flatMap(({ cpuMicros }) => cpuMicros ?? []);
  const better = moreIsBetter[unit]
    ? times(values(kvorum), values(etcd))
    : times(values(etcd), values(kvorum));
  const isMet = better !== null && better.median >= target;
  return { what, target, ratio: better, cpuRatio: times(costs(etcd), costs(kvorum)), isMet };
}

function times(of: readonly number[], by: readonly number[]): Spread | null {
  return of.length === 0 || by.length === 0 ? null : ratioOf(of, by);
}

export function callsText(rows: readonly MeasuredRow[]): string {
  const cells = rows.map((row) => {
    const { what, target, ratio, cpuRatio, isMet } = judgeCall(row);
    const median = (figures: readonly Figure[]) =>
      figures.length === 0 ? '' : spreadOf(figures.map(({ value }) => value)).median.toPrecision(3);
    return [
      what,
      `≥ ${target}`,
      spreadText(ratio),
      isMet ? 'met' : 'MISSED',
      spreadText(cpuRatio),
      ...[median(row.kvorum), median(row.etcd)].map((text) => text && `${Number(text)}`),
      row.unit,
    ];
  });
  const heads = [
    'beside etcd, above 1 is better',
    'target',
    'ratio',
    '',
    'by processor time',
    'Kvorum',
    'etcd',
    '',
  ];
  const aligns = heads.map((_, column) => ([0, 3, 7].includes(column) ? 'left' : 'right'));
  const failures = rows.flatMap(({ what, failure, kvorum, etcd }) => {
    const failed = (figures: readonly Figure[]) => figures.reduce((sum, figure) => sum + figure.failed, 0);
    const [own, other] = [failed(kvorum), failed(etcd)];
    if (failure !== null) return [`${what}: ${failure}`];
    return own + other === 0 ? [] : [`${what}: calls that failed: ${own} of Kvorum’s, ${other} of etcd’s`];
  });
  return [table(heads, aligns, cells), howText, ...failures].join('\n\n');
}

/** Description of the setup, printed with the results. */
const howText =
  'Three workers, three members, driven in turn. Clients know nothing but the addresses and have a connection ' +
  'each, to any server: HTTP to Kvorum, gRPC to etcd, which costs it less than its JSON gateway.';

function spreadText(spread: Spread | null): string {
  if (spread === null) return '';
  const { median, least, most } = spread;
  const range = least === most ? '' : ` (${least.toFixed(2)} to ${most.toFixed(2)})`;
  return `${median.toFixed(2)}${range}`;
}
