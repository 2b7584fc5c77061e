/**
 * Tests that a data loss is applied only while the KvorumCluster is known to confirm it.
 *
 * @level full
 */
import { describe, expect, it } from '@jest/globals';
import { crdPath } from '../../../operator/kubernetes/api/resource-paths.js';
import { schemaOf } from '../../support/fake-api/fake-pruning.js';
import { definitions, ModelCluster } from './model-cluster.js';

interface Scene {
  cluster: ModelCluster;
  /** Makes the operators' reads of the KvorumCluster fail. Their watches continue. */
  failReads: () => void;
  /** Stops the events of the operators' watches on the KvorumCluster. */
  stallWatches: () => void;
}

/** Sets the token in a new cluster with two operators, runs `change`, and then kills two of the three nodes. */
async function loseQuorum(acceptDataLoss: string, change: (scene: Scene) => void) {
  const cluster = new ModelCluster();
  let canRead = true;
  cluster.workloads.localVolumes = true;
  cluster.createCluster({ workers: 3, acceptDataLoss });
  for (let count = 0; count < 2; count += 1) {
    cluster.startOperator({ forbidden: ({ path }) => !canRead && path.endsWith('/kvorumclusters/kv') });
    await cluster.time.run(10_000);
  }
  await cluster.time.runUntil(() => cluster.condition('Ready') === 'True', 120_000);
  cluster.writeAll();
  const stallWatches = () => {
    for (const { transport } of cluster.operators)
      transport.watchDelayMs = (collection) => (collection.endsWith('/kvorumclusters') ? 600_000 : 0);
  };
  change({ cluster, failReads: () => (canRead = false), stallWatches });
  await cluster.time.run(20_000);
  for (const pod of cluster.pods().slice(1)) cluster.workloads.killNode(pod.spec?.nodeName ?? '');
  await cluster.time.run(180_000);
  const token = cluster.operators.find(({ alive }) => alive)?.operator.status()?.unconfirmedDataLoss?.token;
  return { token, voters: cluster.ring()?.partitions[0]?.voters.length };
}

/** Returns the token of the outage. The model is deterministic, so the same outage always has the same token. */
async function tokenOf(change: (scene: Scene) => void): Promise<string> {
  const { token = '' } = await loseQuorum('0000-0000', change);
  expect(token).toMatch(/^\w{4}-\w{4}$/);
  return token;
}

it.each<[string, (scene: Scene) => void]>([
  ['nothing else happens', () => undefined],
  ['the standby operator takes over', ({ cluster }) => cluster.operators[0]?.kill()],
])(
  'a confirmed data loss is applied if %s',
  async (_title, change) => {
    expect(await loseQuorum(await tokenOf(change), change)).toEqual({ token: undefined, voters: 1 });
  },
  120_000,
);

it('a data loss is applied if the watch has missed its confirmation', async () => {
  const token = await tokenOf(({ stallWatches }) => stallWatches());
  const outcome = await loseQuorum('', ({ cluster, stallWatches }) => {
    stallWatches();
    cluster.patchSpec({ acceptDataLoss: token });
  });
  expect(outcome).toEqual({ token: undefined, voters: 1 });
}, 120_000);

it('the first report after the loss of the ring announces a second confirmation', async () => {
  const cluster = new ModelCluster();
  cluster.workloads.localVolumes = true;
  cluster.createCluster({ workers: 3 });
  const { operator } = cluster.startOperator();
  await cluster.time.runUntil(() => cluster.condition('Ready') === 'True', 120_000);
  for (const pod of cluster.pods().slice(1)) cluster.workloads.killNode(pod.spec?.nodeName ?? '');
  cluster.api.handle({ method: 'DELETE', path: '/api/v1/namespaces/default/configmaps/kv-ring', query: {} });
  await cluster.time.run(60_000);
  expect(operator.status()?.unconfirmedDataLoss?.message).toContain(
    'a second confirmation may then give up writes',
  );
}, 120_000);

