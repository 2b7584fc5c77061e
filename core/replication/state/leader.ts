/**
 * The state of a replica that leads an epoch. A leader first syncs a majority of the voters with its log, and
 * serves as primary once the ring confirms it.
 */
import { idempotencyLookupId } from '../../protocol/model/idempotency.js';
import { changesOfContent, type LogEntryChange } from '../../protocol/wire/log-entry-changes.js';
import { decodeEntryContent, toKeyString, type Entry } from '../../protocol/wire/log-entry.js';
import type { Version, WriteCallback, Row } from '../../protocol/model/operation.js';
import {
  commitQuorumSize,
  includesReplica,
  type ReplicaIdentity,
  type LocalStoreId,
  type WorkerId,
} from '../../ring/ring-record.js';
import { isRuleEnabled } from '../../safety-rules.js';
import type { IndexOverlay } from '../../operations/index-overlay.js';
import type { RowCache, RowCacheGeneration } from './row-cache.js';
import type { LockTable } from '../transactions/lock-table.js';
import type { RowMetadata } from '../../protocol/model/row-metadata.js';

/**
 * The replication state of a follower or learner, as seen by the leader.
 *
 * - `unknown`: it has not responded in this epoch on the current connection.
 * - `inSync`: it receives new entries as they are written.
 * - `syncing`: its log is being reconciled with the leader's.
 * - `copying`: it is receiving a snapshot, because the leader's log no longer has the entries it needs.
 * - `distrusted`: it has fewer entries than it acknowledged, and receives no more.
 */
export type FollowerReplicationState = 'unknown' | 'inSync' | 'syncing' | 'copying' | 'distrusted';

/** A lag sample, which measures how long a follower takes to reach a commit position. */
export interface LagSample {
  /**
   * The commit position that the follower must reach to complete the lag sample, or 0 if no sample is in
   * progress.
   */
  seq: number;
  setAt: number;
  /** The follower's most recently measured replication lag, in milliseconds. 0 while it is in sync. */
  lagMs: number;
}

/** The leader's replication state for one follower or learner. Invariant: `matchSeq < nextSeq`. */
export interface FollowerProgress {
  readonly id: WorkerId;
  storeId: LocalStoreId;
  /** False for a learner, whose acknowledgements and leases never count toward a quorum. */
  voter: boolean;
  state: FollowerReplicationState;
  /** The log position that the follower has acknowledged as durable in this epoch. */
  matchSeq: number;
  /**
   * Number of the latest `append` message (see `LeaderState.round`) whose acknowledgement confirmed `matchSeq`.
   */
  matchRound: number;
  /**
   * True once the follower's log has been reconciled with the leader's in this epoch. Its acknowledgements
   * count only while this is set.
   */
  synced: boolean;
  /**
   * The highest log position that the follower had acknowledged in this epoch before it requested a new log
   * sync. The leader may have counted that acknowledgement toward a commit, so the sync must reach at least
   * this position.
   */
  mustHoldSeq: number;
  /** The next entry to send. Earlier entries are in flight or acknowledged. */
  nextSeq: number;
  /**
   * Sequence number (round) of the last `append` message before the leader started resending entries to this
   * follower. Rejections of messages up to this number are outdated and are ignored.
   */
  rewoundAtRound: number;
  /** After a `busy` rejection, no entries are sent before this time. */
  retryAt: number;
  /**
   * True if the follower rejected the last entries as busy. Only small batches are sent until it accepts one.
   */
  refusedEntries: boolean;
  /**
   * Expiry time of the read lease that the follower granted, on the leader's clock. The follower does not
   * help to elect another leader before then, so leases from a quorum allow the leader to serve reads.
   */
  leaseUntil: number;
  /** The latest replication round that the follower has acknowledged. */
  ackedRound: number;
  sentAt: number;
  /** The commit position that was last sent to the follower. */
  sentCommitSeq: number;
  ackedAt: number;
  /**
   * Send time of the latest message that the follower has acknowledged. At that time, the follower still
   * accepted this leader.
   */
  ackedSentAt: number;
  /** True if log entries are being read from disk to be sent to the follower. */
  reading: boolean;
  /**
   * Counter that identifies the current attempt to sync the follower's log with the leader's. It is
   * incremented for each new attempt, so that callbacks of earlier attempts are ignored.
   */
  syncNumber: number;
  /**
   * Callback that sends the follower the next batch of entries of a throttled log sync. It is called on the
   * next timer tick. Null if no batch is waiting.
   */
  nextPart: (() => void) | null;
  snapshot: OutgoingSnapshot | null;
  /**
   * The largest number of snapshot chunks sent to this follower in any one transfer. If a transfer restarts,
   * the chunks up to this number are repeats and are not reported as progress.
   */
  sentChunks: number;
  /**
   * The highest log position sent to this follower in any log sync since the last new snapshot chunk, or -1. If a
   * sync restarts, the segments up to this position are repeats and are not reported as progress.
   */
  sentSyncSeq: number;
  /** Earliest time at which another snapshot is offered to the follower while its disk is full. */
  reofferAt: number;
  /** Monotonic time at which the follower last declined a snapshot offer for lack of disk space. */
  snapshotDeclinedAt: number;
  /** Whether the follower has installed a snapshot, and has not caught up with the log since. */
  isReplaying: boolean;
  /** The follower's replication lag, for status and metrics. */
  readonly lag: LagSample;
  /** Whether the latest heartbeat to the controller reported the follower as caught up. */
  reportedCaughtUp: boolean;
}

