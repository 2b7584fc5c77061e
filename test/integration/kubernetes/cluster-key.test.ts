/** The operator creates and maintains the Secret with the cluster key. */
import { expect, it, jest } from '@jest/globals';
import type { Secret } from '../../../operator/kubernetes/api/api-objects.js';
import { requiresClusterKey } from '../../support/cluster-builder.js';
import type { StoredObject } from '../../support/fake-api/fake-objects.js';
import { ModelCluster } from './model-cluster.js';

jest.setTimeout(120_000);
const secretName = 'kv-cluster-key';

async function created(): Promise<ModelCluster> {
  const cluster = new ModelCluster();
  cluster.createCluster({});
  cluster.startOperator();
  await reached(cluster, () => cluster.condition('Ready') === 'True');
  return cluster;
}

async function reached(cluster: ModelCluster, holds: () => boolean, withinMs = 240_000): Promise<void> {
  if ((await cluster.time.runUntil(holds, withinMs)) < 0) throw new Error(cluster.log.slice(-20).join('\n'));
}

function secret(cluster: ModelCluster): StoredObject {
  const found = cluster.api.find('api/v1/secrets', secretName);
  if (found === undefined) throw new Error('there is no Secret');
  return found;
}

const textOf = (object: object) => Buffer.from((object as Secret).data?.keys ?? '', 'base64').toString();

const securedPods = (cluster: ModelCluster) => cluster.pods().filter(({ spec }) => requiresClusterKey(spec));

it('a new cluster requires the shared cluster key on all workers', async () => {
  const cluster = await created();
  expect(textOf(secret(cluster))).toMatch(/^[0-9a-f]{64}\n$/);
  expect(securedPods(cluster)).toHaveLength(4);
  expect(cluster.condition('Secured')).toBe('True');
});

it('the operator recreates a deleted cluster key Secret with the same key', async () => {
  const cluster = await created();
  const before = textOf(secret(cluster));
  cluster.api.erase(secret(cluster));
  await reached(cluster, () => cluster.api.find('api/v1/secrets', secretName) !== undefined);
  expect(textOf(secret(cluster))).toBe(before);
});

it('an invalid cluster key is reported and does not affect the running cluster', async () => {
  const cluster = await created();
  cluster.api.update(
    secret(cluster),
    (copy) => (copy.data = { keys: Buffer.from('hello').toString('base64') }),
  );
  await reached(cluster, () => cluster.condition('Secured') === 'False');
  expect(cluster.status.conditions?.find(({ type }) => type === 'Secured')?.message).toMatch(
    /Secret kv-cluster-key, field keys, must contain one or two lines of 64 hexadecimal digits/,
  );
  expect(securedPods(cluster)).toHaveLength(4);
  expect(cluster.condition('Ready')).toBe('True');
});
