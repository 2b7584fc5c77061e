/**
 * Single-key reads. The primary serves committed state while it holds a read lease; without one, the response
 * waits until a quorum confirms that it is still the primary. Any replica can serve reads that allow stale
 * data.
 */
import { assert } from '../../assert.js';
import { findKeyChange } from '../../protocol/wire/log-entry-changes.js';
import {
  decodeEntryContent,
  isMultiKeyEntry,
  toKeyString,
  type Entry,
} from '../../protocol/wire/log-entry.js';
import {
  notAppliedOutcome,
  type Operation,
  type ReadOperation,
  type ReadOutcome,
  type Row,
  type NotAppliedOutcome,
  type ReadCallback,
} from '../../protocol/model/operation.js';
import { isRuleEnabled } from '../../safety-rules.js';
import type { ReplicaContext } from '../state/replica-context.js';
import { latestUnappliedSeq, withRenewal, type LeaderState, type PendingRead } from '../state/leader.js';
import type { Replica } from '../state/replica.js';
import type { CachedRow } from '../state/row-cache.js';
import {
  nextLeadershipCheckRound,
  primaryStalenessMs,
  hasReadLease,
  isRoundAckedByQuorum,
  isServingPrimary,
} from './read-lease.js';
import { overloadedOutcome } from '../../rejections.js';

/**
 * Sentinel result of a cache lookup. It means that the key's latest value is in the in-memory log, so the
 * table need not be read.
 */
const isUnapplied: CachedRow = { version: null, row: null };

/** The key of an operation, and its cached string form. */
export type OperationKey = Pick<Operation, 'key' | 'keyText'>;

/** Serves reads and queues those that wait for a quorum or a commit. */
export class ReadHandler {
  constructor(private readonly context: ReplicaContext) {}

  /**
   * Looks up the key of an operation in the primary's memory, to avoid a table read.
   *
   * @returns The cached row, or undefined if the table must be read. If the key's latest value is still in
   *   the in-memory log, returns the sentinel `isUnapplied`.
   */
  known(replica: Replica, operation: OperationKey, isRead: boolean): CachedRow | undefined {
    const { leader } = replica;
    if (leader === null || !isServingPrimary(replica)) return undefined;
    const text = operationKeyString(operation);
    if (latestUnappliedSeq(leader, text, isRead ? highestReadableSeq(replica) : Infinity) !== null)
      return isUnapplied;
    return this.context.rowCache.get(leader.generation, text);
  }

  read(replica: Replica, operation: ReadOperation, row: Row | null, done: ReadCallback): void {
    const leader = replica.leader;
    assert(leader !== null && isServingPrimary(replica), 'a linearizable read requires a serving primary');
    const key = operationKeyString(operation);
    const throughSeq = highestReadableSeq(replica);
    const seq = latestUnappliedSeq(leader, key, throughSeq);
    if (seq === null && row?.omittedBytes === undefined)
      this.context.rowCache.read(leader.generation, key, row);
    const written = seq === null ? row : rowOf(replica.log.unappliedAt(seq), key);
    const outcome = buildReadOutcome(replica, written && withRenewal(leader, key, written, throughSeq), null);
    if (this.confirmByLease(replica, leader)) this.context.respond(() => done(outcome));
    else this.confirm(replica, leader, outcome, done);
  }

  /**
   * Returns whether a read of committed state may be answered immediately, and counts it if so. Otherwise the
   * caller must use {@link confirm}, which costs several allocations.
   */
  confirmByLease(replica: Replica, leader: LeaderState): boolean {
    if (!hasReadLease(this.context, replica, leader)) return false;
    leader.readAt = this.context.now;
    this.context.stats.readsByLease += 1;
    return true;
  }

  /**
   * Serves a single-key read from this replica's committed data, without contacting the primary. This is
   * allowed if the read is eventually consistent, or if it specifies a `minVersion` that this replica has
   * reached. Returns false if the read was not served.
   */
  readAsReplica(replica: Replica, operation: ReadOperation, row: Row | null, done: ReadCallback): boolean {
    const { minVersion, consistency } = operation;
    if (minVersion === null && consistency !== 'eventual') return false;
    if (!this.answersAsReplica(replica)) return false;
    const throughSeq = replica.log.durableCommitSeq;
    if (minVersion !== null && throughSeq < minVersion.seq) return false;
    const seq = this.committedEntry(replica, operationKeyString(operation), throughSeq);
    const newest = seq === null ? row : rowOf(replica.log.unappliedAt(seq), operationKeyString(operation));
    const outcome = buildReadOutcome(replica, newest, this.staleMs(replica));
    this.context.stats.readsByReplica += 1;
    this.context.respond(() => done(outcome));
    return true;
  }

