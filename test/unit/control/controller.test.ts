/** Tests the controller against a cluster of fake workers: bootstrap, failures and topology changes. */
import { describe, expect, it } from '@jest/globals';
import { formatPermanentFailure } from '../../../core/backup/restore-message.js';
import { emptyPartitionCounts } from '../../../core/control/status/cluster-status.js';
import {
  expectFullyReplicated,
  expectIntact,
  countVoterRoles,
  countPrimaryRoles,
  settledCluster,
} from './expectations.js';
import { FakeCluster } from './fake-cluster.js';

describe('the initial ring configuration', () => {
  it('gives every partition a configuration with all voters in sync', () => {
    const cluster = settledCluster();
    expectIntact(cluster);
    for (const { epoch, voters } of cluster.document?.partitions ?? []) {
      expect(epoch).toBeGreaterThan(0);
      expect(voters).toHaveLength(3);
    }
    expect(cluster.controllers.get('c1')?.status().message).toBe('fully replicated');
  });

  it('is created only once a majority of the workers, and at least as many as the replication factor, is up', () => {
    const cluster = new FakeCluster({ workers: 5 });
    for (const id of ['w2', 'w3', 'w4']) cluster.worker(id).alive = false;
    cluster.startController();
    cluster.run(8_000);
    expect(cluster.document).toBeNull();
    expect(cluster.controllers.get('c1')?.status().waitingFor).toContain('3 of 5 workers');
    cluster.worker('w2').start();
    expectFullyReplicated(cluster);
  });

  it.each([
    ['timeout', { message: 'timeout', permanent: false }],
    [formatPermanentFailure('p003 is missing'), { message: 'p003 is missing', permanent: true }],
  ])('is not created from a backup that workers cannot read: %s', (error, expected) => {
    const cluster = new FakeCluster();
    cluster.restoreError = error;
    const controller = cluster.startController();
    cluster.run(5_000);
    expect(cluster.document).toBeNull();
    expect(controller.status().restoreFailure).toEqual(expected);
  });

  it('stays unchanged in an idle cluster', () => {
    const cluster = settledCluster();
    cluster.run(3_000);
    const { swaps, document } = cluster;
    cluster.run(60_000);
    // The controller saves its metadata about the local stores once a minute.
    expect(cluster.swaps).toBeLessThanOrEqual(swaps + 1);
    expect(cluster.document?.partitions).toEqual(document?.partitions);
  });

  it('is created once when two controllers start concurrently', () => {
    const cluster = new FakeCluster();
    cluster.startController('c1');
    cluster.startController('c2');
    expectFullyReplicated(cluster);
    cluster.run(5_000);
    expectIntact(cluster);
  });
});

describe('a worker that crashes', () => {
  it('has its primaries failed over without data loss', () => {
    const cluster = settledCluster();
    cluster.worker('w1').kill();
    const served = () => countPrimaryRoles(cluster, 'w1') === 0;
    const elapsed = cluster.runUntil(served, 10_000);
    expect(elapsed).toBeGreaterThan(0);
    expect(elapsed).toBeLessThan(1_100);
    cluster.run(200);
    expectIntact(cluster);
  });

  it('has its replicas rebuilt on other workers after the replacement delay', () => {
    const cluster = settledCluster();
    cluster.worker('w1').kill();
    cluster.run(4_000);
    expect(countVoterRoles(cluster, 'w1')).toBeGreaterThan(0);
    expectFullyReplicated(cluster);
    expect(countVoterRoles(cluster, 'w1')).toBe(0);
    expectIntact(cluster);
  });

  it('regains its share of replicas when it returns, without stale data', () => {
    const cluster = settledCluster();
    cluster.worker('w1').kill();
    cluster.run(1_000);
    expectFullyReplicated(cluster);
    cluster.writeAll();
    cluster.worker('w1').start();
    cluster.run(2_000);
    expectFullyReplicated(cluster, 120_000);
    cluster.run(20_000);
    expect(countVoterRoles(cluster, 'w1')).toBeGreaterThan(8);
    expect(countPrimaryRoles(cluster, 'w1')).toBeGreaterThan(1);
    expectIntact(cluster);
  });

  it('becomes primary again only in a new epoch, even if it restarts immediately', () => {
    const cluster = settledCluster();
    const before = structuredClone(cluster.document);
    const worker = cluster.worker('w2');
    worker.kill();
    worker.start();
    cluster.run(4_000);
    expectFullyReplicated(cluster);
    cluster.document?.partitions.forEach((partition, index) => {
      const old = before?.partitions[index];
      if (old?.primary.id === 'w2') expect(partition.epoch).toBeGreaterThan(old.epoch);
      if (partition.primary.id === 'w2') expect(partition.primary.bootCount).toBe(worker.bootCount);
    });
    expectIntact(cluster);
  });

  it('is rebuilt without waiting for the replacement delay if it returns with an empty disk', () => {
    const cluster = settledCluster({ limits: { replacementDelayMs: 600_000 } });
    const worker = cluster.worker('w2');
    worker.kill();
    worker.start({ wiped: true });
    cluster.run(2_000);
    expectFullyReplicated(cluster);
    expect(countVoterRoles(cluster, 'w2')).toBeGreaterThan(0);
    for (const { voters } of cluster.document?.partitions ?? []) {
      for (const voter of voters) expect(voter.storeId).toBe(cluster.worker(voter.id).storeId);
    }
    expectIntact(cluster);
  });
});

