/**
 * The coordinator side of cross-partition transactions, for all partitions that this worker leads. It collects
 * the votes of an attempt and decides it.
 *
 * An attempt can commit only through the log of the primary that started it, in the same epoch. No abort is
 * therefore recorded: an attempt that is neither running nor has a commit record can never commit.
 */
import { lockWaitMs } from '../../limits.js';
import type { TransactionMessageOf } from '../../protocol/messages/transaction-message.js';
import {
  notAppliedOutcome,
  type NotAppliedOutcome,
  type NotAppliedReason,
  type WriteOperation,
  type WriteOutcome,
  type WriteCallback,
} from '../../protocol/model/operation.js';
import type { TransactionPart } from '../../protocol/model/transaction-parts.js';
import {
  commitRecordKey,
  coordinatorPartitionOf,
  encodeCommitRecord,
  formatAttemptId,
  type AttemptId,
} from '../../protocol/model/transaction-records.js';
import {
  decodeTransactionResult,
  encodeTransaction,
  encodeTransactionResult,
  tooLargeOutcome,
  unchangedOutcome,
} from '../../protocol/model/transaction.js';
import { buildPutChange, type Change } from '../../protocol/wire/log-entry-changes.js';
import type { WorkerId } from '../../ring/ring-record.js';
import { isRuleEnabled } from '../../safety-rules.js';
import type { IdempotencyLookup } from '../primary/idempotency.js';
import { LatestState } from '../primary/latest-state.js';
import type { LeaderState } from '../state/leader.js';
import {
  abortTimeOf,
  planTransaction,
  type Attempt,
  type TransactionRequest,
  reserveVotes,
  trimVote,
} from './attempt.js';
import type { CommitResolver } from './commit-resolver.js';
import { locksOfTransaction } from './lock-set.js';
import { CombinedResult, evaluatePart } from './part-results.js';
import {
  malformedTransaction,
  steppedDown,
  type LoadedPart,
  type TransactionRuntime,
} from './transaction-runtime.js';
import type { TransactionAbortReason } from './transaction-stats.js';
import { overloadedOutcome } from '../../rejections.js';

const timedOut = notAppliedOutcome('blocked', 'the transaction could not lock all of its keys in time');
const outOfMemory = overloadedOutcome('transaction_reads', 'unavailable');
const unresolved: WriteOutcome = {
  type: 'unknown',
  reason: 'the transaction is committed, but a partition has not confirmed that it has applied its part',
};

const abortReasons: Partial<Record<NotAppliedReason, TransactionAbortReason>> = {
  blocked: 'timeout',
  overloaded: 'overloaded',
  full: 'disk_full',
};

export class TransactionCoordinator {
  private readonly attempts = new Map<AttemptId, Attempt>();
  /** The number of attempts that each primary has started. */
  private readonly counters = new WeakMap<LeaderState, number>();

  constructor(
    private readonly runtime: TransactionRuntime,
    private readonly resolver: CommitResolver,
  ) {}

  begin(
    partition: number,
    write: WriteOperation,
    lookup: IdempotencyLookup | null,
    done: WriteCallback,
  ): void {
    const { runtime } = this;
    const { context } = runtime;
    const primary = runtime.primary(partition);
    if ('type' in primary) return this.respond({ done }, primary);
    const plan = planTransaction(write, partition, context.ring?.partitionCount ?? 1);
    if (plan === null) return this.respond({ done }, malformedTransaction);
    const request: TransactionRequest = {
      ...plan,
      primary,
      operation: { ...write, transaction: plan.own.transaction },
      done,
      giveUpAt: context.now + lockWaitMs(context.limits),
      // A single participant is in lock order anyway.
      waits: plan.others.length === 1,
      allowsLargeVotes: false,
    };
    if (this.replay(request, lookup)) return;
    const refusal = plan.isReadOnly ? null : runtime.writes.checkAdmission(primary.leader, request.operation);
    if (refusal === null) this.start(request);
    else this.respond(request, refusal);
  }

