/**
 * What the worker shows of the cluster: the shapes of `/v1/status` and `/v1/explain`, and how they follow
 * from the ring and from whom this worker can reach. It is one worker's view; the controller's says more.
 */
import { httpUrl } from '../../core/address.js';
import { commitQuorum } from '../../core/ring/ring-record.js';
import type { PutAsideTotals } from '../../core/protocol/put-aside.js';
import type { PartitionRecord, RingRecord, WorkerId } from '../../core/ring/ring-record.js';
import { safeReplicationFactor } from '../../core/ring/replication-factor.js';
import { partitionOf } from '../../core/ring/hash.js';
import type { Activity } from './activity.js';
import type { Rejection } from './rejected-configuration.js';

export interface Views {
  ring(): RingRecord | null;
  status(): StatusView;
  /** Null while there is no ring. */
  explain(key: Uint8Array, whose: 'own' | 'best'): Promise<Explanation | null>;
  /** The slots of time from this number on. */
  activity(since: number): Promise<Activity>;
}

export type WorkerState = 'up' | 'unreachable' | 'draining';

export interface WorkerView {
  id: WorkerId;
  url: string;
  /** Known of this worker and of those that are connected to it. */
  pid: number | null;
  state: WorkerState;
  zone: string;
  primaries: number;
  replicas: number;
}

export interface PartitionTotals {
  total: number;
  /** As many voters as the replication factor asks for, and all of them reachable. */
  fullyReplicated: number;
  underReplicated: number;
  /** Too few voters are reachable, or a reconfiguration that was begun does not come to its end. */
  withoutQuorum: number;
  /** Kept by fewer than three workers, whatever was asked for. */
  fewCopies: number;
  /** Being reconfigured, or filling a new replica. */
  moving: number;
}

export interface StatusView {
  ringVersion: number;
  /**
   * `starting`: no ring yet. `degraded`: every partition can be written, but some lack a replica or have
   * fewer than three.
   */
  phase: 'starting' | 'ready' | 'degraded' | 'unavailable';
  workers: WorkerView[];
  partitions: PartitionTotals;
  /** Stores that lie beside the one in use on the disk of the worker that was asked. */
  putAside: PutAsideTotals;
  /** The configuration that the responding worker rejects. Omitted if there is none. */
  rejectedConfiguration?: (Rejection & { worker: WorkerId })[];
  /** Whose view this is. */
  seenBy: WorkerId;
}

export interface VoterView {
  id: WorkerId;
  url: string | null;
  reachable: boolean;
  /** Entries that it lacks; null where this worker does not know. */
  lag: number | null;
}

export interface Explanation {
  key: string;
  partition: number;
  epoch: number;
  primary: WorkerId;
  voters: VoterView[];
  learners: WorkerId[];
  /** Voters that must hold a write before it is acknowledged. */
  quorum: number;
  /** One more voter could be lost and the key could still be written. */
  safe: boolean;
  seenBy: WorkerId;
}

/** A request field: the view of the worker that is asked is wanted, and no other's. */
export const ownViewField = 'Kvorum-Own-View';

/** What a worker knows besides the ring. */
export interface Perspective {
  id: WorkerId;
  pid: number;
  /** Clients must use TLS. */
  isSecure?: boolean;
  /** The process of a peer that is connected, where that is known. */
  pidOf?(peer: WorkerId): number | null;
  isConnected(peer: WorkerId): boolean;
  /** For how long an attempt at a new configuration has been open; 0 if there is none. */
  attemptLastsMs(partition: number): number;
  /** Entries that a voter of this partition lacks, if this worker is its primary; else null. */
  lag(partition: number, voter: WorkerId): number | null;
  putAside: PutAsideTotals;
  rejections?(): Rejection[];
}

/** No ordinary one takes so long. */
const reconfigurationMs = 10_000;

