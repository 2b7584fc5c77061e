/**
 * Tests that the status names the cause of a misconfiguration, and that correcting it is enough to recover.
 *
 * @level gate
 */
import { describe, expect, it, jest } from '@jest/globals';
import type { Pod, StatefulSet, VolumeClaim } from '../../../operator/kubernetes/api/api-objects.js';
import { ModelCluster } from './model-cluster.js';
import { SafetyChecker } from './safety-checker.js';

jest.setTimeout(120_000);

const pvcs = 'api/v1/persistentvolumeclaims';
const statefulSets = 'apis/apps/v1/statefulsets';
const backupTo = (claimName: string) => ({ backup: { target: { persistentVolumeClaim: { claimName } } } });
const memory = (limit: string) => ({ resources: { limits: { memory: limit } } });

async function reach(cluster: ModelCluster, holds: () => boolean, withinMs = 120_000): Promise<void> {
  if ((await cluster.time.runUntil(holds, withinMs)) < 0) throw new Error(JSON.stringify(cluster.status));
}

/** Waits for the message that `kubectl get` shows. */
const reports = (cluster: ModelCluster, cause: string) =>
  reach(cluster, () => cluster.status.message?.includes(cause) === true, 30_000);

function converges(cluster: ModelCluster): Promise<void> {
  const generation = () =>
    cluster.api.find('apis/kvorum.dev/v1alpha1/kvorumclusters', 'kv')?.metadata.generation;
  return reach(
    cluster,
    () => cluster.status.observedGeneration === generation() && cluster.condition('Ready') === 'True',
  );
}

function installed(spec: object = {}, admit: ModelCluster['api']['admit'] = () => ''): ModelCluster {
  const cluster = new ModelCluster();
  cluster.api.admit = admit;
  cluster.createCluster(spec);
  cluster.startOperator();
  return cluster;
}

async function running(spec: object = {}): Promise<ModelCluster> {
  const cluster = installed(spec);
  await converges(cluster);
  cluster.writeAll();
  return cluster;
}

function create(cluster: ModelCluster, collection: string, name: string, fields: object = {}): void {
  const path = `/${collection.replace(/[a-z]+$/, 'namespaces/default/$&')}`;
  cluster.api.handle({ method: 'POST', path, query: {}, body: { metadata: { name }, ...fields } });
}

const uids = (cluster: ModelCluster, collection: string) =>
  cluster.api.all(collection).map(({ metadata }) => metadata.uid);
const degradation = (cluster: ModelCluster) =>
  cluster.status.conditions?.find(({ type }) => type === 'Degraded');
const memoryOf = (pod: Pod) => pod.spec?.containers?.[0]?.resources?.limits?.memory;
const limitRange = (resource: string, pod: Pod) =>
  resource === 'pods' && memoryOf(pod) === '64Gi' ? 'maximum memory usage per Pod is 8Gi' : '';

/** Returns an admission check that limits the memory of all pods to 8Gi. */
const memoryQuota = (cluster: ModelCluster) => (resource: string, pod: Pod) => {
  const used = [...cluster.pods(), pod].reduce((sum, one) => sum + Number.parseInt(memoryOf(one) ?? ''), 0);
  return resource === 'pods' && used > 8 ? 'exceeded quota: q' : '';
};

