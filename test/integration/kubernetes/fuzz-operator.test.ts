/**
 * A running operator survives every JSON type in every field of the objects that users can edit.
 *
 * @level nightly
 */
import { expect, it, jest } from '@jest/globals';
import { restartAnnotation } from '../../../operator/kubernetes/objects/observed-state.js';
import { decodeRingConfigMapData } from '../../../operator/kubernetes/ring-store/ring-encoding.js';
import { exampleResource } from '../../support/custom-resource-examples.js';
import { hostileValues, jsonMutations } from '../../support/json-mutations.js';
import type { ModelCluster } from './model-cluster.js';
import {
  create,
  grantAccess,
  killOperators,
  kvorumApi,
  newModel,
  policyOf,
  stored,
  until,
} from './secured-model.js';

jest.setTimeout(400_000);

/** The fake API server copies objects recursively. The unit tests cover deeper values. */
const depth = 50;
const backup = { target: { persistentVolumeClaim: { claimName: 'backups' } } };

async function running(): Promise<ModelCluster> {
  const cluster = newModel();
  cluster.createCluster({ workers: 3, partitions: 1, backup });
  cluster.startOperator();
  await until(cluster, () => cluster.condition('Ready') === 'True');
  return cluster;
}

/** Asserts that no reconciliation threw, and that the operator still processes changes. */
async function expectWorking(cluster: ModelCluster): Promise<void> {
  expect(cluster.log.filter((line) => line.includes('reconciliation failed')).slice(0, 3)).toEqual([]);
  grantAccess(cluster, 'probe');
  await until(cluster, () => policyOf(cluster)?.grants.some(({ name }) => name === 'probe') === true);
  cluster.patchSpec({ workers: 4 });
  await until(cluster, () => cluster.status.ready === '4/4', 400_000);
}

it.each(['spec', 'status'] as const)(
  'the operator survives a fuzzed %s in its KvorumCluster',
  async (part) => {
    const cluster = await running();
    const object = stored(cluster, `${kvorumApi}/kvorumclusters`, 'kv');
    const replace = (value: unknown) => cluster.api.update(object, (copy) => (copy[part] = value));
    for (const { text } of jsonMutations(exampleResource('kvorumclusters')[part], { depth })) {
      replace(JSON.parse(text));
      await cluster.time.run(60);
    }
    replace(object[part]);
    await expectWorking(cluster);
  },
);

it.each([
  ['kvorumaccesses', ['status']],
  ['kvorumbackups', ['spec', 'status']],
  ['kvorumbackupschedules', ['spec', 'status']],
  ['kvorumrestores', ['spec', 'status']],
] as const)('the operator processes valid %s even if malformed ones exist', async (resource, parts) => {
  const cluster = await running();
  const collection = `${kvorumApi}/${resource}`;
  const example = exampleResource(resource);
  // Without a target, each backup and restore fails immediately, so that the next one is processed.
  cluster.patchSpec({ backup: null });
  const objects = parts.flatMap((part) =>
    [...jsonMutations(example[part], { depth })].map(({ text }) => ({
      ...example,
      [part]: JSON.parse(text) as unknown,
    })),
  );
  for (let start = 0; start < objects.length; start += 25) {
    for (const [index, object] of objects.slice(start, start + 25).entries())
      create(cluster, collection, { ...object, metadata: { name: `malformed-${index}` } });
    create(cluster, collection, { spec: example.spec, metadata: { name: 'valid' } });
    await until(cluster, () => stored(cluster, collection, 'valid').status !== undefined);
    for (const object of cluster.api.all(collection)) cluster.api.erase(object);
  }
  await expectWorking(cluster);
});

function isAccepted(data: Record<string, string>): boolean {
  try {
    decodeRingConfigMapData({ data });
    return true;
  } catch {
    return false;
  }
}

it.each(['ring.json', 'notes.json'])(
  'the operator survives a fuzzed %s in the ring ConfigMap',
  async (key) => {
    const cluster = await running();
    const ring = stored(cluster, 'api/v1/configmaps', 'kv-ring');
    const data = ring.data as Record<string, string>;
    const texts = [...jsonMutations(JSON.parse(data[key] ?? ''), { depth })].map(({ text }) => text);
    // All rings that the parser rejects take the same path through the operator, so one of them suffices.
    for (const text of ['null', ...texts.filter((text) => isAccepted({ ...data, [key]: text }))]) {
      killOperators(cluster);
      cluster.api.update(ring, (copy) => (copy.data = { ...data, [key]: text }));
      cluster.api.erase(stored(cluster, 'apis/coordination.k8s.io/v1/leases', 'kv-operator'));
      cluster.startOperator();
      await cluster.time.run(300);
    }
    killOperators(cluster);
    cluster.api.erase(ring);
    cluster.startOperator();
    await expectWorking(cluster);
  },
);

it('the operator survives arbitrary annotation values on its StatefulSet and pods', async () => {
  const cluster = await running();
  const objects = [stored(cluster, 'apis/apps/v1/statefulsets', 'kv-worker'), ...cluster.pods()];
  const texts = Object.values(hostileValues({ depth }));
  for (const text of [...texts, '/', 'kv-worker-0/x', 'kv-worker-999999/x', '__proto__/x']) {
    const annotations = { [restartAnnotation]: text };
    for (const object of objects)
      cluster.api.update(object, (copy) => (copy.metadata.annotations = annotations));
    await cluster.time.run(1_000);
  }
  await expectWorking(cluster);
});