const noPartitions: Readonly<PartitionTotals> = {
  total: 0,
  fullyReplicated: 0,
  underReplicated: 0,
  withoutQuorum: 0,
  fewCopies: 0,
  moving: 0,
};

export function statusView(ring: RingRecord | null, perspective: Perspective): StatusView {
  const rejections = (perspective.rejections?.() ?? []).map((one) => ({ worker: perspective.id, ...one }));
  const rejected = rejections.length === 0 ? {} : { rejectedConfiguration: rejections };
  const own = { putAside: perspective.putAside, ...rejected, seenBy: perspective.id };
  const partitions = { ...noPartitions };
  if (ring === null) return { ringVersion: 0, phase: 'starting', workers: [], partitions, ...own };
  const workers = new Map<WorkerId, WorkerView>();
  for (const [id, member] of Object.entries(ring.members)) {
    const url = httpUrl(member.host, member.clientPort, perspective.isSecure);
    const up = isReachable(perspective, id);
    const state = !up ? 'unreachable' : member.state === 'draining' ? 'draining' : 'up';
    const pid = id === perspective.id ? perspective.pid : (perspective.pidOf?.(id) ?? null);
    workers.set(id, { id, url, pid, state, zone: member.zone, primaries: 0, replicas: 0 });
  }
  for (const [partition, record] of ring.partitions.entries()) {
    const isStuck = perspective.attemptLastsMs(partition) >= reconfigurationMs;
    const usable = isStuck ? 0 : reachableVoters(record, perspective);
    countPartition(record, usable, ring.replicationFactor, partitions);
    const primary = workers.get(record.primary.id);
    if (primary !== undefined) primary.primaries += 1;
    for (const voter of record.voters) {
      const worker = workers.get(voter.id);
      if (worker !== undefined) worker.replicas += 1;
    }
  }
  const { total, fullyReplicated, withoutQuorum, fewCopies } = partitions;
  const isSafe = fullyReplicated === total && fewCopies === 0;
  const phase = withoutQuorum > 0 ? 'unavailable' : isSafe ? 'ready' : 'degraded';
  return { ringVersion: ring.version, phase, workers: [...workers.values()], partitions, ...own };
}

/** `usable`: voters that are reachable, and of a configuration that stands. */
function countPartition(
  record: PartitionRecord,
  usable: number,
  replicationFactor: number,
  totals: PartitionTotals,
): void {
  totals.total += 1;
  if (usable < commitQuorum(record.voters.length)) totals.withoutQuorum += 1;
  if (usable >= replicationFactor) totals.fullyReplicated += 1;
  else totals.underReplicated += 1;
  if (record.voters.length < safeReplicationFactor) totals.fewCopies += 1;
  if (record.attempt !== record.epoch || record.learners.length > 0) totals.moving += 1;
}

export function explainKey(ring: RingRecord, key: Uint8Array, perspective: Perspective): Explanation | null {
  const partition = partitionOf(key, ring.partitionCount);
  const record = ring.partitions[partition];
  if (record === undefined) return null;
  const quorum = commitQuorum(record.voters.length);
  return {
    key: Buffer.from(key).toString('utf8'),
    partition,
    epoch: record.epoch,
    primary: record.primary.id,
    voters: record.voters.map(({ id }) => {
      const member = ring.members[id];
      const url = member === undefined ? null : httpUrl(member.host, member.clientPort, perspective.isSecure);
      return { id, url, reachable: isReachable(perspective, id), lag: perspective.lag(partition, id) };
    }),
    learners: record.learners.map((learner) => learner.id),
    quorum,
    safe: reachableVoters(record, perspective) > quorum,
    seenBy: perspective.id,
  };
}

function isReachable(perspective: Perspective, id: WorkerId): boolean {
  return id === perspective.id || perspective.isConnected(id);
}

function reachableVoters(record: PartitionRecord, perspective: Perspective): number {
  return record.voters.filter((voter) => isReachable(perspective, voter.id)).length;
}
