/**
 * Checks that the cluster status reflects the availability that clients see and the remaining fault
 * tolerance.
 */
import { describe, expect, it } from '@jest/globals';
import { buildStatusSnapshot } from '../../../core/control/status/build-status-snapshot.js';
import type { ClusterStatus } from '../../../core/control/status/cluster-status.js';
import { expectFullyReplicated, expectIntact, settledCluster } from './expectations.js';
import { FakeCluster } from './fake-cluster.js';

function controllerOf(cluster: FakeCluster) {
  const controller = cluster.controllers.get('c1');
  if (controller === undefined) throw new Error('no controller');
  return controller;
}

function statusOf(cluster: FakeCluster): ClusterStatus {
  return controllerOf(cluster).status();
}

function quorumNotes(cluster: FakeCluster): string[] {
  const notes = cluster.notes.filter(({ fields }) => fields.event === 'quorum_lost');
  return notes.map(({ fields }) => `${fields.count}: ${fields.reason}`);
}

/** Runs the cluster for `durationMs` and returns the peak number of partitions reported as without quorum. */
function greatestWithoutQuorum(cluster: FakeCluster, durationMs: number): number {
  let greatest = 0;
  cluster.runUntil(() => {
    greatest = Math.max(greatest, statusOf(cluster).partitions.withoutQuorum);
    return false;
  }, durationMs);
  return greatest;
}

describe('a partition with no serving primary', () => {
  it('is reported as having no quorum, with the reason, when no replica can be elected leader', () => {
    const cluster = settledCluster();
    const record = cluster.document?.partitions[0];
    if (record === undefined) throw new Error('no partition');
    // The commit position is beyond every replica's log, so no leader can be selected safely.
    for (const { id } of record.voters) cluster.worker(id).replica(0).commitSeq = 1_000;
    cluster.worker(record.primary.id).kill();
    cluster.run(10_000);
    const { partitions, message, waitingFor } = statusOf(cluster);
    expect(partitions.withoutQuorum).toBe(1);
    expect(message).toBe('1 partition without quorum');
    expect(waitingFor).toMatch(
      /^a primary for partition 0: the log is committed up to position 1000, but the responding/,
    );
    expect(quorumNotes(cluster)).toEqual([
      expect.stringMatching(/^1: the log is committed up to position 1000/),
    ]);
  });

  it('is reported as without quorum when workers reach the controller but not each other', () => {
    const cluster = settledCluster({ workers: 3 });
    const pairs = [
      ['w0', 'w1'],
      ['w0', 'w2'],
      ['w1', 'w2'],
    ] as const;
    for (const [a, b] of pairs) cluster.cut(a, b);
    cluster.run(15_000);
    expect(cluster.writeAll()).toBe(0);
    expect(statusOf(cluster).partitions.withoutQuorum).toBe(cluster.partitionCount);
    cluster.heal();
    expectFullyReplicated(cluster);
    expect(statusOf(cluster).partitions.withoutQuorum).toBe(0);
  });

  it.each(['killed', 'cut off', 'drained'])(
    'is not reported as without quorum during failover from a worker that was %s',
    (how) => {
      const cluster = settledCluster();
      if (how === 'killed') cluster.worker('w1').kill();
      else if (how === 'drained') cluster.desiredState('w1', 'remove');
      else for (const other of ['w0', 'w2', 'w3', 'c1']) cluster.cut('w1', other);
      expect(greatestWithoutQuorum(cluster, 15_000)).toBe(0);
      expectIntact(cluster);
    },
  );
});

describe('under-replication', () => {
  it.each([
    [1, 'only 1 replica of each partition'],
    [2, 'only 2 replicas of each partition'],
  ])('is reported when the replication factor is %i', (replicationFactor, message) => {
    const cluster = settledCluster({ replicationFactor });
    const { partitions, ...status } = statusOf(cluster);
    expect(status).toMatchObject({ message, waitingFor: null });
    expect(partitions).toMatchObject({ fullyReplicated: 16, lowReplicationFactor: 16 });
  });

  it('is reported when a worker stays down, but not during a brief outage', () => {
    const cluster = settledCluster({ workers: 3 });
    expect(statusOf(cluster)).toMatchObject({
      message: 'fully replicated',
      partitions: { lowReplicationFactor: 0 },
    });
    cluster.worker('w1').kill();
    cluster.run(3_000);
    expect(statusOf(cluster).partitions).toMatchObject({ underReplicated: 16, lowReplicationFactor: 0 });
    cluster.run(5_000);
    expect(statusOf(cluster).partitions).toMatchObject({ underReplicated: 16, lowReplicationFactor: 16 });
  });
});

