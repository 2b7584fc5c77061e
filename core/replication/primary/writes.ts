/**
 * The primary's write path. Writes are evaluated serially against the latest state. Each write that changes
 * data gets the next log position and is acknowledged once a quorum has stored it.
 */
import { assert } from '../../assert.js';
import { evaluateTransaction, encodeResultForLog } from '../../operations/evaluate-transaction.js';
import {
  findKeyChange,
  readEntryTransactionResult,
  encodeLogEntryChanges,
  emptyValueBytes,
  type Change,
} from '../../protocol/wire/log-entry-changes.js';
import {
  encodeEntry,
  decodeEntryContent,
  toKeyString,
  keyStringToBytes,
  type EntryContent,
} from '../../protocol/wire/log-entry.js';
import { idempotencyLookupId, conflictWithRejectedWrite } from '../../protocol/model/idempotency.js';
import {
  notAppliedOutcome,
  type Precondition,
  type Version,
  type WriteOperation,
  type WriteOutcome,
  type NotAppliedOutcome,
  type WriteCallback,
} from '../../protocol/model/operation.js';
import { isRuleEnabled } from '../../safety-rules.js';
import type { ReplicaContext } from '../state/replica-context.js';
import {
  indexUnappliedEntry,
  latestUnappliedSeq,
  quorumDurableSeq,
  type LeaderState,
  type PendingWrite,
} from '../state/leader.js';
import {
  unchangedOutcome,
  type Transaction,
  type TransactionResult,
} from '../../protocol/model/transaction.js';
import { LatestState, type LoadedReadSet } from './latest-state.js';
import { nextLogTime } from '../state/partition-clock.js';
import type { Replica } from '../state/replica.js';
import type { LogEntryApplier } from '../table/log-entry-applier.js';
import { checkWriteAdmission, isReadOnly } from './request-admission.js';
import { noOpToResult, resultToNoOp, type IdempotencyLookup, type NoOpOutcome } from './idempotency.js';
import { isServingPrimary } from './read-lease.js';
import { operationKeyString, type ReadHandler } from './reads.js';
import { metadataOfPut } from '../../operations/key-operations.js';
import { earliestDeadline } from '../../protocol/model/row-metadata.js';

/**
 * The table state that a write needs. It must be read in the same event loop iteration in which the write is
 * evaluated.
 */
export interface StoredWriteState {
  /**
   * The key's stored version, or null if the key does not exist. For an unconditional write, this may be a
   * placeholder that only indicates that the key exists.
   */
  version: Version | null;
  /** Null if the write has no idempotency key. */
  idempotency: IdempotencyLookup | null;
  /** The read set of a transaction. */
  rows?: LoadedReadSet;
}

/** The content of a log entry that changes several keys. */
export interface ChangesEntry {
  key: Uint8Array;
  changes: readonly Change[];
  /** The ID of the entry's idempotency record, if it has one. */
  recordId?: string;
  /** The result to return, and to store for retries. */
  result?: TransactionResult;
}

interface WriteRequest {
  operation: WriteOperation;
  stored: StoredWriteState;
  done: WriteCallback;
}

const noResult = { result: null, stored: emptyValueBytes };

type AppliedOutcome = Extract<WriteOutcome, { type: 'applied' }>;

/** Evaluates writes, appends them to the log and acknowledges them on commit. */
export class WriteHandler {
  constructor(
    private readonly context: ReplicaContext,
    private readonly applier: LogEntryApplier,
    private readonly reads: ReadHandler,
  ) {}

  write(replica: Replica, operation: WriteOperation, stored: StoredWriteState, done: WriteCallback): void {
    const leader = replica.leader;
    assert(leader !== null && isServingPrimary(replica), 'a write requires a serving primary');
    // A retry needs no space. If it were rejected until its record has expired, it would be applied again.
    const before = isRuleEnabled('idempotency-before-precondition');
    if (before && this.answerRetry(replica, leader, operation, stored.idempotency, done)) return;
    const refuse = isReadOnly(operation) ? null : this.checkAdmission(leader, operation);
    if (refuse !== null) return this.context.respond(() => done(refuse));

    const request = { operation, stored, done };
    if (operation.transaction !== undefined)
      return this.transact(replica, leader, request, operation.transaction);
    const key = operationKeyString(operation);
    const newestSeq = latestUnappliedSeq(leader, key, Infinity);
    const current = newestSeq === null ? stored.version : this.versionAt(replica, newestSeq, key);
    if (!preconditionHolds(operation.precondition, current)) {
      const outcome = { type: 'preconditionFailed', current } as const;
      return this.answerNoOp(replica, leader, request, newestSeq ?? 0, outcome);
    }
    if (!before && this.answerRetry(replica, leader, operation, stored.idempotency, done)) return;
    if (operation.type === 'delete' && current === null)
      return this.answerNoOp(replica, leader, request, newestSeq ?? 0, { type: 'absent' });
    const { contentType, value } = operation;
    const kind = operation.type === 'delete' ? 'delete' : 'put';
    const metadata =
      kind === 'put' ? metadataOfPut(operation, nextLogTime(this.context, replica)) : undefined;
    const deadline = earliestDeadline(metadata);
    const part = {
      kind,
      created: current === null,
      contentType,
      value,
      metadata,
      deadline,
      result: null,
    } as const;
    const recordId = stored.idempotency?.recordId ?? '';
    indexUnappliedEntry(leader, key, this.add(replica, leader, operation.key, recordId, part, done), part);
  }

