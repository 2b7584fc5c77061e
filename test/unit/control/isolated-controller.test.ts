/**
 * A controller that receives no heartbeats may itself be partitioned, so it must not fail over workers that
 * reappear shortly.
 */
import { describe, expect, it } from '@jest/globals';
import { expectIntact, countPrimaryRoles, settledCluster } from './expectations.js';
import type { FakeCluster } from './fake-cluster.js';

describe('a controller that temporarily reaches no worker', () => {
  const ids = ['w0', 'w1', 'w2', 'w3'];

  /**
   * Isolates the controller until all workers are declared dead, reconnects those in `first`, and runs for
   * `laterMs`.
   */
  function restartInTurn(first: string[], laterMs: number): FakeCluster {
    const cluster = settledCluster();
    for (const id of ids) cluster.cut('c1', id);
    cluster.run(20_000);
    const status = cluster.controllers.get('c1')?.status();
    expect(status?.workers.map(({ state }) => state)).toEqual(ids.map(() => 'unreachable'));
    expect(status?.partitions.withoutQuorum).toBe(cluster.partitionCount);
    cluster.heal();
    for (const id of ids) if (!first.includes(id)) cluster.cut('c1', id);
    cluster.run(laterMs);
    return cluster;
  }

  const epochs = (cluster: FakeCluster) => cluster.document?.partitions.map(({ epoch }) => epoch);

  it('does not fail over a worker that reconnects soon after the others', () => {
    const before = epochs(settledCluster());
    const cluster = restartInTurn(['w0', 'w1', 'w2'], 1_000);
    cluster.heal();
    cluster.run(10_000);
    expect(epochs(cluster)).toEqual(before);
    expectIntact(cluster);
  });

  it('fails over a worker that does not reconnect', () => {
    const cluster = restartInTurn(['w0', 'w1', 'w2'], 0);
    cluster.worker('w3').kill();
    const elapsed = cluster.runUntil(() => countPrimaryRoles(cluster, 'w3') === 0, 10_000);
    expect(elapsed).toBeGreaterThanOrEqual(0);
    expect(elapsed).toBeLessThan(3_000);
    cluster.run(200);
    expectIntact(cluster);
  });
});