  private start(request: TransactionRequest): void {
    const { primary, others, waits } = request;
    const { replica, leader } = primary;
    const missing = others.find(({ partition }) => this.runtime.workerOf(partition) === null);
    if (missing !== undefined) return this.respond(request, unreachable(missing.partition));
    const counter = (this.counters.get(leader) ?? 0) + 1;
    this.counters.set(leader, counter);
    const attempt: Attempt = {
      id: formatAttemptId(
        replica.partition,
        isRuleEnabled('attempt-id-has-epoch') ? leader.epoch : 0,
        counter,
      ),
      request,
      stage: 'preparing',
      workers: new Map(),
      awaited: new Set(),
      votes: [],
      result: new CombinedResult(request.transaction),
      ticket: null,
      // The client is unknown here, so attempts of the same size share an account.
      memory: this.runtime.memory.open(
        'votes',
        request.allowsLargeVotes ? 'large' : `${others.length} parts`,
      ),
    };
    this.attempts.set(attempt.id, attempt);
    const isOrdered = waits && isRuleEnabled('waiting-prepares-are-ordered');
    this.prepare(attempt, isOrdered ? others.slice(0, 1) : others);
  }

  /** Sends the prepares for `parts`. Continues with the coordinator partition if no vote is outstanding. */
  private prepare(attempt: Attempt, parts: readonly TransactionPart[]): void {
    const { id, request, result } = attempt;
    if (!reserveVotes(attempt, parts)) return this.fail(attempt, outOfMemory);
    for (const { partition, transaction } of parts) {
      const worker = this.runtime.workerOf(partition);
      if (worker === null) return this.fail(attempt, unreachable(partition));
      attempt.workers.set(partition, worker);
      attempt.awaited.add(partition);
      this.runtime.send(worker, {
        type: 'txnPrepare',
        attempt: id,
        partition,
        waits: request.waits,
        isReadOnly: request.isReadOnly,
        allowsLargeVote: request.allowsLargeVotes,
        wantsConditionRows: !result.conditionRows.isTooLarge,
        // Once the reads are too large, the attempt only determines which error to return.
        part: encodeTransaction(result.readRows.isTooLarge ? { ...transaction, reads: [] } : transaction),
      });
    }
    if (attempt.awaited.size === 0) this.lock(attempt);
  }

  voted(from: WorkerId, message: TransactionMessageOf<'txnVote'>): void {
    const { attempt: id, partition, token, result } = message;
    if (!this.attempts.has(id)) {
      // The participant holds locks for an attempt that has ended, possibly with a commit.
      if (isRuleEnabled('stray-vote-is-inquiry')) return this.inquired(from, message);
      return this.sendAbort(from, id, partition);
    }
    const attempt = this.takeAwaited(from, message, 'preparing');
    const part = attempt?.request.others.find((other) => other.partition === partition);
    if (attempt === null || part === undefined) return;
    attempt.votes.push({ partition, token, hasChanges: result.hasChanges });
    attempt.result.add(part, result);
    trimVote(attempt, part, result);
    const next = attempt.workers.size;
    this.prepare(attempt, attempt.request.others.slice(next, next + 1));
  }

  refused(from: WorkerId, message: TransactionMessageOf<'txnRefusal'>): void {
    const attempt = this.takeAwaited(from, message, 'preparing');
    if (attempt === null) return;
    const { cause, reason, detail } = message;
    if (cause === 'notApplied') return this.fail(attempt, notAppliedOutcome(reason, detail));
    if (cause === 'tooLarge') return this.reject(attempt, tooLargeOutcome);
    attempt.request.allowsLargeVotes ||= cause === 'large';
    this.restart(attempt, cause === 'large' ? 'large_result' : 'conflict');
  }

