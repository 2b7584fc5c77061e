/**
 * Connects the transaction protocol to the replica state machine: messages, table lookups, log entries and
 * linearizable confirmations. Every callback that is passed to it runs within a step.
 */
import type { TransactionMessage } from '../../protocol/messages/transaction-message.js';
import type { KeyRange } from '../../protocol/model/key-range.js';
import {
  notAppliedOutcome,
  type NotAppliedOutcome,
  type WriteOperation,
  type WriteOutcome,
} from '../../protocol/model/operation.js';
import type { WorkerId } from '../../ring/ring-record.js';
import { isRuleEnabled } from '../../safety-rules.js';
import type { IdempotencyRecord } from '../primary/idempotency.js';
import type { LoadedReadSet } from '../primary/latest-state.js';
import type { ReadHandler } from '../primary/reads.js';
import { checkCanServePartition } from '../primary/request-admission.js';
import type { WriteBarrier } from '../primary/write-barrier.js';
import type { ChangesEntry, StoredWriteState, WriteHandler } from '../primary/writes.js';
import type { LeaderState } from '../state/leader.js';
import type { ReplicaContext } from '../state/replica-context.js';
import type { Replica } from '../state/replica.js';
import { LockTable, stillLoading } from './lock-table.js';
import type { RangeRow } from '../../protocol/wire/packed-rows.js';
import type { MemoryBudget } from '../../memory/memory-budget.js';

/** One leadership of one partition. It has ended if `replica.leader` is no longer `leader`. */
export interface Primary {
  replica: Replica;
  leader: LeaderState;
}

/**
 * The table rows of a part, or why they were not loaded. `large`: its values exceed the given limit.
 * `tooLarge`: they exceed what any transaction may load.
 */
export type LoadedPart =
  (StoredWriteState & { rows: LoadedReadSet }) | 'large' | 'tooLarge' | NotAppliedOutcome;

/** The worker's side of the protocol. Its methods are called only from effects, never within a step. */
export interface TransactionHost {
  readonly memory: MemoryBudget;
  /** Runs `run` as a new step of the state machine. */
  resume(run: () => void): void;
  /** Loads the rows for `operation.transaction`, unless its result could exceed `valueBytesMax`. */
  loadPart(partition: number, operation: WriteOperation, valueBytesMax: number): LoadedPart;
  findIdempotencyRecord(partition: number, recordId: string): IdempotencyRecord | null | 'corrupt';
  /** Returns all table rows in a range, with their values. */
  readAll(partition: number, range: KeyRange): RangeRow[] | 'corrupt';
}

export interface RuntimeDependencies {
  context: ReplicaContext;
  host: TransactionHost;
  reads: ReadHandler;
  writes: WriteHandler;
  writeBarrier: WriteBarrier;
}

/** Interval at which inquiries and resolves are repeated, in milliseconds. */
export const resendIntervalMs = 250;

export const steppedDown = notAppliedOutcome('moved', 'the primary of a partition has changed');
export const malformedTransaction = notAppliedOutcome('unavailable', 'the transaction is malformed');

export class TransactionRuntime {
  readonly context: ReplicaContext;
  readonly writes: WriteHandler;
  /** The primaries whose `leader.locks` is not null, by partition. */
  readonly locking = new Map<number, Primary>();

  /** @param deliver - Handles a message that this worker has sent to itself. */
  constructor(
    private readonly dependencies: RuntimeDependencies,
    private readonly deliver: (message: TransactionMessage) => void,
  ) {
    this.context = dependencies.context;
    this.writes = dependencies.writes;
  }

  /** Returns the primary of a partition, or why this worker cannot act as such now. */
  primary(partition: number): Primary | NotAppliedOutcome {
    const replica = this.context.replicas.get(partition);
    if (replica === undefined || replica.leader === null) return steppedDown;
    const primary = { replica, leader: replica.leader };
    return this.checkServing(primary) ?? primary;
  }

