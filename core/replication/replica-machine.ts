/**
 * The replica machine of one worker: all its partitions, fed with events that carry the time, leaving effects
 * behind. It reads no clock, touches no disk and no socket. `docs/architecture.md` tells the protocol.
 *
 * Each public method is one event. The shell runs the effects it returns in list order and comes back with
 * `resume` for those that are answered later.
 */
import type { Limits } from '../limits.js';
import type { AccessCopy } from '../protocol/access-copy.js';
import type { ControlRequest } from '../protocol/control-message.js';
import type { Checksum } from '../protocol/entry.js';
import type { PeerRun, RecoveredStore } from '../protocol/log-command.js';
import type { NotApplied, Operation, ReadOperation, Row, WriteOperation } from '../protocol/operation.js';
import type { PeerMessage } from '../protocol/peer-message.js';
import type { ChangesRead } from '../protocol/changes.js';
import type { PastRead } from '../protocol/history.js';
import type { RangeRead, TableRange } from '../protocol/range-read.js';
import { decodeRing } from '../protocol/ring-payload.js';
import { homeOfRun, isAble } from '../protocol/run-id.js';
import type { WorkerId } from '../ring/ring-record.js';
import { holds } from '../rules.js';
import { notApplied, refusalToServe } from './primary/admission.js';
import type { ChangesDone, PastDone } from './primary/change-reads.js';
import { QueueReads } from './primary/queue-reads.js';
import type { RangeDone } from './primary/range-reads.js';
import type { ReadRight } from './primary/read-lease.js';
import type { Stored } from './primary/writes.js';
import { ReplicaParts } from './replica-parts.js';
import { ReplicaTicks } from './replica-ticks.js';
import type { Instant, Self } from './state/context.js';
import { Context } from './state/context.js';
import type { DiskSpace } from './state/disk-pressure.js';
import type { Effect, ReadDone, WriteDone } from './state/effect.js';
import { countAwake, gotNewest, learnedLogTime, nextLogTime } from './state/log-time.js';
import type { Measurements } from './state/measurements.js';
import { recoveredReplica } from './state/replica.js';
import type { CachedRow } from './state/row-cache.js';
import { isTakenFromStranger } from './strangers.js';

export interface MachineOptions {
  id: WorkerId;
  clusterId: string;
  runId: string;
  limits: Limits;
  checksum: Checksum;
  recovered: RecoveredStore;
  /** By lease if it is not said. */
  reads?: ReadRight;
  /** Counted into; one of its own if none is given. */
  measurements?: Measurements;
  /** The document of who may do what that was on the disk; left out where none is taken. */
  heldAccess?: AccessCopy | null;
  rejectedConfiguration?: Context['rejectedConfiguration'];
  /** Durable position of the store's log. */
  position?: () => number;
  /** What waits to be sent to a peer. */
  queuedTo?: (peer: WorkerId) => number;
}

export class ReplicaMachine {
  readonly context: Context;
  /** What has to be known of queues before a job of one is handed out. */
  readonly queues: QueueReads;
  private readonly parts: ReplicaParts;
  private readonly ticks: ReplicaTicks;

  constructor(options: MachineOptions) {
    const { recovered, limits } = options;
    const self: Self = {
      id: options.id,
      storeId: recovered.storeId,
      bootCount: recovered.bootCount,
      runId: options.runId,
    };
    const { clusterId, checksum, measurements } = options;
    const context = new Context(self, clusterId, limits, checksum, measurements, options.position);
    this.context = context;
    this.queues = new QueueReads(context);
    context.reads = options.reads ?? 'lease';
    context.queuedTo = options.queuedTo ?? context.queuedTo;
    context.rejectedConfiguration = options.rejectedConfiguration ?? null;
    this.parts = new ReplicaParts(context);
    this.ticks = new ReplicaTicks(this.parts);
    if (options.heldAccess !== undefined) this.parts.access.open(options.heldAccess);
    for (const found of recovered.replicas) context.replicas.set(found.partition, recoveredReplica(found));
    for (const run of recovered.peerRuns) context.peerMemory.remember(run);
  }

