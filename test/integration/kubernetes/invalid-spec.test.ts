/**
 * Tests an operator that starts while the spec of an existing cluster is invalid.
 *
 * @level gate
 */
import { expect, it } from '@jest/globals';
import { ModelCluster } from './model-cluster.js';

it.each([
  { workers: 2 },
  { replicationFactor: 'many' },
  { replicationFactor: 1, storage: { size: 'large' } },
  { heartbeat: { intervalMs: 5_000, timeoutMs: 1_000 } },
])(
  'a restarted operator performs failover, and does not apply the invalid spec %j',
  async (spec) => {
    const cluster = new ModelCluster();
    cluster.createCluster({ workers: 5, replicationFactor: 5 });
    const operator = cluster.startOperator();
    await cluster.time.runUntil(() => cluster.condition('Ready') === 'True', 120_000);
    cluster.writeAll();
    operator.kill();
    cluster.patchSpec(spec);
    cluster.startOperator();
    await cluster.time.run(20_000);
    expect(cluster.status).toMatchObject({ phase: 'InvalidSpec', faultTolerance: 'node' });

    const served = () =>
      cluster
        .ring()
        ?.partitions.filter(({ primary }, partition) => cluster.workers.get(primary.id)?.serves(partition));
    cluster.workloads.killNode(cluster.pods()[0]?.spec?.nodeName ?? '');
    expect(served()).not.toHaveLength(8);
    await cluster.time.run(5_000);
    expect(served()?.map(({ voters }) => voters.length)).toEqual(Array(8).fill(5));
    expect(cluster.lostWrites()).toEqual([]);
    expect(cluster.pods()).toHaveLength(5);
    expect(cluster.condition('Available')).toBe('True');
    expect(cluster.condition('FullyReplicated')).toBe('False');
  },
  120_000,
);
