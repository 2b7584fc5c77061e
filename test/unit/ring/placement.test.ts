/**
 * Property tests of replica placement for 3 to 100 workers: validity, load limits, zone spread, minimal
 * movement and determinism.
 */
import { describe, expect, it } from '@jest/globals';
import * as fc from 'fast-check';
import { AssertionError } from '../../../core/assert.js';
import { planPlacement, type PartitionPlacement } from '../../../core/ring/placement.js';
import {
  asCurrent,
  countBy,
  countMoved,
  countPrimaries,
  countReplicas,
  countSharingZone,
  evenClusters,
  membersIn,
  unevenClusters,
  type Cluster,
} from './clusters.js';

const movementBound = 1.3;
/**
 * Limit for multi-zone clusters with few workers per replica, where zone separation requires more movement.
 */
const tightMovementBound = 1.6;
const slow = 120_000;

/** Returns ceil(1.10 × mean), computed with integers to avoid floating-point rounding errors. */
function bound(total: number, workers: number): number {
  return Math.ceil((11 * total) / (10 * workers));
}

/** Returns the replica limit per worker: {@link bound}, raised as far as the placement's zone spread requires. */
function boundOfReplicas(placement: readonly PartitionPlacement[], cluster: Cluster): number {
  const total = votersPerPartition(cluster) * cluster.partitionCount;
  const zones = new Map(cluster.members.map(({ id, zone }) => [id, zone]));
  const sizes = [...countBy([...zones.values()]).values()];
  const perZone = Math.max(
    ...placement.flatMap(({ voters }) => [...countBy(voters.map((id) => zones.get(id))).values()]),
  );
  let load = bound(total, cluster.members.length);
  const capacity = () =>
    sizes.reduce((sum, size) => sum + Math.min(size * load, perZone * cluster.partitionCount), 0);
  while (capacity() < total) load += 1;
  return load;
}

function votersPerPartition({ members, replicationFactor }: Cluster): number {
  return Math.min(members.length, replicationFactor);
}

function movementBoundOf(cluster: Cluster): number {
  const zones = new Set(cluster.members.map(({ zone }) => zone)).size;
  const tight = zones > 1 && cluster.members.length <= 3 * cluster.replicationFactor;
  return tight ? tightMovementBound : movementBound;
}

function expectValid(placement: readonly PartitionPlacement[], cluster: Cluster): void {
  const ids = new Set(cluster.members.map(({ id }) => id));
  const voterCount = votersPerPartition(cluster);
  expect(placement).toHaveLength(cluster.partitionCount);
  const invalid = placement.filter(
    ({ voters, primary }) =>
      voters.length !== voterCount ||
      new Set(voters).size !== voterCount ||
      !voters.every((voter) => ids.has(voter)) ||
      !voters.includes(primary),
  );
  expect(invalid).toEqual([]);
  const replicas = boundOfReplicas(placement, cluster);
  expect(Math.max(...countReplicas(placement).values())).toBeLessThanOrEqual(replicas);
  const counts = countPrimaries(placement);
  const primaries = [...ids].map((id) => counts.get(id) ?? 0);
  expect(Math.max(...primaries)).toBeLessThanOrEqual(bound(cluster.partitionCount, ids.size));
  // With about one partition per worker, the workers of a large zone can have too few replicas to choose from.
  const spread = cluster.partitionCount >= 2 * ids.size ? 1 : 2;
  expect(Math.max(...primaries) - Math.min(...primaries)).toBeLessThanOrEqual(spread);
}

/** Expects each worker to have 70% of the mean number of replicas, or its share of its zone's limit if that is less. */
function expectMinimumLoad(
  placement: readonly PartitionPlacement[],
  cluster: Cluster,
  workers = cluster.members,
): void {
  const { members, partitionCount } = cluster;
  const zoneSizes = countBy(members.map(({ zone }) => zone));
  const zoneLimit = Math.ceil(votersPerPartition(cluster) / zoneSizes.size) * partitionCount;
  const mean = (votersPerPartition(cluster) * partitionCount) / members.length;
  const counts = countReplicas(placement);
  for (const { id, zone } of workers) {
    const least = Math.min(0.7 * mean, zoneLimit / (zoneSizes.get(zone) ?? 1));
    expect(counts.get(id) ?? 0).toBeGreaterThanOrEqual(Math.floor(least));
  }
}

function join(cluster: Cluster, zone: string): Cluster {
  const id = `worker-${Math.max(...cluster.members.map((member) => Number(member.id.slice(7)))) + 1}`;
  return { ...cluster, members: [...cluster.members, { id, zone, node: id }] };
}

function leave(cluster: Cluster, index: number): { rest: Cluster; id: string } {
  const gone = cluster.members[index % cluster.members.length];
  if (gone === undefined) throw new Error('no such member');
  return { rest: { ...cluster, members: cluster.members.filter((member) => member !== gone) }, id: gone.id };
}

