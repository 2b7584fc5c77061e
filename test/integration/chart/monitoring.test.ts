/**
 * Tests the chart's monitoring objects with all options enabled, and the example in manifests/monitoring: the
 * rules are valid and scoped to the release, the dashboards are unchanged, and each process is scraped once.
 * Helm is found through KVORUM_HELM or the PATH. Without it, the tests that render the chart are skipped.
 *
 * @level gate
 */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { beforeAll, describe, expect, it } from '@jest/globals';
import { parse, parseAllDocuments, stringify } from 'yaml';
import type { Rule, RulesFile } from '../../../tools/monitoring/rules-file.js';
import { helmProgram } from '../../support/optional-dependencies.js';
import { describeWith, itWith } from '../../support/conditional-tests.js';

const root = path.resolve(import.meta.dirname, '../../../..');
const chart = path.join(root, 'charts/kvorum');
const example = path.join(root, 'manifests/monitoring');

interface Relabeling {
  action?: string;
  sourceLabels: string[];
  targetLabel?: string;
  regex?: string;
}

interface KubernetesObject {
  apiVersion: string;
  kind: string;
  metadata: { name: string; namespace?: string; labels?: Record<string, string> };
  data?: Record<string, string>;
  spec?: Record<string, unknown>;
}

function read(file: string): string {
  return readFileSync(path.join(root, file), 'utf8');
}

function documents(text: string): KubernetesObject[] {
  return parseAllDocuments(text)
    .map((document) => document.toJS() as KubernetesObject | null)
    .filter((object) => object !== null);
}

function rulesIn({ groups }: RulesFile): Rule[] {
  return groups.flatMap(({ rules }) => rules);
}

/** Validates the rules with promtool, and throws if they are invalid. */
function checkRules(rules: RulesFile): void {
  const directory = mkdtempSync(path.join(tmpdir(), 'kvorum-chart-rules-'));
  try {
    const file = path.join(directory, 'rules.yaml');
    writeFileSync(file, stringify(rules));
    execFileSync('promtool', ['check', 'rules', file], { stdio: 'pipe' });
  } finally {
    rmSync(directory, { recursive: true });
  }
}

function template(...options: string[]): KubernetesObject[] {
  const kinds = ['ServiceMonitor', 'PrometheusRule'].map((kind) => `monitoring.coreos.com/v1/${kind}`);
  const versions = kinds.flatMap((kind) => ['--api-versions', kind]);
  const where = ['template', 'kv', chart, '--namespace', 'shop'];
  return documents(execFileSync(helmProgram, [...where, ...versions, ...options], { encoding: 'utf8' }));
}

const plainRules = parse(read('charts/kvorum/files/alerts.yaml')) as RulesFile;

describe('the standalone alerting rules', () => {
  itWith('prometheus')('pass promtool validation', () => {
    checkRules(plainRules);
  });
});

describe('the example manifests for Prometheus and Grafana', () => {
  const files = readdirSync(example).filter((name) => name.endsWith('.yaml'));

  it('are all listed in their kustomization, which lists no other files', () => {
    const { resources, configMapGenerator } = parse(read('manifests/monitoring/kustomization.yaml')) as {
      resources: string[];
      configMapGenerator: { name: string; files: string[] }[];
    };
    const named = configMapGenerator.flatMap((map) => map.files.map((file) => file.replace(/^.*=/, '')));
    for (const file of [...resources, ...named]) {
      expect([file, existsSync(path.join(example, file))]).toEqual([file, true]);
    }
    const notForKubernetes = ['kustomization.yaml', 'local.yaml'];
    expect(files.filter((file) => ![...resources, ...named, ...notForKubernetes].includes(file))).toEqual([]);
  });

  it('run both unprivileged, with a read-only file system and minimal RBAC permissions', () => {
    const objects = files.flatMap((file) => documents(read(`manifests/monitoring/${file}`)));
    const deployments = objects.filter(({ kind }) => kind === 'Deployment');
    expect(deployments.map(({ metadata }) => metadata.name).sort()).toEqual(['grafana', 'prometheus']);
    for (const { spec } of deployments) {
      expect((spec?.template as { spec: object }).spec).toMatchObject({
        securityContext: { runAsNonRoot: true, seccompProfile: { type: 'RuntimeDefault' } },
        containers: [{ securityContext: { readOnlyRootFilesystem: true, capabilities: { drop: ['ALL'] } } }],
      });
    }
    const role = objects.find(({ kind }) => kind === 'ClusterRole') as { rules?: unknown } | undefined;
    expect(role?.rules).toEqual([{ apiGroups: [''], resources: ['pods'], verbs: ['get', 'list', 'watch'] }]);
  });

  it('add the target labels that the alerts and dashboards use', () => {
    const scrape = parse(read('manifests/monitoring/scrape.yaml')) as {
      scrape_configs: { relabel_configs: { target_label?: string; source_labels: string[] }[] }[];
    };
    const created = scrape.scrape_configs[0]?.relabel_configs.map(({ target_label: label }) => label);
    expect(created).toEqual(expect.arrayContaining(['namespace', 'cluster', 'component', 'instance']));
  });
});