describe('a cluster with multiple worker failures', () => {
  it('reports lost quorum while two of three workers are down, and recovers when one returns', () => {
    const cluster = settledCluster({ workers: 3, limits: { replacementDelayMs: 600_000 } });
    cluster.worker('w0').kill();
    cluster.worker('w1').kill();
    cluster.run(10_000);
    const status = cluster.controllers.get('c1')?.status();
    expect(status?.partitions.withoutQuorum).toBe(cluster.partitionCount);
    expect(status?.waitingFor).toContain('w0');
    cluster.worker('w0').start();
    cluster.run(6_000);
    expectIntact(cluster);
    cluster.worker('w1').start();
    expectFullyReplicated(cluster);
    expectIntact(cluster);
  });

  it('stays unavailable instead of serving from the last replica when two of three disks are lost', () => {
    const cluster = settledCluster({ workers: 3 });
    for (const id of ['w0', 'w1']) {
      cluster.worker(id).kill();
      cluster.worker(id).start({ wiped: true });
    }
    cluster.run(30_000);
    expect(cluster.writeAll()).toBe(0);
    expect(cluster.controllers.get('c1')?.status().partitions.withoutQuorum).toBe(cluster.partitionCount);
  });

  it('recovers when all workers crash and restart', () => {
    const cluster = settledCluster();
    for (const worker of cluster.workers.values()) worker.kill();
    cluster.run(2_000);
    for (const worker of cluster.workers.values()) worker.start();
    cluster.run(8_000);
    expectFullyReplicated(cluster);
    expectIntact(cluster);
  });
});

describe('a cluster with a replication factor other than three', () => {
  it('with two replicas, rebuilds a worker that lost its disk from the other replica', () => {
    const cluster = settledCluster({ replicationFactor: 2 });
    const worker = cluster.worker('w1');
    worker.kill();
    worker.start({ wiped: true });
    cluster.run(10_000);
    expectFullyReplicated(cluster);
    expectIntact(cluster);
  });

  it('with five replicas, rebuilds a lost disk although another worker cannot be replaced', () => {
    const cluster = settledCluster({ replicationFactor: 5, workers: 5 });
    cluster.worker('w0').kill();
    cluster.run(10_000);
    const worker = cluster.worker('w4');
    worker.kill();
    worker.start({ wiped: true });
    cluster.run(10_000);
    const voters = cluster.document?.partitions.flatMap((partition) => partition.voters) ?? [];
    expect(voters.filter(({ storeId }) => storeId === worker.storeId)).toHaveLength(cluster.partitionCount);
    expectIntact(cluster);
  });

  it('with two replicas, replaces a worker that stays down', () => {
    const cluster = settledCluster({ replicationFactor: 2 });
    cluster.worker('w1').kill();
    cluster.run(10_000);
    expectFullyReplicated(cluster);
    expect(countVoterRoles(cluster, 'w1')).toBe(0);
    expectIntact(cluster);
  });

  it.each([1, 4, 5])('with %i voters, survives a restart and a drain', (replicationFactor) => {
    const cluster = settledCluster({ replicationFactor, workers: 6 });
    cluster.worker('w1').kill();
    cluster.worker('w1').start();
    cluster.run(5_000);
    cluster.desiredState('w2', 'remove');
    cluster.run(20_000);
    expectFullyReplicated(cluster);
    expect(countVoterRoles(cluster, 'w2')).toBe(0);
    expectIntact(cluster);
  });

  it('with five voters, survives two concurrent worker failures', () => {
    const cluster = settledCluster({ replicationFactor: 5, workers: 7 });
    cluster.worker('w1').kill();
    cluster.worker('w2').kill();
    cluster.run(3_000);
    expectIntact(cluster);
    cluster.run(5_000);
    expectFullyReplicated(cluster, 120_000);
    expectIntact(cluster);
  });
});

