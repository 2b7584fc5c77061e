/**
 * Tests unsafe recovery. A partition that has lost a majority of its voters restarts from the remaining data
 * only when an administrator supplies the confirmation code for that specific loss.
 */
import { describe, expect, it } from '@jest/globals';
import { findUnconfirmedDataLoss } from '../../../core/control/planning/unsafe-recovery.js';
import { partitionState } from '../../../core/control/status/cluster-status.js';
import type { WorkerRecord } from '../../../core/control/workers/worker-directory.js';
import { expectFullyReplicated, expectIntact, settledCluster } from './expectations.js';
import type { FakeCluster } from './fake-cluster.js';
import { report, PlannerFixture } from './planner-fixture.js';

const small = { partitionCount: 8, workers: 4 };
const lostWorkers = ['w1', 'w2'];

function loss(cluster: FakeCluster) {
  return cluster.controllers.get('c1')?.status().unconfirmedDataLoss ?? null;
}

function accepted(cluster: FakeCluster) {
  return cluster.notes
    .filter(({ fields }) => fields.event === 'data_loss_accepted')
    .map(({ fields }) => fields);
}

/** Returns the partitions that have a voter on both of the lost disks. */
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

describe('after two of three disks are lost', () => {
  it('the status reports the affected partitions and workers, and the code for confirming the data loss', () => {
    const { cluster, partitions } = withTwoDisksGone();
    expect(partitions.length).toBeGreaterThan(0);
    cluster.run(2_000);
    expect(loss(cluster)).toBeNull();
    cluster.run(15_000);
    expect(loss(cluster)?.partitions).toEqual(partitions);
    expect(loss(cluster)?.emptyPartitions).toEqual([]);
    expect(loss(cluster)?.message).toContain('w1, w2 on new disks');
    expect(cluster.controllers.get('c1')?.status().waitingFor).toContain(loss(cluster)?.token);
  });

  it('the data loss is not accepted with a wrong confirmation code', () => {
    const { cluster, partitions } = withTwoDisksGone();
    cluster.confirmedLossToken = '0000-0000';
    cluster.run(60_000);
    expect(loss(cluster)?.partitions).toEqual(partitions);
  });

  it('confirming the data loss restarts only the affected partitions, using the data on the remaining disk', () => {
    const { cluster, partitions } = withTwoDisksGone();
    const before = structuredClone(cluster.document?.partitions ?? []);
    const kept = partitions.map((partition) => {
      const survivor = before[partition]?.voters.find(({ id }) => !lostWorkers.includes(id));
      return [...cluster.worker(survivor?.id ?? '').replica(partition).log];
    });
    cluster.run(20_000);
    cluster.confirmedLossToken = loss(cluster)?.token ?? '';
    cluster.run(30_000);
    expect(loss(cluster)).toBeNull();
    expectFullyReplicated(cluster);
    expect(accepted(cluster)).toMatchObject([{ count: partitions.length }]);
    expectIntact(cluster);
    partitions.forEach((partition, index) => {
      const { primary } = cluster.document?.partitions[partition] ?? { primary: { id: '' } };
      expect(cluster.worker(primary.id).replica(partition).log.slice(0, -1)).toEqual(kept[index]);
    });
  });

  it('the confirmation code becomes invalid as soon as one of the disks returns', () => {
    const cluster = settledCluster(small);
    const { storeId, store, replicas, ring } = cluster.worker('w1');
    for (const id of lostWorkers) cluster.worker(id).kill();
    for (const id of lostWorkers) cluster.worker(id).start({ wiped: true });
    cluster.run(20_000);
    const code = loss(cluster)?.token ?? '';
    cluster.worker('w1').kill();
    Object.assign(cluster.worker('w1'), { storeId, store, replicas, ring });
    cluster.worker('w1').start();
    cluster.run(100);
    cluster.confirmedLossToken = code;
    cluster.run(30_000);
    expect(cluster.notes.some(({ fields }) => fields.event === 'data_loss_accepted')).toBe(false);
    expectFullyReplicated(cluster);
  });
});