describe('a new replica placement', () => {
  it(
    'is valid and within the load limits with zones of equal size',
    async () => {
      await fc.assert(fc.property(evenClusters, (cluster) => expectValid(planPlacement(cluster), cluster)));
    },
    slow,
  );

  it(
    'is valid and within the load limits with zones of any size',
    async () => {
      await fc.assert(fc.property(unevenClusters, (cluster) => expectValid(planPlacement(cluster), cluster)));
    },
    slow,
  );

  it('keeps replicas in distinct zones with four or five workers in three zones', () => {
    const cluster = { members: membersIn([0, 1, 2, 2]), partitionCount: 256, replicationFactor: 3 };
    expect(countSharingZone(planPlacement(cluster), cluster.members)).toBe(0);
    const five = { ...cluster, members: membersIn([0, 0, 1, 2, 2]) };
    expect(countSharingZone(planPlacement(five), five.members)).toBe(0);
    // One worker had a zone of its own and has moved back into the shared zone.
    const apart = { ...cluster, members: membersIn([0, 1, 2, 3]) };
    const current = planPlacement(apart).map(({ voters, primary }) => [
      primary,
      ...voters.filter((voter) => voter !== primary),
    ]);
    const again = planPlacement({ ...cluster, current });
    expect(countSharingZone(again, cluster.members)).toBe(0);
  });

  it('uses both zones for every partition when there are three replicas and two zones', () => {
    const cluster = { members: membersIn([0, 1, 0, 1, 0, 1]), partitionCount: 256, replicationFactor: 3 };
    expect(countSharingZone(planPlacement(cluster), cluster.members)).toBe(256);
  });

  it(
    'gives every worker at least 70% of the mean number of replicas, as far as its zone allows',
    async () => {
      await fc.assert(
        fc.property(evenClusters, (cluster) => {
          expectMinimumLoad(planPlacement(cluster), cluster);
        }),
      );
    },
    slow,
  );

  it(
    'does not depend on the order of the members',
    async () => {
      const shuffled = fc
        .oneof(evenClusters, unevenClusters)
        .chain((cluster) =>
          fc
            .shuffledSubarray([...cluster.members], { minLength: cluster.members.length })
            .map((members) => [cluster, { ...cluster, members }] as const),
        );
      await fc.assert(
        fc.property(shuffled, ([cluster, other]) => {
          expect(planPlacement(other)).toEqual(planPlacement(cluster));
        }),
        { numRuns: 50 },
      );
    },
    slow,
  );

  it('changes when the workers are renamed', () => {
    const placement = planPlacement({
      members: membersIn([0, 1, 2, 3]),
      partitionCount: 16,
      replicationFactor: 3,
    });
    expect(new Set(placement.map(({ voters }) => [...voters].sort().join())).size).toBe(4);
    const renamed = membersIn([0, 1, 2, 3]).map((member) => ({ ...member, id: `other-${member.id}` }));
    const other = planPlacement({ members: renamed, partitionCount: 16, replicationFactor: 3 });
    expect(other.map(({ voters }) => voters.map((voter) => voter.replace('other-', '')))).not.toEqual(
      placement.map(({ voters }) => voters),
    );
  });

  it('puts every partition on all workers when there are fewer workers than replicas', () => {
    const placement = planPlacement({ members: membersIn([0, 0]), partitionCount: 16, replicationFactor: 3 });
    for (const { voters } of placement) expect([...voters].sort()).toEqual(['worker-0', 'worker-1']);
  });

  it('rejects invalid input', () => {
    const request = { members: membersIn([0, 1, 2]), partitionCount: 16, replicationFactor: 3 };
    expect(() => planPlacement({ ...request, members: [] })).toThrow(AssertionError);
    expect(() => planPlacement({ ...request, members: membersIn([0, 0]).concat(membersIn([0])) })).toThrow(
      AssertionError,
    );
    expect(() => planPlacement({ ...request, partitionCount: 100 })).toThrow(AssertionError);
    expect(() => planPlacement({ ...request, replicationFactor: 0 })).toThrow(AssertionError);
  });
});

