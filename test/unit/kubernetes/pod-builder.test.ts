/** Tests that the overrides in a KvorumCluster reach its pods, Services and PVCs, and that unsafe ones fail. */
import { describe, expect, it } from '@jest/globals';
import type { Pod, StatefulSet } from '../../../operator/kubernetes/api/api-objects.js';
import { testRestoreJob } from '../../../operator/kubernetes/backups/test-restore-job.js';
import { desiredPvcServerObjects } from '../../../operator/kubernetes/objects/backup-pvc-servers.js';
import { certificateHosts } from '../../../operator/kubernetes/objects/certificate-request.js';
import { desiredServices } from '../../../operator/kubernetes/objects/desired-objects.js';
import { desiredPod } from '../../../operator/kubernetes/objects/desired-pod.js';
import { planCluster } from '../../../operator/kubernetes/plans/plan-cluster.js';
import { buildCluster } from '../../support/cluster-builder.js';
import { buildObservedState } from './observed-state-builder.js';

const kinds = ['worker', 'server', 'job'] as const;

/** Returns the pod templates for a valid spec, by kind. */
function podsOf(spec: object): Record<(typeof kinds)[number], Pod> {
  const cluster = buildCluster(spec);
  expect(cluster.problems).toEqual([]);
  const [, server] = desiredPvcServerObjects(cluster, { name: 'kv-backups', claimName: 'b', replicas: 1 });
  const target = { s3: { bucket: 'acme', prefix: '', region: '', endpoint: '' } };
  const tested = { name: 'test', backup: '', target, decryptionSecret: 'key' };
  return {
    worker: desiredPod(cluster, null),
    server: (server?.body as StatefulSet).spec?.template ?? {},
    job: testRestoreJob(cluster, tested).spec?.template ?? {},
  };
}

const containerOf = (pod: Pod) => pod.spec?.containers?.[0] ?? {};
const variablesOf = (pod: Pod) => (containerOf(pod).env ?? []).map(({ name }) => name);
const problemsOf = (spec: object) => buildCluster(spec).problems.join('\n');

describe.each(kinds)('the %s pod', (kind) => {
  it('has every override in the spec', () => {
    const [variable, source] = [{ name: 'HTTPS_PROXY', value: 'proxy' }, { secretRef: { name: 'env' } }];
    const [volume, mount] = [
      { name: 'ca', configMap: { name: 'ca' } },
      { name: 'ca', mountPath: '/etc/ssl/company' },
    ];
    const metadata = { labels: { team: 'a' }, annotations: { note: 'b' } };
    const fields = {
      ...{ serviceAccountName: 'backup', priorityClassName: 'high', nodeSelector: { pool: 'c' } },
      affinity: { nodeAffinity: { preferredDuringSchedulingIgnoredDuringExecution: [] } },
    };
    const containerSecurityContext = { readOnlyRootFilesystem: false };
    const pod = podsOf({
      ...{ extraEnv: [variable], extraEnvFrom: [source], extraVolumes: [volume], extraVolumeMounts: [mount] },
      ...{ logLevel: 'debug', imagePullSecrets: [{ name: 'registry' }] },
      pod: { ...metadata, ...fields, containerSecurityContext, tolerations: [{ key: 'storage' }] },
    })[kind];
    expect(pod).toMatchObject({ metadata, spec: { ...fields, imagePullSecrets: [{ name: 'registry' }] } });
    expect(pod.spec?.automountServiceAccountToken).toBe(false);
    // A short toleration of unreachable nodes would evict healthy workers after an API server outage.
    expect(pod.spec?.tolerations).toEqual([{ key: 'storage' }]);
    expect(pod.spec?.volumes).toContainEqual(volume);
    expect(containerOf(pod)).toMatchObject({
      env: expect.arrayContaining([variable, { name: 'KVORUM_LOG_LEVEL', value: 'debug' }]),
      envFrom: [source],
      volumeMounts: expect.arrayContaining([mount]),
      securityContext: { ...containerSecurityContext, allowPrivilegeEscalation: false },
    });
  });

  it.each([
    [undefined, [1000, 1000, 1000], 0o440],
    [{ runAsUser: 5 }, [5, 5, 5], 0o440],
    [{ runAsUser: 5, fsGroup: 7 }, [5, 5, 7], 0o440],
    [{ runAsUser: null }, [undefined, undefined, undefined], 0o444],
  ])('with the security context %j has the IDs %j and can read its Secrets', (securityContext, ids, mode) => {
    const { securityContext: actual = {}, volumes = [] } =
      podsOf({ pod: { securityContext } })[kind].spec ?? {};
    expect([actual.runAsUser, actual.runAsGroup, actual.fsGroup]).toEqual(ids);
    expect(actual).toMatchObject({ runAsNonRoot: true, seccompProfile: { type: 'RuntimeDefault' } });
    expect(new Set(volumes.flatMap(({ secret }) => secret?.defaultMode ?? []))).toEqual(new Set([mode]));
  });

  it('has every request and limit that the workers have, as a ResourceQuota requires', () => {
    const amounts = { cpu: '1', memory: '2Gi', 'ephemeral-storage': '1Gi' };
    const { resources } = containerOf(podsOf({ resources: { requests: amounts, limits: amounts } })[kind]);
    for (const actual of [resources?.requests, resources?.limits])
      expect(Object.keys(actual ?? {})).toEqual(Object.keys(amounts));
  });

  it('uses only volume names and mount paths that the spec cannot use', () => {
    const pod = podsOf({ backup: { credentials: { secretName: 's3' } } })[kind];
    expect(containerOf(pod).volumeMounts?.length).toBeGreaterThan(1);
    for (const { name, mountPath } of containerOf(pod).volumeMounts ?? []) {
      expect(problemsOf({ extraVolumes: [{ name, emptyDir: {} }] })).toMatch(/choose another name/);
      const spec = {
        extraVolumes: [{ name: 'a', emptyDir: {} }],
        extraVolumeMounts: [{ name: 'a', mountPath }],
      };
      expect(problemsOf(spec)).toMatch(/would hide files/);
    }
  });
});

