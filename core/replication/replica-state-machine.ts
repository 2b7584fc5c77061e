/**
 * The replica state machine of one worker, covering all its partitions. It consumes timestamped events and
 * returns effects; it accesses no clock, disk or socket. See `docs/architecture.md` for the protocol.
 *
 * Each public method that takes a `ClockReading` is one event. The caller runs the returned effects in order,
 * and calls `resume` when an asynchronous effect completes.
 */
import type { Limits } from '../limits.js';
import type { SerializedPolicy } from '../protocol/messages/access-policy-message.js';
import type { ControlRequest } from '../protocol/messages/control-message.js';
import type { ChecksumFunction } from '../protocol/wire/log-entry.js';
import type { PeerBootRecord, RecoveredLocalStore } from '../protocol/messages/log-writer-command.js';
import {
  notAppliedOutcome,
  type NotAppliedOutcome,
  type ReadOperation,
  type Row,
  type WriteOperation,
  type ReadCallback,
  type WriteCallback,
} from '../protocol/model/operation.js';
import type { PeerMessage } from '../protocol/messages/peer-message.js';
import type {
  ChangeFeedReadRequest,
  ChangeFeedReadCallback,
} from '../protocol/messages/change-feed-message.js';
import type { LogRangeReadRequest, LogRangeReadCallback } from '../protocol/messages/history-message.js';
import type {
  PartitionEpoch,
  PartitionRangeRead,
  TableRangeResult,
  RangeReadCallback,
} from '../protocol/messages/range-read.js';
import { decodeRing } from '../protocol/wire/ring-codec.js';
import type { WorkerId } from '../ring/ring-record.js';
import { isRuleEnabled } from '../safety-rules.js';
import { checkCanServePartition } from './primary/request-admission.js';
import type { ReadMode } from './primary/read-lease.js';
import type { OperationKey } from './primary/reads.js';
import type { StoredWriteState } from './primary/writes.js';
import { ControllerCommandRouter } from './controller-command-router.js';
import type { HealthMonitor } from './health/health-monitor.js';
import { nothingReported } from './heartbeat.js';
import { PeerConnections } from './peer-connections.js';
import { PeerMessageRouter } from './peer-message-router.js';
import { createReplicaComponents, type ReplicaComponents } from './replica-components.js';
import { ReplicaTimers } from './replica-timers.js';
import { ReplicaContext, type ClockReading } from './state/replica-context.js';
import type { DiskSpace } from './state/disk-pressure.js';
import type { ReplicaEffect } from './state/replica-effect.js';
import { advanceUptime, resetLogTimeFromEntry, resetLogTime, nextLogTime } from './state/partition-clock.js';
import type { ReplicaStats } from './state/replica-stats.js';
import { createReplicaFromDiskState, type Replica } from './state/replica.js';
import type { CachedRow } from './state/row-cache.js';
import { acceptsNonMemberMessage } from './sender-membership-check.js';
import type { LockSet } from './transactions/lock-set.js';
import type { TransactionProtocol } from './transactions/transaction-protocol.js';
import type { TransactionHost } from './transactions/transaction-runtime.js';

export interface ReplicaMachineOptions {
  id: WorkerId;
  clusterId: string;
  deploymentId: string;
  bootId: string;
  limits: Limits;
  checksum: ChecksumFunction;
  recovered: RecoveredLocalStore;
  /** Performs the lookups for cross-partition transactions. It is called only from effects. */
  transactionHost: TransactionHost;
  /** The read mode. Defaults to `lease`. */
  reads?: ReadMode;
  /** The stats to update. Defaults to a new instance. */
  stats?: ReplicaStats;
  /**
   * The access control policy that was loaded from disk at startup, or null if none was stored. If this
   * option is omitted, the state machine does not handle access policies.
   */
  heldAccess?: SerializedPolicy | null;
  rejectedConfiguration?: ReplicaContext['rejectedConfiguration'];
  /**
   * Returns a counter that grows with every durable change to this worker's log file. A lower value than was
   * reported earlier reveals that the disk was rolled back.
   */
  position?: () => number;
  /** Returns the size of a peer's send queue, in bytes. */
  queuedTo?: (peer: WorkerId) => number;
  resourceUsage?: ReplicaContext['resourceUsage'];
}

type RefusalCallback = (refusal: NotAppliedOutcome) => void;
type LeadingReplica = Replica & { leader: NonNullable<Replica['leader']> };

