/** Tests the Kubernetes objects that the operator generates for a cluster, and the parsing of its spec. */
import { describe, expect, it } from '@jest/globals';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import {
  desiredPodDisruptionBudget,
  desiredServices,
  desiredStatefulSet,
} from '../../../operator/kubernetes/objects/desired-objects.js';
import { parseKvorumCluster, parseQuantity } from '../../../operator/kubernetes/objects/cluster-spec.js';
import { workerSettings } from '../../../node/config.js';
import { readConfiguration } from '../../../platform/configuration/configuration.js';
import { buildCluster } from '../../support/cluster-builder.js';
import { desiredPod } from '../../../operator/kubernetes/objects/desired-pod.js';

interface Container {
  command: string[];
  env: { name: string; value?: string }[];
  securityContext: object;
}

interface Template {
  metadata: { labels: Record<string, string> };
  spec: {
    containers: Container[];
    securityContext: object;
    automountServiceAccountToken: boolean;
    topologySpreadConstraints: { topologyKey: string; whenUnsatisfiable: string }[];
    affinity: object;
  };
}

function templateOf(spec: object): Template {
  const input = {
    replicas: 4,
    volumeSize: '10Gi',
    volumeClass: '',
    restore: null,
  };
  const { body } = desiredStatefulSet(buildCluster(spec), input);
  return (body as { spec: { template: Template } }).spec.template;
}

describe('the Kubernetes objects that the operator generates for a cluster', () => {
  it('have the documented names, labels and owner references', () => {
    const cluster = buildCluster({});
    const input = {
      replicas: 4,
      volumeSize: '10Gi',
      volumeClass: '',
      restore: null,
    };
    const objects = [
      ...desiredServices(cluster),
      desiredPodDisruptionBudget(cluster, ['kv-worker-0'], 1),
      desiredStatefulSet(cluster, input),
    ];
    expect(objects.map(({ resource, name }) => `${resource}/${name}`)).toEqual([
      'services/kv-worker',
      'services/kv',
      'poddisruptionbudgets/kv-worker',
      'statefulsets/kv-worker',
    ]);
    for (const { body } of objects) {
      expect(body).toMatchObject({
        metadata: {
          labels: { 'app.kubernetes.io/instance': 'kv', 'app.kubernetes.io/component': 'worker' },
          ownerReferences: [{ kind: 'KvorumCluster', name: 'kv', uid: 'uid-kv' }],
        },
      });
    }
    expect(objects[1]?.body).toMatchObject({
      spec: { ports: [80, 443].map((port) => ({ port, targetPort: 'http' })) },
    });
    expect(objects[3]?.body).toMatchObject({
      spec: {
        podManagementPolicy: 'Parallel',
        updateStrategy: { type: 'OnDelete' },
        persistentVolumeClaimRetentionPolicy: { whenDeleted: 'Retain', whenScaled: 'Retain' },
      },
    });
  });

  it('are excluded from Velero backups, with their volumes', () => {
    const input = { replicas: 4, volumeSize: '10Gi', volumeClass: '' };
    const { body } = desiredStatefulSet(buildCluster({}), { ...input, restore: null });
    const labels = { 'velero.io/exclude-from-backup': 'true' };
    expect(body).toMatchObject({ metadata: { labels }, spec: { template: { metadata: { labels } } } });
    const [claim] = (body as { spec: { volumeClaimTemplates: { metadata: object }[] } }).spec
      .volumeClaimTemplates;
    expect(claim?.metadata).toEqual({
      name: 'data',
      labels: {
        ...labels,
        'app.kubernetes.io/name': 'kvorum',
        'app.kubernetes.io/instance': 'kv',
        'app.kubernetes.io/component': 'worker',
      },
    });
  });

  it('comply with the restricted Pod Security Standard', () => {
    const { spec } = templateOf({});
    expect(spec.automountServiceAccountToken).toBe(false);
    expect(spec.securityContext).toMatchObject({
      runAsNonRoot: true,
      seccompProfile: { type: 'RuntimeDefault' },
    });
    expect(spec.containers[0]?.securityContext).toEqual({
      allowPrivilegeEscalation: false,
      readOnlyRootFilesystem: true,
      capabilities: { drop: ['ALL'] },
    });
  });

  it('spread pods over nodes and zones, even if nodes have no zone label', () => {
    const { spec } = templateOf({});
    // Only one constraint: the scheduler ignores all of them on a node that lacks the label of any one.
    expect(spec.topologySpreadConstraints).toMatchObject([
      { topologyKey: 'kubernetes.io/hostname', whenUnsatisfiable: 'ScheduleAnyway' },
    ]);
    const notWithinZone = {
      preferredDuringSchedulingIgnoredDuringExecution: [
        { podAffinityTerm: { topologyKey: 'topology.kubernetes.io/zone' } },
      ],
    };
    expect(spec.affinity).toMatchObject({ podAntiAffinity: notWithinZone });
    const nodeAffinity = { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: [] } };
    const own = { podAntiAffinity: {} };
    expect(templateOf({ pod: { affinity: { nodeAffinity } } }).spec.affinity).toMatchObject({
      nodeAffinity,
      podAntiAffinity: notWithinZone,
    });
    expect(templateOf({ pod: { affinity: own } }).spec.affinity).toEqual(own);
  });

  it('start the worker with the default command of the image, apart from the heap sizes', () => {
    const dockerfile = readFileSync(path.resolve(import.meta.dirname, '../../../../Dockerfile'), 'utf8');
    const [, command = ''] = /^CMD (.*)$/m.exec(dockerfile) ?? [];
    expect(
      templateOf({}).spec.containers[0]?.command.filter((part) => !part.includes('-space-size=')),
    ).toEqual(JSON.parse(command));
  });

  it('pass valid settings to the worker', () => {
    const rebalance = { maxConcurrentTransfers: 5 };
    const allowedOrigins = ['https://app.example', 'http://[::1]:5173'];
    const heartbeat = { intervalMs: 300, timeoutMs: 1_200 };
    const origins = { allowedHosts: ['kv.example'], allowedOrigins };
    const spec = { heartbeat, rebalance, readMode: 'quorum', ...origins };
    const env = templateOf(spec).spec.containers[0]?.env ?? [];
    const environment = Object.fromEntries(env.map(({ name, value }) => [name, value ?? 'kv-worker-0']));
    const program = { name: 'worker', description: '' };
    const readFile = () => '';
    const read = readConfiguration(program, workerSettings, { commandArguments: [], environment, readFile });
    if (read.type !== 'values') throw new Error(JSON.stringify(read));
    expect(read.warnings).toEqual([]);
    expect(read.values).toMatchObject({
      id: 'kv-worker-0',
      clusterId: 'default/kv',
      port: 8_080,
      peerPort: 7_400,
      heartbeatIntervalMs: 300,
      heartbeatTimeoutMs: 1_200,
      maxConcurrentTransfers: 5,
      shutdownDelayMs: 5_000,
      readMode: 'quorum',
      allowedHosts: ['kv.example'],
      allowedOrigins,
      waitForAccessPolicy: true,
    });
  });

  it('keep the same pod template when a spec field that does not affect pods changes', () => {
    const before = JSON.stringify(templateOf({}));
    const same = [
      { workers: 9 },
      { paused: true },
      { replacementDelaySeconds: 90 },
      { storage: { size: '99Gi' } },
      { clients: { auth: 'enforce' } },
    ];
    for (const spec of same) expect(JSON.stringify(templateOf(spec))).toBe(before);
    const different = [
      { image: 'kvorum:2' },
      { resources: { limits: { cpu: 1 } } },
      { pod: { labels: { a: 'b' } } },
    ];
    for (const spec of different) expect(JSON.stringify(templateOf(spec))).not.toBe(before);
    // Selector labels cannot be overridden.
    const stolen = templateOf({ pod: { labels: { 'app.kubernetes.io/component': 'mine' } } });
    expect(stolen.metadata.labels['app.kubernetes.io/component']).toBe('worker');
  });
});

