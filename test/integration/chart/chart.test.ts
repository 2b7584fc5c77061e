/**
 * Tests the Helm chart: lint, every shipped values file, stable object names, minimal RBAC permissions, and
 * the values schema. Helm is found through KVORUM_HELM or the PATH. Without it, the tests that render the
 * chart are reported as skipped.
 *
 * @level gate
 */
import { spawnSync } from 'node:child_process';
import { readFileSync, readdirSync } from 'node:fs';
import path from 'node:path';
import { beforeAll, describe, expect, it } from '@jest/globals';
import { Ajv } from 'ajv';
import { parse, parseAllDocuments } from 'yaml';
import { parseGrant } from '../../../platform/access/policy-parser.js';
import { helmProgram } from '../../support/optional-dependencies.js';
import { describeWith } from '../../support/conditional-tests.js';

const root = path.resolve(import.meta.dirname, '../../../..');
const chart = path.join(root, 'charts/kvorum');
const monitoring = ['ServiceMonitor', 'PrometheusRule'].flatMap((kind) => [
  '--api-versions',
  `monitoring.coreos.com/v1/${kind}`,
]);

interface KubernetesObject {
  apiVersion: string;
  kind: string;
  metadata: { name: string; namespace?: string; labels?: Record<string, string> };
  spec?: Record<string, unknown>;
  data?: Record<string, string>;
  rules?: { apiGroups: string[]; resources?: string[]; verbs: string[]; resourceNames?: string[] }[];
}

interface CustomResource {
  spec: { versions: { schema: { openAPIV3Schema: object } }[] };
}

function runHelm(...commandArguments: string[]) {
  const { status, stdout, stderr } = spawnSync(helmProgram, commandArguments, { encoding: 'utf8' });
  return { status, stdout, stderr };
}

function template(...options: string[]): KubernetesObject[] {
  const { status, stdout, stderr } = runHelm('template', 'kv', chart, '--namespace', 'shop', ...options);
  if (status !== 0) throw new Error(stderr);
  return parseAllDocuments(stdout)
    .map((document) => document.toJS() as KubernetesObject | null)
    .filter((object) => object !== null);
}

function readYaml(file: string): unknown {
  return parse(readFileSync(path.join(root, file), 'utf8'));
}

function kindsAndNames(objects: KubernetesObject[]): string[] {
  return objects.map(({ kind, metadata }) => `${kind} ${metadata.name}`).sort();
}

const valuesFiles = readdirSync(path.join(chart, 'ci'));
const schema = JSON.parse(readFileSync(path.join(chart, 'values.schema.json'), 'utf8')) as object;

function schemaFaults(values: unknown): string {
  const ajv = new Ajv({ allErrors: true, strict: false });
  return ajv.validate(schema, values) ? '' : ajv.errorsText();
}

/** Returns the default values with the value at the dotted path `at` replaced. */
function changed(at: string, value: unknown): unknown {
  const values = readYaml('charts/kvorum/values.yaml') as Record<string, unknown>;
  const steps = at.split('.');
  const last = steps.pop() ?? '';
  let inner = values;
  for (const step of steps) inner = inner[step] as Record<string, unknown>;
  inner[last] = value;
  return values;
}

/** The Roles for the operator, for backups and for restores. */
const roleKinds = ['Role', 'Role', 'Role'];
/** The ClusterRole of the operator, and those that extend `view` and `admin`. */
const clusterRoleKinds = ['ClusterRole', 'ClusterRole', 'ClusterRole'];
const always = ['Deployment', 'KvorumAccess', 'KvorumCluster', 'Pod', 'Service'];
const kindsWith: Record<string, string[]> = {
  'everything-values.yaml': [
    ...[
      ...clusterRoleKinds,
      'ClusterRoleBinding',
      'ConfigMap',
      'Deployment',
      'KvorumAccess',
      'KvorumAccess',
      'KvorumAccess',
      'KvorumAccess',
      'KvorumCluster',
      ...['NetworkPolicy', 'NetworkPolicy', 'NetworkPolicy'],
      'Pod',
    ],
    ...[
      'PodDisruptionBudget',
      'PrometheusRule',
      ...roleKinds,
      'RoleBinding',
      'Service',
      'ServiceAccount',
      'ServiceMonitor',
    ],
  ],
  'minimal-values.yaml': [
    ...clusterRoleKinds,
    'ClusterRoleBinding',
    ...always,
    ...roleKinds,
    'RoleBinding',
    'ServiceAccount',
  ].sort(),
  'namespaced-values.yaml': [
    ...[
      ...always,
      'PodDisruptionBudget',
      'PrometheusRule',
      ...roleKinds,
      'RoleBinding',
      'ServiceAccount',
      'ServiceMonitor',
    ].sort(),
  ],
  'restricted-values.yaml': [...always, 'PodDisruptionBudget', 'PrometheusRule', 'ServiceMonitor'].sort(),
};