describe('if the confirmed loss waits for a slow read of the ring', () => {
  function queued(): FakeCluster {
    const { cluster } = withTwoDisksGone();
    cluster.run(20_000);
    cluster.loadLatencyMs = 950;
    for (const { loads } = cluster; cluster.loads === loads;) cluster.run(10);
    cluster.loadLatencyMs = 5;
    cluster.confirmedLossToken = loss(cluster)?.token ?? '';
    cluster.run(600);
    expect(accepted(cluster)).toEqual([]);
    return cluster;
  }

  it('it is accepted after the read', () => {
    const cluster = queued();
    cluster.run(2_000);
    expect(accepted(cluster)).toHaveLength(1);
  });

  it('it is not accepted if the token is withdrawn in the meantime', () => {
    const cluster = queued();
    cluster.confirmedLossToken = '';
    cluster.run(10_000);
    expect(accepted(cluster)).toEqual([]);
  });

  it('the controller waits for new reports if the read fails', () => {
    const cluster = queued();
    cluster.unreadable = 'the ring store is down';
    cluster.run(10_000);
    cluster.unreadable = '';
    cluster.run(3_000);
    expect(
      cluster.notes.filter(({ message }) => message.includes('waiting for worker reports')),
    ).toHaveLength(2);
    expect(accepted(cluster)).toMatchObject([{ unreported: '' }]);
  });
});

describe('if a reachable worker sends no full report after the confirmation', () => {
  let losesRequests: boolean;

  function confirmed(): FakeCluster {
    const { cluster } = withTwoDisksGone();
    cluster.run(20_000);
    const worker = cluster.worker('w3');
    const receive = worker.receive.bind(worker);
    losesRequests = true;
    worker.receive = (controller, request) => {
      if (request.type !== 'reportAll' || !losesRequests) receive(controller, request);
    };
    cluster.confirmedLossToken = loss(cluster)?.token ?? '';
    cluster.run(cluster.limits.replacementDelayMs - 1_000);
    expect(accepted(cluster)).toEqual([]);
    return cluster;
  }

  it('the loss is accepted after the replacement delay, and the log names the worker', () => {
    const cluster = confirmed();
    cluster.run(3_000);
    expect(accepted(cluster)).toMatchObject([{ unreported: 'w3' }]);
  });

  it('an outdated token is logged once', () => {
    const cluster = confirmed();
    cluster.confirmedLossToken = '0000-0000';
    cluster.run(10_000);
    const notes = cluster.notes.filter(({ fields }) => fields.supplied === '0000-0000');
    expect(notes.map(({ fields }) => fields.current)).toEqual([loss(cluster)?.token]);
  });

  it('losing the Lease restarts the wait', () => {
    const cluster = confirmed();
    cluster.controllers.get('c1')?.setLease(false);
    cluster.run(10_000);
    cluster.controllers.get('c1')?.setLease(true);
    cluster.run(2_000);
    expect(accepted(cluster)).toEqual([]);
    cluster.run(20_000);
    expect(accepted(cluster)).toHaveLength(1);
  });

  it('the wait continues while the token is unknown, but the loss is not accepted', () => {
    const cluster = confirmed();
    const token = cluster.confirmedLossToken;
    cluster.confirmedLossToken = null;
    cluster.run(10_000);
    expect(accepted(cluster)).toEqual([]);
    cluster.confirmedLossToken = token;
    cluster.run(2_000);
    expect(accepted(cluster)).toMatchObject([{ unreported: 'w3' }]);
  });

  it('withdrawing the confirmation restarts the wait', () => {
    const cluster = confirmed();
    const token = cluster.confirmedLossToken;
    cluster.confirmedLossToken = '';
    cluster.run(10_000);
    cluster.confirmedLossToken = token;
    cluster.run(2_000);
    expect(accepted(cluster)).toEqual([]);
    losesRequests = false;
    cluster.run(2_000);
    expect(accepted(cluster)).toMatchObject([{ unreported: '' }]);
  });
});