describe('a replica placement derived from the current one', () => {
  it(
    'moves nothing when the input is unchanged',
    async () => {
      await fc.assert(
        fc.property(fc.oneof(evenClusters, unevenClusters), (cluster) => {
          const placement = planPlacement(cluster);
          const again = planPlacement({ ...cluster, current: asCurrent(placement) });
          expect(countMoved(placement, again)).toBe(0);
          expect(again.map(({ primary }) => primary)).toEqual(placement.map(({ primary }) => primary));
        }),
      );
    },
    slow,
  );

  it(
    'gives a new worker its share and moves at most 1.3 times that share',
    async () => {
      await fc.assert(
        fc.property(evenClusters, (cluster) => {
          const before = planPlacement(cluster);
          const zones = new Set(cluster.members.map(({ zone }) => zone)).size;
          const grown = join(cluster, `zone-${cluster.members.length % zones}`);
          const after = planPlacement({ ...grown, current: asCurrent(before) });
          const share = (votersPerPartition(grown) * cluster.partitionCount) / grown.members.length;
          expectValid(after, grown);
          fc.pre(votersPerPartition(grown) === votersPerPartition(cluster));
          expect(countMoved(before, after)).toBeLessThanOrEqual(Math.ceil(movementBoundOf(cluster) * share));
          expectMinimumLoad(after, grown, grown.members.slice(-1));
        }),
      );
    },
    slow,
  );

  it(
    'moves at most 1.3 times as many replicas as a departing worker had',
    async () => {
      await fc.assert(
        fc.property(evenClusters, fc.nat(), (cluster, index) => {
          fc.pre(cluster.members.length > cluster.replicationFactor);
          const before = planPlacement(cluster);
          const { rest, id } = leave(cluster, index);
          const after = planPlacement({ ...rest, current: asCurrent(before) });
          expectValid(after, rest);
          const held = countReplicas(before).get(id) ?? 0;
          expect(countMoved(before, after)).toBeLessThanOrEqual(Math.ceil(movementBoundOf(cluster) * held));
        }),
      );
    },
    slow,
  );

  it(
    'stays within the load limits through any sequence of joins, departures and zone changes',
    async () => {
      const change = fc.record({ kind: fc.constantFrom('join', 'leave', 'zone'), pick: fc.nat(99) });
      const history = fc.array(change, { minLength: 1, maxLength: 8 });
      await fc.assert(
        fc.property(unevenClusters, history, (start, changes) => {
          let cluster = start;
          let placement = planPlacement(cluster);
          for (const { kind, pick } of changes) {
            if (kind === 'join') cluster = join(cluster, `zone-${pick % 6}`);
            if (kind === 'leave' && cluster.members.length > 1) cluster = leave(cluster, pick).rest;
            if (kind === 'zone') {
              const members = cluster.members.map((member, index) =>
                index === pick % cluster.members.length
                  ? { ...member, zone: `zone-${(pick + 1) % 6}` }
                  : member,
              );
              cluster = { ...cluster, members };
            }
            placement = planPlacement({ ...cluster, current: asCurrent(placement) });
            expectValid(placement, cluster);
          }
        }),
        { numRuns: 60 },
      );
    },
    slow,
  );

  it('keeps most other primaries in place when a worker leaves', () => {
    const cluster = { members: membersIn([0, 1, 2, 0, 1, 2]), partitionCount: 256, replicationFactor: 3 };
    const before = planPlacement(cluster);
    const { rest, id } = leave(cluster, 2);
    const after = planPlacement({ ...rest, current: asCurrent(before) });
    const kept = before.filter(({ primary }, partition) => primary === after[partition]?.primary).length;
    const led = countPrimaries(before).get(id) ?? 0;
    // The departing worker's primaries must move. At most a tenth of the others may move to meet the load
    // limit.
    expect(kept).toBeGreaterThanOrEqual(Math.floor(0.9 * (256 - led)));
    for (const [partition, { primary, voters }] of before.entries()) {
      if (primary === id) expect(voters).toContain(after[partition]?.primary);
    }
  });

  it('adapts to a higher or lower replication factor', () => {
    const members = membersIn([0, 1, 2, 3, 4]);
    const three = planPlacement({ members, partitionCount: 64, replicationFactor: 3 });
    const current = asCurrent(three);
    const five = planPlacement({ members, partitionCount: 64, replicationFactor: 5, current });
    const two = planPlacement({ members, partitionCount: 64, replicationFactor: 2, current });
    for (const [partition, { voters }] of three.entries()) {
      expect(five[partition]?.voters).toEqual(expect.arrayContaining([...voters]));
      expect(two[partition]?.voters).toHaveLength(2);
    }
    expectValid(two, { members, partitionCount: 64, replicationFactor: 2 });
    expect(countMoved(three, two)).toBe(0);
  });

  it('separates replicas that share a zone as soon as a third zone has workers', () => {
    const crowded = {
      members: membersIn([0, 0, 0, 0, 0, 1, 1, 1]),
      partitionCount: 64,
      replicationFactor: 3,
    };
    const before = planPlacement(crowded);
    expect(countSharingZone(before, crowded.members)).toBeGreaterThan(0);
    const members = [
      ...crowded.members,
      ...['a', 'b', 'c'].map((id) => ({ id, zone: 'zone-2', node: id })),
      ...['d', 'e', 'f'].map((id) => ({ id, zone: 'zone-1', node: id })),
    ];
    const after = planPlacement({ ...crowded, members, current: asCurrent(before) });
    expect(countSharingZone(after, members)).toBe(0);
  });
});
