/**
 * The I/O shell around the replica state machine. It timestamps each event, executes the resulting effects on
 * the ports, and feeds their results back. All replication decisions are made by the state machine.
 */
import { largeValueThresholdBytes } from '../../core/limits.js';
import type { ControlRequest, ControlRequestOf } from '../../core/protocol/messages/control-message.js';
import type { PeerBootRecord } from '../../core/protocol/messages/log-writer-command.js';
import {
  omittedValueOutcome,
  notAppliedOutcome,
  type ReadOperation,
  type WriteOperation,
  type WriteOutcome,
  type ReadCallback,
  type WriteCallback,
} from '../../core/protocol/model/operation.js';
import type { DegradedWorker } from '../../core/protocol/model/degradation.js';
import type { PeerMessage } from '../../core/protocol/messages/peer-message.js';
import type {
  ChangeFeedReadRequest,
  ChangeFeedReadCallback,
} from '../../core/protocol/messages/change-feed-message.js';
import type {
  LogRangeReadRequest,
  LogRangeReadCallback,
} from '../../core/protocol/messages/history-message.js';
import type {
  PartitionEpoch,
  PartitionRangeRead,
  RangeReadCallback,
} from '../../core/protocol/messages/range-read.js';
import { sumQuarantinedStores, type QuarantineTotals } from '../../core/protocol/model/quarantine.js';
import { tooLargeOutcome } from '../../core/protocol/model/transaction.js';
import type { RingRecord, WorkerId } from '../../core/ring/ring-record.js';
import type { ClockReading } from '../../core/replication/state/replica-context.js';
import type { DiskSpace } from '../../core/replication/state/disk-pressure.js';
import type { ReplicaEffect } from '../../core/replication/state/replica-effect.js';
import { ReplicaStateMachine } from '../../core/replication/replica-state-machine.js';
import type { StoredWriteState } from '../../core/replication/primary/writes.js';
import { hasReadLease, isServingPrimary } from '../../core/replication/primary/read-lease.js';
import { ReplicaStats } from '../../core/replication/state/replica-stats.js';
import type { Replica } from '../../core/replication/state/replica.js';
import { isRuleEnabled } from '../../core/safety-rules.js';
import type { OpenTransactions } from '../../core/replication/transactions/transaction-stats.js';
import { CheckpointScheduler } from './checkpoint-scheduler.js';
import { ControllerRelay } from './controller-relay.js';
import { EffectRunner } from './effect-runner.js';
import type { LocalReplicas, WorkerNetworkHandlers, WorkerOptions } from '../ports.js';
import { KeyLookup } from './key-lookup.js';
import { pacingClassOf, RequestPacer, tooManyValues } from './request-pacer.js';
import { LockGate } from './lock-gate.js';
import { corruptRow, createTransactionHost } from './transaction-host.js';
import { malformedTransaction } from '../../core/replication/transactions/transaction-runtime.js';
import type { KeyLockState } from '../../core/replication/transactions/lock-table.js';
import { toKeyString } from '../../core/protocol/wire/log-entry.js';
import type { DeadlineScan } from '../../core/replication/primary/deadline-scan.js';
import { MemoryBudget, requestOverheadBytes } from '../../core/memory/memory-budget.js';
import { thresholds } from '../../core/performance-thresholds.js';
import { planMemory } from '../../core/memory/memory-plan.js';

const tooLargeToReplay: WriteOutcome = {
  type: 'unknown',
  reason: 'the idempotency key was used before, and the values that the transaction needs are too large',
};

export class Worker implements WorkerNetworkHandlers, LocalReplicas {
  private readonly machine: ReplicaStateMachine;
  private readonly effects: EffectRunner;
  private readonly lookup: KeyLookup;
  private readonly locks: LockGate;
  private readonly pacer: RequestPacer;
  /** The memory of all requests in this process. */
  readonly memory: MemoryBudget;
  private readonly controllers: ControllerRelay;
  private readonly checkpoints: CheckpointScheduler;
  private notifiedRing: RingRecord | null = null;
  private onRing: (ring: RingRecord) => void = () => undefined;
  private readonly clockReading: ClockReading = { now: 0, wall: 0 };
  private beforeCut: () => void = () => undefined;
  /** Replication counters and timings, which are exported as metrics. */
  readonly stats: ReplicaStats;

