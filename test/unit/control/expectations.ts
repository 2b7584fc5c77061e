/** Setup helpers and assertions for controller tests that use a `FakeCluster`. */
import { expect } from '@jest/globals';
import { FakeCluster } from './fake-cluster.js';

/** Starts a cluster, waits until it is fully replicated, and writes once to every partition. */
export function settledCluster(options: ConstructorParameters<typeof FakeCluster>[0] = {}): FakeCluster {
  const cluster = new FakeCluster(options);
  cluster.startController();
  expectFullyReplicated(cluster);
  cluster.writeAll();
  return cluster;
}

/** Returns whether a controller reports every partition as fully replicated and none as moving. */
export function isFullyReplicated(cluster: FakeCluster): boolean {
  for (const controller of cluster.controllers.values()) {
    const { partitions } = controller.status();
    if (partitions.total > 0 && partitions.fullyReplicated === partitions.total && partitions.moving === 0)
      return true;
  }
  return false;
}

/** Runs the cluster until it is fully replicated. Throws if that takes longer than `withinMs`. */
export function expectFullyReplicated(cluster: FakeCluster, withinMs = 60_000): void {
  const elapsed = cluster.runUntil(() => isFullyReplicated(cluster), withinMs);
  if (elapsed < 0) throw new Error(JSON.stringify([...cluster.controllers.values()].map((c) => c.status())));
}

/**
 * Asserts that no acknowledged write is lost, every partition accepts writes, and no controller has halted.
 */
export function expectIntact(cluster: FakeCluster): void {
  expect(cluster.lostWrites()).toEqual([]);
  expect(cluster.writeAll()).toBe(cluster.partitionCount);
  expect(cluster.stops).toEqual([]);
}

/** Returns the number of partitions in which worker `id` is a voter. */
export function countVoterRoles(cluster: FakeCluster, id: string): number {
  const partitions = cluster.document?.partitions ?? [];
  return partitions.filter((partition) => partition.voters.some((voter) => voter.id === id)).length;
}

/** Returns the number of partitions in which worker `id` is the primary. */
export function countPrimaryRoles(cluster: FakeCluster, id: string): number {
  return cluster.document?.partitions.filter((partition) => partition.primary.id === id).length ?? 0;
}
