/**
 * The participant side of cross-partition transactions, for all partitions that this worker leads.
 *
 *   prepare ──▶ waiting for locks ──▶ evaluated ──┬─▶ intent committed ──▶ vote ──▶ resolve ──▶ unlocked
 *                                                 └─▶ (read-only) confirmed ──▶ vote ──▶ validate ──▶ unlocked
 *
 * A part without an intent exists only in memory and may be dropped at any time. A part with an intent ends only
 * with an outcome from the coordinator partition, or when this worker steps down and the next primary takes it over.
 */
import { largeValueThresholdBytes, lockWaitMs } from '../../limits.js';
import { isValidAcrossPartitions } from '../../operations/registry.js';
import type { PartResult, TransactionMessageOf } from '../../protocol/messages/transaction-message.js';
import { isInternalKey } from '../../protocol/model/internal-keys.js';
import {
  isSameVersion,
  notAppliedOutcome,
  type NotAppliedOutcome,
  type Version,
  type WriteOperation,
} from '../../protocol/model/operation.js';
import {
  coordinatorPartitionOf,
  encodeIntent,
  hasToken,
  intentKey,
  type AttemptId,
  type Intent,
} from '../../protocol/model/transaction-records.js';
import {
  maxRequestOverheadBytes,
  tryDecodeTransaction,
  namedKeys,
  type Transaction,
} from '../../protocol/model/transaction.js';
import { buildDeleteChange, buildPutChange } from '../../protocol/wire/log-entry-changes.js';
import { toKeyString, keyStringToBytes } from '../../protocol/wire/log-entry.js';
import type { WorkerId } from '../../ring/ring-record.js';
import { isRuleEnabled } from '../../safety-rules.js';
import { LatestState } from '../primary/latest-state.js';
import type { LeaderState } from '../state/leader.js';
import { nextLogTime } from '../state/partition-clock.js';
import { locksOfTransaction, type LockSet } from './lock-set.js';
import type { LockTicket } from './lock-table.js';
import { evaluatePart, type EvaluatedPart } from './part-results.js';
import {
  malformedTransaction,
  resendIntervalMs,
  steppedDown,
  type LoadedPart,
  type Primary,
  type TransactionRuntime,
} from './transaction-runtime.js';
import type { OpenTransactions } from './transaction-stats.js';
import { partitionOf } from '../../ring/hash.js';
import { overloadedOutcome } from '../../rejections.js';

/** Size of the values that a vote may contain without `allowsLargeVote`, in bytes. */
export const smallVoteBytesMax = 64 * 1024;

/** Fraction of the disk reserve that the intents of a worker may use. Their resolves must fit on a full disk. */
const reserveShare = 1 / 8;
/** Fraction of `reserveShare` that large intents may use, so that room remains for small ones. */
const largeShare = 3 / 4;

const tooManyIntents = overloadedOutcome('prepared_transactions', 'unavailable');
const abandoned = notAppliedOutcome('blocked', 'a partition could not prepare the transaction in time');

type Prepare = TransactionMessageOf<'txnPrepare'>;
type Subject = Pick<Prepare, 'attempt' | 'partition'>;
type Refusal = 'busy' | 'large' | 'tooLarge' | NotAppliedOutcome;
type PartOperation = WriteOperation & { transaction: Transaction };

/** The state of one attempt in one participant. */
interface Part extends Subject {
  primary: Primary;
  /** The worker that is waiting for the vote, or null once a vote or a refusal has been sent. */
  requester: WorkerId | null;
  tickets: LockTicket[];
  /** Identifies the read locks of a read-only transaction, once they are held. */
  readToken: Version | null;
  intent: Intent | null;
  isResolving: boolean;
  /** The size that counts against the limit on intents. */
  bytes: number;
  startedAt: number;
  inquireAt: number;
}

export class Participant {
  private readonly parts = new Map<string, Part>();
  private intentBytes = 0;
  private readTokens = 0;

  constructor(private readonly runtime: TransactionRuntime) {}