  constructor(private readonly options: WorkerOptions) {
    this.stats = new ReplicaStats(options.timesWrites ?? true);
    this.memory = new MemoryBudget(planMemory(options.limits.memoryLimit), options);
    const resume = (continuation: () => void) => {
      if (!this.effects.ended) this.run(this.machine.resume(this.readClocks(), continuation));
    };
    this.machine = new ReplicaStateMachine({
      ...options,
      transactionHost: createTransactionHost(() => this.lookup, resume, this.memory),
      stats: this.stats,
      position: () => options.log.position,
      heldAccess: options.access?.stored,
    });
    this.lookup = new KeyLookup(
      options.table,
      this.machine,
      (partition) => this.foundCorruption(partition),
      (bytes) => this.pacer.largeReads.spend(bytes),
    );
    this.pacer = new RequestPacer(options);
    this.locks = new LockGate(this.machine.transactions, this, this.lookup, this.pacer, (...request) =>
      this.run(this.machine.waitForLocks(this.readClocks(), ...request)),
    );
    this.controllers = new ControllerRelay(options, (from, request) => this.controllerRequest(from, request));
    this.checkpoints = new CheckpointScheduler(options.table, options.clock, (positions) => {
      if (!this.effects.ended) this.run(this.machine.checkpointed(this.readClocks(), positions));
    });
    this.effects = new EffectRunner(options, this.machine.health.disk, {
      resume,
      flush: () => {
        if (!this.effects.ended) this.run(this.machine.flush(this.readClocks()));
      },
      report: (controller, report) => this.controllers.report(controller, report),
      applied: () => this.checkpoints.applied(),
    });
  }

  start(): void {
    this.run(this.machine.start(this.readClocks(), this.options.recovered));
  }

  /** True if no timer-driven work is pending, so that `tick` can be called less often. */
  get isIdle(): boolean {
    return this.machine.isIdle && this.checkpoints.isIdle;
  }

  /**
   * Runs timer-driven work. Call this every `limits.tickIntervalMs`, or about five times less often while the worker
   * is idle.
   */
  tick(): void {
    this.run(this.machine.tick(this.readClocks()));
    this.memory.tick();
    this.checkpoints.tick(this.machine.isFinishing, this.isDiskFull());
  }

  /**
   * Starts a graceful shutdown. Asks the controller to move the primary role to another worker for each
   * partition that this worker leads.
   */
  leave(): void {
    this.run(this.machine.leave(this.readClocks()));
  }

  /** Stops the worker. No further effects are executed, whatever events still arrive. */
  end(): void {
    this.effects.ended = true;
  }

  get primaryCount(): number {
    return this.inspect().filter((replica) => replica.leader?.active === true).length;
  }

  onRingChange(listener: (ring: RingRecord) => void): void {
    this.onRing = listener;
  }

  /**
   * Sets a listener that runs just before a backup fixes its end point, which is the last log entry to
   * include from each partition. Writes that the listener submits are still included in that backup.
   */
  onBeforeCut(listener: () => void): void {
    this.beforeCut = listener;
  }

  /**
   * Returns the live replica objects, for status pages and the simulator's checkers. Callers must not modify
   * them.
   */
  inspect(): Replica[] {
    return [...this.machine.context.replicas.values()];
  }

  /** Number of partitions for which this worker holds a valid read lease. */
  get leaseCount(): number {
    const { context } = this.machine;
    return this.inspect().filter((replica) => {
      const { leader } = replica;
      return leader !== null && isServingPrimary(replica) && hasReadLease(context, replica, leader);
    }).length;
  }

  /** Returns the intents and commit records in the partitions that this worker leads. */
  openTransactions(): OpenTransactions {
    return this.machine.transactions.open();
  }

  /** True if this worker has any lock, attempt or unfinished commit of a cross-partition transaction. */
  get hasTransactionState(): boolean {
    return !this.machine.transactions.isIdle;
  }

  onDeadlineCommitted(listener: (partition: number, at: number) => void): void {
    this.machine.context.deadlineCommitted = listener;
  }

  scanDeadlines(partition: number, from: number, through: number): DeadlineScan | null {
    return this.lookup.scanDeadlines(partition, from, through);
  }

  lockState(partition: number, key: Uint8Array): KeyLockState {
    return this.machine.transactions.locksOf(partition)?.stateOf(toKeyString(key)) ?? 'unlocked';
  }