describe('a pod that the API server rejects', () => {
  it('is reported on first install, and is created promptly once the quota is raised', async () => {
    const cluster = installed({}, (resource) => (resource === 'pods' ? 'exceeded quota: q' : ''));
    await reports(cluster, 'kv-worker-0: the pod cannot be created: 403 exceeded quota: q');
    expect(degradation(cluster)).toMatchObject({ status: 'True', reason: 'PodsNotReady' });
    await cluster.time.run(60_000);
    // The model's StatefulSet controller never retries on its own.
    cluster.api.admit = () => '';
    await reach(cluster, () => cluster.pods().length === 4, 10_000);
    await converges(cluster);
  });

  it.each([1, 4])('stalls the rollout of %i workers until the spec is corrected', async (workers) => {
    const cluster = await running({ workers });
    cluster.api.admit = limitRange;
    cluster.patchSpec(memory('64Gi'));
    await reports(cluster, 'maximum memory usage per Pod is 8Gi');
    expect(degradation(cluster)?.reason).toBe('UpgradeStalled');
    await cluster.time.run(30_000);
    expect(cluster.pods()).toHaveLength(workers - 1);
    cluster.patchSpec(memory('2Gi'));
    await converges(cluster);
    expect(cluster.lostWrites()).toEqual([]);
  });

  it('is created on first install when the corrected spec replaces the pods that use up the quota', async () => {
    const cluster = installed(memory('4Gi'));
    cluster.api.admit = memoryQuota(cluster);
    await reports(cluster, 'exceeded quota');
    expect(cluster.pods()).toHaveLength(2);
    cluster.patchSpec(memory('2Gi'));
    await converges(cluster);
  });

  it('does not block the rollout that frees the quota for it', async () => {
    const cluster = await running(memory('2Gi'));
    const checker = new SafetyChecker(cluster);
    cluster.api.admit = memoryQuota(cluster);
    cluster.patchSpec({ workers: 5 });
    await reports(cluster, 'exceeded quota');
    cluster.patchSpec(memory('1Gi'));
    await converges(cluster);
    expect(cluster.pods().map(memoryOf)).toEqual(Array(5).fill('1Gi'));
    expect(checker.violations).toEqual([]);
  });
});

describe('another object that the API server rejects', () => {
  it('does not block a rollout, and is no longer reported once it is not needed', async () => {
    const cluster = await running();
    cluster.api.admit = (resource) => (resource === 'services' ? 'exceeded quota: services' : '');
    cluster.patchSpec({ ...backupTo('backups'), image: 'kvorum:2' });
    await reports(cluster, 'Service kv-backups: 403 exceeded quota: services');
    await reach(
      cluster,
      () => cluster.pods().filter((pod) => pod.spec?.containers?.[0]?.image === 'kvorum:2').length === 5,
    );
    expect(cluster.condition('Ready')).toBe('False');
    cluster.patchSpec({ backup: null });
    await converges(cluster);
    await reach(cluster, () => cluster.condition('Degraded') === 'False');
  });

  it('is reported if it is the ring', async () => {
    const cluster = installed({}, (_, { metadata }: Pod) =>
      metadata?.name === 'kv-ring' ? 'exceeded quota' : '',
    );
    await reports(cluster, 'ConfigMap kv-ring cannot be written: 403 exceeded quota');
    cluster.api.admit = () => '';
    await converges(cluster);
  });
});