describe('changing the replication factor', () => {
  it.each([
    [3, 2],
    [2, 3],
    [3, 5],
  ])('converges from %i to %i', (before, after) => {
    const cluster = settledCluster({ replicationFactor: before, workers: 5 });
    cluster.stopController('c1');
    cluster.options.replicationFactor = after;
    cluster.startController('c2');
    const all = () => cluster.document?.partitions.every(({ voters }) => voters.length === after) ?? false;
    expect(cluster.runUntil(all, 120_000)).toBeGreaterThan(0);
    expectFullyReplicated(cluster);
    expectIntact(cluster);
  });
});

describe('the count of under-replicated partitions', () => {
  const counts = (cluster: FakeCluster) => {
    const { underReplicated, settling } =
      cluster.controllers.get('c1')?.status().partitions ?? emptyPartitionCounts;
    return { underReplicated, settling };
  };

  it('reports all under-replication as planned while a worker is being drained', () => {
    const cluster = settledCluster();
    let settling = 0;
    cluster.desiredState('w2', 'remove');
    const gone = cluster.runUntil(() => {
      const seen = counts(cluster);
      settling = Math.max(settling, seen.settling);
      expect(seen.underReplicated - seen.settling).toBe(0);
      return countVoterRoles(cluster, 'w2') === 0;
    }, 60_000);
    expect(gone).toBeGreaterThan(0);
    expect(settling).toBeGreaterThan(0);
  });

  it('rises when a worker fails, and falls once all replicas are in sync again', () => {
    const cluster = settledCluster();
    cluster.worker('w2').kill();
    expect(cluster.runUntil(() => counts(cluster).underReplicated > 0, 5_000)).toBeGreaterThan(0);
    cluster.worker('w2').start();
    const caughtUp = cluster.runUntil(() => {
      expect(counts(cluster).settling).toBe(0);
      return counts(cluster).underReplicated === 0;
    }, 60_000);
    expect(caughtUp).toBeGreaterThan(0);
  });
});

