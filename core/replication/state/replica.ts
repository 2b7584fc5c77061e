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
import type { WriteCallback } from '../../protocol/model/operation.js';
import type { Entry } from '../../protocol/wire/log-entry.js';
import type { AcknowledgedPosition, RecoveredReplica } from '../../protocol/messages/log-writer-command.js';
import { localStoreKey, type WorkerId } from '../../ring/ring-record.js';
import type { ArchiveCursor } from './archive-cursors.js';
import type { LeaderState } from './leader.js';
import { PartitionLog } from './partition-log.js';

/** The read leases that this replica has granted. Times are on its own monotonic clock. */
export interface GrantedLeases {
  epoch: number;
  until: number;
  /** Latest expiry time of the read leases that were granted in earlier epochs than `epoch`. */
  olderUntil: number;
}

/**
 * A write that was in the log but not yet committed when this replica stepped down as leader. Whether it
 * succeeded is known only after the replica has synced its log with the next primary.
 */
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
  /**
   * True once this replica has stored the leader's epoch on disk and has sent the leader a description of its
   * own log.
   */
  reported: boolean;
  progressAt: number;
  /**
   * The last position of the local log to keep. When the sync with the leader completes, all later entries
   * are replaced by the entries in `buffered`.
   */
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
   * The latest epoch in which this replica, as leader, failed to write entries to its own log. Followers may
   * already have those entries, so their positions must not be reused. The replica may therefore lead again
   * only in a higher epoch.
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
  /**
   * True if a snapshot transfer has written rows to disk since this replica's table was last emptied. These
   * rows must be cleaned up even if the replica has no other data.
   */
  stagedRows: boolean;
  /** After a snapshot or a sync did not fit on the disk, neither is retried before this time. */
  catchUpRetryAt: number;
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
  /** Approximate number of unapplied entries that the replica received while it was catching up. */
  catchUpEntries: number;
  /**
   * Result of the last comparison of this replica's log with the primary's log. The logs match up to position
   * `throughSeq`. `epoch` is the partition's epoch at the time of the comparison, and `lastSeq` is where this
   * replica's log ended.
   */
  shared: { epoch: number; lastSeq: number; throughSeq: number };
  unresolved: UnresolvedWrite[];
  /**
   * The highest log position that each follower acknowledged while this replica was leader. Keyed by
   * `localStoreKey`, which combines the follower's worker ID and disk ID.
   */
  acks: Map<string, AcknowledgedPosition>;
  /**
   * The last time at which this replica is known to have had all committed entries, in monotonic
   * milliseconds, or null if unknown. It is used to report how stale a read from this replica may be.
   */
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
    catchUpRetryAt: -Infinity,
    tableGeneration: 0,
    deleting: false,
    corrupt: false,
    lostLog: found.lostLog,
    leftSeq: found.leftSeq,
    catchUpEntries: 0,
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

/**
 * Advances `freshAt`, the time at which the replica was last up to date, if the replica has now reached the
 * commit position that the leader announced. Call this after writing log entries to disk.
 */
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

/**
 * Frees the in-memory log entries that have been applied to the table. While a snapshot is being received,
 * entries newer than the snapshot are kept, because they must be applied again on top of it.
 */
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

/**
 * Returns whether the worker has a log of the partition from which entries can be read. A deleted replica remains as
 * an empty placeholder, which retains its promised epoch.
 */
export function hasReadableLog({ deleting, log }: Replica): boolean {
  return !deleting && log.syncedEpoch !== 0;
}
