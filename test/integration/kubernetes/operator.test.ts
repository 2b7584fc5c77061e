/** Tests each of the operator's user-facing tasks on a model cluster. */
import { describe, expect, it, jest } from '@jest/globals';
import { recoveryEpochSafetyMargin } from '../../../core/control/ring/epoch-clock.js';
import { isPodReady, type VolumeClaim } from '../../../operator/kubernetes/api/api-objects.js';
import { ModelCluster, type OperatorProcess } from './model-cluster.js';
import { SafetyChecker } from './safety-checker.js';
import { findUnfinishedWork } from './scenarios.js';

// A generous timeout, so that a busy host does not fail the tests.
jest.setTimeout(120_000);

interface Created {
  cluster: ModelCluster;
  checker: SafetyChecker;
  operator: OperatorProcess;
}

async function created(spec: object = {}): Promise<Created> {
  const cluster = new ModelCluster();
  const checker = new SafetyChecker(cluster);
  cluster.createCluster(spec);
  const operator = cluster.startOperator();
  const workers = cluster.wanted;
  await reached(cluster, () => cluster.condition('Ready') === 'True');
  expect(cluster.pods()).toHaveLength(workers);
  cluster.writeAll();
  return { cluster, checker, operator };
}

/** Runs the model until `holds` returns true. Returns the elapsed virtual time in milliseconds. */
async function reached(cluster: ModelCluster, holds: () => boolean, withinMs = 120_000): Promise<number> {
  const elapsed = await cluster.time.runUntil(holds, withinMs);
  if (elapsed < 0)
    throw new Error(
      `${cluster.status.phase}: ${cluster.status.message}\n${cluster.log.slice(-20).join('\n')}`,
    );
  return elapsed;
}

const images = (cluster: ModelCluster) => cluster.pods().map((pod) => pod.spec?.containers?.[0]?.image);

/** Sets the pod status of the first operator, creating the pod if necessary. */
function setOperatorPod(cluster: ModelCluster, status: object): void {
  const metadata = { name: 'operator-1' };
  const body = { apiVersion: 'v1', kind: 'Pod', metadata, spec: {}, status: {} };
  const path = '/api/v1/namespaces/default/pods';
  const known = cluster.api.find('api/v1/pods', 'operator-1');
  if (known === undefined) cluster.api.handle({ method: 'POST', path, query: {}, body });
  const stored = cluster.api.find('api/v1/pods', 'operator-1');
  if (stored !== undefined) cluster.api.update(stored, (copy) => (copy.status = status));
}

function claims(cluster: ModelCluster): string[] {
  const all = cluster.api.all('api/v1/persistentvolumeclaims') as VolumeClaim[];
  return all.map((claim) => claim.spec?.resources?.requests?.storage ?? '');
}

function events(cluster: ModelCluster): string[] {
  return cluster.api.all('apis/events.k8s.io/v1/events').map((event) => String(event.reason));
}

