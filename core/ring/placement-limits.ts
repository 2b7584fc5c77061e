/** Chooses how many replicas a zone, a node and a worker may host. The limits can always be met together. */
import { bestFaultTolerance, groupByDomain, isLessTolerant } from './fault-tolerance.js';
import { commitQuorumSize, type WorkerLocation } from './ring-record.js';

export interface PlacementLimits {
  /** Maximum number of replicas of one partition per zone. */
  readonly perZone: number;
  /** Maximum number of replicas of one partition per node. */
  readonly perNode: number;
  /** Maximum number of replicas per worker. */
  readonly loadMax: number;
}

/** Normal limit of replicas per worker, in tenths of the average: 11 means 110%. */
const loadBoundTenths = 11;
/** Highest load, as a multiple of the average, that is accepted for spreading that adds no fault tolerance. */
const optionalSpreadLoadFactor = 2;

/** Returns the normal limit per worker when `total` replicas are spread over `workers` workers. */
function maxLoadPerWorker(total: number, workers: number): number {
  return Math.ceil((loadBoundTenths * total) / (10 * workers));
}

/**
 * Returns the limits for a placement. In order of priority, they provide the best possible fault tolerance,
 * the widest spread over zones, the widest spread over nodes, and an even load.
 *
 * @param voterCount - Replicas per partition, at most the number of workers.
 */
export function placementLimits(
  workers: readonly WorkerLocation[],
  partitionCount: number,
  voterCount: number,
): PlacementLimits {
  const total = partitionCount * voterCount;
  const zones = groupByDomain(workers, 'zone').map((zone) => groupByDomain(zone, 'node'));
  const fits = (perZone: number, perNode: number, load: number) => {
    const onNode = ({ length }: WorkerLocation[]) =>
      Math.min(perNode * partitionCount, length * Math.min(load, partitionCount));
    return sum(zones.map((nodes) => Math.min(perZone * partitionCount, sum(nodes.map(onNode))))) >= total;
  };
  const best = bestFaultTolerance(workers, voterCount);
  const required = (level: 'zone' | 'node') =>
    isLessTolerant(best, level) ? voterCount : voterCount - commitQuorumSize(voterCount);
  const loadAccepted = lowest(
    Math.ceil((optionalSpreadLoadFactor * total) / workers.length),
    partitionCount,
    (load) => fits(required('zone'), required('node'), load),
  );
  const perZone = lowest(1, voterCount, (limit) => fits(limit, required('node'), loadAccepted));
  const perNode = lowest(1, voterCount, (limit) => fits(perZone, limit, loadAccepted));
  const normalLoad = maxLoadPerWorker(total, workers.length);
  return {
    perZone,
    perNode,
    loadMax: lowest(normalLoad, loadAccepted, (load) => fits(perZone, perNode, load)),
  };
}

/** Counts up from `first`, and returns the first integer that is sufficient or is at least `last`. */
function lowest(first: number, last: number, isSufficient: (value: number) => boolean): number {
  let value = first;
  while (value < last && !isSufficient(value)) value += 1;
  return value;
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}