describe('replica placement by the controller', () => {
  it('a worker marked for restart hands over its primaries and keeps its replicas', () => {
    const cluster = settledCluster();
    const held = countVoterRoles(cluster, 'w1');
    cluster.desiredState('w1', 'restart');
    cluster.run(5_000);
    expect(countPrimaryRoles(cluster, 'w1')).toBe(0);
    expect(countVoterRoles(cluster, 'w1')).toBe(held);
    cluster.desiredState('w1', 'stay');
    cluster.run(10_000);
    expect(countPrimaryRoles(cluster, 'w1')).toBeGreaterThan(0);
    expectIntact(cluster);
  });

  it('a worker that is shutting down hands over its primaries immediately', () => {
    const cluster = settledCluster();
    cluster.worker('w1').leaving = true;
    expect(cluster.runUntil(() => countPrimaryRoles(cluster, 'w1') === 0, 3_000)).toBeGreaterThan(0);
    cluster.run(200);
    expectIntact(cluster);
  });

  it('a worker marked for removal is drained, then removed from the ring', () => {
    const cluster = settledCluster();
    cluster.desiredState('w1', 'remove');
    expect(cluster.runUntil(() => countVoterRoles(cluster, 'w1') === 0, 60_000)).toBeGreaterThan(0);
    expect(cluster.document?.members.w1?.state).toBe('draining');
    cluster.desiredState('w1', 'gone');
    cluster.run(2_000);
    expect(cluster.document?.members.w1).toBeUndefined();
    expectFullyReplicated(cluster);
    expectIntact(cluster);
  });

  it('a worker is not drained if too few would remain for the replication factor', () => {
    const cluster = settledCluster({ workers: 3 });
    cluster.desiredState('w1', 'remove');
    cluster.run(20_000);
    for (const { voters } of cluster.document?.partitions ?? []) expect(voters).toHaveLength(3);
    expectIntact(cluster);
  });

  it('a new worker receives its share of replicas, within the concurrent transfer limit', () => {
    const cluster = settledCluster();
    cluster.addWorker('w9');
    let copies = 0;
    for (let index = 0; index < 600; index += 1) {
      cluster.run(100);
      const learning = cluster.document?.partitions.filter((partition) => partition.learners.length > 0);
      copies = Math.max(copies, learning?.length ?? 0);
      cluster.writeAll();
    }
    expect(copies).toBe(cluster.limits.maxConcurrentTransfers);
    expectFullyReplicated(cluster);
    expect(countVoterRoles(cluster, 'w9')).toBeGreaterThan(7);
    expect(countPrimaryRoles(cluster, 'w9')).toBeGreaterThan(1);
    expectIntact(cluster);
  });

  it('a corrupt primary is replaced, and its partition is reported as under-replicated until the replica is repaired', () => {
    const cluster = settledCluster();
    const partition = cluster.document?.partitions.findIndex(({ primary }) => primary.id === 'w1') ?? -1;
    cluster.worker('w1').corrupt.add(partition);
    const primary = () => cluster.document?.partitions[partition]?.primary.id;
    expect(cluster.runUntil(() => primary() !== 'w1', 5_000)).toBeGreaterThan(0);
    expect(cluster.controllers.get('c1')?.status().partitions.underReplicated).toBe(1);
    cluster.worker('w1').corrupt.clear();
    cluster.run(1_000);
    expectFullyReplicated(cluster);
    expectIntact(cluster);
  });

  it('the status is degraded if all disks are full, although no replica lags', () => {
    const cluster = settledCluster();
    for (const worker of cluster.workers.values()) worker.diskFull = true;
    cluster.run(2_000);
    expect(cluster.controllers.get('c1')?.status()).toMatchObject({
      phase: 'degraded',
      message: expect.stringContaining('disk full on w'),
      waitingFor: 'free disk space',
    });
  });

  it('a worker with a full disk has no primaries', () => {
    const cluster = settledCluster();
    cluster.worker('w1').diskFull = true;
    expect(cluster.runUntil(() => countPrimaryRoles(cluster, 'w1') === 0, 5_000)).toBeGreaterThan(0);
    cluster.worker('w1').diskFull = false;
    cluster.run(10_000);
    expect(countPrimaryRoles(cluster, 'w1')).toBeGreaterThan(0);
    expectIntact(cluster);
  });
});

describe('during a network partition, the controller', () => {
  it('moves the primaries of a worker that reaches the controller but not its followers', () => {
    const cluster = settledCluster();
    for (const id of ['w0', 'w2', 'w3']) cluster.cut('w1', id);
    expect(cluster.runUntil(() => countPrimaryRoles(cluster, 'w1') === 0, 10_000)).toBeGreaterThan(0);
    cluster.run(500);
    expectIntact(cluster);
    cluster.heal();
    expectFullyReplicated(cluster);
    expectIntact(cluster);
  });

  it('does not fail over a worker that it cannot reach directly as long as other workers can', () => {
    const cluster = settledCluster();
    const before = countPrimaryRoles(cluster, 'w1');
    cluster.cut('c1', 'w1');
    cluster.run(10_000);
    expect(countPrimaryRoles(cluster, 'w1')).toBe(before);
    cluster.worker('w2').kill();
    cluster.run(3_000);
    expectIntact(cluster);
  });

  it('rediscovers a restarted worker that is reachable only through its peers', () => {
    const cluster = settledCluster({ workers: 3, limits: { replacementDelayMs: 600_000 } });
    cluster.worker('w1').kill();
    cluster.run(3_000);
    cluster.cut('c1', 'w1');
    cluster.worker('w1').start();
    cluster.run(6_000);
    const workers = cluster.controllers.get('c1')?.status().workers ?? [];
    expect(workers.find(({ id }) => id === 'w1')?.state).toBe('ready');
    expectIntact(cluster);
    cluster.worker('w2').kill();
    // A restarted local store votes only if a controller, or every other voter, can validate it.
    cluster.heal();
    cluster.run(3_000);
    expectIntact(cluster);
  });

  it('fails over a fully isolated worker', () => {
    const cluster = settledCluster();
    for (const id of ['w0', 'w2', 'w3', 'c1']) cluster.cut('w1', id);
    const elapsed = cluster.runUntil(() => countPrimaryRoles(cluster, 'w1') === 0, 10_000);
    expect(elapsed).toBeGreaterThan(0);
    expect(elapsed).toBeLessThan(4_700);
    cluster.run(500);
    expectIntact(cluster);
    cluster.heal();
    expectFullyReplicated(cluster);
  });
});
