/**
 * Checks the controller's metrics on which alerts depend, during faults in a fake cluster.
 *
 * @level gate
 */
import { describe, expect, it } from '@jest/globals';
import { registerControllerMetrics } from '../../../operator/metrics/controller-collector.js';
import { Metrics } from '../../../platform/metrics/metrics.js';
import { settledCluster } from '../control/expectations.js';
import type { FakeCluster } from '../control/fake-cluster.js';

async function scrape({ controllers, stats, now }: FakeCluster, series: string): Promise<number> {
  const metrics = new Metrics({ enabled: false });
  const controllerView = () => controllers.get('c1')?.controllerView() ?? null;
  registerControllerMetrics(metrics, { controllerView, isLeader: () => true, stats, now: () => now });
  const lines = (await metrics.text()).split('\n');
  return Number(lines.find((line) => line.startsWith(`${series} `))?.slice(series.length));
}

async function meanFailoverSeconds(cluster: FakeCluster): Promise<number> {
  const name = 'kvorum_controller_failover_duration_seconds';
  return (await scrape(cluster, `${name}_sum`)) / (await scrape(cluster, `${name}_count`));
}

describe('the failover duration', () => {
  it('excludes the time since an earlier disconnect', async () => {
    const cluster = settledCluster();
    cluster.cut('c1', 'w1');
    cluster.run(2_000);
    cluster.heal();
    cluster.run(60_000);
    for (const id of cluster.workers.keys()) if (id !== 'w1') cluster.cut('w1', id);
    cluster.run(10_000);
    expect(await meanFailoverSeconds(cluster)).toBeLessThan(5);
  });

  it('includes the time for which the failover was blocked', async () => {
    const cluster = settledCluster({ reservedEpochs: 0 });
    cluster.unreadable = 'EIO';
    cluster.run(11_000);
    cluster.worker('w1').kill();
    cluster.run(20_000);
    cluster.unreadable = '';
    cluster.run(5_000);
    expect(await meanFailoverSeconds(cluster)).toBeGreaterThan(20);
  });
});

it.each([{ unreadable: 'EIO' }, { swapLatencyMs: 60_000 }])(
  'keeps counting failures of a ring store with %j, and reports the unavailable partitions',
  async (fault) => {
    const cluster = settledCluster({ reservedEpochs: 0 });
    const failures = () => scrape(cluster, 'kvorum_controller_ring_store_failures_total');
    expect(await failures()).toBe(0);
    Object.assign(cluster, fault);
    cluster.run(11_000);
    cluster.worker('w1').kill();
    cluster.run(11_000);
    expect(await scrape(cluster, 'kvorum_cluster_partitions{state="without_quorum"}')).toBeGreaterThan(0);
    const before = await failures();
    cluster.run(30_000);
    expect(await failures()).toBeGreaterThan(before);
  },
);

it('reports the remaining epochs and the unrecorded failovers during a ring store outage', async () => {
  const cluster = settledCluster();
  cluster.unreadable = 'EIO';
  cluster.run(11_000);
  cluster.worker('w1').kill();
  cluster.run(5_000);
  expect(await scrape(cluster, 'kvorum_cluster_reserved_epochs')).toBe(15);
  expect(await scrape(cluster, 'kvorum_cluster_partitions_unrecorded')).toBeGreaterThan(0);
});

it('names a degraded worker and its suspect', async () => {
  const cluster = settledCluster();
  Object.assign(cluster.controllers.get('c1')?.controllerView().workers.get('w1') ?? {}, {
    degraded: { suspect: 'disk', severity: 4 },
  });
  expect(await scrape(cluster, 'kvorum_cluster_worker_degraded{worker="w1",suspect="disk"}')).toBe(1);
  expect(await scrape(cluster, 'kvorum_cluster_worker_degraded{worker="w1",suspect="network"}')).toBe(0);
  expect(await scrape(cluster, 'kvorum_cluster_worker_degraded{worker="w0",suspect="disk"}')).toBe(0);
});

it('reports a fault tolerance below the expected one while a worker is down', async () => {
  const cluster = settledCluster();
  const level = (kind: string) => scrape(cluster, `kvorum_cluster_fault_tolerance{kind="${kind}"}`);
  expect([await level('current'), await level('expected')]).toEqual([2, 2]);
  cluster.worker('w1').kill();
  cluster.run(3_000);
  expect([await level('current'), await level('expected')]).toEqual([0, 2]);
});
