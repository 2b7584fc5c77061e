/** Scenarios in which the operator must converge after an upgrade, a deletion or a misconfigured install. */
import { waitFor } from '../commands.js';
import { deleteNamespaces } from '../isolation.js';
import { Kubernetes } from '../kubernetes.js';
import { claimManifest, reportTargetMs, withSmallCluster, type SmallCluster } from '../small-cluster.js';
import type { FieldValues } from '../spec-changes.js';
import type { Trial } from '../trial.js';
import { backUp } from './backup-target.js';

interface Listed {
  items: { kind: string; metadata: { name: string; uid: string } }[];
}

const backupClaim = 'cluster.backup.target.persistentVolumeClaim.claimName=backups';
const restoreTargetMs = 15_000;

/** Upgrades clusters of several sizes with Helm. */
export async function upgradeSizes(trial: Trial): Promise<void> {
  const { nextImage } = trial.installation;
  for (const workers of [1, 2, 4]) {
    const namespace = `${trial.kubernetes.namespace}-${workers}`;
    const own = trial.with(new Kubernetes(namespace, trial.kubernetes.release));
    await withSmallCluster(own, `upgrade-${workers}`, 'all data', async (cluster) => {
      const { kubernetes } = cluster;
      const size = `cluster.workers=${workers}`;
      await cluster.helmUpgrade([size]);
      await cluster.converge();
      await cluster.writeKeys();
      const before = (await kubernetes.pods('worker')).map(({ metadata }) => metadata.uid);
      await cluster.step('upgrade', async () => {
        await cluster.helmUpgrade([size, 'cluster.resources.limits.memory=900Mi'], [], nextImage);
        await cluster.converge();
      });
      const kept = (await kubernetes.pods('worker')).filter(({ metadata }) => before.includes(metadata.uid));
      if (kept.length > 0) throw new Error(`${kept.length} workers were not replaced`);
      await cluster.checkKeys();
    });
    await deleteNamespaces(trial.kubernetes.namespace);
  }
}

/** Deletes each object that the operator manages, and waits for its replacement. */
export function objectsDeleted(trial: Trial): Promise<void> {
  return withSmallCluster(trial, 'objects-deleted', `≤ ${restoreTargetMs / 1_000} s`, async (cluster) => {
    const { kubernetes, row } = cluster;
    await cluster.apply(claimManifest('backups'));
    await cluster.helmUpgrade(['cluster.workers=3', backupClaim]);
    await cluster.converge();
    await cluster.writeKeys();
    const kinds = ['Service', 'PodDisruptionBudget', 'ConfigMap', 'Secret', 'Lease', 'StatefulSet'];
    const selector = '--selector=app.kubernetes.io/managed-by=kvorum-operator';
    const { items } = await kubernetes.get<Listed>(kinds.join(), selector);
    for (const kind of kinds) if (!items.some((item) => item.kind === kind)) row.problems.push(`no ${kind}`);
    for (const { kind, metadata } of items) {
      await cluster.step(`${kind} ${metadata.name}`, async () => {
        const startedAt = performance.now();
        await kubernetes.kubectl(['delete', kind, metadata.name, '--wait=false']);
        await waitFor('the replacement', 90_000, async () => {
          const found = await kubernetes.get<Listed['items'][number]>(kind, metadata.name);
          return found.metadata.uid === metadata.uid ? undefined : true;
        });
        row.isPromiseKept &&= performance.now() - startedAt <= restoreTargetMs;
      });
      if (kind === 'StatefulSet') await waitForPods(cluster, metadata.name);
      await cluster.converge();
    }
    await cluster.checkKeys();
  });
}

/** Waits until a recreated StatefulSet has replaced the pods that were deleted with its predecessor. */
async function waitForPods({ kubernetes }: SmallCluster, name: string): Promise<void> {
  await waitFor(`the pods of ${name}`, 180_000, async () => {
    const { spec, status } = await kubernetes.get<{
      spec: { replicas: number };
      status: { readyReplicas?: number };
    }>('statefulset', name);
    return status.readyReplicas === spec.replicas ? true : undefined;
  });
}