describe('the schema of the Helm values', () => {
  it('accepts the defaults', () => {
    expect(schemaFaults(readYaml('charts/kvorum/values.yaml'))).toBe('');
  });

  it.each([
    ['cluster.workers', '4'],
    ['cluster.workers', 0],
    ['cluster.workers', 65],
    ['cluster.replicationFactor', 2],
    ['cluster.partitions', 100],
    ['cluster.storage.size', 'large'],
    ['cluster.worker', 4],
    ['cluster.access', { carts: { subjects: [{ tokenSha256: 'ab' }], rules: [{ verbs: ['read'] }] } }],
    ['cluster.resources.request', {}],
    ['cluster.rebalance.maxBytesPerSecond', 1],
    ['image.pullPolicy', 'Sometimes'],
    ['image.repository', 'kvorum:latest'],
    ['image.repository', ''],
    ['image.tag', 'a b'],
    ['operator.replicas', 0],
    ['operator.logLevel', 'trace'],
    ['image.digest', 'sha256:short'],
    ['metrics.serviceMonitor.interval', '15'],
    ['networkPolicy.enabled', 'yes'],
    ['clusters', {}],
  ])('rejects %s: %j', (at, value) => {
    expect(schemaFaults(changed(at, value))).not.toBe('');
  });

  it('has a comment in values.yaml for every setting', () => {
    const lines = readFileSync(path.join(chart, 'values.yaml'), 'utf8').split('\n');
    // These settings are covered by a preceding comment or are standard Kubernetes fields.
    const plain = /^(cpu|memory|labels|annotations|podLabels|podAnnotations|tolerations|affinity)\b/;
    const uncommented = lines.filter((line, index) => {
      const key = line.trim();
      const isSetting = /^[A-Za-z_]+: \S/.test(key) && !plain.test(key);
      return (
        isSetting && !/^\s*#/.test(lines[index - 1] ?? '') && !line.startsWith('grafana', line.search(/\S/))
      );
    });
    expect(uncommented.map((line) => line.trim())).toEqual([]);
  });
});

describe('the KvorumCluster examples', () => {
  const definition = readYaml('charts/kvorum/crds/kvorumclusters.yaml') as {
    spec: { versions: { schema: { openAPIV3Schema: object } }[] };
  };
  const ajv = new Ajv({ allErrors: true, strict: false, validateFormats: false });
  const validate = ajv.compile(closed(definition.spec.versions[0]?.schema.openAPIV3Schema ?? {}) as object);

  /**
   * Forbids additional properties. The API server prunes unknown fields, but in an example they are mistakes.
   */
  function closed(value: unknown): unknown {
    if (Array.isArray(value)) return value.map(closed);
    if (typeof value !== 'object' || value === null) return value;
    const entries = Object.entries(value).map(([key, inner]) => [key, closed(inner)]);
    const copy = Object.fromEntries(entries) as Record<string, unknown>;
    const isObject = copy.type === 'object' && 'properties' in copy && !('additionalProperties' in copy);
    return isObject && copy.description !== undefined ? { ...copy, additionalProperties: false } : copy;
  }

  it.each(readdirSync(path.join(root, 'manifests/examples')))('%s is valid against the CRD', (file) => {
    const example = readYaml(`manifests/examples/${file}`) as KubernetesObject;
    expect(example.kind).toBe('KvorumCluster');
    validate(example);
    expect(validate.errors ?? []).toEqual([]);
  });

  it('fail schema validation when an unknown field is added', () => {
    const example = readYaml('manifests/examples/small.yaml') as KubernetesObject;
    expect(validate({ ...example, spec: { ...example.spec, replicas: 3 } })).toBe(false);
  });
});

