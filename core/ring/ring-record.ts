/**
 * The ring configuration: the cluster's workers, and the primary, voters and learners of each partition. A
 * change takes effect through a compare-and-swap on this record, unless it is an election (see `elections.ts`).
 *
 * While a partition's voters are being changed, the record shows only that a new epoch is allocated for it (see
 * `PartitionRecord.attempt`).
 *
 * `members` holds only the workers' addresses. The disk IDs and start counts that reveal a replaced disk or a
 * restarted worker are recorded separately for each partition.
 */
import { minReleaseForFormat } from './data-format.js';

export type WorkerId = string;
/** Random hexadecimal ID of a local store, written to both database files when they are created. */
export type LocalStoreId = string;

/** Identifies a replica's owner: a worker together with its local store. */
export interface ReplicaIdentity {
  id: WorkerId;
  storeId: LocalStoreId;
}

export interface PrimaryIdentity extends ReplicaIdentity {
  /** Number of times that the worker has started with this local store. It is persisted at every start. */
  bootCount: number;
}

export interface PartitionRecord {
  epoch: number;
  /**
   * The latest epoch that a controller has allocated for this partition. It is greater than `epoch` while a
   * reconfiguration other than an election is unfinished. Otherwise the two are equal.
   */
  attempt: number;
  primary: PrimaryIdentity;
  voters: ReplicaIdentity[];
  learners: ReplicaIdentity[];
}

export type MemberState = 'active' | 'draining';

/**
 * The failure domains of a worker. An empty string means unknown: all such workers count as one zone, or as
 * one node of their zone.
 */
export interface WorkerLocation {
  zone: string;
  /** The machine that runs the worker. On Kubernetes, it is the name of the node. */
  node: string;
}

export interface RingMember extends WorkerLocation {
  host: string;
  /** TCP port for peer connections. */
  peerPort: number;
  /** TCP port of the HTTP API. */
  clientPort: number;
  state: MemberState;
}

/** Maximum number of controllers that share a reservation. */
export const maxReservationOwners = 4;

/** A range of epochs that controllers may use without the ring store. Both bounds are inclusive. */
export interface EpochReservation {
  first: number;
  last: number;
  /** Controller IDs. The one at index i owns every {@link maxReservationOwners}th epoch from `first + i` on. */
  owners: string[];
}

export interface RingRecord {
  /** The data format (`data-format.ts`). It only increases, and only when every member supports it. */
  formatVersion: number;
  clusterId: string;
  /** Incremented with every change of the stored ring. */
  version: number;
  epochCounter: number;
  /** The latest reservation, if any. It is not sent to workers. */
  reservation?: EpochReservation;
  partitionCount: number;
  replicationFactor: number;
  members: Record<WorkerId, RingMember>;
  partitions: PartitionRecord[];
}

/**
 * Returns whether the partition is waiting to be reinitialized, because an administrator has confirmed the
 * loss of most of its disks. Such a partition is in epoch 0, and its voters are the surviving replicas.
 */
export function isDataLossConfirmed({ epoch, primary }: PartitionRecord): boolean {
  return epoch === 0 && primary.storeId !== '';
}

/** Returns the earliest release to which the cluster can be rolled back. */
export function minRollbackVersion({ formatVersion }: RingRecord): string {
  return minReleaseForFormat(formatVersion);
}

/** Returns the number of votes that commit an entry: floor(n/2) + 1 of n voters, including the primary. */
export function commitQuorumSize(voterCount: number): number {
  return Math.floor(voterCount / 2) + 1;
}

/**
 * Returns the number of voters that must promise a new epoch so that the old primary can no longer commit. It
 * is the smallest number that overlaps every majority: n - `commitQuorumSize(n)` + 1.
 */
export function fenceQuorumSize(voterCount: number): number {
  return voterCount - commitQuorumSize(voterCount) + 1;
}

/** Returns a string key that identifies one local store of one worker. */
export function localStoreKey({ id, storeId }: ReplicaIdentity): string {
  return `${id} ${storeId}`;
}

export function isSameReplicaIdentity(a: ReplicaIdentity, b: ReplicaIdentity): boolean {
  return a.id === b.id && a.storeId === b.storeId;
}

/** Returns whether the store is a voter or learner of any partition. */
export function hostsAnyReplica({ partitions }: RingRecord, store: ReplicaIdentity): boolean {
  return partitions.some(
    ({ voters, learners }) => includesReplica(voters, store) || includesReplica(learners, store),
  );
}

export function hasSameReplicas(a: readonly ReplicaIdentity[], b: readonly ReplicaIdentity[]): boolean {
  return a.length === b.length && a.every((identity) => includesReplica(b, identity));
}

export function includesReplica(list: readonly ReplicaIdentity[], wanted: ReplicaIdentity): boolean {
  return list.some((identity) => isSameReplicaIdentity(identity, wanted));
}

/** The fields of the ring that determine how log entries are applied to a table. */
export type TableSettings = Pick<RingRecord, 'formatVersion' | 'partitionCount'>;