  /** First event: `recovered` is what the machine was made with. */
  start(at: Instant, recovered: RecoveredStore): Effect[] {
    return this.step(at, () => {
      const { context } = this;
      // The lease in use now may have been granted by the run before without being on the disk yet.
      const granted = Math.max(recovered.leaseMs, context.limits.leaseMs);
      context.quietUntil = recovered.leaseMs > 0 ? at.now + granted : at.now;
      if (recovered.leaseMs < context.limits.leaseMs) {
        context.submit({ type: 'lease', leaseMs: context.limits.leaseMs });
      }
      context.standing.opened(recovered);
      const home = homeOfRun(context.self.runId);
      context.addressesKnown = (home !== '' && recovered.home === home) || !holds('addresses-of-this-home');
      if (recovered.ring !== null) this.parts.ringChange.adopt(decodeRing(recovered.ring));
      for (const { partition, appliedLogTime, tail } of recovered.replicas) {
        const replica = context.replica(partition);
        learnedLogTime(context, replica, appliedLogTime);
        gotNewest(context, replica, tail.at(-1));
      }
      for (const replica of context.replicas.values()) this.parts.applier.wake(replica);
    });
  }

  /** Continues an effect that carries `done`. */
  resume(at: Instant, run: () => void): Effect[] {
    if (!this.begin(at)) return [];
    run();
    return this.end();
  }

  /** For a mark: {@link waitForWrites}. */
  get holdsWrites(): boolean {
    return this.context.heldWrites !== null;
  }

  /** `run` is called when writes are taken again. False if too many wait: it is refused then. */
  waitForWrites(run: () => void): boolean {
    return this.parts.writeHold.wait(run);
  }

  write(
    at: Instant,
    partition: number,
    epoch: number,
    operation: WriteOperation,
    stored: Stored,
    done: WriteDone,
  ): Effect[] {
    if (!this.begin(at)) return [];
    const replica = this.context.replicas.get(partition);
    const refusal = refusalToServe(replica, epoch);
    if (refusal !== null || replica === undefined) this.refuse(done, refusal ?? unservable);
    else this.parts.writes.write(replica, operation, stored, done);
    return this.end();
  }

  private refuse(done: (refusal: NotApplied) => void, refusal: NotApplied): void {
    this.context.answer(() => done(refusal));
  }

  read(
    at: Instant,
    partition: number,
    epoch: number,
    operation: ReadOperation,
    row: Row | null,
    done: ReadDone,
  ): Effect[] {
    if (!this.begin(at)) return [];
    const replica = this.context.replicas.get(partition);
    if (replica === undefined || !this.parts.reads.readAsReplica(replica, operation, row, done)) {
      const refusal = refusalToServe(replica, epoch);
      if (refusal !== null || replica === undefined) this.refuse(done, refusal ?? unservable);
      else this.parts.reads.read(replica, operation, row, done);
    }
    return this.end();
  }

  /** `table`: what the table shows of the range in this very turn. */
  readRange(
    at: Instant,
    partition: number,
    epoch: number,
    read: RangeRead,
    table: TableRange,
    done: RangeDone,
  ): Effect[] {
    if (!this.begin(at)) return [];
    const replica = this.context.replicas.get(partition);
    if (replica === undefined || !this.parts.rangeReads.readAsReplica(replica, read, table, done)) {
      const refusal = refusalToServe(replica, epoch);
      if (refusal !== null || replica === undefined) this.refuse(done, refusal ?? unservable);
      else this.parts.rangeReads.read(replica, read, table, done);
    }
    return this.end();
  }

  readChanges(at: Instant, partition: number, epoch: number, read: ChangesRead, done: ChangesDone): Effect[] {
    if (!this.begin(at)) return [];
    const replica = this.context.replicas.get(partition);
    const refusal = refusalToServe(replica, epoch);
    const leader = replica?.leader ?? null;
    if (refusal !== null || replica === undefined || leader === null)
      this.refuse(done, refusal ?? unservable);
    else this.parts.changeReads.read(replica, leader, read, done);
    return this.end();
  }

  /** Of any replica. */
  readPast(at: Instant, partition: number, read: PastRead, done: PastDone): Effect[] {
    if (!this.begin(at)) return [];
    const replica = this.context.replicas.get(partition);
    if (replica === undefined) this.refuse(done, unservable);
    else this.parts.changeReads.readPast(replica, read, done);
    return this.end();
  }

  /** By the clock of its log; null if it is not led here. */
  logTime(at: Instant, partition: number): number | null {
    const replica = this.context.replicas.get(partition);
    if (replica?.leader?.active !== true || !this.begin(at)) return null;
    return nextLogTime(this.context, replica);
  }

  /** `run` is called once when more is committed in the partition, as long as it is led here. */
  awaitCommit(partition: number, run: () => void): void {
    const waiters = this.context.replicas.get(partition)?.commitWaiters ?? [];
    if (!waiters.includes(run)) waiters.push(run);
  }

  /** What memory knows of a key, so that the table need not be asked; undefined if it has to be. */
  known(partition: number, operation: Operation, isRead: boolean): CachedRow | undefined {
    const replica = this.context.replicas.get(partition);
    return replica === undefined ? undefined : this.parts.reads.known(replica, operation, isRead);
  }

