/** Tests fault tolerance, and placement by zone and node, against an exhaustive search. */
import { describe, expect, it } from '@jest/globals';
import * as fc from 'fast-check';
import {
  bestFaultTolerance,
  faultToleranceLevels,
  faultToleranceOf,
} from '../../../core/ring/fault-tolerance.js';
import {
  planPlacement,
  type PartitionPlacement,
  type PlacementMember,
} from '../../../core/ring/placement.js';
import { asCurrent, countMoved, countReplicas } from './clusters.js';

/** Creates one worker per node name. The first letter is the zone, and `-` omits the worker. */
function workersOn(nodes: string): PlacementMember[] {
  const workers = nodes.split(' ').map((node, index) => ({ id: `w${index}`, zone: node.charAt(0), node }));
  return workers.filter(({ node }) => node !== '-');
}

/** Removes each worker, node and zone in turn, and counts the levels at which a majority always remains. */
function survivedLevels(voters: readonly PlacementMember[]): number {
  return (['id', 'node', 'zone'] as const).filter((domain) =>
    voters.every(
      (lost) => 2 * voters.filter((voter) => voter[domain] !== lost[domain]).length > voters.length,
    ),
  ).length;
}

function subsets<T>(items: readonly T[], size: number): T[][] {
  if (size === 0) return [[]];
  return items.flatMap((item, at) => subsets(items.slice(at + 1), size - 1).map((rest) => [item, ...rest]));
}

function toleranceOf(placement: readonly PartitionPlacement[], members: readonly PlacementMember[]) {
  const levels = placement.map(({ voters }) =>
    survivedLevels(members.filter(({ id }) => voters.includes(id))),
  );
  return faultToleranceLevels[Math.min(...levels)];
}

describe('the fault tolerance of replica sets', () => {
  it.each([
    ['a1 b1 c1', 3, 'zone'],
    ['a1 a2 b1', 3, 'node'],
    ['a1 a1 b1', 3, 'worker'],
    ['a1 b1', 3, 'none'],
    ['a1 b1', 2, 'none'],
    ['a1 a1 b1 b1 c1', 5, 'zone'],
    ['a1 a2 b1 c1', 5, 'node'],
    ['-', 3, 'none'],
  ])('with %s in sync out of %i voters is %s', (nodes, voterCount, expected) => {
    const spread = { voterCount: 3, inSync: workersOn('a1 b1 c1') };
    expect(faultToleranceOf([spread, { voterCount, inSync: workersOn(nodes) }])).toBe(expected);
  });
});

describe('placement by zone and node', () => {
  const histories = fc
    .subarray(['a1', 'a2', 'a3', 'a4', 'b1', 'b2', 'c1', 'c2', 'd1'], { minLength: 1 })
    .chain((nodes) =>
      fc.record({
        start: fc.array(fc.constantFrom(...nodes), { minLength: 1, maxLength: 10 }),
        // A change adds, moves or removes a worker.
        changes: fc.array(fc.tuple(fc.integer({ min: 1, max: 10 }), fc.constantFrom('-', ...nodes))),
        factors: fc.array(fc.constantFrom(3, 3, 5, 1, 2, 4, 7), { minLength: 1, maxLength: 2 }),
      }),
    );

  it('tolerates the loss of a node, and of a zone, whenever any placement could', async () => {
    const property = fc.property(histories, ({ start, changes, factors }) => {
      const nodes = [...start];
      let current: string[][] | undefined;
      for (const [step, change] of [null, ...changes].entries()) {
        if (change !== null) nodes.splice(change[0], 1, change[1]);
        const members = workersOn(nodes.join(' '));
        const replicationFactor = factors[step % factors.length] ?? 3;
        const request = { members, partitionCount: 32, replicationFactor };
        const placement = planPlacement({ ...request, current });
        const candidates = subsets(members, Math.min(replicationFactor, members.length));
        const best = faultToleranceLevels[Math.max(...candidates.map(survivedLevels))];
        expect(toleranceOf(placement, members)).toBe(best);
        expect(bestFaultTolerance(members, replicationFactor)).toBe(best);
        current = asCurrent(placement);
        expect(countMoved(placement, planPlacement({ ...request, current }))).toBe(0);
      }
    });
    await fc.assert(property, { numRuns: 200 });
  }, 120_000);

  it('separates the replicas again when a node returns after a repair', () => {
    let current: string[][] | undefined;
    const tolerances = ['a1 a1 a2 a3', 'a1 a1 a2 -', 'a1 a1 a2 a3'].map(workersOn).map((members) => {
      const placement = planPlacement({ members, partitionCount: 256, replicationFactor: 3, current });
      current = asCurrent(placement);
      return toleranceOf(placement, members);
    });
    expect(tolerances).toEqual(['node', 'worker', 'node']);
  });

  it('does not overload the only worker of a second zone, which would add no fault tolerance', () => {
    const members = workersOn('b1 a1 a2 a3 a4 a5 a6 a7 a8 a9');
    const placement = planPlacement({ members, partitionCount: 256, replicationFactor: 3 });
    expect(countReplicas(placement).get('w0')).toBeLessThanOrEqual(85);
  });
});
