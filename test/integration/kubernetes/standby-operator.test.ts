/** Tests failovers by an operator that does not hold the Lease. */
import { expect, it, jest } from '@jest/globals';
import { isPodReady } from '../../../operator/kubernetes/api/api-objects.js';
import { ModelCluster } from './model-cluster.js';

jest.setTimeout(120_000);

async function reached(cluster: ModelCluster, holds: () => boolean, withinMs = 120_000): Promise<void> {
  expect(await cluster.time.runUntil(holds, withinMs)).toBeGreaterThanOrEqual(0);
}

async function created() {
  const cluster = new ModelCluster();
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