it.each([
  ['a', ['b']],
  ['d', ['a', 'b']],
])('reports a disk of another cluster on %s only as foreign', (worker, replaced) => {
  const fixture = new PlannerFixture((changed) => {
    for (const id of ['a', 'b']) changed.wiped(id);
    changed.unserved = 'its primary has another store';
    Object.assign(changed.worker(worker), {
      distrustReason: 'it belongs to a clone',
      isOfAnotherCluster: true,
    });
  });
  expect(findUnconfirmedDataLoss(fixture.view())).toMatchObject({ replaced, stale: [], foreign: [worker] });
});

it('no code for confirming data loss is offered until the worker replacement delay has passed', () => {
  const cluster = settledCluster({ ...small, limits: { replacementDelayMs: 60_000 } });
  for (const id of lostWorkers) cluster.worker(id).kill();
  cluster.run(50_000);
  expect(loss(cluster)).toBeNull();
  cluster.run(20_000);
  expect(loss(cluster)?.message).toContain(
    'w1, w2 unreachable: if their disks still exist, recover them instead',
  );
});

it.each([
  ['', false],
  [', even under a controller that never saw the old disks', true],
])('the controller reports that partitions with no remaining disk will restart empty%s', (_title, isNew) => {
  const cluster = settledCluster({ partitionCount: 4, workers: 3 });
  cluster.writeAll();
  for (const id of ['w0', 'w1', 'w2']) cluster.worker(id).kill();
  if (isNew) cluster.stopController();
  for (const id of ['w0', 'w1', 'w2']) cluster.worker(id).start({ wiped: true });
  if (isNew) cluster.startController();
  cluster.run(20_000);
  expect(loss(cluster)?.emptyPartitions).toEqual([0, 1, 2, 3]);
  cluster.confirmedLossToken = loss(cluster)?.token ?? '';
  cluster.run(30_000);
  expectFullyReplicated(cluster);
});

it('the confirmation code for accepting data loss changes whenever the available disks, commit positions or epoch change', () => {
  const others: ((fixture: PlannerFixture) => void)[] = [
    () => undefined,
    ({ partition }) => (partition.epoch += 1),
    (fixture) => (fixture.worker('a').storeId = 'yet another'),
    (fixture) => (fixture.worker('c').storeId = 'new-c'),
    (fixture) => fixture.worker('c').replicas.set(0, { ...report(false), commitSeq: 9 }),
    (fixture) => fixture.dead('d', 1_000),
    (fixture) => (fixture.worker('d').storeId = 'new-d'),
    (fixture) => (fixture.worker('d').distrustReason = 'it was rolled back'),
    (fixture) => fixture.worker('c').replicas.set(0, { ...report(false), syncedEpoch: 4 }),
  ];
  const codes = others.map((change) => {
    const fixture = new PlannerFixture((changed) => {
      for (const id of ['a', 'b']) changed.wiped(id);
      changed.unserved = 'its primary has another store';
      change(changed);
    });
    return findUnconfirmedDataLoss(fixture.view())?.code;
  });
  expect(codes).not.toContain(undefined);
  expect(new Set(codes).size).toBe(others.length);
});

it.each<[string, (fixture: PlannerFixture) => void]>([
  ['the desired placement', (fixture) => (fixture.desired = { voters: ['d', 'b'], primary: 'd' })],
  [
    'the last report of an unreachable worker',
    (fixture) => fixture.worker('c').replicas.set(0, report(false)),
  ],
])('keeps the token regardless of %s, which a new controller does not share', (_what, change) => {
  const fixture = new PlannerFixture();
  for (const id of ['a', 'b']) fixture.wiped(id);
  fixture.dead('c', 600_000);
  fixture.unserved = 'its primary has another store';
  const token = findUnconfirmedDataLoss(fixture.view())?.code;
  expect(token).toBeDefined();
  change(fixture);
  expect(findUnconfirmedDataLoss(fixture.view())?.code).toBe(token);
});