  get controllerCount(): number {
    return this.machine.context.controllers.size;
  }

  /** Returns the workers that the controller has declared degraded. */
  degradedWorkers(): readonly DegradedWorker[] {
    return this.machine.health.degradedWorkers();
  }

  /** Returns whether the disk of this worker or a peer has stalled. */
  isDiskStalled(id: WorkerId): boolean {
    return this.machine.health.isDiskStalled(id);
  }

  /** Returns whether the primary of a partition reports that it cannot commit. */
  isPrimaryBlocked(partition: number): boolean {
    return this.machine.health.isPrimaryBlocked(partition);
  }

  /** Returns the ID of the local store of this worker or a peer, or undefined if the peer is not connected. */
  storeIdOf(id: WorkerId): string | undefined {
    const { self, peers } = this.machine.context;
    return id === self.id ? self.storeId : peers.get(id)?.run.storeId;
  }

  /** Returns why clients should use another worker, or null if this one is fit to serve them. */
  unfitReason(): string | null {
    return this.machine.health.unfitReason();
  }

  get snapshotsBeingSent(): number {
    return this.machine.context.activeTransfers;
  }

  ring(): RingRecord | null {
    return this.machine.context.ring;
  }

  isDiskFull(id = this.machine.context.self.id): boolean {
    return this.machine.context.diskPressure.isFull(id);
  }

  /**
   * Number and total size of the quarantined local stores (database files that were set aside) in the data
   * directory.
   */
  get quarantine(): QuarantineTotals {
    return sumQuarantinedStores(this.machine.context.diskPressure.quarantined);
  }

  diskMeasured(space: DiskSpace): void {
    this.run(this.machine.diskMeasured(this.readClocks(), space));
  }

  connectedPeers(): WorkerId[] {
    return [...this.machine.context.peers.keys()];
  }

  /**
   * Returns this worker's record of the last time that `peer` started (its boot count and boot ID), or null
   * if there is none.
   *
   * @param storeId - Records are kept separately for each set of database files that `peer` has used. This ID
   *   selects the set, and defaults to the one seen most recently.
   */
  recordedBoot(peer: WorkerId, storeId = ''): PeerBootRecord | null {
    const { peerBoots } = this.machine.context;
    return (storeId === '' ? peerBoots.latest(peer) : peerBoots.of(peer, storeId)) ?? null;
  }

  write(
    partition: number,
    epoch: number,
    operation: WriteOperation,
    done: WriteCallback,
    arrivedAt?: number,
  ): void {
    const kind = pacingClassOf(operation);
    const run = () => this.evaluateWrite(partition, epoch, operation, done, arrivedAt);
    return kind === null ? run() : this.pacer.pace(partition, kind, run, done);
  }

  private evaluateWrite(
    partition: number,
    epoch: number,
    operation: WriteOperation,
    done: WriteCallback,
    arrivedAt?: number,
  ): void {
    if (this.effects.ended) return done(shuttingDown);
    const { machine, pacer } = this;
    const isDelayed =
      (machine.holdsWrites && machine.waitForWrites(() => this.write(partition, epoch, operation, done))) ||
      (machine.transactions.hasLocks &&
        this.locks.delaysWrite(partition, epoch, operation, done, arrivedAt ?? this.options.clock.now()));
    if (isDelayed) return;
    // Such a write may load a value that it does not return.
    if (operation.headOnly === true && this.mustWaitToLoad(partition, operation.key))
      return pacer.waitToLoad(() => this.evaluateWrite(partition, epoch, operation, done), done, 'write');
    const idempotency = this.lookup.idempotency(partition, operation);
    if (idempotency === 'corrupt') return done(corruptRow);
    if (operation.type === 'transaction')
      return this.transact(partition, epoch, operation, idempotency, done);
    const version = this.lookup.version(partition, operation);
    if (version === 'corrupt') return done(corruptRow);
    const stored: StoredWriteState = { version, idempotency };
    this.run(this.machine.write(this.readClocks(), partition, epoch, operation, stored, done));
  }

  private mustWaitToLoad(partition: number, key: Uint8Array): boolean {
    return (
      this.pacer.largeReads.isSpent &&
      this.options.table.valueBytes(partition, key) >= largeValueThresholdBytes
    );
  }

