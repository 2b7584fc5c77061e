/**
 * What only a person can decide: a partition whose majority is gone begins anew with what is left, by a code
 * that stands for just that loss.
 */
import { describe, expect, it } from '@jest/globals';
import { findAcceptableLoss } from '../../../core/control/planning/acceptable-loss.js';
import type { WorkerFacts } from '../../../core/control/workers/worker-directory.js';
import { expectFull, expectIntact, settledCluster } from './expectations.js';
import type { FakeCluster } from './fake-cluster.js';
import { report, Scene } from './planner-scene.js';

const small = { partitionCount: 8, workers: 4 };
const lostWorkers = ['w1', 'w2'];

function loss(cluster: FakeCluster) {
  return cluster.controllers.get('c1')?.status().acceptableLoss ?? null;
}

/** Partitions whose voters were on both disks that get lost. */
function hit(cluster: FakeCluster): number[] {
  const partitions = cluster.document?.partitions ?? [];
  return [...partitions.keys()].filter((partition) =>
    lostWorkers.every((id) => partitions[partition]?.voters.some((voter) => voter.id === id)),
  );
}

function withTwoDisksGone(): { cluster: FakeCluster; partitions: number[] } {
  const cluster = settledCluster(small);
  cluster.writeAll();
  const partitions = hit(cluster);
  for (const id of lostWorkers) cluster.worker(id).kill();
  for (const id of lostWorkers) cluster.worker(id).start({ wiped: true });
  return { cluster, partitions };
}

describe('two of three disks gone', () => {
  it('the status says which partitions are concerned, whose disks, and the code', () => {
    const { cluster, partitions } = withTwoDisksGone();
    expect(partitions.length).toBeGreaterThan(0);
    cluster.run(2_000);
    expect(loss(cluster)).toBeNull();
    cluster.run(15_000);
    expect(loss(cluster)?.partitions).toEqual(partitions);
    expect(loss(cluster)?.emptyPartitions).toEqual([]);
    expect(loss(cluster)?.text).toContain('w1, w2 on new disks');
    expect(cluster.controllers.get('c1')?.status().awaited).toContain(loss(cluster)?.code);
  });

  it('nothing is accepted without the code, or by another', () => {
    const { cluster, partitions } = withTwoDisksGone();
    cluster.acceptedLoss = '0000-0000';
    cluster.run(60_000);
    expect(loss(cluster)?.partitions).toEqual(partitions);
  });

  it('by the code these partitions alone go on with what the third disk holds', () => {
    const { cluster, partitions } = withTwoDisksGone();
    const before = structuredClone(cluster.document?.partitions ?? []);
    const kept = partitions.map((partition) => {
      const survivor = before[partition]?.voters.find(({ id }) => !lostWorkers.includes(id));
      return [...cluster.worker(survivor?.id ?? '').replica(partition).log];
    });
    cluster.run(20_000);
    cluster.acceptedLoss = loss(cluster)?.code ?? '';
    cluster.run(30_000);
    expect(loss(cluster)).toBeNull();
    expectFull(cluster);
    const accepted = cluster.notes.filter(({ message }) => message === 'loss accepted');
    expect(accepted.map(({ fields }) => fields.count)).toEqual([partitions.length]);
    expectIntact(cluster);
    partitions.forEach((partition, index) => {
      const { primary } = cluster.document?.partitions[partition] ?? { primary: { id: '' } };
      expect(cluster.worker(primary.id).replica(partition).log.slice(0, -1)).toEqual(kept[index]);
    });
  });

  it('the code is void as soon as one of the disks is back', () => {
    const cluster = settledCluster(small);
    const { storeId, store, replicas, ring } = cluster.worker('w1');
    for (const id of lostWorkers) cluster.worker(id).kill();
    for (const id of lostWorkers) cluster.worker(id).start({ wiped: true });
    cluster.run(20_000);
    const code = loss(cluster)?.code ?? '';
    cluster.worker('w1').kill();
    Object.assign(cluster.worker('w1'), { storeId, store, replicas, ring });
    cluster.worker('w1').start();
    cluster.run(100);
    cluster.acceptedLoss = code;
    cluster.run(30_000);
    expect(cluster.notes.some(({ message }) => message === 'loss accepted')).toBe(false);
    expectFull(cluster);
  });
});

it('while a worker may be on its way back nothing is offered', () => {
  const cluster = settledCluster({ ...small, limits: { replacementDelayMs: 60_000 } });
  for (const id of lostWorkers) cluster.worker(id).kill();
  cluster.run(50_000);
  expect(loss(cluster)).toBeNull();
  cluster.run(20_000);
  expect(loss(cluster)?.text).toContain('w1, w2 away: if their disks exist, bring them back instead');
});

it.each([
  ['', false],
  [', also under a controller that has heard none of them', true],
])('partitions of which no disk is left begin empty, and say so before%s', (_when, isNew) => {
  const cluster = settledCluster({ partitionCount: 4, workers: 3 });
  cluster.writeAll();
  for (const id of ['w0', 'w1', 'w2']) cluster.worker(id).kill();
  if (isNew) cluster.stopController();
  for (const id of ['w0', 'w1', 'w2']) cluster.worker(id).start({ wiped: true });
  if (isNew) cluster.startController();
  cluster.run(20_000);
  expect(loss(cluster)?.emptyPartitions).toEqual([0, 1, 2, 3]);
  cluster.acceptedLoss = loss(cluster)?.code ?? '';
  cluster.run(30_000);
  expectFull(cluster);
});

it('the code of an earlier loss is another one: each disk counts, what it holds, and the configuration', () => {
  const others: ((scene: Scene) => void)[] = [
    () => undefined,
    ({ partition }) => (partition.epoch += 1),
    (scene) => (scene.facts('a').storeId = 'yet another'),
    (scene) => (scene.facts('c').storeId = 'new-c'),
    (scene) => scene.facts('c').replicas.set(0, { ...report(false), lastSeq: 11 }),
    (scene) => scene.facts('c').replicas.set(0, { ...report(false), syncedEpoch: 4 }),
  ];
  const codes = others.map((change) => {
    const scene = new Scene((changed) => {
      for (const id of ['a', 'b']) changed.wiped(id);
      changed.unserved = 'its primary has another store';
      change(changed);
    });
    return findAcceptableLoss(scene.view())?.code;
  });
  expect(codes).not.toContain(undefined);
  expect(new Set(codes).size).toBe(others.length);
});

describe('what is left of a partition', () => {
  /** All three voters have new disks; d was about to join them. */
  function allWiped(change: Partial<WorkerFacts> = {}) {
    const scene = new Scene((changed) => {
      for (const id of ['a', 'b', 'c']) changed.wiped(id);
      changed.partition.learners.push({ id: 'd', storeId: 'sd' });
      changed.facts('d').replicas.set(0, { ...report(false), syncedEpoch: 5, lastSeq: 40 });
      changed.unserved = 'its primary has another store';
      Object.assign(changed.facts('d'), change);
    });
    return findAcceptableLoss(scene.view())?.partitions[0];
  }

  it('may be on a disk that is no voter: the partition does not begin empty', () => {
    expect(allWiped()).toMatchObject({ isEmpty: false, voters: [{ id: 'd', storeId: 'sd' }] });
  });

  it('is never taken from a copy of the cluster', () => {
    expect(
      allWiped({ doubt: 'it belongs to a copy of this cluster', isOfAnotherCluster: true })?.isEmpty,
    ).toBe(true);
  });
});