/** Installs a cluster with several mistakes, and corrects each one after the status has reported it. */
export function misconfiguredInstall(trial: Trial): Promise<void> {
  return withSmallCluster(trial, 'misconfigured', `cause ≤ ${reportTargetMs / 1_000} s`, async (cluster) => {
    const { kubernetes } = cluster;
    await kubernetes.kubectl([
      'label',
      'namespace',
      kubernetes.namespace,
      'pod-security.kubernetes.io/enforce=restricted',
    ]);
    // The operator's pod takes up the whole quota.
    await kubernetes.kubectl(['create', 'quota', 'pods', '--hard=pods=1']);
    await kubernetes.kubectl(['create', 'quota', 'storage', '--hard=requests.storage=50Gi']);
    await cluster.helmUpgrade([
      'cluster.workers=1',
      'cluster.storage.size=1Ti',
      'cluster.storage.className=absent',
    ]);
    await cluster.expectCause(/its PVC cannot be created: .*exceeded quota: storage/);
    const { spec } = await kubernetes.cluster();
    let values: FieldValues = {};
    const change = (more: FieldValues) => cluster.setSpec(spec, (values = { ...values, ...more }));
    await change({ 'storage.size': '1Gi', 'pod.securityContext': { runAsUser: 1000, runAsNonRoot: false } });
    await cluster.expectCause(/the pod cannot be created: .*violates PodSecurity/);
    await change({ 'pod.securityContext': null, image: 'registry.invalid/kvorum:absent' });
    await cluster.expectCause(/the pod cannot be created: .*exceeded quota: pods/);
    await kubernetes.kubectl(['delete', 'quota', 'pods']);
    await cluster.expectCause(/is not bound: storageclass.* "absent" not found/);
    await change({ 'storage.className': null });
    await cluster.expectCause(/ErrImagePull|ImagePullBackOff/);
    await change({ image: spec.image, 'restore.source.persistentVolumeClaim.claimName': 'absent' });
    await cluster.expectCause(/restored-0: .*persistentvolumeclaim "absent" not found/);
    await cluster.apply(claimManifest('backups'));
    await change({ 'restore.source.persistentVolumeClaim.claimName': 'backups' });
    await cluster.expectCause(
      /There is no \w+ backup|Nothing to restore/,
      async () => (await kubernetes.cluster()).status?.message ?? '',
    );
    await change({ restore: null, 'backup.target.persistentVolumeClaim.claimName': 'backups' });
    await cluster.converge();
    await cluster.writeKeys();
    await cluster.step('objects without an operator', () => checkUnservedObjects(cluster));
    await cluster.step('test restore', () => checkTestRestore(cluster));
    await cluster.checkKeys();
  });
}

const resource = (kind: string, name: string, spec: object) => ({
  apiVersion: 'kvorum.dev/v1alpha1',
  kind,
  metadata: { name },
  spec,
});

async function checkUnservedObjects(cluster: SmallCluster): Promise<void> {
  const access = {
    subjects: [{ serviceAccount: { namespace: 'shop', name: 'cart' } }],
    rules: [{ keys: ['*'], verbs: ['read'] }],
  };
  const objects = [
    resource('KvorumCluster', 'stray', {}),
    resource('KvorumAccess', 'stray', { cluster: 'typo', ...access }),
    resource('KvorumBackup', 'stray', { cluster: 'typo' }),
    resource('KvorumBackupSchedule', 'stray', { cluster: 'typo', schedule: '0 3 * * *' }),
    resource('KvorumRestore', 'stray', { cluster: 'typo', prefix: '' }),
  ];
  await cluster.apply(...objects);
  for (const { kind } of objects)
    await cluster.expectCause(/No operator has processed/, () =>
      cluster.kubernetes.kubectl(['get', kind, 'stray']),
    );
}

/** Checks that a test restore reports a missing Secret, and succeeds once the schedule is corrected. */
async function checkTestRestore(cluster: SmallCluster): Promise<void> {
  const { kubernetes } = cluster;
  const schedule = (testRestore: object) =>
    resource('KvorumBackupSchedule', 'nightly', {
      cluster: kubernetes.release,
      schedule: '0 3 1 1 *',
      testRestore,
    });
  await backUp(kubernetes, 'first');
  await cluster.apply(schedule({ interval: '7d', decryptionKey: { secretName: 'absent' } }));
  await cluster.expectCause(/secret "absent" not found/, () =>
    kubernetes.kubectl(['get', 'kvorumbackupschedule', 'nightly']),
  );
  await cluster.apply(schedule({ interval: '7d' }));
  await waitFor(
    'a successful test restore',
    180_000,
    async () => {
      const { status } = await kubernetes.get<{ status: Record<string, string | undefined> }>(
        'kvorumbackupschedule',
        'nightly',
      );
      return status.lastSuccessfulTestTime ?? Promise.reject(new Error(JSON.stringify(status)));
    },
    1_000,
  );
}