  private transact(
    replica: Replica,
    leader: LeaderState,
    request: WriteRequest,
    transaction: Transaction,
  ): void {
    const { operation, stored, done } = request;
    const state = new LatestState(this.context, replica, leader, stored.rows);
    const { changes, result } = evaluateTransaction(transaction, state, operation.headOnly);
    if (changes.length === 0)
      return this.answerNoOp(replica, leader, request, state.needSeq, unchangedOutcome(result));
    const recordId = stored.idempotency?.recordId ?? '';
    this.appendChanges(replica, leader, { key: operation.key, changes, recordId, result }, done);
    this.context.stats.operations.record(result.results);
  }

  /** Responds to a write that changes nothing. With `recordsNoOp`, an entry without changes stores the outcome. */
  private answerNoOp(
    replica: Replica,
    leader: LeaderState,
    { operation, stored, done }: WriteRequest,
    needSeq: number,
    outcome: NoOpOutcome,
  ): void {
    if (operation.recordsNoOp !== true || stored.idempotency === null)
      return this.answerAsRead(replica, leader, needSeq, outcome, done);
    const { recordId } = stored.idempotency;
    const entry = { key: operation.key, changes: [], recordId, result: noOpToResult(operation, outcome) };
    this.appendChanges(replica, leader, entry, (logged) =>
      done(logged.type === 'applied' ? outcome : logged),
    );
  }

  /** Returns why this primary cannot accept a write now, or null if it can. */
  checkAdmission(leader: LeaderState, operation: WriteOperation): NotAppliedOutcome | null {
    return checkWriteAdmission(this.context, this.applier, leader, operation);
  }

  /** Appends an entry that changes several keys. The caller must have checked that it is admissible. */
  appendChanges(replica: Replica, leader: LeaderState, entry: ChangesEntry, done: WriteCallback): void {
    const { changes, recordId = '' } = entry;
    const { result, stored } = entry.result === undefined ? noResult : encodeResultForLog(entry.result);
    const value = encodeLogEntryChanges(changes, stored);
    const deadline = changes.reduce((at, { metadata }) => Math.min(at, earliestDeadline(metadata)), Infinity);
    const part = { kind: 'changes', created: false, contentType: '', value, deadline, result } as const;
    const seq = this.add(replica, leader, entry.key, recordId, part, done);
    for (const change of changes) {
      const text = toKeyString(change.key);
      indexUnappliedEntry(leader, text, seq, change);
    }
  }

  /**
   * Handles a write whose idempotency key has been used before. A retry of the same request receives the
   * original outcome, and its precondition is not checked again. A different request is rejected.
   *
   * @returns False if the idempotency key is new, in which case the caller must perform the write.
   */
  answerRetry(
    replica: Replica,
    leader: LeaderState,
    operation: WriteOperation,
    lookup: IdempotencyLookup | null,
    done: WriteCallback,
  ): boolean {
    if (lookup === null) return false;
    const seq = leader.idempotency.get(idempotencyLookupId(lookup.recordId));
    const first = seq === undefined ? undefined : replica.log.entryAt(seq);
    const content = first === undefined ? undefined : decodeEntryContent(first);
    const inFlight = seq !== undefined && seq > replica.log.commitSeq;
    if (inFlight && !isRuleEnabled('idempotency-in-flight')) return false;
    const record = content ?? lookup.reply;
    if (record === null) return false;
    const result =
      first === undefined ? keyStringToBytes(lookup.reply?.result ?? '') : readEntryTransactionResult(first);
    const noOp = resultToNoOp(operation, result);
    if (record.idempotencyKey !== lookup.recordId) {
      const wasRejected = noOp !== null && noOp.type !== 'absent';
      const text = wasRejected
        ? conflictWithRejectedWrite
        : 'the idempotency key was used for another request';
      this.context.respond(() => done(notAppliedOutcome('idempotencyConflict', text)));
      return true;
    }
    const pending = inFlight && noOp === null ? leader.pending.find((write) => write.seq === seq) : undefined;
    if (pending !== undefined) {
      pending.retries.push(done);
      return true;
    }
    const outcome: AppliedOutcome = {
      type: 'applied',
      version: record.version,
      partition: replica.partition,
      created: record.created,
      replayed: true,
      acks: this.ackCount(leader, record.version.seq),
    };
    if (operation.type === 'transaction') outcome.result = result;
    // Without a quorum, the outcome must be unknown, because the first attempt may have been applied.
    const refused: WriteOutcome = { type: 'unknown', reason: 'too few replicas responded' };
    this.answerAsRead(replica, leader, seq ?? 0, noOp ?? outcome, done, refused);
    return true;
  }