describe('spec.storage', () => {
  const classes = (cluster: ModelCluster) =>
    cluster.api.all(pvcs).map((claim: VolumeClaim) => claim.spec?.storageClassName);

  it('keeps the StatefulSet while a policy rejects its replacement', async () => {
    const cluster = await running();
    const before = uids(cluster, statefulSets);
    cluster.api.admit = (resource, body) =>
      resource === 'statefulsets' && JSON.stringify(body).includes('"fast"') ? 'class not allowed' : '';
    cluster.patchSpec({ storage: { className: 'fast' } });
    await reports(cluster, 'class not allowed');
    expect(uids(cluster, statefulSets)).toEqual(before);
    cluster.api.admit = () => '';
    await converges(cluster);
    expect(uids(cluster, statefulSets)).not.toEqual(before);
  });

  it('accepts a class that an admission webhook sets in the claim template', async () => {
    const cluster = installed({}, (resource, { spec }: StatefulSet) => {
      const claim = resource === 'statefulsets' ? spec?.volumeClaimTemplates?.[0]?.spec : undefined;
      if (claim !== undefined) claim.storageClassName ??= 'fast';
      return '';
    });
    await converges(cluster);
    const before = uids(cluster, statefulSets);
    cluster.patchSpec({ workers: 5, ...memory('2Gi') });
    await converges(cluster);
    expect(classes(cluster)).toEqual(Array(5).fill('fast'));
    expect(uids(cluster, statefulSets)).toEqual(before);
    cluster.patchSpec({ storage: { className: 'standard' } });
    await converges(cluster);
    expect(uids(cluster, statefulSets)).not.toEqual(before);
  });

  it.each([
    ['fast', 'fast'],
    [null, 'standard'],
  ])('recovers from a missing StorageClass when it is set to %s', async (className, expected) => {
    const cluster = installed({ storage: { className: 'missing' } });
    await reports(cluster, 'unbound immediate PersistentVolumeClaims');
    const regarding = { uid: uids(cluster, pvcs)[0] };
    const note = 'storageclass.storage.k8s.io "missing" not found';
    create(cluster, 'apis/events.k8s.io/v1/events', 'e', { regarding, reason: 'ProvisioningFailed', note });
    await reports(cluster, `PVC data-kv-worker-0 is not bound: ${note}`);
    cluster.patchSpec({ storage: { className } });
    await converges(cluster);
    expect(classes(cluster)).toEqual(Array(4).fill(expected));
  });

  it('does not report mount errors that are caused by outdated caches', async () => {
    const cluster = installed({ storage: { className: 'missing' } });
    await reports(cluster, 'unbound immediate PersistentVolumeClaims');
    const regarding = { uid: cluster.pods()[0]?.metadata.uid };
    const notes = [
      'secret "extra" not found',
      "secrets is forbidden: no relationship found between node 'a' and this object",
      'failed to sync configmap cache: timed out waiting for the condition',
    ];
    for (const [index, note] of notes.entries()) {
      const event = {
        regarding,
        reason: 'FailedMount',
        note,
        eventTime: new Date(index * 1_000).toISOString(),
      };
      create(cluster, 'apis/events.k8s.io/v1/events', `e${index}`, event);
    }
    await reports(cluster, 'secret "extra" not found');
    expect(cluster.status.message).not.toMatch(/no relationship|failed to sync/);
  });

  it('recovers from a size that exceeds the quota', async () => {
    const cluster = installed({ storage: { size: '9Ti' } }, (_, { spec }: VolumeClaim) =>
      spec?.resources?.requests?.storage === '9Ti' ? 'exceeded quota: storage' : '',
    );
    await reports(cluster, 'its PVC cannot be created: 403 exceeded quota: storage');
    cluster.patchSpec({ storage: { size: '9Gi' } });
    await converges(cluster);
  });

  it('recovers from an annotation with which no PVC can be created', async () => {
    const cluster = installed(
      { storage: { annotations: { tier: 'forbidden' } } },
      (_, { metadata }: VolumeClaim) =>
        metadata?.annotations?.tier === 'forbidden' ? 'denied by policy' : '',
    );
    await reports(cluster, 'its PVC cannot be created: 403 denied by policy');
    cluster.patchSpec({ storage: { annotations: { tier: 'gold' } } });
    await converges(cluster);
  });

  it('applies a new class only to new volumes, without restarting a pod', async () => {
    const cluster = await running();
    const [pods, claims] = [uids(cluster, 'api/v1/pods'), uids(cluster, pvcs)];
    cluster.patchSpec({ workers: 5, storage: { className: 'missing' } });
    await reports(cluster, 'kv-worker-4: it cannot be scheduled');
    cluster.patchSpec({ storage: { className: 'fast' } });
    await converges(cluster);
    expect(classes(cluster)).toEqual(['standard', 'standard', 'standard', 'standard', 'fast']);
    expect(uids(cluster, 'api/v1/pods').slice(0, 4)).toEqual(pods);
    expect(uids(cluster, pvcs).slice(0, 4)).toEqual(claims);
    await reach(cluster, () => degradation(cluster)?.reason === 'VolumeMismatch');
  });

  it('is not Ready until the volumes have been expanded', async () => {
    const cluster = await running();
    cluster.patchSpec({ storage: { size: '20Gi' } });
    await cluster.time.run(10_000);
    expect(cluster.condition('Ready')).toBe('False');
    expect(cluster.status.message).toContain('PVC data-kv-worker-0 to expand from 10Gi to 20Gi');
    for (const claim of cluster.api.all(pvcs))
      cluster.api.update(claim, (copy) => (copy.status = { phase: 'Bound', capacity: { storage: '20Gi' } }));
    await converges(cluster);
  });

  it('keeps the PVCs of removed workers unless whenScaled is Delete', async () => {
    const cluster = await running({ workers: 6 });
    const claims = uids(cluster, pvcs);
    cluster.patchSpec({ workers: 4 });
    await converges(cluster);
    await cluster.time.run(30_000);
    expect(uids(cluster, pvcs)).toEqual(claims);
    cluster.patchSpec({ storage: { whenScaled: 'Delete' } });
    await cluster.time.run(30_000);
    expect(uids(cluster, pvcs)).toEqual(claims.slice(0, 4));
    expect(cluster.lostWrites()).toEqual([]);
  });
});