  private transact(
    partition: number,
    epoch: number,
    operation: WriteOperation,
    idempotency: StoredWriteState['idempotency'],
    respond: WriteCallback,
  ): void {
    const isCrossPartition = operation.isCrossPartition === true;
    if (!isCrossPartition && this.lookup.isTooLarge(partition, operation))
      return respond(idempotency?.reply ? tooLargeToReplay : tooLargeOutcome);
    const bytes = this.lookup.returnedBytes(partition, operation);
    if (bytes >= largeValueThresholdBytes && this.pacer.largeReads.isSpent)
      return this.pacer.waitToLoad(() => this.evaluateWrite(partition, epoch, operation, respond), respond);
    const done = this.holdValues(partition, bytes, respond);
    if (done === null) return respond(tooManyValues);
    if (isCrossPartition) {
      const at = this.readClocks();
      return this.run(
        this.machine.transactAcrossPartitions(at, partition, epoch, operation, idempotency, done),
      );
    }
    const rows = this.lookup.transactionRows(partition, operation);
    if (rows === 'corrupt') return done(corruptRow);
    if (rows === null) return done(malformedTransaction);
    const stored = { version: null, idempotency, rows };
    this.run(this.machine.write(this.readClocks(), partition, epoch, operation, stored, done));
  }

  read(partition: number, epoch: number, operation: ReadOperation, done: ReadCallback): void {
    if (this.effects.ended) return done(shuttingDown);
    const { pacer, machine } = this;
    if (machine.transactions.hasLocks && this.locks.delaysRead(partition, epoch, operation, done)) return;
    if (!operation.headOnly && this.mustWaitToLoad(partition, operation.key)) {
      if (operation.isMultiplexed === true) return done(omittedValueOutcome);
      return this.pacer.waitToLoad(() => this.read(partition, epoch, operation, done), done);
    }
    const row = this.lookup.row(partition, operation);
    if (row === 'corrupt') return done(corruptRow);
    // Without a row, the value may still be in the log.
    const loggedBytes =
      row === null && operation.isMultiplexed === true
        ? this.lookup.loggedBytes(partition, operation.key)
        : 0;
    const bytes = operation.headOnly ? 0 : (row?.value.length ?? loggedBytes);
    if (bytes >= largeValueThresholdBytes) pacer.largeReads.spend(bytes);
    // Only a separate request can wait for its turn as bulk work.
    if (operation.isMultiplexed === true && bytes >= thresholds.bulkRequestBytes)
      return done(omittedValueOutcome);
    const respond = this.holdValues(partition, bytes, done);
    if (respond === null) return done(tooManyValues);
    this.run(machine.read(this.readClocks(), partition, epoch, operation, row, respond));
  }

  /**
   * Reserves memory for loaded values until the returned callback is called. Returns null if they do not fit. They
   * are charged to the partition, so that one without a quorum cannot block the others.
   */
  private holdValues<T>(partition: number, bytes: number, done: (outcome: T) => void): typeof done | null {
    if (bytes < requestOverheadBytes) return done;
    const memory = this.memory.open('values', String(partition));
    if (!memory.grow(bytes)) return null;
    return (outcome) => {
      this.options.defer(() => memory.release());
      done(outcome);
    };
  }

  readRange(
    partitions: readonly PartitionEpoch[],
    query: PartitionRangeRead,
    done: RangeReadCallback,
    arrivedAt = this.options.clock.now(),
  ): void {
    const numbers = partitions.map(({ partition }) => partition);
    if (this.effects.ended) return done({ ...shuttingDown, partitions: numbers });
    const at = this.readClocks();
    const logTimes =
      query.consistency === 'eventual' ? [] : numbers.map((each) => this.machine.logTime(at, each));
    const read = { ...query, logTimes };
    const table = this.lookup.range(numbers, read);
    if ('corrupt' in table) return done({ ...corruptRow, partitions: table.corrupt });
    const { hasLocks } = this.machine.transactions;
    if (hasLocks && this.locks.delaysRangeRead(partitions, read, table.next, done, arrivedAt)) return;
    this.run(this.machine.readRange(this.readClocks(), partitions, read, table, done));
  }

  readChanges(
    partition: number,
    epoch: number,
    read: ChangeFeedReadRequest,
    done: ChangeFeedReadCallback,
  ): void {
    if (this.effects.ended) return done(shuttingDown);
    this.run(this.machine.readChanges(this.readClocks(), partition, epoch, read, done));
  }