/** The deterministic state machine that makes all replication decisions of a worker. */
export class ReplicaStateMachine {
  readonly context: ReplicaContext;
  /** The state of cross-partition transactions, for queries between steps. */
  readonly transactions: Pick<TransactionProtocol, 'hasLocks' | 'locksOf' | 'open' | 'isIdle'>;
  readonly health: Pick<
    HealthMonitor,
    'disk' | 'degradedWorkers' | 'isDiskStalled' | 'isPrimaryBlocked' | 'unfitReason'
  >;
  private readonly components: ReplicaComponents;
  private readonly ticks: ReplicaTimers;
  private readonly peerRouter: PeerMessageRouter;
  private readonly peerConnections: PeerConnections;
  private readonly controllerRouter: ControllerCommandRouter;

  constructor(options: ReplicaMachineOptions) {
    const { id, bootId, clusterId, deploymentId, recovered, limits, checksum, stats } = options;
    const self = { id, storeId: recovered.storeId, bootCount: recovered.bootCount, bootId, deploymentId };
    const context = new ReplicaContext(self, clusterId, limits, checksum, stats, options.position);
    this.context = context;
    context.reads = options.reads ?? 'lease';
    context.queuedTo = options.queuedTo ?? context.queuedTo;
    context.resourceUsage = options.resourceUsage ?? context.resourceUsage;
    context.rejectedConfiguration = options.rejectedConfiguration ?? null;
    this.components = createReplicaComponents(context, options.transactionHost);
    this.transactions = this.components.transactions;
    this.health = this.components.health;
    this.peerRouter = new PeerMessageRouter(this.components);
    this.peerConnections = new PeerConnections(this.components);
    this.controllerRouter = new ControllerCommandRouter(this.components);
    this.ticks = new ReplicaTimers(this.components);
    if (options.heldAccess !== undefined) this.components.access.open(options.heldAccess);
    for (const found of recovered.replicas)
      context.replicas.set(found.partition, createReplicaFromDiskState(found));
    for (const run of recovered.peerBoots) context.peerBoots.remember(run);
  }

  /**
   * Starts the state machine from the state recovered from disk. `recovered` must be the value that was
   * passed to the constructor.
   */
  start(at: ClockReading, recovered: RecoveredLocalStore): ReplicaEffect[] {
    return this.step(at, () => {
      const { context } = this;
      // The previous boot may have granted leases of the configured duration before that duration was
      // persisted.
      const granted = Math.max(recovered.leaseMs, context.limits.readLeaseDurationMs);
      context.quietUntil = recovered.leaseMs > 0 ? at.now + granted : at.now;
      if (recovered.leaseMs < context.limits.readLeaseDurationMs) {
        context.submit({ type: 'lease', leaseMs: context.limits.readLeaseDurationMs });
      }
      context.eligibility.opened(recovered);
      const home = context.self.deploymentId;
      context.addressesKnown =
        (home !== '' && recovered.home === home) || !isRuleEnabled('addresses-match-deployment');
      if (recovered.ring !== null) this.components.ringReconciler.adopt(decodeRing(recovered.ring));
      for (const { partition, appliedLogTime, tail } of recovered.replicas) {
        const replica = context.replica(partition);
        resetLogTime(context, replica, appliedLogTime);
        resetLogTimeFromEntry(context, replica, tail.at(-1));
      }
      for (const replica of context.replicas.values()) this.components.applier.wake(replica);
    });
  }

  /**
   * Continues after an I/O operation that the state machine requested has completed. Calls `run`, the
   * completion callback, and returns the I/O operations to perform next.
   */
  resume(at: ClockReading, run: () => void): ReplicaEffect[] {
    return this.step(at, run);
  }

  /** True if writes are paused for a consistent cut. See {@link waitForWrites}. */
  get holdsWrites(): boolean {
    return this.context.pausedWrites !== null;
  }

  /**
   * Calls `run` when writes resume. Returns false if too many are waiting; the write must then be rejected.
   */
  waitForWrites(run: () => void): boolean {
    return this.components.writeBarrier.wait(run);
  }

  /**
   * Queues a request until no conflicting lock is held, and then calls `retry`. Callers of `write`, `read` and
   * `readRange` must check `transactions.locksOf` first, and use this method if the request is blocked.
   *
   * @param retry - Submits the request again. Later transactions cannot take its locks until it calls `release`.
   */
  waitForLocks(
    at: ClockReading,
    partition: number,
    locks: LockSet,
    retry: (release: () => void) => void,
    done: RefusalCallback,
  ): ReplicaEffect[] {
    const refuse = (refusal: NotAppliedOutcome) => this.refuse(done, refusal);
    return this.step(at, () => this.components.transactions.waitForLocks(partition, locks, retry, refuse));
  }

