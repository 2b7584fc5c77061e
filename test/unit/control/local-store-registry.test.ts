/**
 * Tests how a controller classifies an unknown local store: a new one may vote, but one that has served in
 * another cluster may not.
 */
import { expect, it } from '@jest/globals';
import type { ControlEffect } from '../../../core/control/control-event.js';
import { LocalStoreRegistry } from '../../../core/control/workers/local-store-registry.js';
import type { WorkerReportOf } from '../../../core/protocol/messages/control-message.js';
import { report, PlannerFixture } from './planner-fixture.js';

/**
 * Returns the verdict sent to worker `c`, whose local store is not the one in the ring, or null if none is
 * sent. The cluster's epochs are all above `epochsAbove`.
 */
function answerTo(
  change: (fixture: PlannerFixture) => void,
  epochsAbove = 5,
  laterRingSeenAt?: number,
): { distrustReason: string; isOfAnotherCluster: boolean } | null {
  const fixture = new PlannerFixture((created) => {
    created.wiped('c');
    change(created);
  });
  const reported: ControlEffect[] = [];
  const register = new LocalStoreRegistry('controller', 'here', fixture.workers, (effect) =>
    reported.push(effect),
  );
  const identity = { storeId: 'new-c', bootCount: 1, bootId: 'run-c', home: 'here', position: 1, runs: [] };
  const store: WorkerReportOf<'store'> = {
    type: 'store',
    retirement: '',
    ...identity,
    votes: false,
    distrustReason: '',
    hasDiskPressure: false,
    quarantined: [],
  };
  register.startIncarnation([], epochsAbove);
  fixture.worker('c').store = { report: store, lastSeenAt: 0 };
  const { record } = fixture.view();
  if (laterRingSeenAt !== undefined) {
    register.noteRingVersion(fixture.worker('c'), record.version + 1, record, laterRingSeenAt);
    fixture.worker('c').ringVersion = record.version + 1;
  }
  register.compare(record, 1);
  const [response] = reported.flatMap((effect) =>
    effect.type === 'send' && effect.request.type === 'compared' ? [effect.request] : [],
  );
  return response === undefined
    ? null
    : { distrustReason: response.distrustReason, isOfAnotherCluster: fixture.worker('c').isOfAnotherCluster };
}

const served = (fixture: PlannerFixture) => fixture.worker('c').replicas.set(0, report(false));

it('the controller allows a worker with a newly created local store to vote', () => {
  expect(answerTo(() => undefined)).toEqual({ distrustReason: '', isOfAnotherCluster: false });
});

it('the controller treats a worker’s unknown data directory as left over from an earlier cluster if its epochs predate this cluster', () => {
  expect(answerTo(served)).toEqual({
    distrustReason: 'it was left over from an earlier cluster',
    isOfAnotherCluster: true,
  });
});

it('the controller trusts a worker’s unknown data directory if its epochs were issued by this cluster', () => {
  expect(answerTo(served, 4)).toEqual({ distrustReason: '', isOfAnotherCluster: false });
});

it('a later ring version marks a local store as left over only if the ring was read after it was reported', () => {
  expect(answerTo(() => undefined, 5, 2)).toBeNull();
  expect(answerTo(() => undefined, 5, 1)).toMatchObject({ isOfAnotherCluster: true });
});

it('the controller waits for a worker to report all its replicas before deciding whether to trust the data on its disk', () => {
  expect(answerTo((fixture) => (fixture.worker('c').complete = false))).toBeNull();
});

it('the controller postpones validating a worker’s disk while its own copy of the ring configuration may be outdated', () => {
  const alone = (fixture: PlannerFixture) => {
    served(fixture);
    fixture.dead('b', 1_000);
    fixture.worker('b').compared = false;
  };
  expect(answerTo(alone)).toBeNull();
});