describe('the KvorumCluster spec', () => {
  it.each([
    ['10Gi', 10 * 2 ** 30],
    ['1.5Ti', 1.5 * 2 ** 40],
    ['500M', 5e8],
    ['16.1G', 16_100_000_000],
    ['7', 7],
    ['250m', 0.25],
    ['.5Ki', 512],
    ['2E3', 2_000],
    ['2E', 2e18],
    ['ten', null],
    ['-1Gi', null],
    ['', null],
  ])('parses the quantity %s', (text, bytes) => expect(parseQuantity(text)).toBe(bytes));

  it.each<[object, RegExp]>([
    [{ workers: 2, replicationFactor: 3 }, /at least replicationFactor/],
    [{ partitions: 100 }, /power of two/],
    [{ storage: { size: 'large' } }, /^storage.size: /],
    [{ heartbeat: { intervalMs: 2_000 } }, /heartbeatTimeoutMs/],
    [{ replacementDelaySeconds: 1 }, /^replacementDelaySeconds: /],
  ])('reports a validation error for %j', (spec, problem) => {
    expect(buildCluster(spec).problems.join('\n')).toMatch(problem);
  });

  it('requires an image, either in the spec or as a default', () => {
    expect(parseKvorumCluster({ spec: {} } as object, null).problems.join()).toMatch(/image must be set/);
    expect(parseKvorumCluster({ spec: {} } as object, 'kvorum:1').spec.image).toBe('kvorum:1');
  });

  it.each([
    null,
    5,
    'text',
    [],
    { spec: null },
    { spec: { storage: 7, workers: 'four', pod: { labels: [1] } } },
  ])('parses %j without throwing', (object) => {
    expect(() => parseKvorumCluster((object ?? {}) as object, null)).not.toThrow();
  });
});

it('the operator accepts a log archive retention of ten years written in seconds, as the CRD does', () => {
  expect(buildCluster({ backup: { logArchive: { retention: '315360000s' } } })).toMatchObject({
    problems: [],
    spec: { backup: { log: { keepMs: 315_360_000_000 } } },
  });
});

it.each([
  [{ memory: '2Gi' }, 2_048],
  [{ memory: '256Mi' }, 512],
  [{ cpu: '1' }, 1_024],
])('a worker with the limits %j divides %d MiB of memory', (limits, mebibytes) => {
  const [worker] = desiredPod(buildCluster({ resources: { limits } }), null).spec?.containers ?? [];
  expect(worker?.env).toContainEqual({ name: 'KVORUM_MEMORY_LIMIT', value: String(mebibytes * 2 ** 20) });
  expect(worker?.command).toContain(`--max-old-space-size=${mebibytes / 2}`);
});
