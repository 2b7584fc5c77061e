/**
 * The in-memory state of one replica, and the operations on it that need no other state.
 *
 * Memory runs ahead of the disk: `promisedEpoch` and the log reflect the commands submitted to the log
 * writer, and `durablePromise` and `log.durable` those that it has confirmed. Promises and acknowledgements
 * sent to other processes are based only on durable state.
 *
 *        promise e          lead e (selected)          confirmed by the ring
 *   idle ----------> fenced -----------------> leader ------------------------> serving
 *     ^                |                                                           |
 *     |                | append from e's leader          higher promise, newer     |
 *     |                v                                 ring or failed write      |
 *     +---- synced (follower, learner) <-------------------------------------------+
 */
import { assert } from '../../assert.js';
import type { Entry } from '../../protocol/wire/log-entry.js';
import type { AcknowledgedPosition, RecoveredReplica } from '../../protocol/messages/log-writer-command.js';
import { localStoreKey, type WorkerId } from '../../ring/ring-record.js';
import type { ArchiveCursor } from './archive-cursors.js';
import type { WriteCallback } from './replica-effect.js';
import type { LeaderState } from './leader.js';
import { PartitionLog } from './partition-log.js';

/** The read leases that this replica has granted. Times are on its own monotonic clock. */
export interface GrantedLeases {
  epoch: number;
  until: number;
  /** Latest expiry time of the read leases that were granted in earlier epochs than `epoch`. */
  olderUntil: number;
}

/** A write that was in flight when its leader stepped down. A later configuration determines its outcome. */
export interface UnresolvedWrite {
  epoch: number;
  seq: number;
  created: boolean;
  /** The encoded result of a transaction; null for other writes. */
  result: Uint8Array | null;
  giveUpAt: number;
  done: WriteCallback;
}

/** The state of a follower or learner that is syncing with the leader of `epoch`. */
export interface FollowerSyncState {
  epoch: number;
  leader: WorkerId;
  /** True once the promise is durable and the log has been reported to the leader. */
  reported: boolean;
  progressAt: number;
  /** When the sync completes, the local log is truncated after this position and `buffered` is appended. */
  cutTo: number;
  buffered: Entry[];
  bufferedBytes: number;
  snapshot: IncomingSnapshot | null;
}

/** The receiver's state for an incoming snapshot transfer. */
export interface IncomingSnapshot {
  number: number;
  atSeq: number;
  nextChunk: number;
  /** True if a chunk is being written to disk. */
  staging: boolean;
  staged: boolean;
  /** The time at which the next chunk is requested. This throttles the transfer. */
  pullAt: number;
}

export interface Replica {
  readonly partition: number;
  promisedEpoch: number;
  durablePromise: number;
  /** The replica's log. It is modified only through the methods of `PartitionLog`. */
  readonly log: Readonly<PartitionLog>;
  /** Number of this partition's log commands that have not completed. */
  writesInFlight: number;
  /**
   * True after a log command of this replica has failed. No further command is submitted until all pending
   * ones have completed and memory is reset to the state on disk.
   */
  stalled: boolean;
  /** The commit position that was last recorded in the log. */
  persistedCommitSeq: number;
  /**
   * Offset to add to the worker's uptime (`ReplicaContext.awakeMs`) to get the partition's clock (see
   * `partition-clock.ts`), in milliseconds. -Infinity if it is unknown.
   */
  logTimeAtZero: number;
  /**
   * The log position that all voters and learners have reached, according to the leader. No replica needs
   * earlier entries.
   */
  allSeq: number;
  grants: GrantedLeases;
  /**
   * The latest epoch in which a local append failed, after the entries may have reached other replicas. In
   * this boot, the replica may lead only in higher epochs.
   */
  failedAppendEpoch: number;
  /**
   * The latest epoch in which this replica, as primary, released its read leases. It acquires no further
   * lease in that epoch.
   */
  releasedEpoch: number;
  leader: LeaderState | null;
  receiver: FollowerSyncState | null;
  /**
   * True if the table is being replaced by a snapshot or dropped. The replica then serves no reads and
   * applies no entries.
   */
  tableBusy: boolean;
  /** True if snapshot rows have been staged since the table was last emptied. */
  stagedRows: boolean;
  /** After a snapshot ran out of disk space, no other is accepted before this time. */
  snapshotRetryAt: number;
  /** Incremented when a snapshot replaces the table, so that results for the old table are ignored. */
  tableGeneration: number;
  /** True if the replica is being deleted. */
  deleting: boolean;
  /** True if a table row failed its checksum. A snapshot must then replace the table. */
  corrupt: boolean;
  /**
   * True if the replica's log was discarded because it was corrupt. Until the replica has been rebuilt, it
   * does not respond to fence requests, and its table keeps the old rows.
   */
  lostLog: boolean;
  /** If `lostLog` is set, the position of the last log entry that was applied to the retained table. */
  leftSeq: number;
  /**
   * Result of the latest comparison of this log with the primary's: the two match up to `throughSeq`. `epoch`
   * and `lastSeq` are the epoch and the end of this log at the time of the comparison.
   */
  shared: { epoch: number; lastSeq: number; throughSeq: number };
  unresolved: UnresolvedWrite[];
  /** The positions that peers acknowledged while this replica was leader, by worker and local store. */
  acks: Map<string, AcknowledgedPosition>;
  /** Monotonic time at which the replica was last known to have all committed entries, or null if unknown. */
  freshAt: number | null;
  /**
   * A commit position that the leader has announced but this replica has not reached yet, or 0 if there is
   * none. `awaitedAt` is the time at which the announcement arrived.
   */
  awaitedSeq: number;
  awaitedAt: number;
  /** Incremented whenever state that heartbeats report changes. */
  reportVersion: number;
  /**
   * True if this replica is listed in `ReplicaContext.dirty`, because it has entries to write or messages to
   * send.
   */
  isDirty: boolean;
  /** Callbacks to run once when the commit position next advances while this replica leads. */
  commitWaiters: (() => void)[];
  /** Positions of the backup and log archive readers; null if there never was one. */
  archiveCursors: Set<ArchiveCursor> | null;
}