  private versionAt(replica: Replica, seq: number, key: string): Version | null {
    const entry = replica.log.unappliedAt(seq);
    return findKeyChange(entry, key).kind === 'delete' ? null : { epoch: entry.epoch, seq };
  }

  private add(
    replica: Replica,
    leader: LeaderState,
    key: Uint8Array,
    idempotencyKey: string,
    part: Pick<EntryContent, 'kind' | 'created' | 'contentType' | 'value' | 'metadata'> &
      Pick<PendingWrite, 'result' | 'deadline'>,
    done: WriteCallback,
  ): number {
    const { context } = this;
    const { kind, created, contentType, value, metadata, result, deadline } = part;
    const content: EntryContent = {
      kind,
      version: { epoch: leader.epoch, seq: replica.log.lastSeq + 1 },
      logTime: nextLogTime(context, replica),
      created,
      key,
      contentType,
      idempotencyKey,
      metadata,
      value,
    };
    const entry = encodeEntry(content, context.checksum);
    replica.log.append(entry);
    if (idempotencyKey !== '') leader.idempotency.set(idempotencyLookupId(idempotencyKey), entry.seq);
    const { version } = content;
    leader.pending.push({
      seq: entry.seq,
      version,
      created,
      bytes: entry.bytes.length,
      deadline,
      acceptedAt: context.now,
      submittedAt: context.now,
      done,
      result,
      retries: [],
    });
    leader.pendingBytes += entry.bytes.length;
    context.recordEntry(entry);
    context.wantFlush(replica);
    return entry.seq;
  }

  /**
   * Responds to a write that changes nothing, such as one whose precondition failed. It is treated like a
   * linearizable read: the response waits until the log is committed through `needSeq` and leadership is
   * confirmed.
   */
  private answerAsRead(
    replica: Replica,
    leader: LeaderState,
    needSeq: number,
    outcome: WriteOutcome,
    done: WriteCallback,
    refused: WriteOutcome | null = null,
  ): void {
    if (!isRuleEnabled('no-op-write-is-a-read')) return this.context.respond(() => done(outcome));
    this.reads.confirm(replica, leader, outcome, done, needSeq, refused);
  }

  /**
   * Advances the commit position. Call this whenever any replica, including this one, has made more of the
   * log durable.
   */
  advanceCommit(replica: Replica, leader: LeaderState): void {
    if (!leader.active || replica.stalled) return;
    const own = isRuleEnabled('commit-after-local-durable')
      ? replica.log.durable.lastSeq
      : replica.log.lastSeq;
    const seq = quorumDurableSeq(leader, own);
    if (seq > replica.log.commitSeq) {
      assert(seq <= replica.log.lastSeq, 'the commit position must not exceed the log');
      replica.log.markCommitted(seq);
      this.answerCommitted(replica, leader);
      if (replica.commitWaiters.length > 0) this.notifyWaiters(replica);
      this.applier.wake(replica);
    }
    this.reads.answerWaiting(replica, leader);
  }

  private notifyWaiters(replica: Replica): void {
    for (const waiter of replica.commitWaiters.splice(0)) this.context.respond(waiter);
  }

  private answerCommitted(replica: Replica, leader: LeaderState): void {
    let count = 0;
    let deadline = Infinity;
    for (const write of leader.pending) {
      if (write.seq > replica.log.commitSeq) break;
      count += 1;
      deadline = Math.min(deadline, write.deadline);
      leader.pendingBytes -= write.bytes;
      this.context.stats.committed(write.acceptedAt, this.context.now);
      const outcome: AppliedOutcome = {
        type: 'applied',
        version: write.version,
        partition: replica.partition,
        created: write.created,
        replayed: false,
        acks: this.ackCount(leader, write.seq),
      };
      if (write.result !== null) outcome.result = write.result;
      if (this.context.stats.keepsTimes) {
        const { acceptedAt, submittedAt } = write;
        outcome.times = { acceptedAt, submittedAt, quorumAt: this.context.now };
      }
      this.context.respond(() => write.done(outcome));
      for (const repeat of write.retries) this.context.respond(() => repeat({ ...outcome, replayed: true }));
    }
    leader.pending.splice(0, count);
    if (deadline < Infinity)
      this.context.respond(() => this.context.deadlineCommitted(replica.partition, deadline));
  }

  private ackCount(leader: LeaderState, seq: number): number {
    let count = 1;
    for (const progress of leader.peers.values()) if (progress.voter && progress.matchSeq >= seq) count += 1;
    return count;
  }
}

function preconditionHolds(precondition: Precondition, current: Version | null): boolean {
  const matches = precondition.versions?.some(
    (version) => version.epoch === current?.epoch && version.seq === current.seq,
  );
  if (precondition.type === 'none') return true;
  if (precondition.type === 'ifMatch') return matches ?? current !== null;
  return !(matches ?? current !== null);
}
