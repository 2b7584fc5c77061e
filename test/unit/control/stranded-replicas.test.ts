import { expect, it } from '@jest/globals';
import { planReplacements } from '../../../core/control/planning/plan-voter-replacement.js';
import { PlannerFixture, report } from './planner-fixture.js';

type Change = (fixture: PlannerFixture) => unknown;
const nothing = { changes: [], tasks: [] };

function fallBehind(fixture: PlannerFixture, id: string, hasDiskPressure: boolean): void {
  const followers = fixture.worker('a').replicas.get(0)?.followers ?? [];
  for (const follower of followers) if (follower.id === id) follower.caughtUp = false;
  Object.assign(fixture.worker(id).store?.report ?? {}, { hasDiskPressure });
}

/** Plans for a partition whose follower `c` is behind and has a full disk. */
function plan(change: Change = () => undefined) {
  const fixture = new PlannerFixture();
  fallBehind(fixture, 'c', true);
  change(fixture);
  return planReplacements(fixture.view(), () => false, 0);
}

it('removes a voter that cannot catch up on its full disk', () => {
  expect(plan().tasks).toMatchObject([{ replacement: { leaving: { id: 'c' }, joining: null } }]);
});

it('removes such a learner', () => {
  const { changes } = plan(({ partition }) => (partition.learners = partition.voters.splice(2)));
  expect(changes).toMatchObject([{ learner: { id: 'c' }, action: 'drop' }]);
});

it.each<[string, Change]>([
  ['before the replacement delay', (fixture) => (fixture.lasts = 59_000)],
  ['if its disk has space', (fixture) => fallBehind(fixture, 'c', false)],
  ['if another voter is behind', (fixture) => fallBehind(fixture, 'b', false)],
  ['if another voter is down', (fixture) => fixture.dead('b', 0)],
  [
    'if another voter is corrupt',
    (fixture) => fixture.worker('b').replicas.set(0, { ...report(false), corrupt: true }),
  ],
  ['if writes would be stored on fewer disks', ({ partition }) => partition.voters.splice(1, 1)],
])('keeps the voter %s', (_name, change) => {
  expect(plan(change)).toEqual(nothing);
});

it('rebuilds the replica only after it has been deleted', () => {
  expect(plan(({ partition }) => partition.voters.pop())).toEqual(nothing);
  const { changes } = plan((fixture) => {
    fixture.partition.voters.pop();
    fixture.worker('c').replicas.clear();
  });
  expect(changes).toMatchObject([{ learner: { id: 'c' }, action: 'add' }]);
});
