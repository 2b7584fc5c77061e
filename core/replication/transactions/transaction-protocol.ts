/**
 * The entry point of cross-partition transactions in the replica state machine. It routes their messages, and
 * loads their durable state when a replica becomes primary. See `docs/internals/transactions.md`.
 */
import { unreachable } from '../../assert.js';
import type { TransactionMessage } from '../../protocol/messages/transaction-message.js';
import { type KeyRange, createKeyRangePredicate } from '../../protocol/model/key-range.js';
import {
  attemptIdOfKey,
  commitRecordRange,
  decodeCommitRecord,
  decodeIntent,
  intentRange,
  isAttemptId,
  type AttemptId,
} from '../../protocol/model/transaction-records.js';
import { findKeyChange } from '../../protocol/wire/log-entry-changes.js';
import { WireError } from '../../protocol/wire/wire.js';
import type { WorkerId } from '../../ring/ring-record.js';
import { isRuleEnabled } from '../../safety-rules.js';
import { CommitResolver } from './commit-resolver.js';
import type { NotAppliedOutcome } from '../../protocol/model/operation.js';
import type { LockSet } from './lock-set.js';
import type { LockTable, LockTicket } from './lock-table.js';
import { Participant } from './participant.js';
import { TransactionCoordinator } from './transaction-coordinator.js';
import {
  steppedDown,
  TransactionRuntime,
  type Primary,
  type RuntimeDependencies,
} from './transaction-runtime.js';
import type { OpenTransactions } from './transaction-stats.js';
import type { RangeRow } from '../../protocol/wire/packed-rows.js';

export class TransactionProtocol {
  readonly coordinator: TransactionCoordinator;
  private readonly runtime: TransactionRuntime;
  private readonly participant: Participant;
  private readonly resolver: CommitResolver;

  constructor(dependencies: RuntimeDependencies) {
    const self = dependencies.context.self.id;
    this.runtime = new TransactionRuntime(dependencies, (message) => this.receive(self, message));
    this.participant = new Participant(this.runtime);
    this.resolver = new CommitResolver(this.runtime);
    this.coordinator = new TransactionCoordinator(this.runtime, this.resolver);
  }

  /** True if any partition may have a locked key. While it is false, requests need no other check. */
  get hasLocks(): boolean {
    return this.runtime.locking.size > 0;
  }

  /** Returns the lock table of a partition, or null if none of its keys is locked on this worker. */
  locksOf(partition: number): LockTable | null {
    return this.runtime.locking.get(partition)?.leader.locks ?? null;
  }

  /** Queues a request that takes no locks. See `ReplicaStateMachine.waitForLocks`. */
  waitForLocks(
    partition: number,
    locks: LockSet,
    retry: (release: () => void) => void,
    refuse: (outcome: NotAppliedOutcome) => void,
  ): void {
    const table = this.locksOf(partition);
    const release = this.runtime.inStep((waiter: LockTicket) => table?.release(waiter));
    const proceed = () => this.runtime.context.respond(() => retry(() => ticket && release(ticket)));
    const ticket: LockTicket | undefined = table?.request({ locks, takes: false, proceed, refuse });
    if (ticket === undefined) proceed();
  }

  receive(from: WorkerId, message: TransactionMessage): void {
    const { participant, coordinator } = this;
    switch (message.type) {
      case 'txnPrepare':
        return participant.prepare(from, message);
      case 'txnResolve':
        return participant.resolve(from, message);
      case 'txnValidate':
        return participant.validate(from, message);
      case 'txnVote':
        return coordinator.voted(from, message);
      case 'txnRefusal':
        return coordinator.refused(from, message);
      case 'txnValidated':
        return coordinator.validated(from, message);
      case 'txnInquiry':
        return coordinator.inquired(from, message);
      case 'txnResolved':
        return this.resolver.acknowledged(message);
      default:
        return unreachable(message);
    }
  }

  /** Blocks all requests to a new primary until it has loaded the intents and commit records of its partition. */
  activated(primary: Primary): void {
    this.runtime.locksOf(primary).isLoading = true;
    this.load(primary);
  }

  private load(primary: Primary): void {
    const { runtime, participant, resolver } = this;
    const { replica, leader } = primary;
    runtime.read(
      (host) => [intentRange, commitRecordRange].map((range) => host.readAll(replica.partition, range)),
      ([intents = [], records = []]) => {
        // With a corrupt table the locks are unknown. The next tick tries again, until the primary is replaced.
        if (intents === 'corrupt' || records === 'corrupt') return;
        if (replica.leader !== leader || leader.locks?.isLoading !== true) return;
        this.forEachRow(primary, intentRange, intents, (attempt, value) =>
          participant.recover(primary, attempt, decodeIntent(value), value.length),
        );
        this.forEachRow(primary, commitRecordRange, records, (attempt, value) => {
          if (isRuleEnabled('records-loaded-at-takeover'))
            resolver.start(primary, attempt, decodeCommitRecord(value));
          runtime.context.stats.transactions.recoveredRecords += 1;
        });
        leader.locks.finishLoading();
        this.dropIfEmpty(primary);
      },
    );
  }

  /** Visits the latest state of a range: the table's rows, overlaid with the entries that it has not applied. */
  private forEachRow(
    { replica, leader }: Primary,
    range: KeyRange,
    stored: readonly RangeRow[],
    visit: (attempt: AttemptId, value: Uint8Array) => void,
  ): void {
    const values = new Map(stored.map(({ key, value }) => [attemptIdOfKey(key), value]));
    const isInRange = createKeyRangePredicate(range);
    for (const [name, { seq }] of leader.unapplied) {
      if (!isInRange(name)) continue;
      const { kind, key, value } = findKeyChange(replica.log.unappliedAt(seq), name);
      if (kind === 'put') values.set(attemptIdOfKey(key), value);
      else values.delete(attemptIdOfKey(key));
    }
    for (const [attempt, value] of values) {
      try {
        if (!isAttemptId(attempt)) throw new WireError('its key has no valid attempt ID');
        visit(attempt, value);
      } catch (error) {
        // The protocol cannot have written this row, and it must not keep the partition from serving.
        if (!(error instanceof WireError)) throw error;
        const fields = { partition: replica.partition, reason: error.message };
        this.runtime.context.logThrottled('ignoring a malformed transaction row', fields);
      }
    }
  }

  steppedDown({ replica, leader }: Primary): void {
    this.coordinator.steppedDown(leader);
    this.participant.steppedDown(leader);
    this.resolver.steppedDown(leader);
    leader.locks?.close(steppedDown);
    this.runtime.locking.delete(replica.partition);
  }

  tick(): void {
    if (this.isIdle) return;
    this.coordinator.tick();
    this.participant.tick();
    this.resolver.tick();
    for (const primary of this.runtime.locking.values()) {
      const { locks } = primary.leader;
      if (locks?.isLoading === true) this.load(primary);
      locks?.tick();
      this.dropIfEmpty(primary);
    }
  }

  get isIdle(): boolean {
    return !this.hasLocks && this.coordinator.isIdle && this.participant.isIdle && this.resolver.isIdle;
  }

  open(): OpenTransactions {
    return { intents: this.participant.intents(), commitRecords: this.resolver.recordCount };
  }

  private dropIfEmpty({ replica, leader }: Primary): void {
    if (leader.locks?.isEmpty !== true) return;
    leader.locks = null;
    this.runtime.locking.delete(replica.partition);
  }
}
