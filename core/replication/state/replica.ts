/**
 * The state of one replica of one partition, as its worker holds it in memory, and the steps on it that need
 * nothing else.
 *
 * Memory runs ahead of the disk: `promisedEpoch` and the log are what was handed to the log's writer;
 * `durablePromise` and `log.durable` are what the writer has answered for. Nothing is told to anyone from
 * what is not durable.
 *
 *        promise e          lead e (chosen)            the ring record says so
 *   idle ----------> fenced ---------------> attempt --------------------------> serving
 *     ^                |  append or report of e's leader                            |
 *     |                v                                                            |
 *     +---- synced (backup, learner) <-----------------------------------------------+  promise of a higher
 *     epoch,
 *                                                                                       own disk failed,
 *                                                                                       newer ring
 */
import { assert } from '../../assert.js';
import type { Entry } from '../../protocol/entry.js';
import type { AckMemory, RecoveredReplica } from '../../protocol/log-command.js';
import type { WorkerId } from '../../ring/ring-record.js';
import { storeKey } from '../../ring/ring-record.js';
import type { ArchiveCursor } from './archive-cursors.js';
import type { WriteDone } from './effect.js';
import type { Leader } from './leader.js';
import { PartitionLog } from './partition-log.js';

/** The read leases that this replica granted, on its own clock. */
export interface Grants {
  epoch: number;
  until: number;
  /** Latest end of any grant of an epoch before. */
  olderUntil: number;
}

/**
 * A write that was handed out by a leader that is none any more: its outcome shows in a later configuration.
 */
export interface UnresolvedWrite {
  epoch: number;
  seq: number;
  created: boolean;
  /** Of a transaction. */
  result: Uint8Array | null;
  giveUpAt: number;
  done: WriteDone;
}

/** A backup or learner on its way to being in sync with the leader of `epoch`. */
export interface Receiver {
  epoch: number;
  leader: WorkerId;
  /** The promise is durable, and the leader was told how far this log goes. */
  reported: boolean;
  progressAt: number;
  /** The log is cut after this position, and goes on with what was gathered. */
  cutTo: number;
  gathered: Entry[];
  gatheredBytes: number;
  copy: ReceivedCopy | null;
}

export interface ReceivedCopy {
  number: number;
  atSeq: number;
  nextChunk: number;
  /** A chunk is on its way to the disk. */
  staging: boolean;
  staged: boolean;
  /** The next chunk is asked for at this time: copies are throttled. */
  pullAt: number;
}

export interface Replica {
  readonly partition: number;
  promisedEpoch: number;
  durablePromise: number;
  /** Changed by its own methods alone. */
  readonly log: Readonly<PartitionLog>;
  /** Commands of this partition that the writer has not answered. */
  writesInFlight: number;
  /** A command failed: no other is issued until all are answered and memory is what the disk holds again. */
  stalled: boolean;
  /** The commit position last noted in the log. */
  notedSeq: number;
  /**
   * What the clock of its log showed when this process had been awake for no time at all; -Infinity if it has
   * no entry.
   */
  logTimeAtZero: number;
  /** All voters and learners hold everything up to here, as the leader says: the log before it may go. */
  allSeq: number;
  grants: Grants;
  /**
   * Its own append failed in this epoch after others got the entry: in this run it leads in higher epochs
   * only.
   */
  lostPlaceEpoch: number;
  /** It released its leases in this epoch and takes none again in it. */
  releasedEpoch: number;
  leader: Leader | null;
  receiver: Receiver | null;
  /** The table is being swapped for a copy, or being dropped: it answers and applies nothing. */
  tableBusy: boolean;
  /** Rows of a copy were staged beside the table since it was last emptied. */
  stagedRows: boolean;
  /** The last copy found no room: no other is accepted before this time. */
  copyRestUntil: number;
  /** Grows when a copy replaces the table: an answer about the old table is ignored. */
  tableGeneration: number;
  /** Its data is being removed. */
  deleting: boolean;
  /** A row of the table does not match its checksum: a copy has to replace the table. */
  corrupt: boolean;
  /**
   * Its log was corrupt and emptied: it answers no fence until a copy has filled it anew. Until then its
   * table has the rows that it had.
   */
  lostLog: boolean;
  /** The rows that its table has left reach up to here. */
  leftSeq: number;
  /** What the primary of an epoch has said of this log, as it was then. */
  shared: { epoch: number; lastSeq: number; throughSeq: number };
  unresolved: UnresolvedWrite[];
  /** What its peers acknowledged while it led, by worker and store. */
  acks: Map<string, AckMemory>;
  /** Monotonic time at which it was last known to hold all that was committed; null if never. */
  freshAt: number | null;
  /** A commit position that it was told of and does not hold yet, and when; 0 if there is none. */
  awaitedSeq: number;
  awaitedAt: number;
  /** Grows when something changes that heartbeats report. */
  reportVersion: number;
  /** The next flush looks at it. */
  isDirty: boolean;
  /** Called once when more is committed, as long as it leads. */
  commitWaiters: (() => void)[];
  /** Positions of the backup and log archive readers; null if there never was one. */
  archiveCursors: Set<ArchiveCursor> | null;
}