  /** Returns why a primary may not evaluate requests or append entries now, or null if it may. */
  checkServing({ replica, leader }: Primary): NotAppliedOutcome | null {
    if (replica.leader !== leader) return steppedDown;
    return (
      checkCanServePartition(replica, leader.epoch) ??
      (leader.locks?.isLoading === true ? stillLoading : null)
    );
  }

  /**
   * Returns whether a primary can append an entry that ends a transaction. Such an entry frees locks and
   * space, so it is admitted like a delete and is exempt from the overload limits.
   */
  canAppendCleanup(primary: Primary): boolean {
    const kind = isRuleEnabled('resolve-admitted-on-low-disk') ? 'delete' : 'put';
    const hasSpace = this.context.diskPressure.reasonToRefuse(primary.leader, kind) === '';
    return hasSpace && this.checkServing(primary) === null;
  }

  /** Returns the lock table of a primary, and creates it if there is none. */
  locksOf(primary: Primary): LockTable {
    const { replica, leader } = primary;
    if (leader.locks !== null) return leader.locks;
    leader.locks = new LockTable(this.context, (run) => this.later(run));
    this.locking.set(replica.partition, primary);
    return leader.locks;
  }

  /** Returns the primary of a partition according to the ring, or null if it is not connected. */
  workerOf(partition: number): WorkerId | null {
    const { ring, self, peers } = this.context;
    const id = ring?.partitions[partition]?.primary.id;
    return id !== undefined && (id === self.id || peers.has(id)) ? id : null;
  }

  /** Sends a message to a peer or to this worker. Does nothing if `worker` is null. */
  send(worker: WorkerId | null, message: TransactionMessage): void {
    if (worker === this.context.self.id) this.later(() => this.deliver(message));
    else if (worker !== null) this.context.send(worker, message);
  }

  /** Runs `run` in a new step, after the effects that have been emitted so far. */
  later(run: () => void): void {
    this.context.respond(() => this.dependencies.host.resume(run));
  }

  /** Wraps `run` for use as a callback that the state machine calls from an effect. */
  inStep<T>(run: (value: T) => void): (value: T) => void {
    return (value) => this.dependencies.host.resume(() => run(value));
  }

  get memory(): MemoryBudget {
    return this.dependencies.host.memory;
  }

  /** Reads from the table, and passes the result to `done` before any other step can run. */
  read<T>(lookUp: (host: TransactionHost) => T, done: (found: T) => void): void {
    this.context.respond(() => this.inStep(done)(lookUp(this.dependencies.host)));
  }

  /**
   * Returns whether writes are paused for a consistent cut, and if so, runs `retry` when they resume. If too
   * many writes are waiting, `retry` is dropped. That is equivalent to a lost message.
   */
  isPaused(retry: () => void): boolean {
    if (this.context.pausedWrites === null || !isRuleEnabled('protocol-entries-obey-write-pause'))
      return false;
    this.dependencies.writeBarrier.wait(() => this.dependencies.host.resume(retry));
    return true;
  }

  /** Appends an entry. The outcome is `applied` once it is committed, even if the primary has stepped down. */
  append({ replica, leader }: Primary, entry: ChangesEntry, done: (outcome: WriteOutcome) => void): void {
    const { host } = this.dependencies;
    this.writes.appendChanges(replica, leader, entry, (outcome) => host.resume(() => done(outcome)));
  }

  /**
   * Calls `done` with null once the log is committed through `needSeq` and a read lease or a quorum has
   * confirmed the primary, as for a linearizable read.
   */
  confirm(primary: Primary, needSeq: number, done: (failure: NotAppliedOutcome | null) => void): void {
    const refusal = this.checkServing(primary);
    if (refusal !== null) return done(refusal);
    this.dependencies.reads.confirm(primary.replica, primary.leader, null, this.inStep(done), needSeq);
  }
}
