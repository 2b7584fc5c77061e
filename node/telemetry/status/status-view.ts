/**
 * Builds a worker's responses to `/v1/status` and `/v1/explain` from the ring configuration and from which
 * peers it can reach. They reflect only this worker's view; the controller's status is more complete.
 */
import type { Suspect } from '../../../core/protocol/model/degradation.js';
import { httpUrl } from '../../../core/address.js';
import {
  commitQuorumSize,
  type PartitionRecord,
  type ReplicaIdentity,
  type RingRecord,
  type WorkerId,
} from '../../../core/ring/ring-record.js';
import type { QuarantineTotals } from '../../../core/protocol/model/quarantine.js';
import { safeReplicationFactor } from '../../../core/ring/replication-factor.js';
import { partitionOf } from '../../../core/ring/hash.js';
import type { PartitionStateCounts, WorkerOverview } from '../../../core/status-snapshot/cluster-snapshot.js';
import type { WorkerActivityReport } from './worker-activity-report.js';
import type { ConfigurationRejection } from './rejected-configuration.js';
import { decodeKey } from '../../service/json-fields.js';

export interface StatusProviders {
  ring(): RingRecord | null;
  status(): StatusResponse;
  /**
   * Describes which workers store a key, for `/v1/explain`. Returns null if this worker has no ring
   * configuration yet.
   *
   * @param source - `own` uses only this worker's information. `best` first tries to get the answer from the
   *   key's primary.
   */
  explain(key: Uint8Array, source: 'own' | 'best'): Promise<KeyExplanation | null>;
  /**
   * Returns the worker's disk usage and recent write statistics. The statistics are grouped into
   * consecutively numbered 5-second intervals, and `since` is the number of the first interval to return.
   */
  activity(since: number): Promise<WorkerActivityReport>;
}

export type WorkerState = 'ready' | 'degraded' | 'unreachable' | 'draining';

export interface WorkerStatus extends Pick<
  WorkerOverview,
  'id' | 'url' | 'zone' | 'suspect' | 'diskFull' | 'primaries' | 'replicas'
> {
  /** Process ID. Known only for this worker and its connected peers. */
  pid: number | null;
  state: WorkerState;
}

export interface StatusResponse {
  ringVersion: number;
  /**
   * The overall state of the cluster. `starting` means that there is no ring configuration yet. `degraded`
   * means that all partitions have a quorum, but some are under-replicated or have fewer than three replicas,
   * or a worker is degraded or has a full disk.
   */
  phase: 'starting' | 'ready' | 'degraded' | 'unavailable';
  workers: WorkerStatus[];
  /**
   * The number of partitions in each health state, based on the voting replicas that this worker can reach. A
   * partition whose reconfiguration has been pending for 10 seconds or more counts as `withoutQuorum`.
   */
  partitions: PartitionStateCounts;
  /**
   * The number and size of the responding worker's quarantined local stores (database files that were taken
   * out of use).
   */
  quarantine: QuarantineTotals;
  /**
   * The configuration, such as an access policy, that the responding worker has rejected as invalid. Omitted
   * if there is none.
   */
  rejectedConfiguration?: (ConfigurationRejection & { worker: WorkerId })[];
  /** The worker that produced this response. */
  reportedBy: WorkerId;
}

export interface VoterStatus {
  id: WorkerId;
  url: string | null;
  reachable: boolean;
  /**
   * Number of log entries by which this replica is behind the primary, or null if this worker does not know.
   */
  lag: number | null;
}

export interface KeyExplanation {
  key: string;
  partition: number;
  epoch: number;
  primary: WorkerId;
  voters: VoterStatus[];
  learners: WorkerId[];
  /** Number of voters that must store a write before it is acknowledged. */
  quorum: number;
  /** False if the status counts the key's partition as without quorum. */
  available: boolean;
  /** True if the key would remain writable after the loss of one more voter. */
  toleratesReplicaLoss: boolean;
  reportedBy: WorkerId;
}

/**
 * Request header for `/v1/explain`. It makes the worker answer from its own information, instead of asking
 * the key's primary.
 */
export const localStatusOnlyHeader = 'Kvorum-Own-View';

/** The state that a worker needs, besides the ring configuration, to build its status responses. */
export interface LocalWorkerState {
  id: WorkerId;
  pid: number;
  /** True if clients must use TLS. */
  isSecure?: boolean;
  /** Returns the process ID of a connected peer, or null if it is unknown. */
  pidOf?(peer: WorkerId): number | null;
  isConnected(peer: WorkerId): boolean;
  /** Returns whether a reachable worker still has the local store of a replica, and not a new volume. */
  hasStore(replica: ReplicaIdentity): boolean;
  isDiskStalled(worker: WorkerId): boolean;
  isDiskFull(worker: WorkerId): boolean;
  /** Returns the likely cause if the controller has declared the worker degraded. */
  suspectOf(worker: WorkerId): Suspect | undefined;
  /** Returns whether the primary of a partition reports that it cannot commit. */
  isPrimaryBlocked(partition: number): boolean;
  /**
   * Returns the number of entries that a voter lacks, or null if this worker is not the partition's primary.
   */
  lag(partition: number, voter: WorkerId): number | null;
  quarantine: QuarantineTotals;
  rejections?(): ConfigurationRejection[];
}