  peerConnected(at: Instant, run: PeerRun): Effect[] {
    return this.step(at, () => this.parts.peerConnections.connected(run));
  }

  peerDisconnected(at: Instant, peer: WorkerId): Effect[] {
    return this.step(at, () => this.parts.peerConnections.disconnected(peer));
  }

  peerMessages(at: Instant, from: WorkerId, messages: readonly PeerMessage[]): Effect[] {
    if (!this.begin(at)) return [];
    const peer = this.context.peers.get(from);
    if (peer !== undefined) {
      peer.heardAt = at.now;
      for (const message of messages) {
        if (this.context.stopped) break;
        if (peer.distrusted && message.type !== 'remembered') continue;
        if (!peer.isMember && !isTakenFromStranger(this.context, peer, message)) continue;
        if (message.type === 'append') this.parts.clocks.heard(peer.clock, message.sentAt);
        this.parts.peerDispatch.take(from, message);
      }
    }
    return this.end();
  }

  /** `runId`: of the controller's process. */
  controllerConnected(at: Instant, controller: string, runId: string): Effect[] {
    return this.step(at, () => {
      this.context.controllers.set(controller, {
        reported: new Map(),
        full: true,
        toldOfStore: '',
        takesConfiguration: isAble(runId, 'cfg'),
        reportedConfiguration: null,
      });
      this.parts.access.tellController(controller);
      this.parts.heartbeat.sendSoon();
      this.parts.heartbeat.tick();
    });
  }

  controllerDisconnected(at: Instant, controller: string): Effect[] {
    return this.step(at, () => {
      this.context.controllers.delete(controller);
    });
  }

  controllerRequest(at: Instant, controller: string, request: ControlRequest): Effect[] {
    return this.step(at, () => this.parts.controllerRequests.order(controller, request));
  }

  checkpointed(at: Instant, positions: { partition: number; seq: number }[]): Effect[] {
    return this.step(at, () => this.parts.applier.checkpointed(positions));
  }

  /** A row of this partition does not match its checksum; null for what all partitions share. */
  foundCorruption(at: Instant, partition: number | null): Effect[] {
    return this.step(at, () => {
      if (partition === null) return this.context.standing.breaks('the structure of its table is damaged');
      const replica = this.context.replicas.get(partition);
      if (replica === undefined || replica.corrupt || replica.tableBusy) return;
      replica.corrupt = true;
      this.context.logEvent('table damaged: a copy has to replace it', { partition });
      this.context.changed(replica);
      this.parts.heartbeat.sendSoon();
    });
  }

  diskMeasured(at: Instant, space: DiskSpace): Effect[] {
    return this.step(at, () => this.parts.applier.measured(space));
  }

  /** Asks for its primaries to be handed over. */
  leave(at: Instant): Effect[] {
    return this.step(at, () => {
      this.context.leaving = true;
      this.parts.heartbeat.sendSoon();
      this.parts.heartbeat.tick();
    });
  }

  /** End of a tick of the event loop: what piled up goes out together. */
  flush(at: Instant): Effect[] {
    if (!this.begin(at)) return [];
    const { dirty } = this.context;
    this.context.dirty = [];
    for (const replica of dirty) {
      replica.isDirty = false;
      if (replica.leader !== null) this.parts.logSender.flush(replica, replica.leader);
    }
    if (this.parts.applier.isFinishing) this.parts.applier.run();
    return this.end();
  }

  /** Nothing is under way that the next tick would move on. */
  get isIdle(): boolean {
    return this.ticks.isIdle;
  }

  /** Memory has yet to let go of something that the table shows. */
  get isFinishing(): boolean {
    return this.parts.applier.isFinishing;
  }

  tick(at: Instant): Effect[] {
    const scope = this.ticks.scope(at.now);
    return this.step(at, () => this.ticks.tick(scope));
  }

  private step(at: Instant, run: () => void): Effect[] {
    if (!this.begin(at)) return [];
    run();
    return this.end();
  }

  /** False if the machine has stopped: nothing may be done then. */
  private begin(at: Instant): boolean {
    const { context } = this;
    if (context.stopped) return false;
    countAwake(context, at.now);
    context.earlier = context.now;
    context.now = at.now;
    context.wall = at.wall;
    this.ticks.wake();
    this.parts.clocks.compare(at);
    return true;
  }

  private end(): Effect[] {
    return this.context.takeEffects();
  }
}

const unservable = notApplied('moved', 'this worker has no replica of the partition');