  readHistory(partition: number, read: LogRangeReadRequest, done: LogRangeReadCallback): void {
    if (this.effects.ended) return done(shuttingDown);
    this.run(this.machine.readPast(this.readClocks(), partition, read, done));
  }

  logTime(partition: number): number | null {
    return this.machine.logTime(this.readClocks(), partition);
  }

  awaitCommit(partition: number, run: () => void): void {
    this.machine.awaitCommit(partition, run);
  }

  /**
   * Reports corrupt data on disk to the replication state machine. Called when a read or the background
   * integrity check finds corruption. `partition` is null if the corruption is in a database structure that
   * all partitions share.
   */
  foundCorruption(partition: number | null): void {
    this.run(this.machine.foundCorruption(this.readClocks(), partition));
  }

  peerConnected(peer: PeerBootRecord): void {
    this.run(this.machine.peerConnected(this.readClocks(), peer));
  }

  peerDisconnected(peer: WorkerId): void {
    this.run(this.machine.peerDisconnected(this.readClocks(), peer));
  }

  peerMessages(peer: WorkerId, messages: PeerMessage[]): void {
    for (const message of messages) if (message.type === 'relay') this.controllers.relay(peer, message);
    this.run(this.machine.peerMessages(this.readClocks(), peer, messages));
  }

  controllerConnected(controller: string): void {
    this.run(this.machine.controllerConnected(this.readClocks(), controller));
  }

  controllerDisconnected(controller: string): void {
    this.options.backups?.controllerDisconnected(controller);
    this.options.keyRestores?.controllerDisconnected(controller);
    this.run(this.machine.controllerDisconnected(this.readClocks(), controller));
  }

  controllerRequest(controller: string, request: ControlRequest): void {
    if (request.type === 'relay') return this.controllers.forward(controller, request);
    if (request.type === 'restore') return this.restore(controller, request);
    if (request.type === 'leaseLost') return this.options.backups?.controllerDisconnected(controller);
    if (request.type === 'backup') return this.options.backups?.handleCommand(controller, request.order);
    if (request.type === 'log') return this.options.backups?.handleLogCommand(controller, request.order);
    if (request.type === 'keyRestore')
      return this.options.keyRestores?.handleCommand(controller, request.order);
    if (request.type === 'consistentCut' && request.step === 'hold') this.beforeCut();
    this.run(this.machine.controllerRequest(this.readClocks(), controller, request));
  }

  private restore(controller: string, { requestId, wanted, order }: ControlRequestOf<'restore'>): void {
    const mayRestore = this.isEmpty || !isRuleEnabled('restore-needs-empty-store');
    const state = mayRestore ? this.options.restorer?.advance(wanted, order) : notEmpty;
    if (state !== undefined) this.controllers.report(controller, { type: 'restore', requestId, ...state });
  }

  /**
   * True if this worker has no data and has not received a ring configuration, so that a backup can be
   * restored onto it.
   */
  private get isEmpty(): boolean {
    const hasData = ({ log, lostLog }: Replica) => log.syncedEpoch > 0 || log.lastSeq > 0 || lostLog;
    return this.ring() === null && !this.inspect().some(hasData);
  }

  /**
   * Returns the current monotonic and wall-clock times. The same object is reused for every call, which is
   * safe because the state machine copies the values.
   */
  private readClocks(): ClockReading {
    const { clock } = this.options;
    this.clockReading.now = clock.now();
    this.clockReading.wall = clock.wall();
    return this.clockReading;
  }

  private run(effects: ReplicaEffect[]): void {
    if (!this.effects.run(effects)) return;
    if (this.stats.isAnswering) this.stats.recordResponses(this.options.clock.now());
    this.notifyRingChange();
  }

  private notifyRingChange(): void {
    const ring = this.ring();
    if (ring === null || ring === this.notifiedRing) return;
    this.notifiedRing = ring;
    this.onRing(ring);
  }
}

/**
 * The outcome returned for all requests after the worker has been stopped, when its database files may be
 * closed.
 */
const shuttingDown = notAppliedOutcome('unavailable', 'this worker is shutting down');
const notEmpty = { failed: 'The worker already has a ring or data.', found: null, made: null };
