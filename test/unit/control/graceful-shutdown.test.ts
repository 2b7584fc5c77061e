/** Checks that a controller that shuts down gracefully leaves no reconfiguration pending. */
import { describe, expect, it } from '@jest/globals';
import { expectFullyReplicated, expectIntact, countPrimaryRoles, settledCluster } from './expectations.js';
import type { FakeCluster } from './fake-cluster.js';

function isBetween(cluster: FakeCluster): boolean {
  return cluster.document?.partitions.some(({ attempt, epoch }) => attempt > epoch) === true;
}

function duringMoves(): FakeCluster {
  const cluster = settledCluster({ partitionCount: 128 });
  cluster.desiredState('w1', 'restart');
  cluster.runUntil(() => isBetween(cluster), 10_000);
  expect(isBetween(cluster)).toBe(true);
  return cluster;
}

describe('a controller that is shutting down', () => {
  it('completes pending reconfigurations and starts no further handovers', () => {
    const cluster = duringMoves();
    const controller = cluster.controllers.get('c1');
    expect(controller?.finish()).toBe(false);
    cluster.runUntil(() => controller?.finish() === true, 10_000);
    expect(isBetween(cluster)).toBe(false);
    const left = countPrimaryRoles(cluster, 'w1');
    expect(left).toBeGreaterThan(0);
    cluster.run(5_000);
    expect(countPrimaryRoles(cluster, 'w1')).toBe(left);
    expectIntact(cluster);
  });

  it('still performs failovers', () => {
    const cluster = duringMoves();
    cluster.controllers.get('c1')?.finish();
    cluster.worker('w2').kill();
    cluster.run(5_000);
    expect(countPrimaryRoles(cluster, 'w2')).toBe(0);
    expectIntact(cluster);
  });

  it('leaves the remaining handovers to its successor', () => {
    const cluster = duringMoves();
    const controller = cluster.controllers.get('c1');
    cluster.runUntil(() => controller?.finish() === true, 10_000);
    cluster.stopController('c1');
    cluster.startController('c2');
    cluster.runUntil(() => countPrimaryRoles(cluster, 'w1') === 0, 20_000);
    expect(countPrimaryRoles(cluster, 'w1')).toBe(0);
    cluster.desiredState('w1', 'stay');
    expectFullyReplicated(cluster);
    expectIntact(cluster);
  });
});