  /** Returns the attempt that is waiting for this response, and stops waiting. Returns null for any other. */
  private takeAwaited(
    from: WorkerId,
    { attempt: id, partition }: { attempt: AttemptId; partition: number },
    stage: Attempt['stage'],
  ): Attempt | null {
    const attempt = this.attempts.get(id);
    if (attempt?.stage !== stage || attempt.workers.get(partition) !== from) return null;
    return attempt.awaited.delete(partition) ? attempt : null;
  }

  /** Waits for the keys of the coordinator partition, which is last in the lock order, and loads their rows. */
  private lock(attempt: Attempt): void {
    const { runtime } = this;
    const { primary, operation, own, isReadOnly } = attempt.request;
    attempt.stage = 'locking';
    const load = () =>
      runtime.read(
        (host) => host.loadPart(own.partition, operation, Infinity),
        (loaded) => {
          if (attempt.stage === 'locking' && (isReadOnly || !runtime.isPaused(load)))
            this.decide(attempt, loaded);
        },
      );
    if (!isRuleEnabled('decision-waits-for-locks')) return load();
    const locks = locksOfTransaction(own.transaction);
    const refuse = (outcome: NotAppliedOutcome) => this.fail(attempt, outcome);
    attempt.ticket = runtime.locksOf(primary).request({ locks, takes: true, proceed: load, refuse });
  }

  /** Checks the idempotency key, evaluates the last part and appends the decision, all in one step. */
  private decide(attempt: Attempt, loaded: LoadedPart): void {
    const { runtime } = this;
    const { request, result } = attempt;
    const { primary, own, operation } = request;
    // Later requests are evaluated after this one, and their entries follow its entry in the log.
    this.unlock(attempt);
    if (typeof loaded === 'string') return this.reject(attempt, tooLargeOutcome);
    if ('type' in loaded) return this.fail(attempt, loaded);
    const notServing = runtime.checkServing(primary);
    if (notServing !== null) return this.fail(attempt, notServing);

    const state = new LatestState(runtime.context, primary.replica, primary.leader, loaded.rows);
    const evaluated = evaluatePart(own.transaction, state);
    result.add(own, evaluated.result);
    const rejection = result.rejection();
    // Another copy of the request may have committed meanwhile, and may be the reason why a condition fails.
    const checksRetry =
      rejection === null
        ? isRuleEnabled('retry-checked-at-decision')
        : isRuleEnabled('retry-checked-before-conditions');
    if (checksRetry && this.replay(request, loaded.idempotency)) return this.abort(attempt, 'duplicate');
    if (rejection !== null || !result.hasChanges) return this.confirm(attempt, evaluated.needSeq);
    const refusal = runtime.writes.checkAdmission(primary.leader, operation);
    if (refusal === null) this.commit(attempt, evaluated.changes, loaded.idempotency);
    else this.fail(attempt, refusal);
  }

  /** Appends the decision. The commit of this entry is the serialization point of the transaction. */
  private commit(attempt: Attempt, ownChanges: readonly Change[], lookup: IdempotencyLookup | null): void {
    const { runtime, resolver } = this;
    const { id, request, votes } = attempt;
    const { primary, operation } = request;
    const record = votes.filter(({ hasChanges }) => hasChanges);
    const changes = [...ownChanges];
    if (record.length > 0)
      changes.push(buildPutChange(commitRecordKey(id), encodeCommitRecord(record), true));
    const participants = record.map(({ partition }) => ({ partition, version: null }));
    const result = { ...attempt.result.output(), commit: { attempt: id, participants } };
    const recordId = lookup?.recordId ?? '';
    attempt.stage = 'committing';
    runtime.append(primary, { key: operation.key, changes, recordId, result }, (outcome) => {
      if (outcome.type === 'notApplied') return this.fail(attempt, outcome);
      this.end(attempt);
      // If the outcome is unknown, the participants learn it from the next primary.
      if (outcome.type !== 'applied') return this.respond(request, outcome);
      runtime.context.stats.transactions.commits += 1;
      for (const { partition, hasChanges } of votes)
        if (!hasChanges) this.sendAbort(runtime.workerOf(partition), id, partition);
      if (record.length > 0) resolver.start(primary, id, record);
      this.respondWhenResolved(request, outcome);
    });
    if (record.length > 0 && !isRuleEnabled('resolve-after-decision-commit'))
      resolver.start(primary, id, record);
  }

