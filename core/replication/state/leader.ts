/**
 * What a replica knows as the leader of an epoch: first as an attempt, that makes a majority of logs equal to
 * its own, then, once the ring record says so, serving.
 */
import type { Entry } from '../../protocol/entry.js';
import { scopeOf } from '../../protocol/idempotency.js';
import { changedKeys, changeOf } from '../../protocol/entry-changes.js';
import { entryContent, entryKey, hasSeveralChanges, keyText } from '../../protocol/entry.js';
import type { Version } from '../../protocol/operation.js';
import type { Identity, StoreId, WorkerId } from '../../ring/ring-record.js';
import { commitQuorum, hasIdentity } from '../../ring/ring-record.js';
import { holds } from '../../rules.js';
import type { WriteDone } from './effect.js';
import type { Queues } from './free-jobs.js';
import type { RowCache, CacheGeneration } from './row-cache.js';

/**
 * - unknown: nothing was heard from it in this epoch on this stream
 * - inSync: it follows, and gets entries as they come
 * - syncing: its log is being made equal to the leader's
 * - copying: it gets a copy of the table, since the leader's log does not reach back far enough
 * - distrusted: it holds less than it acknowledged, and gets nothing
 */
export type ProgressState = 'unknown' | 'inSync' | 'syncing' | 'copying' | 'distrusted';

export interface LagMark {
  /** The commit position when the mark was set; 0 for none. */
  seq: number;
  setAt: number;
  /** What the mark, or the one before it, has told; 0 while the voter is in sync. */
  lagMs: number;
}

export function newLagMark(): LagMark {
  return { seq: 0, setAt: 0, lagMs: 0 };
}

/** What a leader knows of one voter or learner: `matchSeq < nextSeq` always. */
export interface Progress {
  readonly id: WorkerId;
  storeId: StoreId;
  /** A learner's acknowledgements and leases count for nothing. */
  voter: boolean;
  state: ProgressState;
  /** It has acknowledged everything up to here as durable, in this epoch. */
  matchSeq: number;
  /** The round of the newest acknowledgement that `matchSeq` is from. */
  matchRound: number;
  /** Its log was made equal in this epoch at least once: only then its acknowledgements count. */
  synced: boolean;
  /**
   * It acknowledged this much in the epoch before it reported anew: it is synced again when it holds as much.
   */
  mustHoldSeq: number;
  /** The next entry to send: those before it are on their way or acknowledged. */
  nextSeq: number;
  /** Refusals of rounds up to this were answered by sending anew. */
  rewoundAtRound: number;
  /** It has refused entries as busy: none are sent before this time. */
  restUntil: number;
  /** It refused the last entries: few are sent until it accepts them. */
  refusedEntries: boolean;
  /** Until then it follows no other leader: a majority of such leases allows to answer reads. */
  leaseUntil: number;
  /** The newest round that it has answered. */
  ackedRound: number;
  sentAt: number;
  /** The commit position that it was told last. */
  sentCommitSeq: number;
  ackedAt: number;
  /** When the newest message was sent that it has acknowledged: it followed no other leader then. */
  ackedSentAt: number;
  /** Entries are being read from the disk for it. */
  reading: boolean;
  /** The number of the sync under way; a newer report starts another. */
  syncNumber: number;
  /** Sends the next part of a long sync, in the next tick; null if there is none. */
  nextPart: (() => void) | null;
  copy: SentCopy | null;
  /** Chunks of the copy that came furthest: one that begins anew makes progress only beyond them. */
  copiedChunks: number;
  /** Its disk lacks room: the partition is not offered to it again before this time. */
  offerAnewAt: number;
  /** How long it has been behind, for status and metrics. */
  readonly mark: LagMark;
  /** Whether the last heartbeat that named it said that it is in sync. */
  toldCaughtUp: boolean;
}

export interface SentCopy {
  number: number;
  handle: number;
  atSeq: number;
  /** The chunk that was sent last; kept, since the receiver may ask for it again. */
  chunk: number;
  rows: Uint8Array | null;
  /** How often that chunk was sent again. */
  resent: number;
  last: boolean;
  reading: boolean;
  usedAt: number;
}

/** An entry that the table does not show yet; those of one key form a list, the newest first. */
export interface UnappliedEntry {
  seq: number;
  previous: UnappliedEntry | null;
}

export interface PendingWrite {
  seq: number;
  version: Version;
  created: boolean;
  bytes: number;
  /** Monotonic milliseconds. */
  acceptedAt: number;
  handedOutAt: number;
  done: WriteDone;
  /** Of a transaction. */
  result: Uint8Array | null;
  /** Repeats of the same request by idempotency key: the same outcome. */
  repeats: WriteDone[];
}

/** An answer that waits for a commit position, a lease or a confirmation. */
export interface PendingRead {
  needSeq: number;
  round: number;
  giveUpAt: number;
  answer: () => void;
  refuse: (detail: string) => void;
}

export interface WritePause {
  controller: string;
  requestId: number;
  target: Identity;
  giveUpAt: number;
  /** The leases were released, and the controller knows that the target holds everything. */
  told: boolean;
}