  prepare(from: WorkerId, message: Prepare): void {
    const { runtime } = this;
    const primary = runtime.primary(message.partition);
    if ('type' in primary) return this.sendRefusal(from, message, primary);
    if (this.parts.has(nameOf(message))) return;
    const operation = this.decodePart(message);
    if (operation === null) return this.sendRefusal(from, message, malformedTransaction);
    const bytes = message.isReadOnly ? 0 : message.part.length;
    if (!this.hasCapacityFor(bytes)) return this.sendRefusal(from, message, tooManyIntents);

    const locks = locksOfTransaction(operation.transaction);
    if (!isRuleEnabled('prepare-locks-read-keys')) locks.shared = [];
    const table = runtime.locksOf(primary);
    if (!message.waits && table.blocks({ locks, takes: true })) {
      runtime.context.stats.transactions.conflicts += 1;
      return this.sendRefusal(from, message, 'busy');
    }
    const part = this.add(primary, message.attempt, from, bytes);
    const valueBytesMax = message.allowsLargeVote ? Infinity : smallVoteBytesMax;
    const load = () =>
      runtime.read(
        (host) => host.loadPart(part.partition, operation, valueBytesMax),
        (loaded) => {
          if (!this.isCurrent(part) || (!message.isReadOnly && runtime.isPaused(load))) return;
          this.evaluate(part, message, operation, locks, loaded);
        },
      );
    const refuse = (outcome: NotAppliedOutcome) => this.drop(part, outcome);
    part.tickets.push(table.request({ locks, takes: true, proceed: load, refuse }));
  }

  /** Returns the part in the form of a write, or null if it is malformed. */
  private decodePart({ attempt, partition, part: value, isReadOnly }: Prepare): PartOperation | null {
    const { limits, ring } = this.runtime.context;
    // No primary would ever resolve an intent whose coordinator partition does not exist.
    if (ring === null || coordinatorPartitionOf(attempt) >= ring.partitionCount) return null;
    if (value.length > limits.maxValueBytes + maxRequestOverheadBytes) return null;
    const transaction = tryDecodeTransaction({ value });
    if (transaction === null || !isValidAcrossPartitions(transaction)) return null;
    if (isReadOnly && transaction.operations.length > 0) return null;
    if (namedKeys(transaction).some((key) => partitionOf(key, ring.partitionCount) !== partition))
      return null;
    const precondition = { type: 'none', versions: null } as const;
    const key = intentKey(attempt);
    return {
      type: 'transaction',
      key,
      value,
      contentType: '',
      precondition,
      idempotencyKey: '',
      transaction,
    };
  }

  private hasCapacityFor(bytes: number): boolean {
    const share = reserveShare * (bytes < largeValueThresholdBytes ? 1 : largeShare);
    const bytesMax = share * this.runtime.context.diskPressure.reserveSize;
    return bytes === 0 || this.intentBytes === 0 || this.intentBytes + bytes <= bytesMax;
  }

  private evaluate(
    part: Part,
    { isReadOnly, wantsConditionRows }: Prepare,
    operation: PartOperation,
    locks: LockSet,
    loaded: LoadedPart,
  ): void {
    const { runtime } = this;
    const { primary } = part;
    if (typeof loaded === 'string' || 'type' in loaded) return this.drop(part, loaded);
    const refusal =
      runtime.checkServing(primary) ??
      (isReadOnly ? null : runtime.writes.checkAdmission(primary.leader, operation));
    if (refusal !== null) return this.drop(part, refusal);
    const state = new LatestState(runtime.context, primary.replica, primary.leader, loaded.rows);
    const evaluated = evaluatePart(operation.transaction, state);
    if (!wantsConditionRows) evaluated.result.conditionRows = null;
    if (isReadOnly) return this.voteWithReadLocks(part, evaluated);

    // Keys that the operations have generated are known only now. They were chosen among the unlocked keys.
    const locked = new Set(locks.exclusive);
    const generated = evaluated.changes
      .map(({ key }) => toKeyString(key))
      .filter((key) => !isInternalKey(key) && !locked.has(key));
    if (generated.length > 0)
      part.tickets.push(runtime.locksOf(primary).seize({ shared: [], exclusive: generated }));
    const intent: Intent = {
      token: state.version,
      preparedAt: state.logTime,
      sharedKeys: locks.shared.map(keyStringToBytes),
      exclusiveKeys: [...locks.exclusive, ...generated].map(keyStringToBytes),
      changes: evaluated.changes,
    };
    this.voteWithIntent(part, intent, evaluated.result);
  }