it.each<[string, (scene: Scene) => void]>([
  ['from an invalid spec', ({ cluster }) => cluster.patchSpec({ workers: 2, acceptDataLoss: '' })],
  [
    'while only the watch works',
    ({ cluster, failReads }) => {
      failReads();
      cluster.patchSpec({ acceptDataLoss: '' });
    },
  ],
  [
    'without the knowledge of the active operator',
    ({ cluster, failReads, stallWatches }) => {
      failReads();
      stallWatches();
      cluster.patchSpec({ acceptDataLoss: '' });
    },
  ],
  [
    'without the knowledge of the standby operator that takes over',
    ({ cluster, failReads, stallWatches }) => {
      failReads();
      stallWatches();
      cluster.patchSpec({ acceptDataLoss: '' });
      cluster.operators[0]?.kill();
    },
  ],
])(
  'a data loss is not applied if its token was removed %s',
  async (_title, change) => {
    const token = await tokenOf(change);
    expect(await loseQuorum(token, change)).toEqual({ token, voters: 3 });
  },
  120_000,
);

describe('while the controller waits for a worker that does not report', () => {
  /** Confirms the loss of two of three nodes, and returns during the wait, which lasts one minute. */
  async function confirm(readDelayMs: number): Promise<ModelCluster> {
    const cluster = new ModelCluster();
    cluster.workloads.localVolumes = true;
    cluster.createCluster({ workers: 3, replacementDelaySeconds: 60 });
    const { operator, transport } = cluster.startOperator();
    await cluster.time.runUntil(() => cluster.condition('Ready') === 'True', 120_000);
    cluster.writeAll();
    for (const pod of cluster.pods().slice(1)) cluster.workloads.killNode(pod.spec?.nodeName ?? '');
    await cluster.time.run(150_000);
    for (const worker of cluster.workers.values()) {
      const receive = worker.receive.bind(worker);
      worker.receive = (controller, request) => {
        if (request.type !== 'reportAll') receive(controller, request);
      };
    }
    transport.requestDelayMs = ({ path }) => (path.endsWith('/kvorumclusters/kv') ? readDelayMs : 0);
    cluster.patchSpec({ acceptDataLoss: operator.status()?.unconfirmedDataLoss?.token });
    await cluster.time.run(20_000);
    expect(cluster.log.join()).toContain('waiting for worker reports');
    return cluster;
  }

  it('slow reads of the KvorumCluster do not restart the wait', async () => {
    const cluster = await confirm(6_000);
    await cluster.time.run(70_000);
    expect(cluster.ring()?.partitions[0]?.voters).toHaveLength(1);
  }, 120_000);

  it('a removal that only the watch delivers takes effect before the last read expires', async () => {
    const cluster = await confirm(0);
    await cluster.time.run(35_000);
    for (const { transport } of cluster.operators)
      transport.requestDelayMs = ({ path }) => (path.endsWith('/kvorumclusters/kv') ? 600_000 : 0);
    cluster.patchSpec({ acceptDataLoss: '' });
    await cluster.time.run(60_000);
    expect(cluster.ring()?.partitions[0]?.voters).toHaveLength(3);
  }, 120_000);

  it('a token that an outdated CRD hides is not used', async () => {
    const cluster = await confirm(0);
    const body = structuredClone(definitions.kvorumclusters);
    const { spec, status } = schemaOf(body).properties ?? {};
    delete spec?.properties?.acceptDataLoss;
    delete status?.properties?.schema;
    const path = crdPath(body.metadata?.name ?? '');
    const contentType = 'application/apply-patch+yaml';
    cluster.api.handle({ method: 'PATCH', path, query: { fieldManager: 'other' }, body, contentType });
    await cluster.time.run(120_000);
    expect(cluster.ring()?.partitions[0]?.voters).toHaveLength(3);
  }, 120_000);
});
