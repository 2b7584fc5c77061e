/** Tests that the operator adopts the objects of release 0.2.0, and keeps them compatible with a rollback. */
import { expect, it, jest } from '@jest/globals';
import type { StatefulSet } from '../../../operator/kubernetes/api/api-objects.js';
import {
  workerLabels,
  conditionOf,
  killOperators,
  newModel,
  policyOf,
  stored,
  until,
} from './secured-model.js';
import type { ModelCluster } from './model-cluster.js';

jest.setTimeout(120_000);

const statefulSets = 'apis/apps/v1/statefulsets';
const annotation = 'kvorum.dev/begun-closed';
const statefulSetOf = (cluster: ModelCluster) => stored(cluster, statefulSets, 'kv-worker') as StatefulSet;

/** Returns a running cluster whose operators have been stopped. */
async function withoutOperator(spec: object = {}): Promise<ModelCluster> {
  const cluster = newModel();
  cluster.createCluster({ workers: 3, partitions: 2, ...spec });
  cluster.startOperator();
  await until(cluster, () => cluster.condition('Ready') === 'True' && policyOf(cluster) !== undefined);
  killOperators(cluster);
  return cluster;
}

function editStatefulSet(cluster: ModelCluster, edit: (copy: StatefulSet) => void): void {
  cluster.api.update(stored(cluster, statefulSets, 'kv-worker'), (copy) => edit(copy));
}

it('after an upgrade from 0.2.0, the operator labels new PVCs for exclusion from Velero backups without changing the immutable volumeClaimTemplates', async () => {
  const cluster = await withoutOperator();
  editStatefulSet(cluster, ({ spec }) => {
    for (const claim of spec?.volumeClaimTemplates ?? [])
      claim.metadata = { name: 'data', labels: workerLabels };
  });
  const templates = statefulSetOf(cluster).spec?.volumeClaimTemplates;
  cluster.patchSpec({ workers: 4 });
  cluster.startOperator();
  await until(cluster, () => cluster.status.ready === '4/4');
  expect(statefulSetOf(cluster).spec?.volumeClaimTemplates).toEqual(templates);
  const claim = () => stored(cluster, 'api/v1/persistentvolumeclaims', 'data-kv-worker-3');
  await until(cluster, () => claim().metadata.labels?.['velero.io/exclude-from-backup'] === 'true');
});

it('after an upgrade from 0.2.0, a recreated StatefulSet has a claim template that the operator of 0.2.0 can apply', async () => {
  const cluster = await withoutOperator();
  const template = () => statefulSetOf(cluster).spec?.volumeClaimTemplates?.[0];
  cluster.patchSpec({ workers: 4, storage: { size: '20Gi' } });
  cluster.startOperator();
  await until(cluster, () => cluster.status.ready === '4/4');
  expect(template()?.spec?.resources?.requests?.storage).toBe('20Gi');
  expect(template()?.metadata).toEqual({ name: 'data', labels: workerLabels });
  const claim = () => stored(cluster, 'api/v1/persistentvolumeclaims', 'data-kv-worker-3');
  await until(cluster, () => claim().metadata.labels?.['velero.io/exclude-from-backup'] === 'true');
});

it('after an upgrade from 0.2.0, the operator enables authentication and TLS if the spec does not configure them', async () => {
  const cluster = await withoutOperator({ clients: { auth: 'open', tls: 'none' } });
  const ring = () => stored(cluster, 'api/v1/configmaps', 'kv-ring');
  for (const object of [ring(), ...cluster.pods()])
    cluster.api.update(object, (copy) => delete copy.metadata.annotations?.[annotation]);
  editStatefulSet(cluster, ({ spec }) => delete spec?.template?.metadata?.annotations?.[annotation]);
  cluster.patchSpec({ clients: null });
  cluster.startOperator();
  await until(cluster, () => policyOf(cluster)?.mode === 'enforce');
  expect(policyOf(cluster)?.tls).toBe('required');
  // Without this annotation, the operator of 0.2.0 would default to no authentication.
  await until(
    cluster,
    () => statefulSetOf(cluster).spec?.template?.metadata?.annotations?.[annotation] === 'true',
  );
});

it('after an upgrade from 0.2.0, the operator reports the cluster as insecure until it has replaced all workers that accept plaintext peer connections', async () => {
  const cluster = await withoutOperator({ plainStreams: true });
  const variable = { name: 'KVORUM_PLAIN_STREAMS', value: 'true' };
  for (const pod of cluster.pods())
    cluster.api.update(pod, (copy) => (copy as typeof pod).spec?.containers?.[0]?.env?.push(variable));
  cluster.patchSpec({ image: 'kvorum:2' });
  cluster.startOperator();
  await until(cluster, () => conditionOf(cluster, 'Secured')?.reason === 'InsecurePeersAllowed');
  await until(cluster, () => cluster.condition('Secured') === 'True', 240_000);
  expect(JSON.stringify(cluster.pods())).not.toContain(variable.name);
});
