/** Generators of clusters with 3 to 100 workers, and placement statistics, for property tests of the ring. */
import * as fc from 'fast-check';
import type { PartitionPlacement, PlacementMember } from '../../../core/ring/placement.js';
import type { WorkerId } from '../../../core/ring/ring-record.js';

export interface Cluster {
  readonly members: readonly PlacementMember[];
  readonly partitionCount: number;
  readonly replicationFactor: number;
}

export function membersIn(zones: readonly number[]): PlacementMember[] {
  return zones.map((zone, index) => ({ id: `worker-${index}`, zone: `zone-${zone}`, node: `node-${index}` }));
}

const partitionCounts = fc.constantFrom(16, 32, 64, 128, 256, 512, 1024);
const workerCounts = fc.integer({ min: 3, max: 100 });

/** Clusters with zones of nearly equal size, from a single zone to one zone per worker. */
export const evenClusters: fc.Arbitrary<Cluster> = fc
  .record({
    workers: workerCounts,
    zones: fc.constantFrom(1, 2, 3, 4, 5, 7, 100),
    partitionCount: partitionCounts,
    replicationFactor: fc.constantFrom(1, 2, 3, 3, 3, 5),
  })
  .map(({ workers, zones, ...rest }) => ({
    ...rest,
    members: membersIn(Array.from({ length: workers }, (_, index) => index % zones)),
  }));

/** Clusters with zones of arbitrary size, including zones far too small for their share of replicas. */
export const unevenClusters: fc.Arbitrary<Cluster> = fc
  .record({
    zones: fc.array(fc.integer({ min: 0, max: 5 }), { minLength: 3, maxLength: 100, size: 'max' }),
    partitionCount: fc.constantFrom(16, 64, 256),
    replicationFactor: fc.constantFrom(2, 3, 5),
  })
  .map(({ zones, ...rest }) => ({ ...rest, members: membersIn(zones) }));

/** Converts a placement to the planner's input format: the voters of each partition, primary first. */
export function asCurrent(placement: readonly PartitionPlacement[]): WorkerId[][] {
  return placement.map(({ voters, primary }) => [primary, ...voters.filter((voter) => voter !== primary)]);
}

export function countReplicas(placement: readonly PartitionPlacement[]): Map<WorkerId, number> {
  return countBy(placement.flatMap(({ voters }) => voters));
}

export function countPrimaries(placement: readonly PartitionPlacement[]): Map<WorkerId, number> {
  return countBy(placement.map(({ primary }) => primary));
}

export function countBy<Key>(keys: readonly Key[]): Map<Key, number> {
  const counts = new Map<Key, number>();
  for (const key of keys) counts.set(key, (counts.get(key) ?? 0) + 1);
  return counts;
}

/** Returns the number of replicas assigned to a new worker, each of which needs a snapshot transfer. */
export function countMoved(
  before: readonly PartitionPlacement[],
  after: readonly PartitionPlacement[],
): number {
  return after.reduce((moved, { voters }, partition) => {
    const old = before[partition]?.voters ?? [];
    return moved + voters.filter((voter) => !old.includes(voter)).length;
  }, 0);
}

/** Returns the number of replicas that share a zone with an earlier replica of the same partition. */
export function countSharingZone(
  placement: readonly PartitionPlacement[],
  members: readonly PlacementMember[],
): number {
  const zones = new Map(members.map(({ id, zone }) => [id, zone]));
  return placement.reduce(
    (sharing, { voters }) => sharing + voters.length - new Set(voters.map((voter) => zones.get(voter))).size,
    0,
  );
}