export interface Leader {
  readonly epoch: number;
  /** First seq of the epoch; fixed when the leader's own sync is durable. */
  startSeq: number;
  /** Its own log is synced in the epoch, durably. */
  ready: boolean;
  /** The ring record names this configuration. */
  active: boolean;
  voters: Identity[];
  learners: Identity[];
  peers: Map<WorkerId, Progress>;
  round: number;
  /** Entries up to here were handed to the own log's writer, and may be sent to others. */
  loggedSeq: number;
  /** Entries that no backup has acknowledged yet, in order; for measurements only. */
  handedOut: { throughSeq: number; count: number; at: number }[];
  pending: PendingWrite[];
  pendingBytes: number;
  reads: PendingRead[];
  /** An index of the entries that the table does not show yet: the newest one of each key. */
  unapplied: Map<string, UnappliedEntry>;
  /** What this leader knows of rows ({@link RowCache}); another leader begins with nothing. */
  readonly generation: CacheGeneration;
  /** Sequence numbers of the idempotency records that are not in the table yet, by scope. */
  idempotency: Map<string, number>;
  /** Null until somebody asks for a job. */
  queues: Queues | null;
  /** Time of the last read: leases are renewed while somebody reads. */
  readAt: number;
  pause: WritePause | null;
  /** A round must go out at the next flush for reads that wait for a confirmation. */
  wantsRound: boolean;
  /** The controller that asked for this attempt, and hears of its progress. */
  order: { controller: string; requestId: number };
  progress: number;
}

export function newProgress(identity: Identity, voter: boolean, nextSeq: number, now: number): Progress {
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
    restUntil: -Infinity,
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
    copy: null,
    copiedChunks: 0,
    offerAnewAt: -Infinity,
    mark: newLagMark(),
    toldCaughtUp: false,
  };
}

/** Takes over new voters and learners, and keeps what is known of those that stay. Returns those that go. */
export function setConfiguration(
  leader: Leader,
  self: WorkerId,
  members: { voters: Identity[]; learners: Identity[] },
  nextSeq: number,
  now: number,
): Progress[] {
  leader.voters = members.voters;
  leader.learners = members.learners;
  const peers = new Map<WorkerId, Progress>();
  // Learners come first: one with the id of a voter is the new store of a worker that lost its old one.
  for (const identity of [...members.learners, ...members.voters]) {
    if (identity.id === self || peers.has(identity.id)) continue;
    const voter = hasIdentity(members.voters, identity);
    const known = leader.peers.get(identity.id);
    if (known?.storeId === identity.storeId) {
      known.voter = voter;
      peers.set(identity.id, known);
    } else {
      peers.set(identity.id, newProgress(identity, voter, nextSeq, now));
    }
  }
  const gone = [...leader.peers.values()].filter((progress) => peers.get(progress.id) !== progress);
  leader.peers = peers;
  return gone;
}

function counts(progress: Progress): boolean {
  return progress.voter || !holds('voters-only');
}

export function addUnapplied(leader: Leader, key: string, seq: number): void {
  leader.unapplied.set(key, { seq, previous: leader.unapplied.get(key) ?? null });
}

/** The newest entry for a key up to `throughSeq` that the table does not show yet. */
export function newestUnapplied(leader: Leader, key: string, throughSeq: number): number | null {
  for (let item = leader.unapplied.get(key) ?? null; item !== null; item = item.previous) {
    if (item.seq <= throughSeq) return item.seq;
  }
  return null;
}

/** The table shows all up to `appliedSeq`: the entries `applied` go from the index to the row cache. */
export function forgetApplied(
  leader: Leader,
  applied: readonly Entry[],
  appliedSeq: number,
  known: RowCache,
): void {
  // Keys of which something newer stays. Going backwards, the first entry for a key is all that counts.
  const settled = new Set<string>();
  for (let at = applied.length - 1; at >= 0; at -= 1) {
    const entry = applied[at];
    if (entry === undefined) continue;
    if (leader.idempotency.size > 0) {
      const scope = scopeOf(entryContent(entry).idempotencyKey);
      if (leader.idempotency.get(scope) === entry.seq) leader.idempotency.delete(scope);
    }
    if (hasSeveralChanges(entry)) {
      for (const key of changedKeys(entry)) forgetChange(leader, key, entry, appliedSeq, known, settled);
    } else {
      forgetChange(leader, keyText(entryKey(entry)), entry, appliedSeq, known, settled);
    }
  }
}

function forgetChange(
  leader: Leader,
  key: string,
  entry: Entry,
  appliedSeq: number,
  known: RowCache,
  settled: Set<string>,
): void {
  const newest = leader.unapplied.get(key);
  if (newest === undefined || settled.has(key)) return;
  if (holds('known-rows-follow-table')) know(known, leader.generation, key, entry);
  if (newest.seq <= appliedSeq) {
    leader.unapplied.delete(key);
    return;
  }
  let item = newest;
  while (item.previous !== null && item.previous.seq > appliedSeq) item = item.previous;
  item.previous = null;
  settled.add(key);
}

function know(known: RowCache, generation: CacheGeneration, key: string, entry: Entry): void {
  const change = hasSeveralChanges(entry) ? changeOf(entry, key) : entryContent(entry);
  const { version, contentType, value } = change;
  known.applied(generation, key, change.kind === 'delete' ? null : version, () => {
    // The value is copied: an entry's bytes are a small part of a large buffer, which they would keep alive.
    return { version, contentType, value: new Uint8Array(value) };
  });
}

/** The greatest position that a commit quorum holds durably, the leader itself among it. */
export function quorumSeq(leader: Leader, ownDurableSeq: number): number {
  const needed = (holds('commit-quorum') ? commitQuorum(leader.voters.length) : 1) - 1;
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

/** Voters other than the leader for which `test` holds reach the quorum together with it. */
export function quorumOfPeers(leader: Leader, test: (progress: Progress) => boolean): boolean {
  let missing = commitQuorum(leader.voters.length) - 1;
  if (missing === 0) return true;
  for (const progress of leader.peers.values()) {
    if (counts(progress) && test(progress)) missing -= 1;
    if (missing === 0) return true;
  }
  return false;
}
