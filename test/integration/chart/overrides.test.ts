/**
 * Tests the chart's overrides, its backup objects, its aggregated roles and its use as a subchart.
 *
 * @level gate
 */
import { spawnSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from '@jest/globals';
import { parseAllDocuments } from 'yaml';
import type { Metadata, PodSpec } from '../../../operator/kubernetes/api/api-objects.js';
import { desiredPod } from '../../../operator/kubernetes/objects/desired-pod.js';
import { manifestErrors } from '../../support/chart-schemas.js';
import { buildCluster } from '../../support/cluster-builder.js';
import { repositoryRoot } from '../../support/code-blocks.js';
import { describeWith } from '../../support/conditional-tests.js';
import { helmProgram } from '../../support/optional-dependencies.js';
import { createParentChart } from '../../support/parent-chart.js';

interface Rule {
  apiGroups?: string[];
  resources?: string[];
  verbs: string[];
}
interface Rendered {
  kind: string;
  metadata: Metadata;
  spec: Record<string, unknown>;
  rules: Rule[];
}

const ownChart = path.join(repositoryRoot, 'charts/kvorum');
const digest = `sha256:${'a'.repeat(64)}`;

function render(values: object, { chart = ownChart, release = 'kv', namespace = 'shop' } = {}): Rendered[] {
  const commandArguments = ['template', release, chart, '--namespace', namespace, '--values', '-'];
  const input = JSON.stringify(values);
  const { status, stdout, stderr } = spawnSync(helmProgram, commandArguments, { input, encoding: 'utf8' });
  if (status !== 0) throw new Error(stderr);
  return parseAllDocuments(stdout).flatMap((document) => (document.toJS() as Rendered | null) ?? []);
}

const ofKind = (objects: Rendered[], kind: string) => objects.filter((object) => object.kind === kind);
const namesOf = (objects: Rendered[], kind: string) =>
  ofKind(objects, kind).map(({ metadata }) => metadata.name);
const specOf = (objects: Rendered[], kind = 'KvorumCluster') => ofKind(objects, kind)[0]?.spec ?? {};

/** Returns the pods of the operator, of `helm test` and of the workers. */
function podsOf(objects: Rendered[]): PodSpec[] {
  const operator = (specOf(objects, 'Deployment').template as { spec: PodSpec }).spec;
  return [operator, specOf(objects, 'Pod'), desiredPod(buildCluster(specOf(objects)), null).spec ?? {}];
}

describeWith('helm')('the overrides of the chart', () => {
  it('are omitted from the KvorumCluster by default', () => {
    const spec = specOf(render({}));
    expect(Object.keys(spec).sort().join(' ')).toBe(
      'heartbeat image imagePullPolicy paused rebalance replacementDelaySeconds resources storage workers',
    );
    expect(spec.storage).toEqual({ size: '10Gi' });
  });

  it('are passed to the KvorumCluster', () => {
    const cluster = {
      ...{ logLevel: 'debug', clusterDomain: 'k8s.example', storage: { annotations: { tier: 'gold' } } },
      ...{ extraEnv: [{ name: 'A', value: '1' }], extraEnvFrom: [{ secretRef: { name: 'env' } }] },
      extraVolumes: [{ name: 'ca', configMap: { name: 'ca' } }],
      extraVolumeMounts: [{ name: 'ca', mountPath: '/mnt/ca' }],
      service: { type: 'NodePort', annotations: { note: 'a' }, nodePorts: { https: 30_443 } },
      pod: { serviceAccountName: 'existing', topologySpreadConstraints: [{ maxSkew: 1 }] },
      backup: { resources: { limits: { cpu: '1' } }, pod: { nodeSelector: { pool: 'batch' } } },
      clients: { tlsSecretName: 'company' },
    };
    const objects = render({ cluster });
    expect(specOf(objects)).toMatchObject(cluster);
    expect(manifestErrors({ ...ofKind(objects, 'KvorumCluster')[0] })).toEqual([]);
    expect(namesOf(objects, 'ServiceAccount')).toEqual(['kv-operator']);
    expect(objects.flatMap(({ rules }) => rules)).toContainEqual(
      expect.objectContaining({ resourceNames: ['company'], verbs: ['get'] }),
    );
  });

  it.each([
    [1_000_600_001, 1_000_600_001],
    [null, undefined],
    ['auto', undefined],
  ])('apply runAsUser=%s to every pod', (runAsUser, id) => {
    const pods = podsOf(render({ cluster: { pod: { securityContext: { runAsUser } } } }));
    for (const { securityContext = {} } of pods) {
      const { runAsUser: user, runAsGroup, fsGroup, runAsNonRoot } = securityContext;
      expect([user, runAsGroup, fsGroup, runAsNonRoot]).toEqual([id, id, id, true]);
    }
  });

  it.each([
    [{ image: { tag: '1', digest } }, `kvorum:1@${digest}`],
    [{ image: { tag: `1@${digest}` } }, `kvorum:1@${digest}`],
    [{ image: { tag: '1', repository: 'localhost/kvorum' } }, 'localhost/kvorum:1'],
    [{ image: { tag: '1', repository: 'a.io/b/c' }, global: { imageRegistry: 'm.io' } }, 'm.io/b/c:1'],
  ])('apply the image in %j to every pod', (values, image) => {
    const objects = render(values);
    expect(podsOf(objects).map(({ containers }) => containers?.[0]?.image)).toEqual([image, image, image]);
    expect(objects[0]?.metadata.labels?.['app.kubernetes.io/version']).toBe('1');
  });

  it('create a worker ServiceAccount if it has annotations', () => {
    const annotations = { 'example.com/role': 'backups' };
    const objects = render({ cluster: { serviceAccount: { annotations } } });
    expect(ofKind(objects, 'ServiceAccount')).toContainEqual(
      expect.objectContaining({ metadata: expect.objectContaining({ name: 'kv-worker', annotations }) }),
    );
    const accounts = podsOf(objects).map(({ serviceAccountName }) => serviceAccountName);
    expect(accounts).toEqual(['kv-operator', 'kv-worker', 'kv-worker']);
  });

  it('create a backup schedule and a PVC that survives uninstall', () => {
    const schedule = { schedule: '17 3 * * *', retention: { daily: 7 }, testRestore: { interval: '7d' } };
    const objects = render({ cluster: { backup: { ...schedule, volume: { create: true } } } });
    expect(specOf(objects, 'KvorumBackupSchedule')).toEqual({ cluster: 'kv', ...schedule });
    expect(specOf(objects).backup).toEqual({
      target: { persistentVolumeClaim: { claimName: 'kv-backups' } },
    });
    expect(ofKind(objects, 'PersistentVolumeClaim')).toMatchObject([
      { metadata: { name: 'kv-backups', annotations: { 'helm.sh/resource-policy': 'keep' } } },
    ]);
  });

  it.each([
    [{ cluster: { backup: { schedule: '17 3 * * *' } } }, 'requires a backup target'],
    [{ cluster: { backup: { retention: { daily: 7 } } } }, 'no effect without cluster.backup.schedule'],
    [{ cluster: { backup: { volume: { create: true }, target: { s3: { bucket: 'acme' } } } } }, 'only one'],
    [{ cluster: { pod: { serviceAccountName: 'kv-operator' } } }, "the operator's permissions"],
    [{ cluster: { extraVolumes: [{ name: 'host', hostPath: { path: '/' } }] } }, 'hostPath'],
    [{ operator: { extraEnv: [{ name: 'KVORUM_CLUSTER', value: 'other' }] } }, 'cannot set KVORUM_CLUSTER'],
    [{ enabled: false }, 'condition: kvorum.enabled'],
  ])('fail for %j', (values, reason) => expect(() => render(values)).toThrow(reason));

  it('restrict every component with a NetworkPolicy', () => {
    const monitoring = [{ namespaceSelector: { matchLabels: { team: 'monitoring' } } }];
    const objects = render({ networkPolicy: { enabled: true, monitoring } });
    expect(namesOf(objects, 'NetworkPolicy').sort()).toEqual(['kv-backups', 'kv-operator', 'kv-worker']);
    const operator = ofKind(objects, 'NetworkPolicy').find(({ metadata }) => metadata.name === 'kv-operator');
    expect(operator?.spec.ingress).toMatchObject([{ from: [{ podSelector: {} }] }, { from: monitoring }]);
  });
});

describeWith('helm')('the names and roles of a release', () => {
  it('do not collide between namespaces', () => {
    const [first, second] = [
      render({}, { release: 'b-c', namespace: 'a' }),
      render({}, { release: 'c', namespace: 'a-b' }),
    ].map((objects) => namesOf(objects, 'ClusterRole'));
    expect(new Set([first, second].flat()).size).toBe(6);
  });

  it('do not collide with a parent chart or between aliases', () => {
    const chart = createParentChart(ownChart, ['', 'cache', 'named', 'unused']);
    try {
      const values = { named: { fullnameOverride: 'store' }, unused: { enabled: false }, global: { a: 1 } };
      const objects = render(values, { chart, release: 'app' });
      expect(namesOf(objects, 'KvorumCluster').sort()).toEqual(['app-cache', 'app-kvorum', 'store']);
      const names = objects.map(({ kind, metadata }) => `${kind}/${metadata.name ?? ''}`);
      expect(new Set(names).size).toBe(names.length);
    } finally {
      rmSync(chart, { recursive: true });
    }
  });

  it('give the role admin every Kvorum permission that a namespaced installation grants', () => {
    const permissions = (objects: Rendered[]) =>
      objects
        .flatMap(({ rules }) => rules)
        .flatMap(({ resources = [], verbs }) =>
          resources.flatMap((one) => verbs.map((verb) => `${verb} ${one}`)),
        );
    const granted = permissions(ofKind(render({ rbac: { clusterWide: false } }), 'Role'));
    const aggregated = ofKind(render({}), 'ClusterRole').filter(
      ({ metadata }) => metadata.labels?.['rbac.authorization.k8s.io/aggregate-to-admin'] === 'true',
    );
    const required = granted.filter((permission) => /kvorum|events|\//.test(permission));
    expect(required).toContain('patch kvorumclusters/status');
    expect(permissions(aggregated)).toEqual(expect.arrayContaining(required));
    expect(permissions(aggregated)).not.toContain('patch pods/status');
  });
});