  /** Completes an attempt that writes nothing. Its result is confirmed like a linearizable read. */
  private confirm(attempt: Attempt, needSeq: number): void {
    attempt.stage = 'confirming';
    this.runtime.confirm(attempt.request.primary, needSeq, (failure) => {
      const { id, request, stage, votes, workers } = attempt;
      if (stage !== 'confirming') return;
      if (failure !== null) return this.fail(attempt, failure);
      // Intents are held for as long as the attempt runs. Read locks may have been dropped.
      if (!request.isReadOnly || votes.length === 0) return this.finishUnchanged(attempt);
      attempt.stage = 'validating';
      for (const { partition, token } of votes) {
        attempt.awaited.add(partition);
        this.runtime.send(workers.get(partition) ?? null, {
          type: 'txnValidate',
          attempt: id,
          partition,
          token,
        });
      }
    });
  }

  validated(from: WorkerId, message: TransactionMessageOf<'txnValidated'>): void {
    const attempt = this.takeAwaited(from, message, 'validating');
    if (attempt === null) return;
    attempt.workers.delete(message.partition);
    if (!message.isValid && isRuleEnabled('read-locks-validated')) this.restart(attempt, 'conflict');
    else if (attempt.awaited.size === 0) this.finishUnchanged(attempt);
  }

  private finishUnchanged(attempt: Attempt): void {
    const rejection = attempt.result.rejection();
    if (rejection !== null) return this.reject(attempt, unchangedOutcome(rejection));
    this.runtime.context.stats.transactions.reads += 1;
    this.abort(attempt, null);
    this.respond(attempt.request, unchangedOutcome(attempt.result.output()));
  }

  /** Responds to a retry with the outcome of the first request. Returns false if the idempotency key is new. */
  private replay(request: TransactionRequest, lookup: IdempotencyLookup | null): boolean {
    const { runtime } = this;
    const { primary, operation } = request;
    const done = runtime.inStep((outcome: WriteOutcome) => this.respondWhenResolved(request, outcome));
    return runtime.writes.answerRetry(primary.replica, primary.leader, operation, lookup, done);
  }

  /** Responds with the outcome of a decision once all participants have applied it, and adds their versions. */
  private respondWhenResolved(request: TransactionRequest, outcome: WriteOutcome): void {
    const encoded = outcome.type === 'applied' ? outcome.result : undefined;
    const result = encoded === undefined || encoded.length === 0 ? null : decodeTransactionResult(encoded);
    if (outcome.type !== 'applied' || result?.commit === undefined || result.commit.participants.length === 0)
      return this.respond(request, outcome);
    const { attempt, participants } = result.commit;
    if (!this.resolver.has(attempt)) {
      // Only the primary that has loaded all commit records can conclude that the attempt is resolved.
      const { replica, leader } = request.primary;
      if (replica.leader !== leader || this.attempts.has(attempt)) return this.respond(request, unresolved);
      this.resolver.fetchVersions(
        attempt,
        participants.map(({ partition }) => partition),
      );
    }
    this.resolver.whenResolved(attempt, (versions) => {
      if (versions === null) return this.respond(request, unresolved);
      for (const participant of participants)
        participant.version = versions.get(participant.partition) ?? null;
      this.respond(request, { ...outcome, result: encodeTransactionResult(result) });
    });
  }

