/**
 * Checks that the dashboards are well formed and shipped with the chart, and that every expression uses only
 * exported series and labels. `npm run check` verifies that the generated files are up to date.
 *
 * @level gate
 */
import { readFileSync, readdirSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from '@jest/globals';
import { alertGroups } from '../../../tools/monitoring/alerts.js';
import { dashboards } from '../../../tools/monitoring/dashboards.js';
import { formatCompactJson } from '../../../tools/monitoring/format-json.js';
import { workerMetricDeclarations } from '../../../node/telemetry/metrics/worker-metrics.js';
import { controllerMetricDeclarations } from '../../../operator/metrics/controller-metrics.js';
import { runtimeMetricNames } from '../../../platform/metrics/process-metrics.js';

const root = path.resolve(import.meta.dirname, '../../../..');
/** Labels that scraping adds to every series, and the histogram label `le`. */
const targetLabels = ['namespace', 'cluster', 'component', 'instance', 'le'];

interface ShownPanel {
  id: number;
  type: string;
  title: string;
  description?: string;
  gridPos: { x: number; y: number; w: number; h: number };
  targets?: { expr: string }[];
}

interface ShownDashboard {
  uid: string;
  panels: ShownPanel[];
  templating: { list: { name: string }[] };
  annotations: { list: { expr: string }[] };
}

const shown = dashboards.map(({ json }) => json as unknown as ShownDashboard);
const expressions = [
  ...alertGroups.flatMap(({ alerts }) => alerts.map(({ name, expr }) => [name, expr] as const)),
  ...shown.flatMap(({ uid, panels, annotations }) => [
    ...panels.flatMap(({ title, targets = [] }) =>
      targets.map(({ expr }) => [`${uid}: ${title}`, expr] as const),
    ),
    ...annotations.list.map(({ expr }) => [`${uid}: annotation`, expr] as const),
  ]),
];

/** Label names of each series that the worker or the controller exports. */
const known = new Map<string, string[]>([['up', []]]);
for (const name of runtimeMetricNames) known.set(name, []);
for (const { name, type, labels, perPartition } of [
  ...workerMetricDeclarations,
  ...controllerMetricDeclarations,
]) {
  if (perPartition) continue;
  const names = type === 'histogram' ? [`${name}_bucket`, `${name}_sum`, `${name}_count`] : [name];
  for (const series of names) known.set(series, Object.keys(labels));
}

describe('the dashboards directory of the chart', () => {
  it('contains one file per Grafana dashboard, each listed in kustomization.yaml', () => {
    const names = dashboards.map(({ uid }) => `${uid}.json`).sort();
    const chart = path.join(root, 'charts/kvorum');
    expect(readdirSync(path.join(chart, 'dashboards')).sort()).toEqual(names);
    const kustomization = readFileSync(path.join(chart, 'kustomization.yaml'), 'utf8');
    for (const name of names) expect(kustomization).toContain(`dashboards/${name}`);
  });

  it.each(dashboards)('formats $uid without changing its content', ({ json }) => {
    expect(JSON.parse(formatCompactJson(json))).toEqual(JSON.parse(JSON.stringify(json)));
  });
});

describe.each(shown)('the dashboard $uid', ({ panels, templating }) => {
  it('each Grafana dashboard has variables for the data source, namespace and cluster', () => {
    expect(templating.list.map(({ name }) => name)).toEqual(
      expect.arrayContaining(['datasource', 'namespace', 'cluster']),
    );
  });

  it('each Grafana dashboard shows quorum write latency as a heat map and as quantiles', () => {
    const types = panels
      .filter(({ title }) => title.startsWith('Quorum write latency'))
      .map(({ type }) => type);
    expect(types).toEqual(expect.arrayContaining(['heatmap', 'timeseries']));
  });

  it('each Grafana dashboard has unique panel titles', () => {
    const titles = panels.filter(({ type }) => type !== 'row').map(({ title }) => title);
    expect(titles.filter((title, index) => titles.indexOf(title) !== index)).toEqual([]);
  });

  it('each Grafana dashboard has a description and a query for every panel', () => {
    for (const { type, title, description = '', targets = [] } of panels) {
      if (type === 'row') continue;
      expect([title, description.length > 15, targets.length > 0]).toEqual([title, true, true]);
    }
  });

  it('each Grafana dashboard has no panels that overlap or exceed the grid', () => {
    expect(new Set(panels.map(({ id }) => id)).size).toBe(panels.length);
    const taken = new Set<string>();
    for (const { gridPos, title } of panels) {
      expect([title, gridPos.x + gridPos.w <= 24]).toEqual([title, true]);
      for (let x = gridPos.x; x < gridPos.x + gridPos.w; x += 1) {
        for (let y = gridPos.y; y < gridPos.y + gridPos.h; y += 1) {
          expect([title, taken.has(`${x},${y}`)]).toEqual([title, false]);
          taken.add(`${x},${y}`);
        }
      }
    }
  });
});

it('the overview dashboard starts with write latency, request rate, error rate and replication health', () => {
  const firstLine = shown
    .find(({ uid }) => uid === 'kvorum')
    ?.panels.filter(({ gridPos }) => gridPos.y === 1);
  expect(firstLine?.map(({ title }) => title)).toEqual([
    'Quorum write latency p50',
    'Quorum write latency p99',
    'Request rate',
    'Error rate',
    'Replication health',
    'Partitions without quorum',
  ]);
});

describe('expressions', () => {
  it.each(expressions)('%s uses only existing series and labels', (_, expression) => {
    const selectors = [...expression.matchAll(/([a-z][a-z0-9_]*)\{([^}]*)\}/g)];
    expect(selectors.length).toBeGreaterThan(0);
    for (const [, name = '', matchers = ''] of selectors) {
      expect([name, known.has(name)]).toEqual([name, true]);
      const labels = [...matchers.matchAll(/(\w+)(?:=|!=|=~|!~)"/g)].map(([, label]) => label ?? '');
      const there = [...targetLabels, ...(known.get(name) ?? [])];
      expect([name, labels.filter((label) => !there.includes(label))]).toEqual([name, []]);
    }
  });

  it.each(expressions)('%s has a label selector on every series', (_, expression) => {
    const bare = expression
      .replace(/\{[^}]*\}/g, '{}')
      .replace(/"[^"]*"/g, '')
      .replace(/\b(by|on|group_left|group_right) \([^)]*\)/g, '');
    const names = [...bare.matchAll(/\b(kvorum|process|nodejs)_\w+(?!\w*\{)/g)].map(([name]) => name);
    expect(names.filter((name) => !bare.includes(`${name}{}`))).toEqual([]);
  });
});