const noPartitions: Readonly<PartitionStateCounts> = {
  total: 0,
  fullyReplicated: 0,
  underReplicated: 0,
  withoutQuorum: 0,
  lowReplicationFactor: 0,
  moving: 0,
};

export function buildStatusResponse(ring: RingRecord | null, localState: LocalWorkerState): StatusResponse {
  const rejections = (localState.rejections?.() ?? []).map((one) => ({ worker: localState.id, ...one }));
  const rejected = rejections.length === 0 ? {} : { rejectedConfiguration: rejections };
  const own = { quarantine: localState.quarantine, ...rejected, reportedBy: localState.id };
  const partitions = { ...noPartitions };
  if (ring === null) return { ringVersion: 0, phase: 'starting', workers: [], partitions, ...own };
  const workers = new Map<WorkerId, WorkerStatus>();
  for (const [id, member] of Object.entries(ring.members)) {
    const url = httpUrl(member.host, member.clientPort, localState.isSecure);
    const up = isReachable(localState, id);
    const ownView = !up ? 'unreachable' : member.state === 'draining' ? 'draining' : 'ready';
    const suspect = localState.suspectOf(id) ?? (up && localState.isDiskStalled(id) ? 'disk' : undefined);
    const state = suspect === undefined ? ownView : 'degraded';
    const pid = id === localState.id ? localState.pid : (localState.pidOf?.(id) ?? null);
    const diskFull = localState.isDiskFull(id);
    workers.set(id, { id, url, pid, state, suspect, diskFull, zone: member.zone, primaries: 0, replicas: 0 });
  }
  for (const [partition, record] of ring.partitions.entries()) {
    const available = isAvailable(partition, record, localState);
    const isFull = available && healthyVoters(record, localState) >= ring.replicationFactor;
    countPartition(record, available, isFull, partitions);
    const primary = workers.get(record.primary.id);
    if (primary !== undefined) primary.primaries += 1;
    for (const voter of record.voters) {
      const worker = workers.get(voter.id);
      if (worker !== undefined) worker.replicas += 1;
    }
  }
  const { total, fullyReplicated, withoutQuorum, lowReplicationFactor } = partitions;
  const hasDegraded = [...workers.values()].some(({ state, diskFull }) => state === 'degraded' || diskFull);
  const isSafe = !hasDegraded && fullyReplicated === total && lowReplicationFactor === 0;
  const phase = withoutQuorum > 0 ? 'unavailable' : isSafe ? 'ready' : 'degraded';
  return { ringVersion: ring.version, phase, workers: [...workers.values()], partitions, ...own };
}

/** Returns whether a partition can commit: it has a quorum and a working primary. */
function isAvailable(partition: number, record: PartitionRecord, localState: LocalWorkerState): boolean {
  const writable = writableVoters(record, localState);
  return (
    !localState.isPrimaryBlocked(partition) &&
    writable.includes(record.primary.id) &&
    writable.length >= commitQuorumSize(record.voters.length)
  );
}

/** Adds one partition to `totals`, the number of partitions in each health state. */
function countPartition(
  record: PartitionRecord,
  available: boolean,
  isFullyReplicated: boolean,
  totals: PartitionStateCounts,
): void {
  totals.total += 1;
  if (!available) totals.withoutQuorum += 1;
  if (isFullyReplicated) totals.fullyReplicated += 1;
  else totals.underReplicated += 1;
  if (record.voters.length < safeReplicationFactor) totals.lowReplicationFactor += 1;
  if (record.attempt !== record.epoch || record.learners.length > 0) totals.moving += 1;
}

export function explainKey(
  ring: RingRecord,
  key: Uint8Array,
  localState: LocalWorkerState,
): KeyExplanation | null {
  const partition = partitionOf(key, ring.partitionCount);
  const record = ring.partitions[partition];
  if (record === undefined) return null;
  const quorum = commitQuorumSize(record.voters.length);
  const reachable = reachableVoters(record, localState);
  const available = isAvailable(partition, record, localState);
  return {
    key: decodeKey(key),
    partition,
    epoch: record.epoch,
    primary: record.primary.id,
    voters: record.voters.map(({ id }) => {
      const member = ring.members[id];
      const url = member === undefined ? null : httpUrl(member.host, member.clientPort, localState.isSecure);
      return { id, url, reachable: reachable.includes(id), lag: localState.lag(partition, id) };
    }),
    learners: record.learners.map((learner) => learner.id),
    quorum,
    available,
    toleratesReplicaLoss: available && healthyVoters(record, localState) > quorum,
    reportedBy: localState.id,
  };
}

function isReachable(localState: LocalWorkerState, id: WorkerId): boolean {
  return id === localState.id || localState.isConnected(id);
}

function reachableVoters({ voters }: PartitionRecord, localState: LocalWorkerState): WorkerId[] {
  return voters
    .filter((voter) => isReachable(localState, voter.id) && localState.hasStore(voter))
    .map(({ id }) => id);
}

function writableVoters(record: PartitionRecord, localState: LocalWorkerState): WorkerId[] {
  return reachableVoters(record, localState).filter((id) => !localState.isDiskStalled(id));
}

function healthyVoters(record: PartitionRecord, localState: LocalWorkerState): number {
  return writableVoters(record, localState).filter(
    (id) => localState.suspectOf(id) === undefined && !localState.isDiskFull(id),
  ).length;
}