  /** Starts a cross-partition transaction in its coordinator partition. */
  transactAcrossPartitions(
    at: ClockReading,
    partition: number,
    epoch: number,
    operation: WriteOperation,
    lookup: StoredWriteState['idempotency'],
    done: WriteCallback,
  ): ReplicaEffect[] {
    return this.step(at, () => {
      if (this.admit(this.context.replicas.get(partition), epoch, done))
        this.components.transactions.coordinator.begin(partition, operation, lookup, done);
    });
  }

  write(
    at: ClockReading,
    partition: number,
    epoch: number,
    operation: WriteOperation,
    stored: StoredWriteState,
    done: WriteCallback,
  ): ReplicaEffect[] {
    if (!this.begin(at)) return [];
    const replica = this.context.replicas.get(partition);
    if (this.admit(replica, epoch, done)) this.components.writes.write(replica, operation, stored, done);
    return this.end();
  }

  /**
   * Returns whether `replica` is the active primary in `epoch` and may therefore handle a client request.
   * Otherwise also passes a rejection to `done`.
   */
  private admit(
    replica: Replica | undefined,
    epoch: number,
    done: RefusalCallback,
  ): replica is LeadingReplica {
    const refusal = checkCanServePartition(replica, epoch);
    if (refusal !== null) this.refuse(done, refusal);
    return refusal === null;
  }

  private refuse(done: RefusalCallback, refusal: NotAppliedOutcome): void {
    this.context.respond(() => done(refusal));
  }

  read(
    at: ClockReading,
    partition: number,
    epoch: number,
    operation: ReadOperation,
    row: Row | null,
    done: ReadCallback,
  ): ReplicaEffect[] {
    if (!this.begin(at)) return [];
    const replica = this.context.replicas.get(partition);
    if (replica === undefined || !this.components.reads.readAsReplica(replica, operation, row, done)) {
      if (this.admit(replica, epoch, done)) this.components.reads.read(replica, operation, row, done);
    }
    return this.end();
  }

  /** Reads a key range. `table` must have been read in the same event loop iteration. */
  readRange(
    at: ClockReading,
    partitions: readonly PartitionEpoch[],
    read: PartitionRangeRead,
    table: TableRangeResult,
    done: RangeReadCallback,
  ): ReplicaEffect[] {
    return this.step(at, () => this.components.rangeReads.read(partitions, read, table, done));
  }

  readChanges(
    at: ClockReading,
    partition: number,
    epoch: number,
    read: ChangeFeedReadRequest,
    done: ChangeFeedReadCallback,
  ): ReplicaEffect[] {
    if (!this.begin(at)) return [];
    const replica = this.context.replicas.get(partition);
    const record = this.context.ring?.partitions[partition];
    const { changeReads } = this.components;
    if (read.after !== null && record?.epoch === epoch && record.primary.id !== this.context.self.id)
      changeReads.readOnFollower(replica, epoch, read.after, read.bytesMax, done);
    else if (this.admit(replica, epoch, done)) changeReads.read(replica, replica.leader, read, done);
    return this.end();
  }

  /** Reads committed entries. Any replica can serve this. */
  readPast(
    at: ClockReading,
    partition: number,
    read: LogRangeReadRequest,
    done: LogRangeReadCallback,
  ): ReplicaEffect[] {
    if (!this.begin(at)) return [];
    const replica = this.context.replicas.get(partition);
    if (replica === undefined) this.refuse(done, unservable);
    else this.components.changeReads.readPast(replica, read, done);
    return this.end();
  }

  /** Returns the current log time of a partition, or null if this worker is not its active leader. */
  logTime(at: ClockReading, partition: number): number | null {
    const replica = this.context.replicas.get(partition);
    if (replica?.leader?.active !== true || !this.begin(at)) return null;
    return nextLogTime(this.context, replica);
  }

  /** Calls `run` once, when the partition's commit position next advances while this worker leads it. */
  awaitCommit(partition: number, run: () => void): void {
    const waiters = this.context.replicas.get(partition)?.commitWaiters ?? [];
    if (!waiters.includes(run)) waiters.push(run);
  }

  /** Returns the cached state of an operation's key, or undefined if the table must be read. */
  known(partition: number, operation: OperationKey, isRead: boolean): CachedRow | undefined {
    const replica = this.context.replicas.get(partition);
    return replica === undefined ? undefined : this.components.reads.known(replica, operation, isRead);
  }

  peerConnected(at: ClockReading, run: PeerBootRecord): ReplicaEffect[] {
    return this.step(at, () => this.peerConnections.connected(run));
  }

  peerDisconnected(at: ClockReading, peer: WorkerId): ReplicaEffect[] {
    return this.step(at, () => this.peerConnections.disconnected(peer));
  }

