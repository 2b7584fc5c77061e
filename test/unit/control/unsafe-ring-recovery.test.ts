/**
 * Tests ring recovery when the persisted ring is lost together with disks that could identify the latest
 * ring. As with any data loss, an administrator can accept it with a confirmation code.
 */
import { expect, it } from '@jest/globals';
import type { Controller } from '../../../operator/controller.js';
import { expectFullyReplicated, expectIntact, settledCluster } from './expectations.js';
import type { FakeCluster } from './fake-cluster.js';

const small = { partitionCount: 4, workers: 4 };

/** Loses the persisted ring and two of four workers, then starts a new controller. */
function withoutDocument(comesBack: 'wiped' | 'never'): { cluster: FakeCluster; controller: Controller } {
  const cluster = settledCluster(small);
  cluster.stopController('c1');
  cluster.document = null;
  for (const id of ['w1', 'w2']) cluster.worker(id).kill();
  if (comesBack === 'wiped') for (const id of ['w1', 'w2']) cluster.worker(id).start({ wiped: true });
  return { cluster, controller: cluster.startController('c2') };
}

it('forced recovery of a lost ring configuration offers a confirmation code only after a delay, and ignores a wrong code', () => {
  const { cluster, controller } = withoutDocument('never');
  cluster.run(4_000);
  expect(controller.status().unconfirmedDataLoss).toBeNull();
  cluster.run(10_000);
  const { waitingFor, unconfirmedDataLoss } = controller.status();
  expect(unconfirmedDataLoss?.message).toContain(
    'w1, w2 unreachable: if their disks still exist, recover them instead',
  );
  expect(waitingFor).toContain(unconfirmedDataLoss?.token);
  cluster.confirmedLossToken = '0000-0000';
  cluster.run(10_000);
  expect(cluster.document).toBeNull();
});

it.each(['wiped', 'never'] as const)(
  'the controller recovers a lost ring configuration once the confirmation code is given (disks: %s)',
  (comesBack) => {
    const { cluster, controller } = withoutDocument(comesBack);
    cluster.run(15_000);
    for (let given = 0; given < 3; given += 1) {
      cluster.confirmedLossToken = controller.status().unconfirmedDataLoss?.token ?? '';
      cluster.run(20_000);
    }
    expect(cluster.notes.some(({ fields }) => fields.event === 'data_loss_accepted')).toBe(true);
    if (comesBack === 'never') for (const id of ['w1', 'w2']) cluster.worker(id).start({ wiped: true });
    expectFullyReplicated(cluster);
    expectIntact(cluster);
  },
);

it('the confirmation code for forced recovery of a lost ring configuration becomes invalid when a missing worker returns', () => {
  const { cluster, controller } = withoutDocument('never');
  cluster.run(15_000);
  const { token: code = '' } = controller.status().unconfirmedDataLoss ?? {};
  expect(code).not.toBe('');
  cluster.worker('w1').start();
  cluster.run(100);
  cluster.confirmedLossToken = code;
  cluster.run(30_000);
  expect(cluster.notes.some(({ fields }) => fields.event === 'data_loss_accepted')).toBe(false);
  expectFullyReplicated(cluster);
  expectIntact(cluster);
});

it('reports the partitions of which no replica remains, and restarts them empty', () => {
  const cluster = settledCluster({ partitionCount: 16, workers: 5 });
  cluster.writeAll();
  const wiped = ['w1', 'w2', 'w3', 'w4'];
  const empty = (cluster.document?.partitions ?? []).flatMap(({ voters }, partition) =>
    voters.every(({ id }) => wiped.includes(id)) ? [partition] : [],
  );
  expect(empty).not.toEqual([]);
  cluster.stopController('c1');
  cluster.document = null;
  for (const id of wiped) cluster.worker(id).kill();
  for (const id of wiped) cluster.worker(id).start({ wiped: true });
  const controller = cluster.startController('c2');
  cluster.run(15_000);
  expect(controller.status().unconfirmedDataLoss?.emptyPartitions).toEqual(empty);
  for (let given = 0; given < 2; given += 1) {
    cluster.confirmedLossToken = controller.status().unconfirmedDataLoss?.token ?? '';
    cluster.run(20_000);
  }
  expectFullyReplicated(cluster);
  const accepted = cluster.notes.filter(({ fields }) => fields.event === 'data_loss_accepted');
  expect(accepted.map(({ fields }) => fields.count)).toEqual([16 - empty.length, empty.length]);
});

it('names an unreachable member that is neither expected nor a voter', () => {
  const cluster = settledCluster({ partitionCount: 1, workers: 4 });
  const voters = cluster.document?.partitions[0]?.voters.map(({ id }) => id) ?? [];
  const spare = [...cluster.workers.keys()].find((id) => !voters.includes(id)) ?? '';
  const down = [spare, ...voters.slice(1)].sort();
  cluster.stopController('c1');
  cluster.document = null;
  for (const id of down) cluster.worker(id).kill();
  cluster.desiredState(spare, 'gone');
  const controller = cluster.startController('c2');
  cluster.run(15_000);
  expect(controller.status().unconfirmedDataLoss?.message).toContain(`${down.join(', ')} unreachable`);
});