  /** Sends the outcome of an attempt to a participant. Sends nothing while that outcome is open or not known here. */
  inquired(from: WorkerId, { attempt, partition }: { attempt: AttemptId; partition: number }): void {
    const { runtime } = this;
    if (this.attempts.has(attempt) && isRuleEnabled('inquiry-waits-for-attempt')) return;
    const token = this.resolver.tokenOf(attempt, partition);
    if (token !== null)
      return runtime.send(from, { type: 'txnResolve', attempt, partition, token, wantsAck: true });
    const primary = runtime.primary(coordinatorPartitionOf(attempt));
    if ('type' in primary) return;
    if (!isRuleEnabled('presumed-abort-needs-lease')) return this.sendAbort(from, attempt, partition);
    // A deposed primary does not know the attempts of its successor.
    runtime.confirm(primary, 0, (failure) => {
      if (failure === null) this.sendAbort(from, attempt, partition);
    });
  }

  tick(): void {
    const { runtime } = this;
    const waitMs = lockWaitMs(runtime.context.limits);
    for (const attempt of this.attempts.values()) {
      const isOverdue = runtime.context.now >= abortTimeOf(attempt, waitMs);
      if (isOverdue && (attempt.stage !== 'committing' || !isRuleEnabled('no-timeout-after-decision')))
        this.fail(attempt, timedOut);
    }
    this.failUnreachable();
  }

  /** Aborts the attempts that are waiting for a worker that has disconnected or is no longer the primary. */
  failUnreachable(): void {
    for (const attempt of this.attempts.values()) {
      const { awaited, workers } = attempt;
      const lost = [...awaited].find(
        (partition) => this.runtime.workerOf(partition) !== workers.get(partition),
      );
      if (lost !== undefined) this.fail(attempt, unreachable(lost));
    }
  }

  steppedDown(leader: LeaderState): void {
    for (const attempt of this.attempts.values())
      if (attempt.request.primary.leader === leader && attempt.stage !== 'committing')
        this.fail(attempt, steppedDown);
  }

  get isIdle(): boolean {
    return this.attempts.size === 0;
  }

  private restart(attempt: Attempt, reason: TransactionAbortReason): void {
    const { request } = attempt;
    this.abort(attempt, reason);
    request.waits = request.allowsLargeVotes || isRuleEnabled('second-attempt-waits');
    this.runtime.context.stats.transactions.restarts += 1;
    this.start(request);
  }

  private reject(attempt: Attempt, outcome: WriteOutcome): void {
    this.abort(attempt, 'rejected');
    this.respond(attempt.request, outcome);
  }

  private fail(attempt: Attempt, outcome: NotAppliedOutcome): void {
    this.abort(attempt, abortReasons[outcome.reason] ?? 'unavailable');
    this.respond(attempt.request, outcome);
  }

  /** Ends an attempt without a commit, and releases its participants. A null `reason` is not counted. */
  private abort(attempt: Attempt, reason: TransactionAbortReason | null): void {
    this.end(attempt);
    if (reason !== null) this.runtime.context.stats.transactions.aborts[reason] += 1;
    for (const partition of attempt.workers.keys())
      this.sendAbort(this.runtime.workerOf(partition), attempt.id, partition);
  }

  private end(attempt: Attempt): void {
    this.attempts.delete(attempt.id);
    attempt.memory.release();
    if (!isRuleEnabled('no-decision-after-abort')) return;
    attempt.stage = 'ended';
    this.unlock(attempt);
  }

  private unlock(attempt: Attempt): void {
    if (attempt.ticket !== null) attempt.request.primary.leader.locks?.release(attempt.ticket);
    attempt.ticket = null;
  }

  private sendAbort(to: WorkerId | null, attempt: AttemptId, partition: number): void {
    this.runtime.send(to, { type: 'txnResolve', attempt, partition, token: null, wantsAck: false });
  }

  private respond({ done }: Pick<TransactionRequest, 'done'>, outcome: WriteOutcome): void {
    this.runtime.context.respond(() => done(outcome));
  }
}

function unreachable(partition: number): NotAppliedOutcome {
  return notAppliedOutcome('unavailable', `the primary of partition ${partition} cannot be reached`);
}