/** The leader's state for one outgoing snapshot transfer. */
export interface OutgoingSnapshot {
  partition: number;
  epoch: number;
  number: number;
  handle: number;
  atSeq: number;
  /**
   * Index of the snapshot chunk that was sent last. `rows` keeps its content, because the receiver may
   * request the chunk again.
   */
  chunk: number;
  rows: Uint8Array | null;
  /** Number of times that the chunk has been resent. */
  resent: number;
  last: boolean;
  reading: boolean;
  usedAt: number;
}

/** An entry that is not applied to the table yet. The entries of one key form a linked list, latest first. */
export interface UnappliedEntry {
  seq: number;
  /** The metadata that the key has after this entry. */
  metadata: RowMetadata | undefined;
  previous: UnappliedEntry | null;
}

/** A write that has a log entry and is waiting for its commit. */
export interface PendingWrite {
  seq: number;
  version: Version;
  created: boolean;
  bytes: number;
  /** The earliest deadline that the write sets, as a log time, or infinity. */
  deadline: number;
  /** Monotonic time, in milliseconds. */
  acceptedAt: number;
  submittedAt: number;
  done: WriteCallback;
  /** The encoded result of a transaction; null for other writes. */
  result: Uint8Array | null;
  /** Callbacks of retries with the same idempotency key. They receive the same outcome. */
  retries: WriteCallback[];
}

/** A response that is waiting for a commit position, a read lease or a quorum confirmation. */
export interface PendingRead {
  needSeq: number;
  round: number;
  giveUpAt: number;
  answer: () => void;
  refuse: (detail: string) => void;
}

/** A write pause for a primary handover. */
export interface WritePause {
  controller: string;
  requestId: number;
  target: ReplicaIdentity;
  giveUpAt: number;
  /**
   * True once the primary has released its read leases and notified the controller that the next primary has
   * all log entries.
   */
  reported: boolean;
}

export interface LeaderState {
  readonly epoch: number;
  /**
   * Position of the first log entry in this leader's epoch. The value is provisional until `ready` is true.
   */
  startSeq: number;
  /** True once the new leader has recorded the start of its epoch in its own log on disk. */
  ready: boolean;
  /** True once the ring lists this leader as the primary of its epoch. Only then does it serve clients. */
  active: boolean;
  voters: ReplicaIdentity[];
  learners: ReplicaIdentity[];
  peers: Map<WorkerId, FollowerProgress>;
  /** The replication round: the number of `append` messages sent so far. Each message carries its round. */
  round: number;
  /** Entries up to this position have been submitted to the local log writer and may be sent to peers. */
  loggedSeq: number;
  /** Batches that no follower has acknowledged yet, in order. Used only for metrics. */
  submitted: { throughSeq: number; count: number; at: number }[];
  pending: PendingWrite[];
  pendingBytes: number;
  reads: PendingRead[];
  /** Index of the unapplied puts and deletes: the latest one for each key. */
  unapplied: Map<string, UnappliedEntry>;
  /** Index of the unapplied renewals. It is separate, so that the search for a value need not skip them. */
  renewals: Map<string, UnappliedEntry>;
  /**
   * The rows that this leader has cached in the worker's shared {@link RowCache}. Each new leader starts with
   * no cached rows, because those of an earlier leader may be stale.
   */
  readonly generation: RowCacheGeneration;
  /**
   * Index for detecting retries of writes that are not yet applied to the table. It maps the lookup key of
   * each idempotency record (see `idempotencyLookupId`) to the position of its log entry.
   */
  idempotency: Map<string, number>;
  /** The effect of the unapplied entries on the table's secondary index. */
  readonly indexOverlay: IndexOverlay;
  /** The locks of cross-partition transactions. Null if there are none. */
  locks: LockTable | null;
  /** Time of the last read. Read leases are renewed only while there are reads. */
  readAt: number;
  pause: WritePause | null;
  /**
   * True if reads are waiting for a quorum to confirm this leader. The leader must then send a message to
   * every follower at the end of this event loop iteration, even if there are no new entries.
   */
  wantsRound: boolean;
  /** The `lead` command that started this leadership. Progress is reported to its controller. */
  origin: { controller: string; requestId: number };
  /**
   * Number of log batches and snapshot chunks that this leader has sent to bring followers up to date. The
   * controller keeps waiting for a reconfiguration as long as this number increases, so repeats must not count.
   */
  progress: number;
}