describeWith('helm')('the chart with all options enabled', () => {
  let objects: KubernetesObject[] = [];
  beforeAll(() => {
    objects = template('--values', path.join(chart, 'ci/everything-values.yaml'));
  });
  const only = (kind: string, name = 'kv') => {
    const found = objects.filter((object) => object.kind === kind && object.metadata.name === name);
    expect(found).toHaveLength(1);
    return found[0];
  };

  itWith('prometheus')('renders a valid PrometheusRule with all alerts', () => {
    const object = only('PrometheusRule');
    expect(object?.metadata).toMatchObject({ namespace: 'shop', labels: { release: 'prometheus' } });
    const rules = object?.spec as unknown as RulesFile;
    checkRules(rules);
    expect(rulesIn(rules).map(({ alert }) => alert)).toEqual(rulesIn(plainRules).map(({ alert }) => alert));
  });

  it('the Helm chart restricts the alerting rules to its own namespace and cluster, and sets their runbook URLs', () => {
    const rules = rulesIn(only('PrometheusRule')?.spec as unknown as RulesFile);
    rulesIn(plainRules).forEach((plain, index) => {
      const rule = rules[index];
      const selectors = [...(rule?.expr ?? '').matchAll(/\w\{([^}]*)\}/g)].map(([, matchers]) => matchers);
      expect(selectors.length).toBeGreaterThan(0);
      for (const matchers of selectors) expect(matchers).toContain('namespace="shop",cluster="kv"');
      const widened = rule?.expr.replaceAll('namespace="shop",cluster="kv"', 'cluster!=""');
      const annotations = {
        ...plain.annotations,
        runbook_url: `https://runbooks.example/kvorum/${plain.alert}.md`,
      };
      expect({ ...rule, expr: widened }).toEqual({ ...plain, annotations });
    });
  });

  it('the Helm chart renders a ServiceMonitor that scrapes each pod once and uses the pod name as the instance label', () => {
    const spec = only('ServiceMonitor')?.spec as {
      selector: object;
      endpoints: { port: string; path: string; relabelings: Relabeling[] }[];
    };
    expect(spec.selector).toMatchObject({ matchLabels: { 'app.kubernetes.io/instance': 'kv' } });
    expect(spec.endpoints).toHaveLength(1);
    const [endpoint] = spec.endpoints;
    expect(endpoint).toMatchObject({ port: 'ops', path: '/metrics' });
    expect(endpoint?.relabelings).toContainEqual({
      action: 'drop',
      sourceLabels: ['__meta_kubernetes_service_name'],
      regex: 'kv',
    });
    const created = Object.fromEntries(
      endpoint?.relabelings.map(({ targetLabel, sourceLabels }) => [targetLabel, sourceLabels[0]]) ?? [],
    ) as object;
    expect(created).toMatchObject({
      cluster: '__meta_kubernetes_pod_label_app_kubernetes_io_instance',
      component: '__meta_kubernetes_pod_label_app_kubernetes_io_component',
      instance: '__meta_kubernetes_pod_name',
    });
  });

  it('the Helm chart renders the dashboards in a ConfigMap with the label that Grafana’s sidecar looks for', () => {
    const object = only('ConfigMap', 'kv-dashboards');
    expect(object?.metadata.labels).toMatchObject({ grafana_dashboard: '1' });
    const names = readdirSync(path.join(chart, 'dashboards'));
    expect(Object.keys(object?.data ?? {}).sort()).toEqual(names.sort());
    for (const name of names) {
      const dashboard: unknown = JSON.parse(read(`charts/kvorum/dashboards/${name}`));
      expect(JSON.parse(object?.data?.[name] ?? '')).toEqual(dashboard);
    }
    // Size limit of the last-applied-configuration annotation that kubectl apply writes.
    expect(JSON.stringify(object).length).toBeLessThan(262_144);
  });

  it('the Helm chart renders no monitoring objects when monitoring is disabled', () => {
    const off = ['serviceMonitor', 'prometheusRule'].flatMap((name) => [
      '--set',
      `metrics.${name}.enabled=false`,
    ]);
    const kinds = template(...off).map(({ kind }) => kind);
    for (const kind of ['ServiceMonitor', 'PrometheusRule', 'ConfigMap']) expect(kinds).not.toContain(kind);
  });
});
