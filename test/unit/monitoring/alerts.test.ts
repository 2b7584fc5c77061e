/**
 * Uses Prometheus's promtool to check that each alert fires only when it should, and checks that each has a
 * runbook.
 *
 * @level gate
 */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from '@jest/globals';
import { stringify } from 'yaml';
import { alertGroups } from '../../../tools/monitoring/alerts.js';
import type { Alert, AlertGroup } from '../../../tools/monitoring/alert.js';
import { buildRulesFile, formatRulesYaml, runbookDirectory } from '../../../tools/monitoring/rules-file.js';
import { parsePrometheusDuration, scaleRuleDurations } from '../../../tools/monitoring/time-scaled-rules.js';
import { clusterLabels, type AlertCases, type Case } from './cases/alert-case.js';
import { availabilityCases } from './cases/availability-cases.js';
import { controlCases } from './cases/control-cases.js';
import { durabilityCases } from './cases/durability-cases.js';
import { latencyCases } from './cases/latency-cases.js';
import { resourceCases } from './cases/resource-cases.js';
import { itWith } from '../../support/conditional-tests.js';

const root = path.resolve(import.meta.dirname, '../../../..');
const runbooks = path.join(root, 'docs/runbooks');
const alerts = alertGroups.flatMap((group) => group.alerts);
const cases: Record<string, AlertCases> = {
  ...availabilityCases,
  ...controlCases,
  ...durabilityCases,
  ...latencyCases,
  ...resourceCases,
};

function promtool(...commandArguments: string[]): string {
  try {
    return execFileSync('promtool', commandArguments, { encoding: 'utf8', stdio: 'pipe' });
  } catch (error) {
    const { stdout = '', stderr = '' } = error as { stdout?: string; stderr?: string };
    throw new Error(`promtool ${commandArguments.join(' ')}\n${stdout}${stderr}`, { cause: error });
  }
}

function thrownBy(act: () => unknown): string {
  try {
    act();
  } catch (error) {
    return String(error);
  }
  return 'nothing';
}

/** Builds a promtool unit test. */
function unitTest(alertname: string, { series, at }: Case, expected: object[]): object {
  return {
    interval: '1m',
    input_series: Object.entries(series).map(([name, values]) => ({ series: name, values })),
    alert_rule_test: [{ eval_time: at, alertname, exp_alerts: expected }],
  };
}

function casesOf(name: string): AlertCases {
  const found = cases[name];
  if (found === undefined) throw new Error(`no cases of ${name}`);
  return found;
}

/** Builds the labels and annotations that the firing alert is expected to have. */
function expectedOf({ name, severity }: Alert): object {
  const { nowhere, labels, summary, description } = casesOf(name).fires;
  return {
    exp_labels: { ...(nowhere === true ? {} : clusterLabels), ...labels, severity },
    exp_annotations: { summary, description, runbook_url: `${runbookDirectory}/${name}.md` },
  };
}