  private voteWithReadLocks(part: Part, { result, needSeq }: EvaluatedPart): void {
    this.readTokens += 1;
    const token = { epoch: part.primary.leader.epoch, seq: this.readTokens };
    part.readToken = token;
    this.runtime.confirm(part.primary, needSeq, (failure) => {
      if (failure === null) this.vote(part, token, result);
      else this.drop(part, failure);
    });
  }

  private voteWithIntent(part: Part, intent: Intent, result: PartResult): void {
    const [key, value] = [intentKey(part.attempt), encodeIntent(intent)];
    part.intent = intent;
    this.intentBytes += value.length - part.bytes;
    part.bytes = value.length;
    this.runtime.append(part.primary, { key, changes: [buildPutChange(key, value, true)] }, ({ type }) => {
      if (type === 'applied') this.vote(part, intent.token, result);
    });
    if (!isRuleEnabled('vote-after-intent-commit')) this.vote(part, intent.token, result);
  }

  private vote(part: Part, token: Version, result: PartResult): void {
    const { attempt, partition, requester } = part;
    part.requester = null;
    this.runtime.send(requester, { type: 'txnVote', attempt, partition, token, result });
  }

  resolve(from: WorkerId, message: TransactionMessageOf<'txnResolve'>): void {
    const { runtime } = this;
    const { attempt, partition, token, wantsAck } = message;
    const acknowledge = (version: Version | null) => {
      if (wantsAck) runtime.send(from, { type: 'txnResolved', attempt, partition, version });
    };
    const part = this.parts.get(nameOf(message));
    if (part?.intent === null) this.drop(part, null);
    else if (part !== undefined && !part.isResolving) {
      // An intent that cannot be resolved now is resolved after the next resend or inquiry.
      if (runtime.isPaused(() => this.resolve(from, message)) || !runtime.canAppendCleanup(part.primary))
        return;
      const commits = isRuleEnabled('commit-matches-token') ? hasToken(part.intent, token) : token !== null;
      if (commits) return this.appendResolve(part, part.intent, acknowledge);
      this.appendResolve(part, null, () => undefined);
    }
    if (wantsAck) this.findVersion(message, acknowledge);
  }

  /**
   * Appends the entry that deletes the intent of a part, and unlocks its keys when the entry is committed.
   *
   * @param committed - The intent if its changes are to be applied, and null for an abort.
   */
  private appendResolve(part: Part, committed: Intent | null, done: (version: Version) => void): void {
    const { runtime } = this;
    const { primary, attempt } = part;
    const key = intentKey(attempt);
    const version = { epoch: primary.leader.epoch, seq: primary.replica.log.lastSeq + 1 };
    const changes = [...(committed?.changes ?? []), buildDeleteChange(key)];
    const recordId = committed === null ? '' : resolveRecordId(attempt);
    part.isResolving = true;
    part.requester = null;
    runtime.append(primary, { key, changes, recordId }, ({ type }) => {
      this.drop(part, null);
      if (type === 'applied') done(version);
    });
    if (!isRuleEnabled('unlock-after-resolve-commit')) this.drop(part, null);
    if (!isRuleEnabled('ack-after-resolve-commit')) done(version);
  }

  /**
   * Handles a repeated resolve. Calls `done` with the version that the first one wrote, once its entry is known
   * to be committed. A deposed primary never calls `done`, because it may lack the intent itself.
   */
  private findVersion({ attempt, partition }: Subject, done: (version: Version | null) => void): void {
    const { runtime } = this;
    const primary = runtime.primary(partition);
    if ('type' in primary) return;
    const { replica, leader } = primary;
    const recordId = resolveRecordId(attempt);
    runtime.read(
      (host) => host.findIdempotencyRecord(partition, recordId),
      (record) => {
        // The resolve is repeated until another replica has taken over.
        if (record === 'corrupt') return;
        const seq = leader.idempotency.get(recordId);
        const entry = seq === undefined ? undefined : replica.log.entryAt(seq);
        const version =
          entry === undefined ? (record?.version ?? null) : { epoch: entry.epoch, seq: entry.seq };
        runtime.confirm(primary, replica.log.lastSeq, (failure) => {
          if (failure === null) done(version);
        });
      },
    );
  }

