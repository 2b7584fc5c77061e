/** Tests what the controller does with a disk that returns after a confirmed data loss. */
import { expect, it } from '@jest/globals';
import { planStorageCleanup } from '../../../core/control/planning/plan-storage-cleanup.js';
import { planReplacements } from '../../../core/control/planning/plan-voter-replacement.js';
import { LocalStoreRegistry } from '../../../core/control/workers/local-store-registry.js';
import type { ReplicaReport } from '../../../core/protocol/messages/control-message.js';
import { PlannerFixture, report } from './planner-fixture.js';

const losses = [
  { partition: 0, code: 'first', epoch: 3, syncedEpoch: 2, lastSeq: 10 },
  { partition: 0, code: 'second', epoch: 4, syncedEpoch: 4, lastSeq: 50 },
];
const discardedLog = { syncedEpoch: 0, lastSeq: 0, corrupt: true };

/** Returns a healthy cluster in which worker `d` has returned with a replica, and should become a voter. */
function returnedWith(replica: Partial<ReplicaReport>): PlannerFixture {
  const fixture = new PlannerFixture();
  fixture.desired.voters = ['a', 'b', 'd'];
  fixture.worker('d').replicas.set(0, { ...report(false), promisedEpoch: 3, ...replica });
  return assessed(fixture);
}

function assessed(fixture: PlannerFixture): PlannerFixture {
  const registry = new LocalStoreRegistry('controller', '', fixture.workers, () => undefined);
  registry.inherit({ life: 'life', epochsAbove: 0, homes: [], stores: [], losses });
  registry.compare(fixture.view().record, Infinity);
  return fixture;
}

const commands = (fixture: PlannerFixture) =>
  planStorageCleanup(fixture.view()).map(({ request }) => request);
const learners = (fixture: PlannerFixture) => planReplacements(fixture.view(), () => false, 0).changes;

it.each([
  ['a longer log', { syncedEpoch: 2, lastSeq: 11 }],
  ['a later epoch', { syncedEpoch: 3, lastSeq: 9 }],
  ['writes of the second loss', { syncedEpoch: 4, lastSeq: 51 }],
  ['rows without a log', discardedLog],
])('retains a disk with %s, and neither deletes nor syncs its replica', (_what, replica) => {
  const fixture = returnedWith(replica);
  expect(fixture.worker('d').needsReview).toBe(true);
  expect(learners(fixture)).toEqual([]);
  expect(commands(fixture)).toMatchObject([{ type: 'compared' }]);
  fixture.worker('d').distrustReason = 'its disk is stale';
  expect(commands(fixture)).toMatchObject([{ type: 'quarantine', mayBeOnlyCopy: true }]);
});

it.each([
  ['the log of the survivor', { syncedEpoch: 2, lastSeq: 10 }],
  ['an earlier epoch', { syncedEpoch: 1, lastSeq: 99 }],
  ['a log from after the losses', { syncedEpoch: 5, lastSeq: 99 }],
  ['rows from after the losses', { ...discardedLog, promisedEpoch: 5 }],
])('keeps using a disk with %s', (_what, replica) => {
  const fixture = returnedWith(replica);
  expect(learners(fixture)).toMatchObject([{ action: 'add' }]);
  expect(commands(fixture)).toMatchObject([{ type: 'remove' }]);
});

it('does not quarantine a disk before it has reported all of its replicas', () => {
  const fixture = new PlannerFixture();
  Object.assign(fixture.worker('d'), { distrustReason: 'its disk is stale', complete: false });
  expect(commands(fixture)).toEqual([]);
});

it('clears a volume for deletion only if its worker has reported, and has no quarantined files', () => {
  const fixture = new PlannerFixture();
  fixture.worker('b').store = null;
  fixture.worker('c').complete = false;
  fixture.worker('d').store?.report.quarantined.push({ number: 1, bytes: 100, isRetained: false });
  expect(
    assessed(fixture)
      .workers.all()
      .map(({ needsReview }) => needsReview),
  ).toEqual([false, null, null, true]);
});

it('retains the original of a disk whose older snapshot has become a voter', () => {
  const fixture = new PlannerFixture();
  fixture.worker('c').replicas.set(0, { ...report(false), syncedEpoch: 2, lastSeq: 11 });
  expect(commands(assessed(fixture))).toEqual([]);
  fixture.worker('c').distrustReason = 'its disk is stale';
  expect(commands(assessed(fixture))).toMatchObject([{ type: 'quarantine', mayBeOnlyCopy: true }]);
});