export function newReplica(partition: number): Replica {
  return recoveredReplica({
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

export function recoveredReplica(found: RecoveredReplica): Replica {
  return {
    partition: found.partition,
    promisedEpoch: found.promisedEpoch,
    durablePromise: found.promisedEpoch,
    log: new PartitionLog(found),
    writesInFlight: 0,
    stalled: false,
    notedSeq: found.commitSeq,
    logTimeAtZero: -Infinity,
    allSeq: 0,
    grants: { epoch: 0, until: -Infinity, olderUntil: -Infinity },
    lostPlaceEpoch: 0,
    releasedEpoch: 0,
    leader: null,
    receiver: null,
    tableBusy: false,
    stagedRows: false,
    copyRestUntil: -Infinity,
    tableGeneration: 0,
    deleting: false,
    corrupt: false,
    lostLog: found.lostLog,
    leftSeq: found.leftSeq,
    shared: { epoch: 0, lastSeq: 0, throughSeq: 0 },
    unresolved: [],
    acks: new Map(found.acks.map((memory) => [storeKey(memory), memory])),
    freshAt: null,
    awaitedSeq: 0,
    awaitedAt: 0,
    reportVersion: 1,
    isDirty: false,
    commitWaiters: [],
    archiveCursors: null,
  };
}

/** Call when a leader has told its commit position. */
export function heardCommit(replica: Replica, now: number): void {
  if (replica.awaitedSeq > 0) caughtUp(replica);
  if (replica.awaitedSeq > 0) return;
  if (replica.log.durableCommitSeq >= replica.log.commitSeq) {
    replica.freshAt = now;
  } else {
    replica.awaitedSeq = replica.log.commitSeq;
    replica.awaitedAt = now;
  }
}

/** Call when more of its log is durable. */
export function caughtUp(replica: Replica): void {
  if (replica.awaitedSeq === 0 || replica.log.durableCommitSeq < replica.awaitedSeq) return;
  replica.freshAt = replica.awaitedAt;
  replica.awaitedSeq = 0;
}

/** As many of the first entries as `bytesMax` holds, but one at least if there is one. */
export function firstWithin(entries: Entry[], bytesMax: number): Entry[] {
  let bytes = 0;
  const count = entries.findIndex((entry) => {
    bytes += entry.bytes.length;
    return bytes > bytesMax;
  });
  return count < 0 ? entries : entries.slice(0, Math.max(1, count));
}

/** How large the entries up to `seq` are. */
export function bytesUpTo(seq: number, entries: readonly Entry[]): number {
  let bytes = 0;
  for (const entry of entries) {
    if (entry.seq > seq) break;
    bytes += entry.bytes.length;
  }
  return bytes;
}

/** Memory lets go of entries that the table shows, unless a copy that comes in will need them after it. */
export function releaseApplied({ receiver, log }: Replica): void {
  const copy = receiver?.epoch === log.syncedEpoch ? receiver.copy : null;
  log.release(copy?.atSeq);
}

/** Memory becomes what the disk holds: after a failed command, when all commands were answered. */
export function resetToDurable(replica: Replica): void {
  assert(replica.writesInFlight === 0, 'memory is set back only when the writer is idle');
  replica.log.reset();
  replica.stalled = false;
  replica.receiver = null;
  releaseApplied(replica);
}

/**
 * Nothing is under way that time alone could move on, but the next sign of life of a leader: everyone it
 * leads holds all of its log, and nobody waits for an answer.
 */
export function isIdle(replica: Replica): boolean {
  const { leader } = replica;
  if (replica.receiver !== null || replica.stalled || replica.unresolved.length > 0) return false;
  if (replica.promisedEpoch > replica.durablePromise) return false;
  if (leader === null) return true;
  if (!leader.active || leader.pause !== null || leader.reads.length > 0) return false;
  for (const progress of leader.peers.values()) {
    if (progress.state !== 'inSync' || progress.copy !== null) return false;
    if (progress.nextSeq - 1 > progress.matchSeq || progress.matchSeq < replica.log.lastSeq) return false;
  }
  return true;
}

/** Until when a fence has to wait for the grants of lower epochs. */
export function grantsEnd(grants: Grants): number {
  return Math.max(grants.until, grants.olderUntil);
}

export function grant(grants: Grants, epoch: number, until: number): void {
  if (grants.epoch !== epoch) {
    grants.olderUntil = grantsEnd(grants);
    grants.epoch = epoch;
    grants.until = until;
  } else {
    grants.until = Math.max(grants.until, until);
  }
}
