/**
 * Creates and connects the components of the replica state machine. They share their state through one
 * `ReplicaContext`.
 */
import { PolicyReplicator } from './policy-replicator.js';
import { FollowerCatchUp } from './follower/catch-up.js';
import { LogReceiver } from './follower/log-receiver.js';
import { ControllerCommandRouter } from './controller-command-router.js';
import { Heartbeat } from './heartbeat.js';
import { PeerConnections } from './peer-connections.js';
import { PeerMessageRouter } from './peer-message-router.js';
import { ChangeFeedReader } from './primary/change-feed-reads.js';
import { ClockJumpDetector } from './primary/clock-jump-detector.js';
import { SnapshotSender } from './primary/snapshot-sender.js';
import { LogReconciler } from './primary/log-reconciler.js';
import { LogSender } from './primary/log-sender.js';
import { RangeReader } from './primary/range-reads.js';
import { ReadHandler } from './primary/reads.js';
import { WriteBarrier } from './primary/write-barrier.js';
import { WriteHandler } from './primary/writes.js';
import { Fencing } from './roles/fencing.js';
import { Handover } from './roles/handover.js';
import { Leadership } from './roles/leadership.js';
import { ReplicaRemoval } from './roles/replica-removal.js';
import { RingReconciler } from './roles/ring-reconciler.js';
import type { ReplicaContext } from './state/replica-context.js';
import type { Replica } from './state/replica.js';
import { Applier } from './table/applier.js';

export class ReplicaComponents {
  readonly applier: Applier;
  readonly clocks: ClockJumpDetector;
  readonly heartbeat: Heartbeat;
  readonly access: PolicyReplicator;

  /** Components of the primary role. */
  readonly reads: ReadHandler;
  readonly rangeReads: RangeReader;
  readonly changeReads: ChangeFeedReader;
  readonly writes: WriteHandler;
  readonly writeBarrier: WriteBarrier;
  readonly snapshots: SnapshotSender;
  readonly logSender: LogSender;
  readonly logReconciler: LogReconciler;

  /** Components of the follower and learner roles. */
  readonly catchUp: FollowerCatchUp;
  readonly logReceiver: LogReceiver;

  /** Components that handle role transitions. */
  readonly leadership: Leadership;
  readonly fencing: Fencing;
  readonly handover: Handover;
  readonly ringReconciler: RingReconciler;

  /** Components that route incoming messages. */
  readonly peerDispatch: PeerMessageRouter;
  readonly peerConnections: PeerConnections;
  readonly controllerRequests: ControllerCommandRouter;

  constructor(readonly context: ReplicaContext) {
    this.applier = new Applier(context);
    this.clocks = new ClockJumpDetector(context);
    this.heartbeat = new Heartbeat(context);
    this.access = new PolicyReplicator(context);
    this.snapshots = new SnapshotSender(context);
    this.reads = new ReadHandler(context);
    this.rangeReads = new RangeReader(context, this.reads);
    this.changeReads = new ChangeFeedReader(context, this.reads);
    this.writes = new WriteHandler(context, this.applier, this.reads);
    this.writeBarrier = new WriteBarrier(context, this.reads);
    this.leadership = new Leadership(context, this.applier, this.snapshots);
    const stepDown = (replica: Replica, reason: string) => this.leadership.stepDown(replica, reason);
    this.logSender = new LogSender(
      context,
      this.writes,
      this.snapshots,
      (replica, leader) => this.leadership.attemptProgressed(replica, leader),
      stepDown,
    );
    this.logReconciler = new LogReconciler(context, this.snapshots);
    this.catchUp = new FollowerCatchUp(context, this.applier);
    this.logReceiver = new LogReceiver(context, this.applier, this.catchUp, stepDown);
    this.fencing = new Fencing(context, this.logReceiver);
    this.handover = new Handover(context);
    this.ringReconciler = new RingReconciler(context, this.leadership, new ReplicaRemoval(context));
    this.peerDispatch = new PeerMessageRouter(context, this);
    this.peerConnections = new PeerConnections(
      context,
      this.catchUp,
      this.snapshots,
      this.heartbeat,
      this.access,
    );
    this.controllerRequests = new ControllerCommandRouter(context, this);
  }
}