export function createFollowerProgress(
  identity: ReplicaIdentity,
  voter: boolean,
  nextSeq: number,
  now: number,
): FollowerProgress {
  return {
    id: identity.id,
    storeId: identity.storeId,
    voter,
    state: 'unknown',
    matchSeq: 0,
    matchRound: 0,
    synced: false,
    mustHoldSeq: 0,
    nextSeq,
    rewoundAtRound: 0,
    retryAt: -Infinity,
    refusedEntries: false,
    leaseUntil: -Infinity,
    ackedRound: 0,
    sentAt: -Infinity,
    sentCommitSeq: 0,
    ackedAt: now,
    ackedSentAt: -Infinity,
    reading: false,
    syncNumber: 0,
    nextPart: null,
    snapshot: null,
    sentChunks: 0,
    sentSyncSeq: -1,
    reofferAt: -Infinity,
    snapshotDeclinedAt: -Infinity,
    isReplaying: false,
    lag: { seq: 0, setAt: 0, lagMs: 0 },
    reportedCaughtUp: false,
  };
}

/**
 * Updates the leader's voters and learners, preserving the progress of those that remain. Returns the
 * progress of those that were removed.
 */
export function updateVotersAndLearners(
  leader: LeaderState,
  self: WorkerId,
  members: { voters: ReplicaIdentity[]; learners: ReplicaIdentity[] },
  nextSeq: number,
  now: number,
): FollowerProgress[] {
  leader.voters = members.voters;
  leader.learners = members.learners;
  const peers = new Map<WorkerId, FollowerProgress>();
  // Learners come first: a learner with the same worker ID as a voter is that worker's replacement local
  // store.
  for (const identity of [...members.learners, ...members.voters]) {
    if (identity.id === self || peers.has(identity.id)) continue;
    const voter = includesReplica(members.voters, identity);
    const known = leader.peers.get(identity.id);
    if (known?.storeId === identity.storeId) {
      known.voter = voter;
      peers.set(identity.id, known);
    } else {
      peers.set(identity.id, createFollowerProgress(identity, voter, nextSeq, now));
    }
  }
  const gone = [...leader.peers.values()].filter((progress) => peers.get(progress.id) !== progress);
  leader.peers = peers;
  return gone;
}

/** Returns whether a follower counts toward a quorum. A learner does not. */
function counts(progress: FollowerProgress): boolean {
  return progress.voter || !isRuleEnabled('voters-only');
}

export function indexUnappliedEntry(
  leader: LeaderState,
  key: string,
  seq: number,
  { kind, metadata }: Pick<LogEntryChange, 'kind' | 'metadata'>,
): void {
  const index = kind === 'renew' ? leader.renewals : leader.unapplied;
  index.set(key, { seq, metadata, previous: index.get(key) ?? null });
  leader.indexOverlay.record(key, { kind, metadata }, seq);
}

/** Returns `row` with the metadata of its latest unapplied renewal up to `throughSeq`, if it has one. */
export function withRenewal<T extends Pick<Row, 'version' | 'metadata'>>(
  leader: LeaderState,
  key: string,
  row: T,
  throughSeq: number,
): T {
  if (row.metadata === undefined) return row;
  const renewal = latestEntryIn(leader.renewals, key, throughSeq);
  return renewal === null || renewal.seq < row.version.seq ? row : { ...row, metadata: renewal.metadata };
}