describe('the backup pods', () => {
  it('receive neither the worker settings nor the rules that spread the workers', () => {
    const extraEnv = [{ name: 'KVORUM_MAX_VALUE_BYTES', value: '4MiB' }];
    const pod = { affinity: { podAntiAffinity: {} }, topologySpreadConstraints: [{ maxSkew: 2 }] };
    const { worker, server, job } = podsOf({ extraEnv, pod });
    expect(variablesOf(worker)).toContain('KVORUM_MAX_VALUE_BYTES');
    const labelSelector = { matchLabels: { 'app.kubernetes.io/component': 'worker' } };
    expect(worker.spec?.topologySpreadConstraints).toMatchObject([
      {
        maxSkew: 2,
        topologyKey: 'kubernetes.io/hostname',
        whenUnsatisfiable: 'DoNotSchedule',
        labelSelector,
      },
    ]);
    for (const other of [server, job]) {
      expect(variablesOf(other)).not.toContain('KVORUM_MAX_VALUE_BYTES');
      expect([other.spec?.affinity, other.spec?.topologySpreadConstraints]).toEqual([undefined, undefined]);
    }
  });

  it('can be scheduled differently without a restart of the workers', () => {
    const pod = { nodeSelector: { pool: 'fast' }, tolerations: [{ key: 'storage' }] };
    const { worker, server, job } = podsOf({ pod, backup: { pod: { nodeSelector: { pool: 'slow' } } } });
    expect(worker).toEqual(podsOf({ pod }).worker);
    for (const { spec } of [server, job])
      expect(spec).toMatchObject({ nodeSelector: { pool: 'slow' }, tolerations: pod.tolerations });
  });

  it.each([
    [{}, '64Mi', '256Mi'],
    [{ requests: { memory: '1Gi' } }, '1Gi', '1Gi'],
    [{ limits: { memory: '50Mi' } }, '50Mi', '50Mi'],
  ])('with the resources %j request %s and are limited to %s', (resources, request, limit) => {
    expect(containerOf(podsOf({ backup: { resources } }).server).resources).toEqual({
      requests: { cpu: '10m', memory: request },
      limits: { memory: limit },
    });
  });

  it('have enough memory for a test restore even if the workers have less', () => {
    const limitOf = (backup: object) =>
      containerOf(podsOf({ resources: { limits: { memory: '300Mi' } }, backup }).job).resources?.limits;
    expect(limitOf({})).toEqual({ memory: '1Gi' });
    expect(limitOf({ testRestoreResources: { limits: { memory: '700Mi' } } })).toEqual({ memory: '700Mi' });
  });
});

