/**
 * Tests failovers by an operator that does not hold the Lease, and the transfer of the Lease to it.
 *
 * @level full
 */
import { expect, it, jest } from '@jest/globals';
import { isPodReady } from '../../../operator/kubernetes/api/api-objects.js';
import { ModelCluster } from './model-cluster.js';

jest.setTimeout(120_000);

async function reached(cluster: ModelCluster, holds: () => boolean, withinMs = 120_000): Promise<void> {
  expect(await cluster.time.runUntil(holds, withinMs)).toBeGreaterThanOrEqual(0);
}

async function created(nodes?: string[]) {
  const cluster = new ModelCluster(nodes);
  cluster.createCluster({});
  const operator = cluster.startOperator();
  await reached(cluster, () => cluster.condition('Ready') === 'True');
  cluster.writeAll();
  return { cluster, operator };
}

it('fails over during an API outage, also after the active operator has died, and records it afterwards', async () => {
  const { cluster, operator } = await created();
  const standby = cluster.startOperator();
  await cluster.time.run(20_000);
  const controllers = [...cluster.controllers.keys()];
  expect(standby.operator.status()).toBeNull();
  operator.transport.down = standby.transport.down = true;
  await cluster.time.run(60_000);
  expect([...cluster.controllers.keys()]).toEqual(controllers);
  expect(operator.operator.isActive).toBe(false);

  operator.kill();
  cluster.workloads.killNode(cluster.pods()[1]?.spec?.nodeName ?? '');
  expect(cluster.lostWrites()).not.toEqual([]);
  await reached(cluster, () => cluster.lostWrites().length === 0, 5_000);
  expect(standby.operator.status()?.message).toContain('the ring store is failing');
  expect(standby.operator.ring()?.partitions).not.toEqual(cluster.ring()?.partitions);
  standby.transport.down = false;
  await reached(cluster, () => standby.operator.status()?.ringStore?.unrecordedPartitions === 0);
  expect(standby.operator.ring()?.partitions).toEqual(cluster.ring()?.partitions);
});

it('fails over and marks pods before the Lease of an operator on a failed node expires', async () => {
  const { cluster, operator } = await created();
  const standby = cluster.startOperator();
  await cluster.time.run(20_000);
  operator.kill();
  cluster.workloads.killNode(cluster.pods()[1]?.spec?.nodeName ?? '');
  const isMarked = () => !cluster.pods().every((pod) => isPodReady(pod));
  await reached(cluster, () => cluster.lostWrites().length === 0 && isMarked(), 5_000);
  expect(standby.operator.isActive).toBe(false);
});

it('reports nothing as a standby while the Lease is renewed, even if it runs failovers', async () => {
  const { cluster } = await created();
  const [active = ''] = cluster.controllers.keys();
  const standby = cluster.startOperator();
  await cluster.time.run(10_000);
  // The active operator no longer receives anything from the workers.
  cluster.controllers.delete(active);
  await reached(cluster, () => cluster.log.some((line) => line.includes('operator-2 running failovers')));
  expect(standby.operator.status()).toBeNull();
});

/** Creates four workers on three nodes, and a standby. Returns the workers by node, the fullest node first. */
async function createdOnThreeNodes() {
  const nodes = ['node-1', 'node-2', 'node-3'];
  const { cluster, operator } = await created(nodes);
  const standby = cluster.startOperator();
  await cluster.time.run(20_000);
  const workersOn = (node: string) =>
    cluster.pods().flatMap(({ metadata, spec }) => (spec?.nodeName === node ? metadata.name : []));
  const workersByNode = nodes.map(workersOn).sort((a, b) => b.length - a.length);
  expect(workersByNode.map(({ length }) => length)).toEqual([2, 1, 1]);
  return { cluster, active: operator.operator, standby: standby.operator, workersByNode };
}

it.each([0, 1, 2])(
  'takes over the Lease from an operator that is isolated with %i workers but reaches the API server',
  async (count) => {
    const { cluster, active, standby, workersByNode } = await createdOnThreeNodes();
    const isolated = workersByNode.find(({ length }) => length === count) ?? [];
    const healthy = () => cluster.pods().filter(({ metadata }) => !isolated.includes(metadata.name));
    const faults = new Set<string>();
    const isDone = (isMet: () => boolean) => () => {
      if (active.isActive && standby.isActive) faults.add('two operators are active');
      if (!healthy().every((pod) => isPodReady(pod))) faults.add('a healthy worker is not ready');
      return isMet();
    };
    for (const name of ['operator-1', ...isolated]) cluster.isolated.add(name);

    await reached(
      cluster,
      isDone(() => standby.isActive),
      15_000,
    );
    await reached(
      cluster,
      isDone(() => cluster.condition('Available') === 'True'),
      5_000,
    );
    const isLeaseMovedBack = isDone(() => !standby.isActive);
    expect(await cluster.time.runUntil(isLeaseMovedBack, 90_000)).toBeLessThan(0);
    expect([[...faults], cluster.condition('Available')]).toEqual([[], 'True']);
  },
);

it.each([
  ['most workers are down', (workersByNode: string[][]) => workersByNode.slice(0, 2).flat()],
  ['the standby is isolated', (workersByNode: string[][]) => ['operator-2', ...(workersByNode[0] ?? [])]],
])('leaves the Lease to its holder if %s', async (_name, selectIsolated) => {
  const { cluster, active, workersByNode } = await createdOnThreeNodes();
  for (const name of selectIsolated(workersByNode)) cluster.isolated.add(name);
  expect(await cluster.time.runUntil(() => !active.isActive, 90_000)).toBeLessThan(0);
});

it('takes over the Lease as soon as it expires, although it has requested it', async () => {
  const { cluster, standby } = await createdOnThreeNodes();
  cluster.isolated.add('operator-1');
  const lease = () => cluster.api.find('apis/coordination.k8s.io/v1/leases', 'kv-operator');
  await reached(cluster, () => lease()?.metadata.annotations?.['kvorum.dev/unreachable-partitions'] === '8');
  await cluster.time.run(3_000);
  const [holder] = cluster.operators;
  if (holder !== undefined) holder.transport.down = true;
  await reached(cluster, () => standby.isActive, 8_000);
});

it.each([
  ['moves the Lease if the holder', () => ['operator-1'], true],
  [
    'keeps the Lease if most of the cluster',
    (workersByNode: string[][]) => workersByNode.slice(0, 2).flat(),
    false,
  ],
])('%s is cut off repeatedly, each time for less than the Lease duration', async (_name, select, moves) => {
  const { cluster, standby, workersByNode } = await createdOnThreeNodes();
  let hasMoved = false;
  for (let round = 0; round < 8; round += 1) {
    for (const name of select(workersByNode)) cluster.isolated.add(name);
    await cluster.time.run(5_000);
    cluster.isolated.clear();
    await cluster.time.run(5_000);
    hasMoved ||= standby.isActive;
  }
  expect(hasMoved).toBe(moves);
});