  /** Returns whether the table and the in-memory log tail together contain all locally committed state. */
  answersAsReplica({ tableBusy, deleting, log }: Replica): boolean {
    if (tableBusy || deleting || log.syncedEpoch === 0) return false;
    // If a snapshot failed to replace the table, the in-memory tail starts after the snapshot until all
    // pending log commands complete.
    return log.tailBase <= log.appliedSeq;
  }

  /** Returns an upper bound on this replica's staleness in milliseconds, or null if it is unknown. */
  private staleMs(replica: Replica): number | null {
    const { now } = this.context;
    const { leader, freshAt } = replica;
    if (leader === null || !isServingPrimary(replica))
      return freshAt === null ? null : Math.max(0, now - freshAt);
    // A read keeps the lease renewed, so that subsequent reads report a staleness of 0.
    leader.readAt = now;
    return primaryStalenessMs(this.context, replica, leader);
  }

  private committedEntry(replica: Replica, key: string, throughSeq: number): number | null {
    const { leader } = replica;
    if (leader !== null && isServingPrimary(replica)) return latestUnappliedSeq(leader, key, throughSeq);
    return replica.log.committedChanges(throughSeq).byKey.get(key)?.entry?.seq ?? null;
  }

  /**
   * Delays a response until it is safe to return as a linearizable read, then calls `done(outcome)`. Two
   * conditions must be met:
   *
   * - The log is committed up to position `needSeq`.
   * - A read lease or a quorum confirms that this replica is still the leader.
   *
   * On failure, `done` receives `refused`, or a `noQuorum` error if `refused` is null.
   */
  confirm<T>(
    replica: Replica,
    leader: LeaderState,
    outcome: T,
    done: (outcome: NoInfer<T> | NotAppliedOutcome) => void,
    needSeq = 0,
    refused: T | null = null,
  ): void {
    this.answer(replica, leader, {
      needSeq,
      round: nextLeadershipCheckRound(leader),
      giveUpAt: this.context.now + this.context.limits.requestDeadlineMs,
      answer: () => done(outcome),
      refuse: (detail) => done(refused ?? notAppliedOutcome('noQuorum', detail)),
    });
  }

  /**
   * Completes a read immediately if that is safe. Otherwise queues it until a lease, a confirmation or a
   * commit allows it.
   */
  answer(replica: Replica, leader: LeaderState, read: PendingRead): void {
    leader.readAt = this.context.now;
    const leased = hasReadLease(this.context, replica, leader);
    if (isReady(replica, leader, read, leased)) return this.answerNow(read, leased);
    if (leader.reads.length >= 10_000) {
      return this.context.respond(() => read.refuse(overloadedOutcome('quorum_reads').detail));
    }
    leader.reads.push(read);
    leader.wantsRound = true;
    this.context.wantFlush(replica);
  }

  private answerNow(read: PendingRead, leased: boolean): void {
    if (leased) this.context.stats.readsByLease += 1;
    else this.context.stats.readsByRound += 1;
    this.context.respond(read.answer);
  }

  /**
   * Completes the queued reads that are now safe. Call this after leases, confirmations or the commit
   * position have advanced.
   */
  answerWaiting(replica: Replica, leader: LeaderState): void {
    if (leader.reads.length === 0 || !isServingPrimary(replica)) return;
    const leased = hasReadLease(this.context, replica, leader);
    leader.reads = leader.reads.filter((read) => {
      if (!isReady(replica, leader, read, leased)) return true;
      this.answerNow(read, false);
      return false;
    });
  }

  expire(leader: LeaderState): void {
    leader.reads = leader.reads.filter((read) => {
      if (this.context.now < read.giveUpAt) return true;
      this.context.respond(() => read.refuse('too few replicas responded'));
      return false;
    });
  }
}

function isReady(replica: Replica, leader: LeaderState, read: PendingRead, leased: boolean): boolean {
  return read.needSeq <= replica.log.commitSeq && (leased || isRoundAckedByQuorum(leader, read.round));
}

/**
 * Returns an operation's key as a string. The string is cached on the operation, because it is needed both
 * before and after the table read.
 */
export function operationKeyString(operation: OperationKey): string {
  operation.keyText ??= toKeyString(operation.key);
  return operation.keyText;
}

/** Returns the latest log position that reads may observe. */
export function highestReadableSeq(replica: Replica): number {
  return isRuleEnabled('committed-reads') ? replica.log.commitSeq : replica.log.lastSeq;
}

function rowOf(entry: Entry, key: string): Row | null {
  const content = isMultiKeyEntry(entry) ? findKeyChange(entry, key) : decodeEntryContent(entry);
  if (content.kind === 'delete') return null;
  const { version, contentType, value, metadata } = content;
  return { version, contentType, value, metadata };
}

export function buildReadOutcome(replica: Replica, row: Row | null, staleMs: number | null): ReadOutcome {
  const { partition } = replica;
  if (row === null) return { type: 'missing', partition, staleMs };
  return { type: 'found', row, valueBytes: row.omittedBytes ?? row.value.length, partition, staleMs };
}