  peerMessages(at: ClockReading, from: WorkerId, messages: readonly PeerMessage[]): ReplicaEffect[] {
    if (!this.begin(at, !messages.every(isPingOrPong))) return [];
    const peer = this.context.peers.get(from);
    if (peer !== undefined) {
      for (const message of messages) {
        if (this.context.stopped) break;
        if (peer.distrusted && message.type !== 'remembered') continue;
        if (!peer.isMember && !acceptsNonMemberMessage(this.context, peer, message)) continue;
        if (message.type === 'append') this.components.clocks.observePeerTime(peer.clock, message.sentAt);
        this.peerRouter.route(from, message);
      }
    }
    return this.end();
  }

  /** Registers a controller connection. */
  controllerConnected(at: ClockReading, controller: string): ReplicaEffect[] {
    return this.step(at, () => {
      this.context.controllers.set(controller, nothingReported());
      this.components.access.reportToController(controller);
      this.components.heartbeat.sendSoon();
      this.components.heartbeat.tick();
    });
  }

  controllerDisconnected(at: ClockReading, controller: string): ReplicaEffect[] {
    return this.step(at, () => this.context.controllers.delete(controller));
  }

  controllerRequest(at: ClockReading, controller: string, request: ControlRequest): ReplicaEffect[] {
    return this.step(at, () => this.controllerRouter.route(controller, request));
  }

  checkpointed(at: ClockReading, positions: { partition: number; seq: number }[]): ReplicaEffect[] {
    return this.step(at, () => this.components.applier.checkpointed(positions));
  }

  /**
   * Handles a corrupt row in a partition. A null `partition` means that a structure shared by all partitions
   * is corrupt.
   */
  foundCorruption(at: ClockReading, partition: number | null): ReplicaEffect[] {
    return this.step(at, () => {
      this.context.stats.corruptions += 1;
      if (partition === null) return this.context.eligibility.recordDefect('its table file is corrupt');
      const replica = this.context.replicas.get(partition);
      if (replica === undefined || replica.corrupt || replica.tableBusy) return;
      replica.corrupt = true;
      this.context.logEvent('table is corrupt; requesting a snapshot', {
        event: 'corruption_detected',
        partition,
      });
      this.context.changed(replica);
      this.components.heartbeat.sendSoon();
    });
  }

  diskMeasured(at: ClockReading, space: DiskSpace): ReplicaEffect[] {
    return this.step(at, () => this.components.applier.handleDiskSpace(space));
  }

  /** Starts a graceful shutdown by requesting a handover of this worker's primaries. */
  leave(at: ClockReading): ReplicaEffect[] {
    return this.step(at, () => {
      this.context.leaving = true;
      this.components.heartbeat.sendSoon();
      this.components.heartbeat.tick();
    });
  }

  /**
   * Writes the log entries that have accumulated during this event loop iteration to disk, and sends them to
   * the followers. Call this at the end of the iteration.
   */
  flush(at: ClockReading): ReplicaEffect[] {
    if (!this.begin(at)) return [];
    const { dirty } = this.context;
    this.context.dirty = [];
    for (const replica of dirty) {
      replica.isDirty = false;
      if (replica.leader !== null) this.components.logSender.flush(replica, replica.leader);
    }
    if (this.components.applier.isFinishing) this.components.applier.run();
    return this.end();
  }

  /** True if no event has occurred since the last timer tick and no work is waiting to be retried. */
  get isIdle(): boolean {
    return this.ticks.isIdle;
  }

  /** True if some applied entries have not been released from memory yet. */
  get isFinishing(): boolean {
    return this.components.applier.isFinishing;
  }

  tick(at: ClockReading): ReplicaEffect[] {
    const scope = this.ticks.scope(at.now);
    return this.step(at, () => this.ticks.tick(scope));
  }

  private step(at: ClockReading, run: () => void): ReplicaEffect[] {
    if (!this.begin(at)) return [];
    run();
    return this.end();
  }

  /**
   * Starts a step. Returns false if the machine has stopped, in which case the event must be ignored.
   *
   * @param isActivity - False if the event cannot give an idle replica any work.
   */
  private begin(at: ClockReading, isActivity = true): boolean {
    const { context } = this;
    if (context.stopped) return false;
    advanceUptime(context, at.now);
    context.previousStepAt = context.now;
    context.now = at.now;
    context.wall = at.wall;
    if (isActivity) this.ticks.wake();
    this.components.clocks.compare(at);
    return true;
  }

  private end(): ReplicaEffect[] {
    return this.context.takeEffects();
  }
}

const isPingOrPong = ({ type }: PeerMessage) => type === 'ping' || type === 'pong';
const unservable = notAppliedOutcome('moved', 'this worker has no replica of the partition');
