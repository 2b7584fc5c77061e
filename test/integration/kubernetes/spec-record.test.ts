/** The recorded spec compensates for pruning only. It never overrides what the user specified. */
import { describe, expect, it, jest } from '@jest/globals';
import type { ConfigMap, StatefulSet } from '../../../operator/kubernetes/api/api-objects.js';
import { buildCluster } from '../../support/cluster-builder.js';
import type { ModelCluster } from './model-cluster.js';
import {
  conditionOf,
  create,
  killOperators,
  kvorumApi,
  newModel,
  policyOf,
  stored,
  until,
} from './secured-model.js';

jest.setTimeout(120_000);

const configMaps = 'api/v1/configmaps';
const statefulSets = 'apis/apps/v1/statefulsets';
const backup = { target: { persistentVolumeClaim: { claimName: 'backups' } } };

async function running(spec: object = {}, cluster = newModel()): Promise<ModelCluster> {
  cluster.createCluster({ workers: 3, partitions: 2, ...spec });
  cluster.startOperator();
  await until(cluster, () => cluster.condition('Ready') === 'True' && policyOf(cluster) !== undefined);
  return cluster;
}

/** Removes the marker, as any write does under a CRD without schema revisions. */
function removeMarker(cluster: ModelCluster, { isObserved }: { isObserved: boolean }): void {
  cluster.api.update(stored(cluster, `${kvorumApi}/kvorumclusters`, 'kv'), (copy) => {
    const status = copy.status as Record<string, unknown>;
    delete status.schema;
    if (isObserved) status.observedGeneration = copy.metadata.generation;
  });
}

const workerTemplate = (cluster: ModelCluster) =>
  JSON.stringify((stored(cluster, statefulSets, 'kv-worker') as StatefulSet).spec?.template);

describe('a field that the user removes under an older CRD stays removed', () => {
  it.each([
    {
      when: 'an older operator has reconciled the change after a rollback',
      isObserved: true,
      spec: { allowedOrigins: ['https://removed.example'], backup },
    },
    {
      when: 'every CRD defines it',
      isObserved: false,
      spec: { image: 'removed:1', pod: { labels: { team: 'removed' } } },
    },
  ])('if $when', async ({ isObserved, spec }) => {
    const cluster = await running(spec);
    expect(workerTemplate(cluster)).toContain('removed');
    killOperators(cluster);
    cluster.patchSpec(Object.fromEntries(Object.keys(spec).map((name) => [name, null])));
    removeMarker(cluster, { isObserved });
    cluster.startOperator();
    await until(cluster, () => !workerTemplate(cluster).includes('removed'));
    await cluster.time.run(60_000);
    expect(conditionOf(cluster, 'Degraded')?.reason).toBe('Healthy');
  });
});

describe('an attacker with write access to ConfigMaps', () => {
  const forged = { clients: { auth: 'disabled', tls: 'none' }, backup };

  it.each([{ retained: forged }, { spec: forged, revision: 999 }])(
    'cannot disable authentication or TLS by forging the saved copy of the spec: %j',
    async (fields) => {
      const cluster = await running();
      cluster.api.update(stored(cluster, configMaps, 'kv-spec'), (copy) => {
        const record = JSON.parse((copy as ConfigMap).data?.['record.json'] ?? '') as object;
        copy.data = { 'record.json': JSON.stringify({ ...record, ...fields }) };
      });
      await cluster.time.run(15_000);
      expect(policyOf(cluster)).toMatchObject({ mode: 'enforce', tls: 'required' });
      expect(cluster.api.find(statefulSets, 'kv-backups')).toBeUndefined();
    },
  );

  it('cannot disable authentication or TLS by creating the ring ConfigMap before the cluster exists', async () => {
    const cluster = newModel();
    create(cluster, configMaps, { metadata: { name: 'kv-ring' } });
    cluster.after(10_000, () => cluster.api.erase(stored(cluster, configMaps, 'kv-ring')));
    await running({}, cluster);
    expect(policyOf(cluster)).toMatchObject({ mode: 'enforce', tls: 'required' });
  });
});

it('the operator logs an error and still performs failover if it may not read the ConfigMap that holds a copy of the spec', async () => {
  const cluster = await running({ clients: { auth: 'enforce', tls: 'required' } });
  killOperators(cluster);
  cluster.patchSpec({ clients: null });
  let isForbidden = true;
  cluster.startOperator({ forbidden: ({ path }) => isForbidden && path.endsWith('/kv-spec') });
  const primary = () => cluster.ring()?.partitions[0]?.primary.id ?? '';
  const failed = primary();
  const node = cluster.pods().find(({ metadata }) => metadata.name === failed)?.spec?.nodeName;
  cluster.workloads.killNode(node ?? '');
  await until(cluster, () => primary() !== failed);
  expect(cluster.log.join('\n')).toMatch(/suspended.*kv-spec cannot be read: 403/);
  expect(policyOf(cluster)?.mode).toBe('enforce');

  isForbidden = false;
  cluster.patchSpec({ workers: 4 });
  await until(cluster, () => cluster.workers.has('kv-worker-3'));
});

it('the operator accepts a log archive retention of ten years written in seconds, as the CRD does', () => {
  expect(buildCluster({ backup: { ...backup, logArchive: { retention: '315360000s' } } })).toMatchObject({
    problems: [],
    spec: { backup: { log: { keepMs: 315_360_000_000 } } },
  });
});