describeWith('helm')('the rendered chart', () => {
  let objects: KubernetesObject[] = [];
  beforeAll(() => {
    objects = template();
  });

  it('the Helm chart passes helm lint with the default values and with each CI values file', () => {
    for (const options of [[], ...valuesFiles.map((file) => ['--values', path.join(chart, 'ci', file)])]) {
      const { status, stdout, stderr } = runHelm('lint', '--strict', chart, ...options);
      expect(`${status === 0 ? '' : stdout}${stderr.replace(/^.*level=.*$/gm, '').trim()}`).toBe('');
    }
  });

  it('keeps names that look like numbers or booleans as strings', () => {
    const render = (cluster: string, name: string) => {
      const values = [
        ...[
          `fullnameOverride=${cluster}`,
          `serviceAccount.name=${name}1`,
          `cluster.pod.serviceAccountName=${name}2`,
        ],
        ...[
          `cluster.storage.className=${name}`,
          `operator.priorityClassName=${name}`,
          `cluster.clients.caNamespaces={${name}3}`,
        ],
      ];
      const all = ['--values', path.join(chart, 'ci/everything-values.yaml'), ...monitoring];
      const rendered = template(...all, '--namespace', name, '--set-string', values.join());
      return JSON.stringify(rendered, null, 1);
    };
    const expected = render('any-cluster', 'any-name')
      .replaceAll('any-cluster', 'true')
      .replaceAll('any-name', '2027');
    expect(render('true', '2027')).toBe(expected);
  });

  it('gives the test pod a valid host name in a numeric namespace', () => {
    const pod = template('--namespace', '2027').find(({ kind }) => kind === 'Pod');
    expect(JSON.stringify(pod)).toContain('{"name":"STORE","value":"kv.2027.svc"}');
  });

  it('the Helm chart renders the expected object names and labels', () => {
    expect(kindsAndNames(objects)).toEqual([
      'ClusterRole kvorum:shop:kv:admin',
      'ClusterRole kvorum:shop:kv:operator',
      'ClusterRole kvorum:shop:kv:view',
      'ClusterRoleBinding kvorum:shop:kv:operator',
      'Deployment kv-operator',
      'KvorumAccess kv-own-namespace',
      'KvorumCluster kv',
      'Pod kv-test',
      'PodDisruptionBudget kv-operator',
      'Role kv-backups',
      'Role kv-operator',
      'Role kv-restores',
      'RoleBinding kv-operator',
      'Service kv-operator',
      'ServiceAccount kv-operator',
    ]);
    for (const { metadata } of objects) {
      expect(metadata.labels).toMatchObject({
        'app.kubernetes.io/name': 'kvorum',
        'app.kubernetes.io/instance': 'kv',
      });
    }
  });

  it.each(valuesFiles)('renders with %s', (file) => {
    const withFile = template('--values', path.join(chart, 'ci', file), ...monitoring);
    expect(withFile.some(({ kind }) => kind === 'KvorumCluster')).toBe(true);
    expect(withFile.map(({ kind }) => kind).sort()).toEqual(kindsWith[file]);
  });

  it('the Helm chart applies the image settings to the operator, the workers and the test pod', () => {
    const set = ['repository=r.example/k', 'tag=v9', 'pullPolicy=Always'].flatMap((value) => [
      '--set',
      `image.${value}`,
    ]);
    const rendered = template(...set);
    const cluster = rendered.find(({ kind }) => kind === 'KvorumCluster');
    expect(cluster?.spec).toMatchObject({ image: 'r.example/k:v9', imagePullPolicy: 'Always' });
    const text = JSON.stringify(rendered.filter(({ kind }) => kind === 'Deployment' || kind === 'Pod'));
    expect([...text.matchAll(/"image":"([^"]*)"/g)].map(([, image]) => image)).toEqual([
      'r.example/k:v9',
      'r.example/k:v9',
    ]);
    expect([...text.matchAll(/"imagePullPolicy":"([^"]*)"/g)].map(([, policy]) => policy)).toEqual([
      'Always',
      'Always',
    ]);
  });

  it('the Helm chart renders a KvorumCluster that has only fields defined in the CRD', () => {
    const definition = readYaml('charts/kvorum/crds/kvorumclusters.yaml') as {
      spec: {
        versions: { schema: { openAPIV3Schema: { properties: { spec: { properties: object } } } } }[];
      };
    };
    const known = Object.keys(
      definition.spec.versions[0]?.schema.openAPIV3Schema.properties.spec.properties ?? {},
    );
    const everything = template('--values', path.join(chart, 'ci/everything-values.yaml'));
    const cluster = everything.find(({ kind }) => kind === 'KvorumCluster');
    expect(known).toEqual(expect.arrayContaining(Object.keys(cluster?.spec ?? { none: 0 })));
  });

  it('the Helm chart renders valid KvorumAccess objects that workers can parse', () => {
    const everything = template('--values', path.join(chart, 'ci/everything-values.yaml'));
    const objects = everything.filter(({ kind }) => kind === 'KvorumAccess');
    expect(objects.map((object) => parseGrant(object))).toMatchObject([
      { name: 'kv-carts', rules: [{ keys: ['carts/*', '{order-7}*'], verbs: ['read', 'write'] }] },
      { name: 'kv-own-namespace', rules: [{ keys: ['*'] }] },
      { name: 'kv-teams', rules: [{ keys: ['{namespace}/*'] }] },
      { name: 'kv-views', subjects: [{ tokenSha256: '1'.repeat(64) }] },
    ]);
    expect(objects.map(({ spec }) => spec?.cluster)).toEqual(['kv', 'kv', 'kv', 'kv']);
    const definition = readYaml('charts/kvorum/crds/kvorumaccesses.yaml') as CustomResource;
    const ajv = new Ajv({ allErrors: true, strict: false, validateFormats: false });
    const fits = ajv.compile(definition.spec.versions[0]?.schema.openAPIV3Schema ?? {});
    expect(objects.map((object) => fits(object))).toEqual([true, true, true, true]);
  });

  it('the Helm chart grants the ServiceAccounts in the release namespace access to the cluster by default', () => {
    const own = (...options: string[]) =>
      template(...options).find(({ kind }) => kind === 'KvorumAccess')?.spec?.subjects;
    expect(own()).toEqual([{ serviceAccount: { namespace: 'shop', name: '*' } }]);
    expect(own('--set', 'cluster.clients.grantNamespaceAccess=false')).toBeUndefined();
    expect(own('--is-upgrade')).toBeDefined();
  });

  it('the Helm chart lets the operator update only the CA ConfigMap in each of caNamespaces', () => {
    const rendered = template('--set', 'cluster.clients.caNamespaces={bank,shop,bank}');
    const elsewhere = rendered.filter(({ metadata }) => metadata.namespace === 'bank');
    expect(elsewhere.map(({ kind }) => kind).sort()).toEqual(['ConfigMap', 'Role', 'RoleBinding']);
    expect(elsewhere.flatMap(({ rules = [] }) => rules)).toEqual([
      { apiGroups: [''], resources: ['configmaps'], resourceNames: ['kv-ca'], verbs: ['get', 'update'] },
    ]);
    expect(rendered.filter(({ metadata }) => metadata.name === 'kv-ca')).toHaveLength(1);
  });

  it('the Helm chart lets the operator read, but not write, the Secret in caSecretName', () => {
    const rules = template('--set', 'cluster.clients.caSecretName=company').flatMap(
      ({ rules = [] }) => rules,
    );
    const matching = rules.filter(({ resourceNames }) => resourceNames?.includes('company'));
    expect(matching.map(({ verbs }) => verbs)).toEqual([['get']]);
  });

  it('the Helm chart grants the operator minimal RBAC permissions, with no wildcards and no access to unrelated Secrets', () => {
    const roles = objects.filter(
      ({ kind, metadata }) => /^(Cluster)?Role$/.test(kind) && metadata.name.endsWith('operator'),
    );
    expect(roles).toHaveLength(2);
    for (const { kind, rules = [] } of roles) {
      expect(JSON.stringify(rules)).not.toContain('*');
      const overSecrets = rules.filter(({ resources = [] }) => resources.includes('secrets'));
      if (kind !== 'ClusterRole') {
        // The operator creates the cluster key and the serving certificate, and reads no other Secrets.
        const own = { apiGroups: [''], resources: ['secrets'] };
        expect(overSecrets).toEqual([
          { ...own, verbs: ['create'] },
          { ...own, resourceNames: ['kv-cluster-key'], verbs: ['get'] },
          { ...own, resourceNames: ['kv-tls', 'kv-tls-authority'], verbs: ['get', 'update'] },
        ]);
        continue;
      }
      expect(overSecrets).toEqual([]);
      const writing = rules.filter(({ verbs }) =>
        verbs.some((verb) => !['get', 'list', 'watch'].includes(verb)),
      );
      expect(writing.map(({ resourceNames }) => resourceNames)).toEqual([
        ['clusters', 'accesses', 'backups', 'backupschedules', 'restores'].map(
          (kind) => `kvorum${kind}.kvorum.dev`,
        ),
      ]);
    }
  });

  it('the Helm chart gives the operator read-only access to CRDs if crds.manage is false', () => {
    const rendered = template('--set', 'crds.manage=false');
    const rules = rendered.flatMap((object) => object.rules ?? []);
    const rule = rules.find(({ resources }) => resources?.includes('customresourcedefinitions'));
    expect(rule?.verbs).toEqual(['get', 'list', 'watch']);
    expect(JSON.stringify(rendered)).toContain('{"name":"KVORUM_CRD_FILE","value":"none"}');
  });

  it('the Helm chart renders a ServiceMonitor and a PrometheusRule only if their CRDs are installed', () => {
    const kinds = new Set(objects.map(({ kind }) => kind));
    expect(kinds.has('ServiceMonitor') || kinds.has('PrometheusRule')).toBe(false);
    const known = new Set(template(...monitoring).map(({ kind }) => kind));
    expect(known.has('ServiceMonitor') && known.has('PrometheusRule')).toBe(true);
  });

  it('the Helm chart adds prometheus.io scrape annotations to the operator pod', () => {
    const annotations = (options: string[]) => {
      const deployment = template(...options).find(({ kind }) => kind === 'Deployment');
      return (deployment?.spec?.template as { metadata: { annotations: object } }).metadata.annotations;
    };
    const scraped = { 'prometheus.io/scrape': 'true', 'prometheus.io/port': '8080' };
    expect(annotations([])).toMatchObject(scraped);
    const off = ['--set-string', 'operator.podAnnotations.prometheus\\.io/scrape=false'];
    expect(annotations(off)).toMatchObject({ ...scraped, 'prometheus.io/scrape': 'false' });
  });

  it('the Helm chart runs the operator and the test pod under the restricted Pod Security Standard', () => {
    const pods = [
      (objects.find(({ kind }) => kind === 'Deployment')?.spec?.template as { spec: object } | undefined)
        ?.spec,
      objects.find(({ kind }) => kind === 'Pod')?.spec,
    ];
    for (const spec of pods) {
      expect(spec).toMatchObject({
        securityContext: { runAsNonRoot: true, seccompProfile: { type: 'RuntimeDefault' } },
        containers: [
          {
            securityContext: {
              allowPrivilegeEscalation: false,
              readOnlyRootFilesystem: true,
              capabilities: { drop: ['ALL'] },
            },
          },
        ],
      });
    }
  });

  it.each([
    [
      'a release name that cannot be the name of a Service',
      ['template', '1kv', chart],
      'must start with a letter',
    ],
    ['a release name that is too long', ['template', 'k'.repeat(41), chart], '40 characters'],
    ['a value that does not exist', ['template', 'kv', chart, '--set', 'cluster.worker=4'], 'worker'],
    ['a tag in the repository', ['template', 'kv', chart, '--set', 'image.repository=a:b'], 'repository'],
  ])('rejects %s', (_, commandArguments, reason) => {
    const { status, stderr } = runHelm(...commandArguments);
    expect(status).not.toBe(0);
    expect(stderr).toContain(reason);
  });
});
