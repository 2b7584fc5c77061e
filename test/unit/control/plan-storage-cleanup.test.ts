/**
 * Tests when the controller lets a worker delete data permanently. Each command requires a quorum of the
 * other replicas, and quarantined files may hold the only copy of some data.
 */
import { afterEach, describe, expect, it } from '@jest/globals';
import { planStorageCleanup } from '../../../core/control/planning/plan-storage-cleanup.js';
import type { WorkerReportOf } from '../../../core/protocol/messages/control-message.js';
import { disableRule, enableAllRules } from '../../../core/safety-rules.js';
import { PlannerFixture } from './planner-fixture.js';

const oldest = { number: 3, bytes: 1_000, isRetained: false };

function storeReport(change: Partial<WorkerReportOf<'store'>>): WorkerReportOf<'store'> {
  const identity = { storeId: 'sc', bootCount: 1, bootId: 'run-c', home: '', position: 1, runs: [] };
  return {
    type: 'store',
    retirement: '',
    ...identity,
    votes: true,
    distrustReason: '',
    hasDiskPressure: true,
    quarantined: [oldest, { number: 4, bytes: 1_000, isRetained: false }],
    ...change,
  };
}

/** Returns the planned commands when worker `c` is low on disk space and has two quarantined local stores. */
function ordersFor(change: (fixture: PlannerFixture) => void = () => undefined, report = storeReport({})) {
  const fixture = new PlannerFixture(change);
  Object.assign(fixture.worker('c'), { bootId: 'run-c', store: { report, lastSeenAt: 0 } });
  return planStorageCleanup(fixture.view());
}

const deletion = { type: 'deleteQuarantined', storeId: 'sc', bootId: 'run-c', number: 3 };

describe('quarantined local stores', () => {
  it('are deleted one at a time, oldest first, while other replicas have all the data', () => {
    expect(ordersFor()).toEqual([{ worker: 'c', request: deletion }]);
  });

  it('are deleted to free disk space even before the worker’s replicas have been rebuilt', () => {
    const orders = ordersFor((fixture) => {
      fixture.partition.voters[2] = { id: 'c', storeId: 'lost' };
      fixture.worker('c').replicas.clear();
    });
    expect(orders).toEqual([{ worker: 'c', request: deletion }]);
  });

  it.each<[string, (fixture: PlannerFixture) => void]>([
    ['another replica is down', (fixture) => fixture.dead('b', 1_000)],
    ['another replica has a new disk', (fixture) => fixture.wiped('b')],
    [
      'no primary is serving',
      (fixture) => Object.assign(fixture.worker('a').replicas.get(0) ?? {}, { serving: false }),
    ],
    [
      'another replica has corrupt rows',
      (fixture) => Object.assign(fixture.worker('b').replicas.get(0) ?? {}, { corrupt: true }),
    ],
    ['they may hold data that is missing after an accepted loss', (fixture) => (fixture.hasLoss = true)],
    [
      'the promises of another replica are not known yet',
      (fixture) => (fixture.worker('b').compared = false),
    ],
    ['another local store is untrusted', (fixture) => (fixture.worker('b').distrustReason = 'stale disk')],
    [
      'another replica is not synced yet',
      (fixture) => Object.assign(fixture.worker('b').replicas.get(0) ?? {}, { syncedEpoch: 4 }),
    ],
  ])('are kept while %s', (_title, change) => {
    expect(ordersFor(change).filter(({ worker }) => worker === 'c')).toEqual([]);
  });

  it('are kept while there is enough free space', () => {
    const report = storeReport({ hasDiskPressure: false });
    expect(ordersFor(undefined, report)).toEqual([]);
    disableRule('quarantine-retained');
    expect(ordersFor(undefined, report)).toHaveLength(1);
  });

  it('are retained permanently if they may hold the only copy of some data', () => {
    const quarantined = [{ number: 1, bytes: 1_000, isRetained: true }, oldest];
    expect(ordersFor(undefined, storeReport({ quarantined }))).toEqual([{ worker: 'c', request: deletion }]);
    expect(ordersFor(undefined, storeReport({ quarantined: quarantined.slice(0, 1) }))).toEqual([]);
  });
});

describe('replicas that were removed from the ring configuration', () => {
  it.each([
    ['has entries', { lastSeq: 1 }, 1],
    ['lost its log but still has rows', { syncedEpoch: 0, lastSeq: 0, corrupt: true }, 1],
    ['never had data', { syncedEpoch: 0, lastSeq: 0 }, 0],
  ])(
    'are deleted only if they have data and the voters are in sync: a replica that %s',
    (_title, report, orders) => {
      const leave = (fixture: PlannerFixture) => {
        fixture.partition.voters[2] = { id: 'd', storeId: 'sd' };
        Object.assign(fixture.worker('c').replicas.get(0) ?? {}, report);
      };
      expect(ordersFor(leave, storeReport({ quarantined: [] }))).toHaveLength(orders);
      const alone = (fixture: PlannerFixture) => {
        leave(fixture);
        fixture.dead('b', 1_000);
      };
      expect(ordersFor(alone, storeReport({ quarantined: [] }))).toEqual([]);
    },
  );

  it('are not deleted until the controller has verified that their local store belongs to this cluster', () => {
    const leave = (fixture: PlannerFixture) =>
      (fixture.partition.voters[2] = { id: 'c', storeId: 'its own' });
    expect(ordersFor(leave, storeReport({ votes: false }))).toEqual([]);
    expect(ordersFor(leave, storeReport({ votes: true, hasDiskPressure: false }))).toHaveLength(1);
  });
});

describe('a local store that the controller distrusts because its disk was rolled back', () => {
  const report = storeReport({ votes: false, quarantined: [] });
  const distrusted = (fixture: PlannerFixture) => (fixture.worker('c').distrustReason = 'stale disk');
  const apart = (fixture: PlannerFixture) => {
    distrusted(fixture);
    fixture.dead('b', 1_000);
  };

  it('is quarantined only if other replicas have all of its data', () => {
    const order = {
      type: 'quarantine',
      storeId: 'sc',
      bootId: 'run-c',
      reason: 'stale disk',
      mayBeOnlyCopy: false,
    };
    expect(ordersFor(distrusted, report)).toEqual([{ worker: 'c', request: order }]);
    expect(ordersFor(apart, report)).toEqual([]);
    disableRule('discard-needs-quorum');
    expect(ordersFor(apart, report)).toHaveLength(1);
  });

  it('is not quarantined while the cluster is recovering from a data loss', () => {
    const begins = (fixture: PlannerFixture) => {
      distrusted(fixture);
      Object.assign(fixture.partition, { epoch: 0 });
    };
    expect(ordersFor(begins, report)).toEqual([]);
  });
});

afterEach(enableAllRules);