export function createReplica(partition: number): Replica {
  return createReplicaFromDiskState({
    partition,
    promisedEpoch: 0,
    syncedEpoch: 0,
    epochStarts: [],
    baseSeq: 0,
    lastSeq: 0,
    commitSeq: 0,
    appliedSeq: 0,
    tail: [],
    lostLog: false,
    leftSeq: 0,
    appliedLogTime: 0,
    logBytes: 0,
    acks: [],
  });
}

export function createReplicaFromDiskState(found: RecoveredReplica): Replica {
  return {
    partition: found.partition,
    promisedEpoch: found.promisedEpoch,
    durablePromise: found.promisedEpoch,
    log: new PartitionLog(found),
    writesInFlight: 0,
    stalled: false,
    persistedCommitSeq: found.commitSeq,
    logTimeAtZero: -Infinity,
    allSeq: 0,
    grants: { epoch: 0, until: -Infinity, olderUntil: -Infinity },
    failedAppendEpoch: 0,
    releasedEpoch: 0,
    leader: null,
    receiver: null,
    tableBusy: false,
    stagedRows: false,
    snapshotRetryAt: -Infinity,
    tableGeneration: 0,
    deleting: false,
    corrupt: false,
    lostLog: found.lostLog,
    leftSeq: found.leftSeq,
    shared: { epoch: 0, lastSeq: 0, throughSeq: 0 },
    unresolved: [],
    acks: new Map(found.acks.map((memory) => [localStoreKey(memory), memory])),
    freshAt: null,
    awaitedSeq: 0,
    awaitedAt: 0,
    reportVersion: 1,
    isDirty: false,
    commitWaiters: [],
    archiveCursors: null,
  };
}

/**
 * Updates `freshAt`, from which the staleness of a follower's reads is computed. Call this after receiving
 * the leader's commit position.
 */
export function recordLeaderCommit(replica: Replica, now: number): void {
  if (replica.awaitedSeq > 0) updateStalenessBound(replica);
  if (replica.awaitedSeq > 0) return;
  if (replica.log.durableCommitSeq >= replica.log.commitSeq) {
    replica.freshAt = now;
  } else {
    replica.awaitedSeq = replica.log.commitSeq;
    replica.awaitedAt = now;
  }
}

/** Updates the staleness bound. Call this after more of the log has become durable. */
export function updateStalenessBound(replica: Replica): void {
  if (replica.awaitedSeq === 0 || replica.log.durableCommitSeq < replica.awaitedSeq) return;
  replica.freshAt = replica.awaitedAt;
  replica.awaitedSeq = 0;
}

/** Returns the leading entries that fit in `bytesMax`. The first entry is always included. */
export function takeEntriesUpToBytes(entries: Entry[], bytesMax: number): Entry[] {
  let bytes = 0;
  const count = entries.findIndex((entry) => {
    bytes += entry.bytes.length;
    return bytes > bytesMax;
  });
  return count < 0 ? entries : entries.slice(0, Math.max(1, count));
}

/** Returns the total size of the entries up to position `seq`, in bytes. */
export function sumEntryBytesUpToSeq(seq: number, entries: readonly Entry[]): number {
  let bytes = 0;
  for (const entry of entries) {
    if (entry.seq > seq) break;
    bytes += entry.bytes.length;
  }
  return bytes;
}

/** Releases applied entries from memory, except those that must follow an incoming snapshot. */
export function releaseAppliedEntries({ receiver, log }: Replica): void {
  const snapshot = receiver?.epoch === log.syncedEpoch ? receiver.snapshot : null;
  log.release(snapshot?.atSeq);
}

/**
 * Reverts a replica's memory to the state on disk. Call this after a log command has failed, once all its
 * pending log commands have completed.
 */
export function resetReplicaToDurableState(replica: Replica): void {
  assert(replica.writesInFlight === 0, 'a replica must not be reset with log commands in flight');
  replica.log.reset();
  replica.stalled = false;
  replica.receiver = null;
  releaseAppliedEntries(replica);
}

/**
 * Returns whether a replica has no timer-driven work other than a leader's heartbeats: no sync, promise or
 * request is pending, and all its followers have the whole log.
 */
export function isReplicaIdle(replica: Replica): boolean {
  const { leader } = replica;
  if (replica.receiver !== null || replica.stalled || replica.unresolved.length > 0) return false;
  if (replica.promisedEpoch > replica.durablePromise) return false;
  if (leader === null) return true;
  if (!leader.active || leader.pause !== null || leader.reads.length > 0) return false;
  for (const progress of leader.peers.values()) {
    if (progress.state !== 'inSync' || progress.snapshot !== null) return false;
    if (progress.nextSeq - 1 > progress.matchSeq || progress.matchSeq < replica.log.lastSeq) return false;
  }
  return true;
}

/** Returns the time at which all granted read leases have expired. A fence must wait until then. */
export function grantedLeasesExpireAt(grants: GrantedLeases): number {
  return Math.max(grants.until, grants.olderUntil);
}

/** Records a read lease granted in `epoch` that expires at `until`. */
export function recordLeaseGrant(grants: GrantedLeases, epoch: number, until: number): void {
  if (grants.epoch !== epoch) {
    grants.olderUntil = grantedLeasesExpireAt(grants);
    grants.epoch = epoch;
    grants.until = until;
  } else {
    grants.until = Math.max(grants.until, until);
  }
}