describe('a corrupt replica', () => {
  const discardedLog = { ...report(false), syncedEpoch: 0, lastSeq: 0, corrupt: true };

  /** Returns the data loss that is reported while the partition is unavailable. */
  function lossAfter(change: (fixture: PlannerFixture) => void) {
    const fixture = new PlannerFixture(change);
    fixture.unserved = 'only 1 of the 2 required voters responded';
    return findUnconfirmedDataLoss(fixture.view());
  }

  it('counts as lost if it has discarded its log', () => {
    const found = lossAfter((fixture) => {
      fixture.wiped('a');
      fixture.worker('b').replicas.set(0, discardedLog);
    });
    expect(found).toMatchObject({ replaced: ['a'], stale: ['b'], partitions: [{ voters: [{ id: 'c' }] }] });
  });

  it('counts as lost together with a second voter that has discarded its log', () => {
    const found = lossAfter((fixture) => {
      for (const id of ['a', 'b']) fixture.worker(id).replicas.set(0, discardedLog);
    });
    expect(found).toMatchObject({ stale: ['a', 'b'], partitions: [{ voters: [{ id: 'c' }] }] });
  });

  it('is named even if it is only a learner', () => {
    const found = lossAfter((fixture) => {
      for (const id of ['a', 'b']) fixture.wiped(id);
      fixture.partition.learners.push({ id: 'd', storeId: 'sd' });
      fixture.worker('d').replicas.set(0, discardedLog);
    });
    expect(found).toMatchObject({ replaced: ['a', 'b'], stale: ['d'] });
  });

  it('does not count as lost if only its table is corrupt', () => {
    const found = lossAfter((fixture) => {
      fixture.wiped('a');
      fixture.worker('b').replicas.set(0, { ...report(false), corrupt: true });
    });
    expect(found).toBeNull();
  });

  it('does not cause a data loss while the other two voters are intact', () => {
    expect(lossAfter((fixture) => fixture.worker('b').replicas.set(0, discardedLog))).toBeNull();
  });

  // The operator deletes the volume of a removed node only while every partition has a quorum.
  it.each([
    ['has discarded its log', discardedLog, 'withoutQuorum'],
    ['has only a corrupt table', { ...report(false), corrupt: true }, 'underReplicated'],
  ])('counts toward the quorum only with its log: one voter is down and one %s', (_title, replica, state) => {
    const fixture = new PlannerFixture((changed) => changed.worker('b').replicas.set(0, replica));
    expect(partitionState(fixture.view(), 0)).toBe('underReplicated');
    fixture.dead('c', 1_000);
    expect(partitionState(fixture.view(), 0)).toBe(state);
  });

  it('does not count toward the quorum between its restart and its first report', () => {
    const fixture = new PlannerFixture((changed) => changed.dead('c', 1_000));
    fixture.worker('b').complete = false;
    expect(partitionState(fixture.view(), 0)).toBe('underReplicated');
    fixture.worker('b').replicas.clear();
    expect(partitionState(fixture.view(), 0)).toBe('withoutQuorum');
  });
});

describe('recovery of a partition after all its voters have lost their disks', () => {
  /** Returns the recovery plan when all three voters have new disks and `d` is a learner with data. */
  function allWiped(change: Partial<WorkerRecord> = {}, isLearner = true) {
    const fixture = new PlannerFixture((changed) => {
      for (const id of ['a', 'b', 'c']) changed.wiped(id);
      if (isLearner) changed.partition.learners.push({ id: 'd', storeId: 'sd' });
      changed.worker('d').replicas.set(0, { ...report(false), syncedEpoch: 5, lastSeq: 40 });
      changed.unserved = 'its primary has another store';
      Object.assign(changed.worker('d'), change);
    });
    return findUnconfirmedDataLoss(fixture.view())?.partitions[0];
  }

  it('uses the data of a learner if there is one, instead of restarting empty', () => {
    expect(allWiped()).toMatchObject({ isEmpty: false, voters: [{ id: 'd', storeId: 'sd' }] });
  });

  it('uses a former replica on a worker that the ring no longer lists', () => {
    expect(allWiped({}, false)).toMatchObject({ isEmpty: false, voters: [{ id: 'd', storeId: 'sd' }] });
  });

  it('never uses data from a clone of the cluster', () => {
    expect(
      allWiped({ distrustReason: 'it belongs to a clone of this cluster', isOfAnotherCluster: true })
        ?.isEmpty,
    ).toBe(true);
  });
});