  validate(from: WorkerId, message: TransactionMessageOf<'txnValidate'>): void {
    const { runtime } = this;
    const { attempt, partition, token } = message;
    const respond = (isValid: boolean) =>
      runtime.send(from, { type: 'txnValidated', attempt, partition, isValid });
    const part = this.parts.get(nameOf(message));
    if (part?.intent !== null) return respond(false);
    this.drop(part, null);
    if (!isSameVersion(part.readToken, token) && isRuleEnabled('validation-matches-token'))
      return respond(false);
    if (!isRuleEnabled('validation-needs-lease')) return respond(true);
    runtime.confirm(part.primary, 0, (failure) => respond(failure === null));
  }

  /** Takes over an intent that an earlier primary has written. */
  recover(primary: Primary, attempt: AttemptId, intent: Intent, bytes: number): void {
    const { runtime } = this;
    const part = this.add(primary, attempt, null, bytes);
    part.intent = intent;
    part.inquireAt = runtime.context.now;
    runtime.context.stats.transactions.recoveredIntents += 1;
    if (!isRuleEnabled('locks-loaded-at-takeover')) return;
    const [shared, exclusive] = [intent.sharedKeys.map(toKeyString), intent.exclusiveKeys.map(toKeyString)];
    part.tickets.push(runtime.locksOf(primary).seize({ shared, exclusive }));
  }

  tick(): void {
    const { runtime } = this;
    const { now, limits, self, stats } = runtime.context;
    for (const part of this.parts.values()) {
      const { attempt, partition } = part;
      const isOverdue = now - part.startedAt >= lockWaitMs(limits);
      if (isOverdue && part.intent === null) {
        this.drop(part, abandoned);
      } else if (isOverdue && !isRuleEnabled('intents-never-time-out')) {
        this.resolve(self.id, { type: 'txnResolve', attempt, partition, token: null, wantsAck: false });
      } else if (now >= part.inquireAt && !part.isResolving && isRuleEnabled('participants-inquire')) {
        part.inquireAt = now + resendIntervalMs;
        stats.transactions.inquiries += 1;
        runtime.send(runtime.workerOf(coordinatorPartitionOf(attempt)), {
          type: 'txnInquiry',
          attempt,
          partition,
        });
      }
    }
  }

  steppedDown(leader: LeaderState): void {
    for (const part of this.parts.values()) if (part.primary.leader === leader) this.drop(part, steppedDown);
  }

  get isIdle(): boolean {
    return this.parts.size === 0;
  }

  intents(): OpenTransactions['intents'] {
    return [...this.parts.values()].flatMap(({ attempt, partition, primary, intent }) => {
      if (intent === null) return [];
      const ageMs = Math.max(0, nextLogTime(this.runtime.context, primary.replica) - intent.preparedAt);
      return [{ partition, coordinatorPartition: coordinatorPartitionOf(attempt), ageMs }];
    });
  }

  private add(primary: Primary, attempt: AttemptId, requester: WorkerId | null, bytes: number): Part {
    const { now } = this.runtime.context;
    const part: Part = {
      attempt,
      partition: primary.replica.partition,
      primary,
      requester,
      tickets: [],
      readToken: null,
      intent: null,
      isResolving: false,
      bytes,
      startedAt: now,
      inquireAt: now + resendIntervalMs,
    };
    this.parts.set(nameOf(part), part);
    this.intentBytes += bytes;
    return part;
  }

  private isCurrent(part: Part): boolean {
    return this.parts.get(nameOf(part)) === part;
  }

  /** Removes a part from memory and unlocks its keys. Sends `refusal` if the part has not voted. */
  private drop(part: Part, refusal: Refusal | null): void {
    if (!this.isCurrent(part)) return;
    this.parts.delete(nameOf(part));
    this.intentBytes -= part.bytes;
    for (const ticket of part.tickets) part.primary.leader.locks?.release(ticket);
    if (refusal !== null) this.sendRefusal(part.requester, part, refusal);
    part.requester = null;
  }

  private sendRefusal(to: WorkerId | null, { attempt, partition }: Subject, refusal: Refusal): void {
    const fields =
      typeof refusal === 'string'
        ? ({ cause: refusal, reason: 'unavailable', detail: '' } as const)
        : ({ cause: refusal.type, reason: refusal.reason, detail: refusal.detail } as const);
    this.runtime.send(to, { type: 'txnRefusal', attempt, partition, ...fields });
  }
}

function nameOf({ attempt, partition }: Subject): string {
  return `${attempt}/${partition}`;
}

/** Returns the ID of the idempotency record that stores the version of a committed part. */
function resolveRecordId(attempt: AttemptId): string {
  return `txn ${attempt}`;
}
