/** Tests the Kubernetes objects that the operator creates for a PVC backup target. */
import { expect, it } from '@jest/globals';
import type { StatefulSet } from '../../../operator/kubernetes/api/api-objects.js';
import { ModelCluster } from './model-cluster.js';

it('the operator runs a dedicated server pod only while a PVC is the backup target, and does not restart workers for it', async () => {
  const cluster = new ModelCluster();
  const reached = async (holds: () => boolean) => {
    if ((await cluster.time.runUntil(holds, 120_000)) < 0) throw new Error(cluster.log.slice(-20).join('\n'));
  };
  const workers = () => {
    const pods = cluster.pods().filter(({ metadata }) => metadata.name.startsWith('kv-worker-'));
    return pods.map(({ metadata }) => metadata.uid);
  };
  const server = () => cluster.api.find('apis/apps/v1/statefulsets', 'kv-backups') as StatefulSet | undefined;
  cluster.createCluster({});
  cluster.startOperator();
  await reached(() => cluster.condition('Ready') === 'True');
  const before = workers();
  cluster.patchSpec({ backup: { target: { persistentVolumeClaim: { claimName: 'nightly' } } } });
  await reached(() => server()?.spec?.replicas === 1);
  expect(cluster.api.find('api/v1/services', 'kv-backups')).toBeDefined();
  cluster.patchSpec({ backup: null });
  await reached(() => server()?.spec?.replicas === 0);
  expect(workers()).toEqual(before);
  expect(cluster.condition('Ready')).toBe('True');
});
