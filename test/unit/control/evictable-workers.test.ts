/** Tests which changes of voters the controller defers while a worker may be evicted. */
import { describe, expect, it } from '@jest/globals';
import { planReplacements } from '../../../core/control/planning/plan-voter-replacement.js';
import { PlannerFixture } from './planner-fixture.js';

describe('a worker that may be evicted', () => {
  function plan(change: (fixture: PlannerFixture) => unknown): string[] {
    const fixture = new PlannerFixture((s) => (s.desired.voters = ['a', 'b', 'd']));
    change(fixture);
    Object.assign(fixture.worker('d').expected ?? {}, { isEvictable: true });
    const { changes, tasks } = planReplacements(fixture.view(), () => false, 0);
    return [...changes.map(({ action }) => action), ...tasks.map(({ kind }) => kind)];
  }

  it('does not take over a healthy replica', () => {
    expect(plan(() => undefined)).toEqual([]);
    expect(plan((s) => s.learner('d', 'sd', true))).toEqual(['drop']);
  });

  it('keeps its learner for a while, without a promotion', () => {
    const prepare = (s: PlannerFixture) => {
      s.learner('d', 'sd', true);
      s.lasts = 10_000;
    };
    expect(plan(prepare)).toEqual([]);
  });

  it('takes over a lost replica', () => {
    expect(plan((s) => s.wiped('c'))).toEqual(['add']);
    expect(
      plan((s) => {
        s.wiped('c');
        s.learner('d', 'sd', true);
      }),
    ).toEqual(['replace']);
  });

  it.each([1, 2])('joins a partition that has only %i of three voters', (count) => {
    const prepare = (s: PlannerFixture) => {
      s.partition.voters.length = count;
      s.learner('d', 'sd', true);
    };
    expect(plan(prepare)).toEqual(['replace']);
  });

  it.each([
    ['abcd', ['replace']],
    ['acd', []],
  ])('allows a removal from the voters %s only if the quorum shrinks too', (ids, expected) => {
    const prepare = (s: PlannerFixture) => {
      s.learner('d', 'sd', true);
      const all = [...s.partition.voters, ...s.partition.learners.splice(0)];
      s.partition.voters = all.filter(({ id }) => ids.includes(id));
      s.desired.voters = s.desired.voters.filter((id) => ids.includes(id));
      s.replicationFactor = ids.length - 1;
    };
    expect(plan(prepare)).toEqual(expected);
  });
});