describe('backups', () => {
  it.each([
    ['target', (claim: string) => backupTo(claim), 'kv-backups-0'],
    [
      'restore source',
      (claim: string) => ({ restore: { source: backupTo(claim).backup.target } }),
      'kv-restored-0',
    ],
  ])(
    'report a missing PVC as the %s, and replace the pod when the name is corrected',
    async (_, spec, pod) => {
      const cluster = installed(spec('typo'));
      create(cluster, pvcs, 'backups');
      await reports(cluster, `${pod}: it cannot be scheduled: persistentvolumeclaim "typo" not found`);
      cluster.patchSpec(spec('backups'));
      await reach(
        cluster,
        () =>
          cluster.pods().some(({ metadata, status }) => metadata.name === pod && status?.phase === 'Running'),
        10_000,
      );
    },
  );

  it('report a missing Secret until it is created', async () => {
    const backup = { target: { s3: { bucket: 'acme' } }, credentials: { secretName: 'keys' } };
    const cluster = await running({ backup });
    await reports(cluster, 'spec.backup.credentials: Secret keys does not exist');
    expect(cluster.api.find('api/v1/secrets', 'keys')).toBeUndefined();
    create(cluster, 'api/v1/secrets', 'keys');
    await reach(cluster, () => cluster.condition('Degraded') === 'False', 10_000);
  });
});

describe('Ready', () => {
  it('is False if a paused cluster has an unapplied change, also after an operator restart', async () => {
    const cluster = await running();
    cluster.patchSpec({ paused: true });
    await converges(cluster);
    cluster.patchSpec({ image: 'kvorum:2' });
    cluster.operators[0]?.kill();
    cluster.startOperator();
    await reports(cluster, 'StatefulSet kv-worker to reflect the latest spec; spec.paused is set');
    expect(cluster.condition('Ready')).toBe('False');
    cluster.patchSpec({ image: 'kvorum:1' });
    await converges(cluster);
  });

  it('is False if the spec is invalid', async () => {
    const cluster = await running();
    cluster.patchSpec({ storage: { size: 'large' } });
    await reach(cluster, () => cluster.status.phase === 'InvalidSpec');
    expect(cluster.condition('Ready')).toBe('False');
  });
});

it.each([{ workers: 1 }, { workers: 2 }, { workers: 4, replicationFactor: 1 }])(
  'an upgrade completes with %j, also after a broken image',
  async (spec) => {
    const cluster = await running(spec);
    cluster.patchSpec({ image: 'kvorum:broken' });
    await reports(cluster, 'ImagePullBackOff');
    cluster.patchSpec({ image: 'kvorum:2' });
    await converges(cluster);
    expect(cluster.pods().map((pod) => pod.spec?.containers?.[0]?.image)).toEqual(
      Array(spec.workers).fill('kvorum:2'),
    );
    expect(cluster.lostWrites()).toEqual([]);
  },
);

it('restores each deleted object promptly', async () => {
  const cluster = installed(backupTo('backups'));
  create(cluster, pvcs, 'backups');
  await converges(cluster);
  const watched = ['api/v1/services', 'apis/policy/v1/poddisruptionbudgets', statefulSets];
  for (const collection of [...watched, 'api/v1/configmaps', 'api/v1/secrets']) {
    expect(cluster.api.all(collection)).not.toEqual([]);
    for (const object of cluster.api.all(collection)) {
      cluster.api.erase(object);
      const withinMs = watched.includes(collection) ? 3_000 : 20_000;
      await reach(cluster, () => cluster.api.find(collection, object.metadata.name) !== undefined, withinMs);
      await cluster.time.run(2_000);
      await converges(cluster);
    }
  }
});