/**
 * Returns the position of the latest unapplied put or delete of `key` up to `throughSeq`, or null.
 */
export function latestUnappliedSeq(leader: LeaderState, key: string, throughSeq: number): number | null {
  return latestEntryIn(leader.unapplied, key, throughSeq)?.seq ?? null;
}

/** Returns the latest entry for `key` up to `throughSeq` in an index of unapplied entries, or null. */
export function latestEntryIn(
  index: ReadonlyMap<string, UnappliedEntry>,
  key: string,
  throughSeq: number,
): UnappliedEntry | null {
  let item = index.get(key) ?? null;
  while (item !== null && item.seq > throughSeq) item = item.previous;
  return item;
}

/**
 * Updates the leader after the log entries in `applied` were applied to the table: removes them from its
 * index of unapplied entries and records them in the row cache. The table must contain all entries up to
 * `appliedSeq`.
 */
export function unindexAppliedEntries(
  leader: LeaderState,
  applied: readonly Entry[],
  appliedSeq: number,
  known: RowCache,
): void {
  leader.indexOverlay.release(appliedSeq);
  // The lists that are already handled and still have later unapplied entries. Iterating backwards, only the
  // first entry found for a list matters.
  const settled = new Set<UnappliedEntry>();
  for (let at = applied.length - 1; at >= 0; at -= 1) {
    const entry = applied[at];
    if (entry === undefined) continue;
    const content = decodeEntryContent(entry);
    if (content.idempotencyKey !== '') {
      const scope = idempotencyLookupId(content.idempotencyKey);
      if (leader.idempotency.get(scope) === entry.seq) leader.idempotency.delete(scope);
    }
    for (const change of changesOfContent(content)) releaseChange(leader, change, appliedSeq, known, settled);
  }
}

function releaseChange(
  leader: LeaderState,
  change: LogEntryChange,
  appliedSeq: number,
  known: RowCache,
  settled: Set<UnappliedEntry>,
): void {
  const key = toKeyString(change.key);
  const index = change.kind === 'renew' ? leader.renewals : leader.unapplied;
  const newest = index.get(key);
  if (newest === undefined || settled.has(newest)) return;
  if (isRuleEnabled('row-cache-follows-table')) cacheChange(known, leader.generation, key, change);
  if (newest.seq <= appliedSeq) {
    index.delete(key);
    return;
  }
  let item = newest;
  while (item.previous !== null && item.previous.seq > appliedSeq) item = item.previous;
  item.previous = null;
  settled.add(newest);
}

function cacheChange(
  known: RowCache,
  generation: RowCacheGeneration,
  key: string,
  change: LogEntryChange,
): void {
  if (change.kind === 'renew') return known.renewed(generation, key);
  const { version, contentType, value, metadata } = change;
  known.applied(generation, key, change.kind === 'delete' ? null : version, () => {
    // Copy the value. The entry's bytes are a slice of a large buffer, which they would keep alive.
    return { version, contentType, value: new Uint8Array(value), metadata };
  });
}

/** Returns the highest position that is durable on a commit quorum that includes the leader. */
export function quorumDurableSeq(leader: LeaderState, ownDurableSeq: number): number {
  const needed = (isRuleEnabled('commit-quorum') ? commitQuorumSize(leader.voters.length) : 1) - 1;
  if (needed === 0) return ownDurableSeq;
  if (needed === 1) {
    let greatest = 0;
    for (const progress of leader.peers.values()) {
      if (progress.synced && progress.matchSeq > greatest && counts(progress)) greatest = progress.matchSeq;
    }
    return Math.min(ownDurableSeq, greatest);
  }
  const matches: number[] = [];
  for (const progress of leader.peers.values()) {
    if (progress.synced && counts(progress)) matches.push(progress.matchSeq);
  }
  if (matches.length < needed) return 0;
  matches.sort((a, b) => b - a);
  return Math.min(ownDurableSeq, matches[needed - 1] ?? 0);
}

/** Returns whether the leader and the other voters that satisfy `test` form a commit quorum. */
export function hasQuorumMatching(
  leader: LeaderState,
  test: (progress: FollowerProgress) => boolean,
): boolean {
  let missing = commitQuorumSize(leader.voters.length) - 1;
  if (missing === 0) return true;
  for (const progress of leader.peers.values()) {
    if (counts(progress) && test(progress)) missing -= 1;
    if (missing === 0) return true;
  }
  return false;
}