describe('operator', () => {
  it('reports the status, conditions and events of a new cluster', async () => {
    const { cluster } = await created();
    await reached(cluster, () => cluster.status.phase === 'Running');
    expect(cluster.status).toMatchObject({
      observedGeneration: 1,
      ready: '4/4',
      replicated: '8/8',
      replicas: 4,
      readyWorkers: 4,
      message: 'All 8 partitions are available and fully replicated',
    });
    const conditions = cluster.status.conditions?.map(({ type, status }) => `${type}=${status}`);
    expect(conditions).toEqual([
      'Ready=True',
      'Available=True',
      'Progressing=False',
      'Degraded=False',
      'FullyReplicated=True',
      'FaultTolerant=True',
      'UpgradeInProgress=False',
      'Secured=True',
      'BackupHealthy=False',
    ]);
    await cluster.time.run(2_000);
    expect(events(cluster)).toEqual(expect.arrayContaining(['Created', 'RingCreated', 'PartitionsReady']));
  });

  it('restarts workers one at a time, each after handing over its primaries', async () => {
    const { cluster, checker } = await created();
    const deleted: string[] = [];
    let unready = 0;
    cluster.api.listen(({ collection, object }) => {
      if (collection !== 'api/v1/pods') return;
      unready = Math.max(unready, cluster.pods().filter((pod) => !isPodReady(pod)).length);
      const { name, deletionTimestamp } = object.metadata;
      if (deletionTimestamp === undefined || deleted.includes(name)) return;
      deleted.push(name);
      const worker = cluster.workers.get(name);
      expect(worker?.ring?.partitions.some((_, partition) => worker.serves(partition))).toBe(false);
    });
    cluster.patchSpec({ image: 'kvorum:2' });
    await reached(cluster, () => cluster.condition('UpgradeInProgress') === 'True');
    await reached(cluster, () => cluster.condition('Ready') === 'True');
    expect(images(cluster)).toEqual(['kvorum:2', 'kvorum:2', 'kvorum:2', 'kvorum:2']);
    expect([...deleted].sort()).toEqual(['kv-worker-0', 'kv-worker-1', 'kv-worker-2', 'kv-worker-3']);
    expect(unready).toBe(1);
    expect(checker.violations).toEqual([]);
  });

  it('halts the rollout of a broken image, and resumes with a corrected one', async () => {
    const { cluster, checker } = await created();
    cluster.patchSpec({ image: 'kvorum:broken' });
    await reached(cluster, () => cluster.status.phase === 'UpgradeStalled');
    expect(cluster.status.message).toMatch(/^kv-worker-\d is failing after the update: ImagePullBackOff/);
    await cluster.time.run(30_000);
    expect(images(cluster).filter((image) => image === 'kvorum:broken')).toHaveLength(1);
    expect(cluster.condition('Available')).toBe('True');
    expect(cluster.condition('Degraded')).toBe('True');
    cluster.patchSpec({ image: 'kvorum:3' });
    await reached(cluster, () => cluster.condition('Ready') === 'True');
    expect(images(cluster)).toEqual(['kvorum:3', 'kvorum:3', 'kvorum:3', 'kvorum:3']);
    expect(checker.violations).toEqual([]);
  });

  it.each([
    ['image', { image: 'kvorum:2' }],
    ['resource limit', { resources: { limits: { memory: '3Gi' } } }],
  ])('does not report Ready for a new %s until all pods have been replaced', async (_field, spec) => {
    const { cluster } = await created();
    const oldPods = cluster.pods().map(({ metadata }) => metadata.uid);
    const isReady = () => cluster.status.observedGeneration === 2 && cluster.condition('Ready') === 'True';
    const oldPodsWhileReady: unknown[] = [];
    cluster.api.listen(() => {
      if (isReady())
        oldPodsWhileReady.push(...cluster.pods().filter((pod) => oldPods.includes(pod.metadata.uid)));
    });
    cluster.patchSpec(spec);
    await reached(cluster, isReady);
    expect(oldPodsWhileReady).toHaveLength(0);
  });

  it('rolls back to the previous image', async () => {
    const { cluster, checker } = await created();
    cluster.patchSpec({ image: 'kvorum:broken' });
    await reached(cluster, () => cluster.status.phase === 'UpgradeStalled');
    cluster.patchSpec({ image: 'kvorum:1' });
    await reached(cluster, () => cluster.condition('Ready') === 'True');
    expect(new Set(images(cluster))).toEqual(new Set(['kvorum:1']));
    expect(checker.violations).toEqual([]);
  });

  it('recovers a cluster that was created with a broken image', async () => {
    const cluster = new ModelCluster();
    cluster.createCluster({ image: 'kvorum:broken' });
    cluster.startOperator();
    await reached(cluster, () => (cluster.status.message ?? '').includes('ImagePullBackOff'));
    expect(cluster.status.phase).toBe('Creating');
    cluster.patchSpec({ image: 'kvorum:1' });
    await reached(cluster, () => cluster.condition('Ready') === 'True');
  });

  it('changes no workloads while the cluster is paused, but still performs failover', async () => {
    const { cluster } = await created();
    cluster.patchSpec({ paused: true, image: 'kvorum:2', workers: 6 });
    await cluster.time.run(10_000);
    expect(cluster.pods()).toHaveLength(4);
    expect(new Set(images(cluster))).toEqual(new Set(['kvorum:1']));
    cluster.workloads.killNode(cluster.pods()[0]?.spec?.nodeName ?? '');
    await cluster.time.run(4_000);
    const served = cluster
      .ring()
      ?.partitions.filter(({ primary }, partition) => cluster.workers.get(primary.id)?.serves(partition));
    expect(served).toHaveLength(8);
    cluster.patchSpec({ paused: false });
    await reached(cluster, () => cluster.pods().length === 6);
  });

  it('marks the workers of a failed node as not ready long before Kubernetes does', async () => {
    const { cluster } = await created();
    const pod = cluster.pods()[1];
    const isReady = () =>
      cluster.pods().some((other) => other.metadata.name === pod?.metadata.name && isPodReady(other));
    cluster.workloads.killNode(pod?.spec?.nodeName ?? '');
    expect(isReady()).toBe(true);
    expect(await reached(cluster, () => !isReady())).toBeLessThan(5_000);
    cluster.workloads.startNode(pod?.spec?.nodeName ?? '');
    await reached(cluster, () => cluster.condition('Ready') === 'True');
  });

  it('does not replace the network-attached volume of a worker whose pod cannot be scheduled because all nodes are full', async () => {
    const { cluster } = await created();
    const claim = () => cluster.api.find('api/v1/persistentvolumeclaims', 'data-kv-worker-1')?.metadata.uid;
    const [before, pod] = [claim(), cluster.pods().find(({ metadata }) => metadata.name === 'kv-worker-1')];
    cluster.workloads.full = true;
    cluster.workloads.deleteNode(pod?.spec?.nodeName ?? '');
    await cluster.time.run(120_000);
    expect(cluster.condition('Ready')).toBe('False');
    cluster.workloads.full = false;
    await reached(cluster, () => cluster.condition('Ready') === 'True');
    expect(claim()).toBe(before);
    expect(events(cluster)).not.toContain('VolumeReplaced');
  });

  it('expands volumes, and reports when that is not possible', async () => {
    const { cluster } = await created();
    cluster.patchSpec({ storage: { size: '20Gi' } });
    await reached(cluster, () => claims(cluster).every((size) => size === '20Gi'));
    cluster.api.fixedClasses.add('standard');
    cluster.patchSpec({ storage: { size: '30Gi' } });
    await reached(cluster, () => cluster.condition('Degraded') === 'True');
    expect(cluster.status.conditions?.find(({ type }) => type === 'Degraded')?.message).toMatch(
      /cannot be expanded to 30Gi/,
    );
    expect(cluster.condition('Available')).toBe('True');
    expect(claims(cluster).every((size) => size === '20Gi')).toBe(true);
  });

  it('keeps workers in the cluster membership during a scale-down until they exit, and does not report them as failed', async () => {
    const { cluster, checker } = await created({ workers: 6 });
    const alone: string[] = [];
    cluster.api.listen(() => {
      const members = cluster.ring()?.members ?? {};
      for (const { id, alive } of cluster.workers.values()) if (alive && !(id in members)) alone.push(id);
    });
    cluster.patchSpec({ workers: 4 });
    await reached(cluster, () => cluster.condition('Ready') === 'True' && cluster.pods().length === 4);
    await reached(cluster, () => Object.keys(cluster.ring()?.members ?? {}).length === 4);
    await cluster.time.run(2_000);
    expect(alone).toEqual([]);
    expect(events(cluster)).not.toContain('WorkerUnreachable');
    expect(checker.violations).toEqual([]);
  });

  it('rejects scaling below the replication factor', async () => {
    const { cluster } = await created();
    cluster.patchSpec({ workers: 2 });
    await cluster.time.run(10_000);
    expect(cluster.status.phase).toBe('InvalidSpec');
    expect(cluster.pods()).toHaveLength(4);
  });

  it.each([
    [3, 6, 32],
    [6, 4, 64],
  ])(
    'keeps the default partition count when scaled from %i to %i workers and hibernated',
    async (initial, workers, total) => {
      const { cluster } = await created({ workers: initial, partitions: undefined });
      for (const hibernate of [false, true, false]) {
        cluster.patchSpec({ workers, hibernate });
        const [phase, pods] = hibernate ? ['Hibernated', 0] : ['Running', workers];
        await reached(cluster, () => cluster.status.phase === phase && cluster.pods().length === pods);
        expect(cluster.status).toMatchObject({ partitions: { total } });
        expect(cluster.ring()?.partitionCount).toBe(total);
      }
    },
  );

  it('warns, but stays ready, when the workers outgrow the partition count', async () => {
    const { cluster } = await created();
    expect(events(cluster)).not.toContain('TooFewPartitions');
    cluster.patchSpec({ workers: 5 });
    await reached(cluster, () => cluster.status.phase === 'Running' && cluster.status.ready === '5/5');
    expect(cluster.status.message).toContain('the partition count (8) is too low for 5 workers');
    expect(events(cluster)).toContain('TooFewPartitions');
    expect(cluster.condition('Ready')).toBe('True');
  });

  it('raises the replication factor automatically up to three as workers are added, and above three if the spec requests it', async () => {
    const { cluster, checker } = await created({ workers: 1 });
    const copies = () => new Set(cluster.ring()?.partitions.map(({ voters }) => voters.length));
    expect(copies()).toEqual(new Set([1]));
    expect(cluster.status.message).toBe(
      'All 8 partitions are available, but each partition has only 1 replica',
    );
    expect(cluster.condition('Degraded')).toBe('True');
    cluster.patchSpec({ workers: 5 });
    await reached(cluster, () => cluster.condition('Ready') === 'True' && copies().has(3));
    await reached(cluster, () => cluster.status.phase === 'Running' && copies().size === 1);
    expect(cluster.condition('Degraded')).toBe('False');
    cluster.writeAll();
    cluster.patchSpec({ replicationFactor: 5 });
    await reached(cluster, () => copies().has(5) && copies().size === 1);
    await reached(cluster, () => cluster.condition('Ready') === 'True');
    expect(checker.violations).toEqual([]);
  });

  it('takes over within ten seconds when the active operator dies', async () => {
    const { cluster, operator } = await created();
    const standby = cluster.startOperator();
    await cluster.time.run(3_000);
    expect(standby.operator.isActive).toBe(false);
    expect(standby.operator.notReady()).toBeNull();
    operator.kill();
    expect(await reached(cluster, () => standby.operator.isActive)).toBeLessThan(10_000);
  });

  it('loads the cluster event history of the previous operator after a failover', async () => {
    const { cluster, operator } = await created();
    await cluster.time.run(2_000);
    expect(operator.recalled).toEqual([]);
    const standby = cluster.startOperator();
    operator.kill();
    await reached(cluster, () => standby.recalled.length > 0);
    expect(standby.recalled).toEqual(expect.arrayContaining(['Created', 'RingCreated']));
  });

  it('takes over within two seconds when the kubelet reports that the active operator crashed', async () => {
    const { cluster, operator } = await created();
    const standby = cluster.startOperator();
    const ended = { terminated: { reason: 'Error', exitCode: 137 } };
    // The operator crashed once in the past and is running again.
    setOperatorPod(cluster, {
      containerStatuses: [{ name: 'operator', state: { running: {} }, lastState: ended }],
    });
    await cluster.time.run(10_000);
    expect(standby.operator.isActive).toBe(false);
    operator.kill();
    const waiting = { reason: 'CrashLoopBackOff' };
    setOperatorPod(cluster, {
      containerStatuses: [{ name: 'operator', state: { waiting }, lastState: ended }],
    });
    expect(await reached(cluster, () => standby.operator.isActive)).toBeLessThan(2_000);
  });

  it('takes over leadership immediately when the active operator’s process exits and refuses connections', async () => {
    const { cluster, operator } = await created();
    setOperatorPod(cluster, { podIP: 'operator-1', containerStatuses: [{ state: { running: {} } }] });
    const standby = cluster.startOperator();
    await cluster.time.run(10_000);
    expect(standby.operator.isActive).toBe(false);
    operator.kill();
    expect(await reached(cluster, () => standby.operator.isActive)).toBeLessThan(50);
  });

  it("takes over within two seconds when the active operator's pod is force-deleted", async () => {
    const { cluster, operator } = await created();
    setOperatorPod(cluster, { containerStatuses: [{ state: { running: {} } }] });
    const standby = cluster.startOperator();
    await cluster.time.run(10_000);
    expect(standby.operator.isActive).toBe(false);
    operator.kill();
    const pod = cluster.api.find('api/v1/pods', 'operator-1');
    if (pod !== undefined) cluster.api.erase(pod);
    expect(await reached(cluster, () => standby.operator.isActive)).toBeLessThan(2_000);
  });

  it('stays on standby while the active operator is alive, even if the active operator does not run in a pod', async () => {
    const { cluster } = await created();
    const standby = cluster.startOperator();
    await cluster.time.run(10_000);
    expect(standby.operator.isActive).toBe(false);
  });

  it('releases the Lease immediately on shutdown', async () => {
    const { cluster, operator } = await created();
    const standby = cluster.startOperator();
    await cluster.time.run(3_000);
    void operator.operator.stop();
    expect(await reached(cluster, () => standby.operator.isActive)).toBeLessThan(1_500);
    expect(operator.operator.isActive).toBe(false);
  });

  it('finishes pending partition reconfigurations on shutdown before it gives up leadership', async () => {
    const { cluster, operator } = await created();
    const isBetween = () => cluster.ring()?.partitions.some(({ attempt, epoch }) => attempt > epoch) === true;
    cluster.patchSpec({ image: 'kvorum:2' });
    await reached(cluster, isBetween);
    void operator.operator.stop();
    await reached(cluster, () => !operator.operator.isActive);
    expect(isBetween()).toBe(false);
  });

  it('steps down when it cannot renew its Lease, and resumes when it can', async () => {
    const { cluster, operator } = await created();
    operator.transport.down = true;
    await cluster.time.run(8_000);
    expect(operator.operator.isActive).toBe(false);
    operator.transport.down = false;
    await reached(cluster, () => operator.operator.isActive);
    await reached(cluster, () => cluster.condition('Ready') === 'True');
  });

  it('recovers all data when reinstalled on the existing volumes', async () => {
    const { cluster, operator } = await created({ workers: 6 });
    const ring = cluster.ring();
    const object = cluster.api.find('apis/kvorum.dev/v1alpha1/kvorumclusters', 'kv');
    operator.kill();
    if (object !== undefined) cluster.api.erase(object);
    await cluster.time.run(20_000);
    expect(cluster.pods()).toEqual([]);
    expect(cluster.ring()).toBeNull();
    expect(claims(cluster)).toHaveLength(6);
    // Requests fewer workers than before. All workers that have a volume are started first.
    cluster.createCluster({ workers: 4 });
    cluster.startOperator();
    await reached(cluster, () => cluster.condition('Ready') === 'True' && cluster.pods().length === 4);
    expect(cluster.ring()?.epochCounter).toBeGreaterThanOrEqual(
      (ring?.epochCounter ?? 0) + recoveryEpochSafetyMargin,
    );
    expect(cluster.lostWrites()).toEqual([]);
  });

  it('does not recreate the objects of a deleted cluster', async () => {
    const { cluster, operator } = await created();
    const object = cluster.api.find('apis/kvorum.dev/v1alpha1/kvorumclusters', 'kv');
    if (object !== undefined) cluster.api.erase(object);
    await cluster.time.run(20_000);
    expect(cluster.api.all('apis/apps/v1/statefulsets')).toEqual([]);
    expect(cluster.ring()).toBeNull();
    expect(operator.operator.status()).toBeNull();
  });
});

describe('the test checker for unsafe operator actions', () => {
  it('detects the termination of pods that are still needed', async () => {
    const { cluster, checker } = await created();
    for (const pod of cluster.pods().slice(0, 2)) cluster.api.terminate(pod, null);
    expect(checker.violations.length).toBeGreaterThan(0);
  });

  it('detects the removal of workers that still have replicas', async () => {
    const { cluster, checker } = await created();
    const set = cluster.api.find('apis/apps/v1/statefulsets', 'kv-worker');
    if (set !== undefined)
      cluster.api.update(set, (copy) => (copy.spec = { ...(copy.spec as object), replicas: 3 }));
    expect(checker.violations[0]).toMatch(/kv-worker-3 is removed and still holds replicas/);
  });

  it('detects a scenario that has not converged', async () => {
    const { cluster } = await created();
    const scenario = { name: '', spec: {}, begin: () => undefined, workers: 5 };
    expect(findUnfinishedWork(cluster, scenario)).toBe('4 pods are ready');
  });
});
