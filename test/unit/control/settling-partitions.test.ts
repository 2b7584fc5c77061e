import { expect, it } from '@jest/globals';
import { OutOfSyncPartitionTracker } from '../../../core/control/status/out-of-sync-partitions.js';
import { defaultLimits } from '../../../core/limits.js';
import { report, PlannerFixture } from './planner-fixture.js';

it('after a reconfiguration, the controller waits a grace period for the new primary’s heartbeat before reporting the partition as leaderless', () => {
  const settling = new OutOfSyncPartitionTracker();
  const fixture = new PlannerFixture((initial) => initial.worker('a').replicas.set(0, report(false)));
  const view = fixture.view();
  const { now } = view;
  const laterMs = 10 * defaultLimits.heartbeatIntervalMs;
  settling.update({ ...view, isBusy: () => true });
  settling.update({ ...view, now: now + laterMs });
  expect(settling.isAboutToServe(0, now + laterMs)).toBe(true);
  expect(settling.isAboutToServe(0, now + 2 * laterMs)).toBe(false);
  fixture.worker('a').replicas.set(0, report(true));
  settling.update({ ...view, now: now + 2 * laterMs });
  expect(settling.isAboutToServe(0, now + 2 * laterMs)).toBe(true);
});