describe('alerts', () => {
  let directory = '';
  beforeAll(() => {
    directory = mkdtempSync(path.join(tmpdir(), 'kvorum-alerts-'));
    writeFileSync(path.join(directory, 'alerts.yaml'), formatRulesYaml(buildRulesFile(alertGroups)));
  });
  afterAll(() => {
    rmSync(directory, { recursive: true });
  });

  /** Runs all tests of a group in one promtool process, because its startup dominates the run time. */
  function runTests(group: AlertGroup, tests: object[]): string {
    writeFileSync(path.join(directory, 'group.yaml'), formatRulesYaml(buildRulesFile([group])));
    const file = path.join(directory, 'test.yaml');
    writeFileSync(file, stringify({ rule_files: ['group.yaml'], evaluation_interval: '1m', tests }));
    return promtool('test', 'rules', file);
  }

  itWith('prometheus')('are well formed', () => {
    const output = promtool('check', 'rules', path.join(directory, 'alerts.yaml'));
    expect(output).toContain(`SUCCESS: ${alerts.length} rules`);
    expect(alerts.length).toBeGreaterThanOrEqual(15);
    expect(new Set(alerts.map(({ name }) => name)).size).toBe(alerts.length);
  });

  it('each have an entry in the table of alert test cases', () => {
    expect(Object.keys(cases).sort()).toEqual(alerts.map(({ name }) => name).sort());
  });

  itWith('prometheus').each(alertGroups)(
    'in $name fire with the expected labels and annotations',
    (group) => {
      const tests = group.alerts.map((alert) =>
        unitTest(alert.name, casesOf(alert.name).fires, [expectedOf(alert)]),
      );
      expect(runTests(group, tests)).toContain('SUCCESS');
    },
  );

  itWith('prometheus').each(alertGroups)('in $name do not fire for near misses', (group) => {
    const tests = group.alerts.map(({ name }) => unitTest(name, casesOf(name).silent, []));
    expect(runTests(group, tests)).toContain('SUCCESS');
  });

  itWith('prometheus')(
    'fail the promtool check both when they fire unexpectedly and when they do not fire',
    () => {
      const [group] = alertGroups;
      if (group === undefined) throw new Error('no groups');
      const loud = group.alerts.map(({ name }) => unitTest(name, casesOf(name).fires, []));
      const quiet = group.alerts.map((alert) => {
        return unitTest(alert.name, casesOf(alert.name).silent, [expectedOf(alert)]);
      });
      for (const tests of [loud, quiet]) {
        const output = thrownBy(() => runTests(group, tests));
        const named = group.alerts.filter(({ name }) => output.includes(`alertname: ${name}, time`));
        expect(named).toEqual(group.alerts);
      }
    },
  );

  it.each(alerts.map(({ name }) => name))('%s has a runbook with the standard sections', (name) => {
    const file = path.join(runbooks, `${name}.md`);
    expect(existsSync(file)).toBe(true);
    const page = readFileSync(file, 'utf8');
    expect(page.startsWith(`# ${name}\n`)).toBe(true);
    const sections = ['## Meaning', '## Impact', '## Diagnosis', '## Mitigation'];
    expect([...page.matchAll(/^## .*$/gm)].map(([heading]) => heading)).toEqual(sections);
    for (const section of page.split(/^## /m).slice(1)) expect(section.length).toBeGreaterThan(40);
    expect(page).toMatch(/```(sh|promql)\n/);
  });

  it('correspond one-to-one to the runbooks', () => {
    const pages = readdirSync(runbooks).map((file) => file.replace(/\.md$/, ''));
    expect(pages.sort()).toEqual(alerts.map(({ name }) => name).sort());
  });
});

describe('shortening the durations of alerting rules for tests', () => {
  const fast = scaleRuleDurations(buildRulesFile(alertGroups), 60, 5);
  const slow = buildRulesFile(alertGroups);

  it('changes only the range, `offset` and `for` durations', () => {
    const withoutDurations = (text: string) => text.replace(/\[\w+\]|offset \w+/g, '');
    fast.groups.forEach((group, index) => {
      const same = slow.groups[index]?.rules ?? [];
      expect(group.rules.map(({ alert }) => alert)).toEqual(same.map(({ alert }) => alert));
      group.rules.forEach((rule, at) => {
        expect(withoutDurations(rule.expr)).toBe(withoutDurations(same[at]?.expr ?? ''));
        expect(rule.labels).toEqual(same[at]?.labels);
        expect(rule.annotations).toEqual(same[at]?.annotations);
      });
    });
  });

  it('divides each duration, but keeps rate windows long enough for several scrapes', () => {
    const [rule] = scaleRuleDurations(
      {
        groups: [
          {
            name: 'g',
            rules: [
              {
                alert: 'A',
                expr: 'rate(a[10m]) > 300 and b offset 2m',
                for: '1h30m',
                labels: { severity: 'warning' },
                annotations: { summary: '', description: 'for 10m', runbook_url: '' },
              },
            ],
          },
        ],
      },
      60,
      15,
    ).groups.flatMap(({ rules }) => rules);
    expect(rule).toMatchObject({ expr: 'rate(a[15s]) > 300 and b offset 2s', for: '90s' });
    expect(rule?.annotations.description).toBe('for 10m');
  });

  it('relies on a parser that converts Prometheus durations such as 1h30m to seconds', () => {
    expect(['30s', '5m', '1h30m', '14d'].map(parsePrometheusDuration)).toEqual([30, 300, 5_400, 1_209_600]);
    expect(() => parsePrometheusDuration('5 minutes')).toThrow('not a duration');
  });
});