describe('an unsafe override', () => {
  it('is rejected for every variable that the operator sets', () => {
    const backup = { credentials: { secretName: 's3' } };
    const spec = { backup, logLevel: 'warn', allowedHosts: ['a'], allowedOrigins: ['*'] };
    const others = ['KVORUM_DEPLOYMENT_ID', 'KVORUM_ACCESS_POLICY_FILE', 'KVORUM_HEARTBEAT_TIMEOUT_MS'];
    const names = [...variablesOf(podsOf(spec).worker), ...others];
    expect(names.filter((name) => problemsOf({ extraEnv: [{ name, value: 'x' }] }) === '')).toEqual([]);
  });

  it('does not declare the loopback port, to which a service mesh could then forward', () => {
    const { env, ports } = containerOf(podsOf({}).worker);
    expect(env).toContainEqual({ name: 'KVORUM_LOOPBACK_PORT', value: '8081' });
    expect(ports).not.toContainEqual(expect.objectContaining({ containerPort: 8_081 }));
  });

  it('cannot enable unauthenticated access through extraEnvFrom', () => {
    const { env } = containerOf(podsOf({ clients: { allowUnauthenticatedLoopback: false } }).worker);
    expect(env).toContainEqual({ name: 'KVORUM_ALLOW_UNAUTHENTICATED_LOOPBACK', value: 'false' });
  });

  it.each<[object, RegExp]>([
    [{ extraVolumes: [{ name: 'host', hostPath: { path: '/' } }] }, /hostPath is not allowed/],
    [{ pod: { containerSecurityContext: { privileged: true } } }, /privileged must be false/],
    [{ extraVolumeMounts: [{ name: 'a', mountPath: '/mnt/a' }] }, /a, which is not in extraVolumes/],
    [{ extraVolumeMounts: [{ name: 'a', mountPath: '/mnt/../data' }] }, /mountPath/],
    [{ extraVolumeMounts: [{ name: 'a', mountPath: '//data' }] }, /mountPath/],
    [{ extraEnv: [{ name: 'A' }, { name: 'A' }] }, /each name must be unique/],
  ])('is rejected: %j', (spec, problem) => expect(problemsOf(spec)).toMatch(problem));
});

describe('the client Service', () => {
  const serviceOf = (spec: object) => desiredServices(buildCluster(spec))[1]?.body;
  const balancer = { loadBalancerClass: 'example.com/lb', loadBalancerSourceRanges: ['10.0.0.0/8'] };
  const service = { ...balancer, externalTrafficPolicy: 'Local', nodePorts: { https: 30_443 } };

  it('has the type, fields and metadata in the spec', () => {
    const labels = { team: 'a', 'app.kubernetes.io/instance': 'other' };
    const given = { ...service, type: 'LoadBalancer', labels, annotations: { note: 'b' } };
    expect(serviceOf({ service: given })).toMatchObject({
      metadata: { labels: { team: 'a', 'app.kubernetes.io/instance': 'kv' }, annotations: { note: 'b' } },
      spec: { ...balancer, type: 'LoadBalancer', ports: [{ port: 80 }, { port: 443, nodePort: 30_443 }] },
    });
  });

  it('omits the fields that Kubernetes rejects for the type ClusterIP', () => {
    expect(serviceOf({ service })).toEqual(serviceOf({}));
  });

  it.each([
    [{}, ['tcp', 'https']],
    [{ clients: { tls: 'none' } }, ['http']],
    [{ service: { appProtocols: { https: 'HTTPS' } } }, ['tcp', 'HTTPS']],
  ])('with %j has the application protocols %j', (spec, protocols) => {
    expect(serviceOf(spec)?.spec).toMatchObject({ ports: protocols.map((appProtocol) => ({ appProtocol })) });
  });

  it('has a certificate for the cluster domain', () => {
    expect(certificateHosts(buildCluster({ clusterDomain: 'k8s.example' }))).toEqual(
      expect.arrayContaining(['kv.default.svc.k8s.example', '*.kv-worker.default.svc.k8s.example']),
    );
  });
});

describe('PVC annotations', () => {
  const managed = 'kvorum.dev/managed-annotations';
  const spec = { workers: 1, storage: { annotations: { tier: 'gold' } } };
  const templateOf = (set: unknown) => (set as StatefulSet).spec?.volumeClaimTemplates?.[0];

  it('are in the claim template of a new StatefulSet, and do not change an existing one', () => {
    const state = buildObservedState({ spec, workers: [], replicas: null });
    const created = planCluster(state).statefulSet?.body as StatefulSet;
    expect(templateOf(created)?.metadata?.annotations).toEqual({ tier: 'gold', [managed]: 'tier' });
    const changed = { ...state, cluster: buildCluster({ workers: 1 }), statefulSet: created };
    expect(templateOf(planCluster(changed).statefulSet?.body)).toEqual(templateOf(created));
  });

  it.each([
    [{ foreign: 'x' }, [{ tier: 'gold', [managed]: 'tier' }]],
    [{ foreign: 'x', old: 'y', tier: 'gold', [managed]: 'old,tier' }, [{ old: null, [managed]: 'tier' }]],
    [{ foreign: 'x', tier: 'gold', [managed]: 'tier' }, []],
  ])('of an existing PVC with %j are patched with %j', (annotations, patches) => {
    const labels = { 'velero.io/exclude-from-backup': 'true' };
    const claims = [{ metadata: { name: 'data-kv-worker-0', labels, annotations } }];
    const { pvcMetadata } = planCluster(buildObservedState({ spec, workers: [{}], claims }));
    expect(pvcMetadata.map(({ metadata }) => metadata.annotations)).toEqual(patches);
  });
});
