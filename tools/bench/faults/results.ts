/** Formats the results of fault trials as progress messages and as a table. */
import type { Row, Table } from '../report/table.js';
import { describeMiss, formatSeconds, type Availability } from './analysis.js';
import { catalog, type FaultName } from './catalog.js';
import type { Measurement, Outcome, Trial } from './trial.js';

export type TrialResult = Trial & Outcome;

/** Returns a problem of the trial as a whole, as opposed to one of its paths, or null if there is none. */
function findProblem(result: TrialResult): string | null {
  if ('inconclusive' in result) return 'inconclusive';
  if (!result.isLinearizable) return 'not linearizable';
  return catalog[result.fault].isControl === true && result.evictions.length > 0 ? 'false eviction' : null;
}

function meetsTarget(result: TrialResult): boolean {
  if ('inconclusive' in result || findProblem(result) !== null) return false;
  return (
    catalog[result.fault].isControl === true || result.paths.every((path) => describeMiss(path) === null)
  );
}

export function formatTrial(result: TrialResult): string {
  const head = `${meetsTarget(result) ? 'met' : 'MISSED'}: ${result.system} ${result.fault}, run ${result.run}`;
  if ('inconclusive' in result) return `${head}, inconclusive: ${result.inconclusive}`;
  const changes = result.stateChanges.map(
    ({ atMs, worker, state }) => `${formatSeconds(atMs)} ${worker} ${state}`,
  );
  const status = `status: ${changes.join(', ') || 'unchanged'}; evictions: ${result.evictions.join() || 'none'}`;
  return [
    `${head}, ${result.victim} at ${result.startedAt}, ${findProblem(result) ?? 'linearizable'}`,
    ...result.paths.map(
      ({ path, timeline, outageMs, failedPercent, addedP90Ms }) =>
        `${path.padEnd(15)} ${timeline} outage ${formatSeconds(outageMs)}; after 5 s: ` +
        `${failedPercent.toFixed(1)}% fail, p90 +${Math.max(0, Math.round(addedP90Ms))} ms`,
    ),
    ...(result.system === 'kvorum' ? [status] : []),
  ].join('\n  ');
}

/** Returns a table with one row per fault. Only Kvorum's trials determine the `result` column. */
export function faultTable(results: readonly TrialResult[]): Table {
  const faults = [...new Set(results.map(({ fault }) => fault))];
  // The blank row keeps the columns in order if the first trial is inconclusive.
  const columns = ['fault', ...pathsOf(results).map(({ path }) => path)];
  const blank = Object.fromEntries(columns.map((column) => [column, null]));
  return {
    title: 'Longest outage of a key',
    rows: faults.map((name) => ({ ...blank, ...faultRow(name, results) })),
    note:
      'Each cell shows the worst run, and bold misses the target. A percentage or a p90 applies from 5 s after ' +
      'the fault begins. The etcd column is measured through the Service, and the other columns refer to Kvorum. ' +
      'The status is the first report of a degraded or unreachable worker.',
  };
}

function pathsOf(results: readonly TrialResult[]): Measurement['paths'] {
  return results.flatMap((result) => ('paths' in result ? result.paths : []));
}

function faultRow(fault: FaultName, all: readonly TrialResult[]): Row {
  const { title, isControl = false } = catalog[fault];
  const row: Row = { fault: title };
  const results = all.filter((result) => result.fault === fault);
  const paths = pathsOf(results);
  for (const { path } of paths) {
    const max = (field: keyof Availability) =>
      Math.max(...paths.filter((run) => run.path === path).map((run) => run[field]));
    const worst = {
      outageMs: max('outageMs'),
      failedPercent: max('failedPercent'),
      addedP90Ms: max('addedP90Ms'),
    };
    const miss = isControl ? null : describeMiss(worst);
    row[path] = miss === null ? formatSeconds(worst.outageMs) : `**${miss}**`;
  }
  const own = results.filter(({ system }) => system === 'kvorum');
  if (own.length > 0) {
    row.status = slowestReport(own.filter((result) => 'paths' in result));
    row.result = own.every(meetsTarget) ? 'met' : 'MISSED';
  }
  const problems = results.flatMap((result) => findProblem(result)?.concat(` (${result.system})`) ?? []);
  return problems.length === 0 ? row : { ...row, problems: problems.join(', ') };
}

function slowestReport(runs: readonly Measurement[]): string {
  const reports = runs.flatMap(
    (run) => run.stateChanges.find(({ state }) => /^(degraded|unreachable)/.test(state)) ?? [],
  );
  const [slowest] = reports.sort((a, b) => b.atMs - a.atMs);
  if (slowest === undefined) return 'none';
  const share = reports.length < runs.length ? `, in ${reports.length} of ${runs.length} runs` : '';
  return `${slowest.state} after ${formatSeconds(slowest.atMs)}${share}`;
}
