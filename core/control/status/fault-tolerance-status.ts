/** Compares the failure that the cluster can survive now with the one that it should be able to survive. */
import {
  bestFaultTolerance,
  faultToleranceOf,
  groupByDomain,
  type FaultToleranceStatus,
} from '../../ring/fault-tolerance.js';
import type { PlannerInput } from '../planning/planner-input.js';
import { inSyncVoters } from './out-of-sync-partitions.js';

/** The fault tolerance of a cluster without a ring. */
export const noFaultTolerance: FaultToleranceStatus = { current: 'none', expected: 'none' };

/** @param isAvailable - Whether every partition has a quorum. */
export function assessFaultTolerance(view: PlannerInput, isAvailable: boolean): FaultToleranceStatus {
  const { members, partitions, replicationFactor } = view.record;
  const replicaSets = partitions.map(({ voters }, partition) => ({
    voterCount: voters.length,
    inSync: inSyncVoters(view, partition)
      .filter(({ id }) => view.workers.get(id)?.diskFull === false)
      .flatMap(({ id }) => members[id] ?? []),
  }));
  // Draining workers count too, because the operator also drains a worker whose node has failed.
  const workers = Object.values(members).filter(({ node }) => node !== '');
  const best = bestFaultTolerance(workers, replicationFactor);
  // Otherwise, workers that are rescheduled from three nodes onto two would silently lower the expectation.
  const hasTooFewNodes = best === 'worker' && groupByDomain(workers, 'node').length > 1;
  return {
    current: isAvailable ? faultToleranceOf(replicaSets) : 'none',
    expected: hasTooFewNodes ? 'node' : best,
  };
}
