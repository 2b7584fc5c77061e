/**
 * Creates the first ring configuration (the assignment of partitions to workers) of a new cluster. This
 * happens only if no ring configuration is persisted and no worker reports data.
 *
 * Each partition gets its voters and the placeholder epoch 0, in which it serves no requests. The regular
 * reconfiguration procedure then elects its first primary.
 */
import type { Limits } from '../../limits.js';
import { planPlacement } from '../../ring/placement.js';
import { oldestDataFormat } from '../../ring/data-format.js';
import type { RingMember, PartitionRecord, RingRecord, WorkerId } from '../../ring/ring-record.js';
import { latestCommonDataFormat } from './data-format-upgrade-gate.js';
import { toPlacementMember, toRingMember } from './membership.js';
import type { WorkerDirectory, WorkerRecord } from '../workers/worker-directory.js';

export interface ClusterTopology {
  clusterId: string;
  partitionCount: number;
  replicationFactor: number;
}

/** The highest ring version and promised epoch that any worker has reported. */
export interface HighestReportedCounters {
  version: number;
  epoch: number;
}

export type BootstrapStep =
  | { type: 'wait'; waitingFor: string }
  /**
   * Create this initial ring configuration. Its version and epoch counter are the highest that any worker has
   * reported.
   */
  | { type: 'create'; record: RingRecord }
  /** Workers have data, so the ring was lost and must be recovered. */
  | { type: 'recover' };

/**
 * Time to wait for the remaining workers of a new cluster once a majority is up, in milliseconds. Waiting
 * lets the initial replica placement include them.
 */
const lateWorkersMs = 3_000;

export class RingBootstrap {
  private majoritySince: number | null = null;

  constructor(
    private readonly topology: ClusterTopology,
    private readonly limits: Limits,
  ) {}

  /** Returns the next bootstrap step. Call it while the ring store reports that there is no ring. */
  step(workers: WorkerDirectory, seen: HighestReportedCounters, now: number): BootstrapStep {
    const expected = workers.all().filter((worker) => worker.expected !== null);
    const known = expected.filter((worker) => worker.complete && worker.liveness === 'alive');
    if (workers.all().some(hasRingOrLogEntries)) return { type: 'recover' };
    // Promises without a ring or data indicate an aborted earlier bootstrap. Every worker must then report
    // that it has no data.
    const wasInterrupted = workers.all().some((worker) => worker.replicas.size > 0);
    const majority = Math.floor(expected.length / 2) + 1;
    const needed = Math.max(this.topology.replicationFactor, wasInterrupted ? expected.length : majority);
    if (known.length < needed) {
      this.majoritySince = null;
      const waitingFor = `${needed} of ${expected.length} workers to report (${known.length} so far)`;
      return { type: 'wait', waitingFor };
    }
    this.majoritySince ??= now;
    const waitMs = Math.max(lateWorkersMs, this.limits.heartbeatTimeoutMs);
    if (known.length < expected.length && now - this.majoritySince < waitMs) {
      const remaining = `${expected.length - known.length} of ${expected.length} workers`;
      return { type: 'wait', waitingFor: `the remaining ${remaining} to report` };
    }
    const record = buildInitialRing(this.topology, seen, expected, known);
    // A worker that has not reported yet has no data to roll back, so it does not hold the format back.
    const formatVersion = latestCommonDataFormat(expected.filter(({ bootId }) => bootId !== ''));
    return { type: 'create', record: { ...record, formatVersion } };
  }
}

/** Returns whether the worker has a ring or any log entries. */
export function hasRingOrLogEntries(worker: WorkerRecord): boolean {
  return worker.ringVersion > 0 || [...worker.replicas.values()].some((replica) => replica.lastSeq > 0);
}

/**
 * Builds the initial ring. All `expected` workers become members, but only the `known` ones get partitions.
 */
export function buildInitialRing(
  topology: ClusterTopology,
  seen: HighestReportedCounters,
  expected: readonly WorkerRecord[],
  known: readonly WorkerRecord[],
): RingRecord {
  const { clusterId, partitionCount, replicationFactor } = topology;
  const members: Record<WorkerId, RingMember> = {};
  for (const { id, expected: expectation } of expected) {
    if (expectation !== null) members[id] = toRingMember(expectation);
  }
  const stores = new Map(known.map((worker) => [worker.id, worker.storeId]));
  const hosts = known.map(toPlacementMember);
  const placement = planPlacement({ members: hosts, partitionCount, replicationFactor });
  const partitions = placement.map(({ voters, primary }): PartitionRecord => {
    const ordered = [primary, ...voters.filter((id) => id !== primary)];
    return {
      epoch: 0,
      attempt: 0,
      primary: { id: '', storeId: '', bootCount: 0 },
      voters: ordered.map((id) => ({ id, storeId: stores.get(id) ?? '' })),
      learners: [],
    };
  });
  return {
    formatVersion: oldestDataFormat,
    clusterId,
    version: seen.version,
    epochCounter: seen.epoch,
    partitionCount,
    replicationFactor,
    members,
    partitions,
  };
}

/**
 * Returns the epoch threshold for detecting data that an earlier cluster left on a disk. A replica whose log
 * was last synced in this epoch or a lower one predates this cluster.
 *
 * The threshold is known only for a cluster that was just created or restored from a backup. Otherwise the
 * result is 0.
 */
export function staleEpochThreshold({ epochCounter, partitions }: RingRecord): number {
  const isNew = partitions.every(({ attempt }) => attempt === 0);
  const isRestored = partitions.every(
    ({ epoch, primary }) => epoch === epochCounter && primary.bootCount === 0,
  );
  if (isNew) return epochCounter;
  return isRestored ? epochCounter - 1 : 0;
}
