/** How a cluster on Kubernetes comes by its key: at once if it is new, else in two rollouts, and back. */
import { expect, it, jest } from '@jest/globals';
import type { Secret, StatefulSet } from '../../../operator/kubernetes/api/api-objects.js';
import { streamModeOf } from '../../../operator/kubernetes/objects/stream-mode.js';
import type { StreamMode } from '../../../operator/kubernetes/objects/stream-mode.js';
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

function statefulSet(cluster: ModelCluster): StoredObject {
  const found = cluster.api.find('apis/apps/v1/statefulsets', 'kv-worker');
  if (found === undefined) throw new Error('there is no StatefulSet');
  return found;
}

const modeOf = (object: object) => streamModeOf((object as StatefulSet).spec?.template?.spec);

/** What the pods say, each once. */
function modes(cluster: ModelCluster): Set<StreamMode> {
  return new Set(cluster.pods().map(({ spec }) => streamModeOf(spec)));
}

/** As an operator from before there were keys leaves it. */
function forgetKey(cluster: ModelCluster): void {
  cluster.api.update(statefulSet(cluster), (copy) => {
    const { template } = (copy as StatefulSet).spec ?? {};
    for (const container of template?.spec?.containers ?? []) {
      container.env = container.env?.filter(({ name }) => name !== 'KVORUM_CLUSTER_KEY_FILE');
    }
  });
}

it('a new cluster takes nobody without its key', async () => {
  const cluster = await created();
  expect(textOf(secret(cluster))).toMatch(/^[0-9a-f]{64}\n$/);
  expect(modes(cluster)).toEqual(new Set(['secured']));
  expect(cluster.condition('Secured')).toBe('True');
});

it('one from before there were keys gets there in two rollouts', async () => {
  const cluster = await created();
  const seen: StreamMode[] = ['plain'];
  cluster.api.listen(({ collection, object }) => {
    if (collection !== 'apis/apps/v1/statefulsets') return;
    const mode = modeOf(object);
    if (mode !== seen.at(-1)) seen.push(mode);
  });
  forgetKey(cluster);
  expect(modeOf(statefulSet(cluster))).toBe('plain');
  await reached(cluster, () => modes(cluster).has('either') && modes(cluster).size === 1);
  await reached(cluster, () => cluster.condition('Ready') === 'True');
  expect(cluster.condition('Secured')).toBe('False');
  await reached(cluster, () => cluster.condition('Secured') === 'True');
  expect(modes(cluster)).toEqual(new Set(['secured']));
  expect(seen).toEqual(['plain', 'either', 'secured']);
});

it('lets those without a key in again, for going back to an earlier release', async () => {
  const cluster = await created();
  cluster.patchSpec({ plainStreams: true });
  await reached(cluster, () => modes(cluster).has('either') && modes(cluster).size === 1);
  await cluster.time.run(120_000);
  expect(modes(cluster)).toEqual(new Set(['either']));
  expect(cluster.status.conditions?.find(({ type }) => type === 'Secured')?.reason).toBe('PlainStreams');
});

it('a Secret that was deleted comes back as it was', async () => {
  const cluster = await created();
  const before = textOf(secret(cluster));
  cluster.api.erase(secret(cluster));
  await reached(cluster, () => cluster.api.find('api/v1/secrets', secretName) !== undefined);
  expect(textOf(secret(cluster))).toBe(before);
});

it('a key that cannot be used changes nothing and is told', async () => {
  const cluster = await created();
  cluster.api.update(
    secret(cluster),
    (copy) => (copy.data = { keys: Buffer.from('hello').toString('base64') }),
  );
  await reached(cluster, () => cluster.condition('Secured') === 'False');
  expect(cluster.status.conditions?.find(({ type }) => type === 'Secured')?.message).toMatch(
    /Secret kv-cluster-key, field keys, must hold one or two lines of 64 hexadecimal digits/,
  );
  expect(modes(cluster)).toEqual(new Set(['secured']));
  expect(cluster.condition('Ready')).toBe('True');
});
