// Runs every query of the Grafana dashboards against Prometheus, and checks that the results show a failover.
import { readFileSync, readdirSync } from 'node:fs';
import path from 'node:path';

const directory = path.resolve(import.meta.dirname, '../../../charts/kvorum/dashboards');

const percent = (share) => `${Math.round(share * 100)}%`;

/**
 * How the overview dashboard must show a failover and the recovery, by panel or annotation. `holds` and
 * `describe` receive the values of its first query since the worker was killed.
 */
const failoverSigns = {
  Failovers: {
    holds: (values) => values.length > 0,
    describe: (values) => `${values.length === 0 ? 'no annotation' : 'an annotation'} on the graphs`,
  },
  'Failover duration': {
    holds: (values) => values.length > 0,
    describe: (values) =>
      values.length === 0 ? 'no failover' : `highest p50 ${Math.max(...values).toFixed(2)} s`,
  },
  'Replication health': {
    holds: (values) => Math.min(...values) < 1 && values.at(-1) === 1,
    describe: (values) => `lowest ${percent(Math.min(...values))}, now ${percent(values.at(-1))}`,
  },
  'Workers not ready': {
    holds: (values) => Math.max(...values) >= 1 && values.at(-1) === 0,
    describe: (values) => `highest ${Math.max(...values)}, now ${values.at(-1)}`,
  },
};

/** Returns `{ uid, title, expr, variable }` for each panel query, annotation and variable of a dashboard. */
export function listQueries({ uid, panels, annotations, templating }) {
  return [
    ...panels.flatMap(({ title, targets = [] }) => targets.map(({ expr }) => ({ uid, title, expr }))),
    ...annotations.list.map(({ name, expr }) => ({ uid, title: name, expr })),
    ...templating.list
      .filter(({ type }) => type === 'query')
      .map(({ name, query }) => {
        const [, selector, label] = /^label_values\((.+), (\w+)\)$/.exec(query.query);
        return { uid, title: `variable ${name}`, expr: selector, variable: { name, label } };
      }),
  ];
}

/**
 * Checks the dashboards of the chart over the period of a demo.
 *
 * @param labels - The values of the dashboard variables `namespace`, `cluster` and `worker`.
 * @param times - The `startedAt`, `killedAt` and `endedAt` of the demo, as Unix time in milliseconds.
 * @returns The number of `queries`, `findings` that show the failover, and `problems`. All lists are of text.
 */
export async function checkDashboards(prometheusUrl, labels, scrapeSeconds, times) {
  const dashboards = readdirSync(directory).map((name) =>
    JSON.parse(readFileSync(path.join(directory, name))),
  );
  // Grafana uses four scrape intervals as the range of a rate.
  const variables = { ...labels, __rate_interval: `${4 * scrapeSeconds}s` };
  // The clock of a container engine's virtual machine can differ from that of the host.
  const { result: now } = await request(prometheusUrl, 'query', { query: 'time()' });
  const toSeconds = (ms) => now[0] - (Date.now() - ms) / 1_000;
  const range = { start: toSeconds(times.startedAt), end: toSeconds(times.endedAt), step: scrapeSeconds };
  const killedAt = toSeconds(times.killedAt);
  const results = [];
  for (const query of dashboards.flatMap(listQueries)) {
    const expr = query.expr.replace(/\$(\w+)/g, (text, name) => variables[name] ?? text);
    const outcome = await request(prometheusUrl, 'query_range', { query: expr, ...range }).then(
      ({ result }) => ({ series: result }),
      (error) => ({ series: [], error: error.message }),
    );
    results.push({ ...query, expr, ...outcome });
  }
  return { queries: results.length, ...assessResults(results, labels, killedAt) };
}

/** Returns the `findings` and `problems` in the query results. `killedAt` is Unix time in seconds. */
export function assessResults(results, labels, killedAt) {
  const problems = [];
  const findings = [];
  for (const { uid, title, expr, variable, series, error } of results) {
    const hasData = variable
      ? series.some(({ metric }) => metric[variable.label] === labels[variable.name])
      : valuesSince(series, 0).length > 0;
    if (!hasData) problems.push(`${uid}, ${title}: ${error ?? 'no data'}: ${expr}`);
  }
  for (const [title, { holds, describe }] of Object.entries(failoverSigns)) {
    const result = results.find((candidate) => candidate.uid === 'kvorum' && candidate.title === title);
    const values = valuesSince(result?.series ?? [], killedAt);
    if (holds(values)) findings.push(`${title}: ${describe(values)}`);
    else problems.push(`${title} does not show the failover and the recovery: ${describe(values)}`);
  }
  return { findings, problems };
}

/** Returns the values that Grafana would draw. NaN and infinite values are omitted. */
function valuesSince(series, since) {
  const samples = series.flatMap(({ values }) => values).filter(([time]) => time >= since);
  return samples.map(([, value]) => Number(value)).filter(Number.isFinite);
}

async function request(prometheusUrl, endpoint, parameters) {
  const url = new URL(`/api/v1/${endpoint}`, prometheusUrl);
  for (const [name, value] of Object.entries(parameters)) url.searchParams.set(name, value);
  const { status, data, error } = await (await fetch(url, { signal: AbortSignal.timeout(30_000) })).json();
  if (status !== 'success') throw new Error(error);
  return data;
}