describe('the default replication factor', () => {
  it('grows with the number of workers up to three, and never shrinks', () => {
    const cluster = settledCluster({ workers: 1, replicationFactor: null });
    expect(cluster.document?.replicationFactor).toBe(1);
    for (const id of ['w1', 'w2', 'w3']) cluster.addWorker(id);
    cluster.run(1_000);
    expect(cluster.document?.replicationFactor).toBe(3);
    expectFullyReplicated(cluster, 120_000);
    expectIntact(cluster);
    expect(statusOf(cluster)).toMatchObject({
      message: 'fully replicated',
      partitions: { lowReplicationFactor: 0 },
    });
    for (const id of ['w1', 'w2']) cluster.desiredState(id, 'remove');
    cluster.run(10_000);
    expect(cluster.document?.replicationFactor).toBe(3);
    expectIntact(cluster);
  });

  it('equals the number of expected workers when the cluster is bootstrapped', () => {
    const cluster = settledCluster({ workers: 2, replicationFactor: null });
    expect(cluster.document?.partitions.every(({ voters }) => voters.length === 2)).toBe(true);
  });
});

describe('workers of a cluster that is not bootstrapped yet', () => {
  it('are reported as "starting", not "unreachable", until they have connected once', () => {
    const cluster = new FakeCluster();
    const workers = [...cluster.workers.values()];
    for (const worker of workers) worker.alive = false;
    cluster.startController();
    cluster.run(20_000);
    expect(statusOf(cluster).workers.map(({ state }) => state)).toEqual(workers.map(() => 'starting'));
    cluster.worker('w0').start();
    cluster.run(3_000);
    cluster.worker('w0').kill();
    cluster.run(20_000);
    expect(statusOf(cluster).workers[0]?.state).toBe('unreachable');
  });
});

describe('the fault tolerance', () => {
  const toleranceOf = (cluster: FakeCluster) => statusOf(cluster).faultTolerance;

  it.each([
    [{ zones: ['a', 'b', 'c'] }, 'zone', 'zone'],
    [{ zones: ['a', 'b'] }, 'node', 'node'],
    [{ nodes: ['a', 'a', 'b', 'b'] }, 'worker', 'node'],
    [{ nodes: ['a', 'a', 'a', 'a'] }, 'worker', 'worker'],
    [{ replicationFactor: 2 }, 'none', 'none'],
  ])('with %j is %s, and is expected to be %s', (options, current, expected) => {
    expect(toleranceOf(settledCluster({ workers: 4, ...options }))).toEqual({ current, expected });
  });

  it('is reduced while a node is down, also after the repair, and is restored when the node returns', () => {
    const cluster = settledCluster({ workers: 4, nodes: ['a', 'b', 'c', 'a'] });
    cluster.worker('w1').kill();
    cluster.run(3_000);
    expect(toleranceOf(cluster)).toEqual({ current: 'none', expected: 'node' });
    cluster.run(30_000);
    expect(toleranceOf(cluster)).toEqual({ current: 'worker', expected: 'node' });
    cluster.worker('w1').start();
    cluster.run(60_000);
    expect(toleranceOf(cluster)).toEqual({ current: 'node', expected: 'node' });
  });

  it.each(['zone', 'node'])('makes the status page degraded after the repair of a lost %s', (level) => {
    const cluster = settledCluster({ workers: 4, [`${level}s`]: ['a', 'b', 'c', 'a'] });
    const pageSummary = () => buildStatusSnapshot(controllerOf(cluster).controllerView()).head;
    cluster.worker('w1').kill();
    cluster.run(33_000);
    expect(pageSummary().condition).toBe('degraded');
    expect(pageSummary().message).toContain(`cannot tolerate the loss of a ${level}`);
    cluster.worker('w1').start();
    cluster.run(60_000);
    expect(pageSummary().condition).toBe('healthy');
  });

  it('is kept between the moves when all replicas of a partition move', () => {
    const zones = ['a', 'b', 'c'];
    const cluster = settledCluster({ workers: 3, zones });
    for (const zone of zones) cluster.addWorker(`new-${zone}`, zone).start();
    cluster.run(1_000);
    for (const id of ['w0', 'w1', 'w2']) cluster.desiredState(id, 'remove');
    const seen = new Set<string>();
    const hosts = () => statusOf(cluster).workers.filter(({ replicas }) => replicas > 0);
    cluster.runUntil(() => {
      seen.add(toleranceOf(cluster).current);
      return hosts().every(({ id }) => id.startsWith('new'));
    }, 60_000);
    expect(hosts().map(({ id }) => id)).toEqual(['new-a', 'new-b', 'new-c']);
    expect([...seen]).toEqual(['zone']);
  });
});
