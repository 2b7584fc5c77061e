/** Computes fault tolerance: the largest failure domain whose loss leaves every partition with a quorum. */
import { commitQuorumSize, type WorkerLocation } from './ring-record.js';

/** The levels of fault tolerance, in ascending order. Each level includes the lower ones. */
export const faultToleranceLevels = ['none', 'worker', 'node', 'zone'] as const;
export type FaultTolerance = (typeof faultToleranceLevels)[number];

export interface FaultToleranceStatus {
  /** The level that the in-sync replicas provide now. */
  readonly current: FaultTolerance;
  /** The best level that the workers' locations permit, but `node` instead of `worker` if they use several nodes. */
  readonly expected: FaultTolerance;
}

/** Returns a message that describes the fault tolerance, without a final period. */
export function describeFaultTolerance({ current, expected }: FaultToleranceStatus): string {
  if (current === 'none') return 'The cluster cannot tolerate the loss of a worker';
  const shortfall = isLessTolerant(current, expected) ? `, but not of a ${expected}` : '';
  return `The cluster tolerates the loss of a ${current}${shortfall}`;
}

/** The replicas of one partition. */
export interface ReplicaSet {
  /** Number of voters, including those that are down or out of sync. It determines the quorum size. */
  readonly voterCount: number;
  /** The locations of the voters that are in sync. */
  readonly inSync: readonly WorkerLocation[];
}

/** Returns the fault tolerance of the weakest replica set, or `none` if the list is empty. */
export function faultToleranceOf(replicaSets: readonly ReplicaSet[]): FaultTolerance {
  if (replicaSets.length === 0) return 'none';
  return highestLevel((level) =>
    replicaSets.every(
      ({ voterCount, inSync }) =>
        inSync.length - Math.max(0, ...domainSizes(inSync, level)) >= commitQuorumSize(voterCount),
    ),
  );
}

/**
 * Returns the highest fault tolerance that any placement on the given workers can reach.
 *
 * @param workers - One location per worker. Omit workers that have never been scheduled.
 */
export function bestFaultTolerance(
  workers: readonly WorkerLocation[],
  replicationFactor: number,
): FaultTolerance {
  const voterCount = Math.min(replicationFactor, workers.length);
  const spare = voterCount - commitQuorumSize(voterCount);
  if (spare < 1) return 'none';
  return highestLevel(
    (level) =>
      domainSizes(workers, level).reduce((sum, size) => sum + Math.min(size, spare), 0) >= voterCount,
  );
}

/** Returns whether `tolerance` is a lower level than `other`. */
export function isLessTolerant(tolerance: FaultTolerance, other: FaultTolerance): boolean {
  return faultToleranceLevels.indexOf(tolerance) < faultToleranceLevels.indexOf(other);
}

/** Groups workers by zone or by node. Workers in different zones are never on the same node. */
export function groupByDomain<T extends WorkerLocation>(
  workers: readonly T[],
  level: 'zone' | 'node',
): T[][] {
  const groups = Map.groupBy(workers, ({ zone, node }) => (level === 'zone' ? zone : `${zone}/${node}`));
  return [...groups.values()];
}

type DomainLevel = Exclude<FaultTolerance, 'none'>;

function highestLevel(isTolerated: (level: DomainLevel) => boolean): FaultTolerance {
  return (['zone', 'node', 'worker'] as const).find(isTolerated) ?? 'none';
}

function domainSizes(workers: readonly WorkerLocation[], level: DomainLevel): number[] {
  return level === 'worker'
    ? workers.map(() => 1)
    : groupByDomain(workers, level).map(({ length }) => length);
}
