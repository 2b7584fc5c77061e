/**
 * Creates and connects the components of the replica state machine. They share their state through one
 * `Context`.
 */
import { AccessHolder } from './access-holder.js';
import { CatchUp } from './backup/catch-up.js';
import { LogReceiver } from './backup/log-receiver.js';
import { ControllerRequests } from './controller-requests.js';
import { Heartbeat } from './heartbeat.js';
import { PeerConnections } from './peer-connections.js';
import { PeerDispatch } from './peer-dispatch.js';
import { ChangeReads } from './primary/change-reads.js';
import { ClockComparison } from './primary/clock-comparison.js';
import { CopySender } from './primary/copy-sender.js';
import { LogRepair } from './primary/log-repair.js';
import { LogSender } from './primary/log-sender.js';
import { RangeReads } from './primary/range-reads.js';
import { Reads } from './primary/reads.js';
import { WriteHold } from './primary/write-hold.js';
import { Writes } from './primary/writes.js';
import { Fencing } from './roles/fencing.js';
import { Handover } from './roles/handover.js';
import { Leadership } from './roles/leadership.js';
import { ReplicaRemoval } from './roles/replica-removal.js';
import { RingChange } from './roles/ring-change.js';
import type { Context } from './state/context.js';
import type { Replica } from './state/replica.js';
import { Applier } from './table/applier.js';

export class ReplicaParts {
  readonly applier: Applier;
  readonly clocks: ClockComparison;
  readonly heartbeat: Heartbeat;
  readonly access: AccessHolder;

  /** Components of the primary role. */
  readonly reads: Reads;
  readonly rangeReads: RangeReads;
  readonly changeReads: ChangeReads;
  readonly writes: Writes;
  readonly writeHold: WriteHold;
  readonly copies: CopySender;
  readonly logSender: LogSender;
  readonly logRepair: LogRepair;

  /** Components of the follower and learner roles. */
  readonly catchUp: CatchUp;
  readonly logReceiver: LogReceiver;

  /** Components that handle role transitions. */
  readonly leadership: Leadership;
  readonly fencing: Fencing;
  readonly handover: Handover;
  readonly ringChange: RingChange;

  /** Components that route incoming messages. */
  readonly peerDispatch: PeerDispatch;
  readonly peerConnections: PeerConnections;
  readonly controllerRequests: ControllerRequests;

  constructor(readonly context: Context) {
    this.applier = new Applier(context);
    this.clocks = new ClockComparison(context);
    this.heartbeat = new Heartbeat(context);
    this.access = new AccessHolder(context);
    this.copies = new CopySender(context);
    this.reads = new Reads(context);
    this.rangeReads = new RangeReads(context, this.reads);
    this.changeReads = new ChangeReads(context, this.reads);
    this.writes = new Writes(context, this.applier, this.reads);
    this.writeHold = new WriteHold(context, this.reads);
    this.leadership = new Leadership(context, this.applier, this.copies);
    const stepDown = (replica: Replica, reason: string) => this.leadership.stepDown(replica, reason);
    this.logSender = new LogSender(
      context,
      this.writes,
      this.copies,
      (replica, leader) => this.leadership.attemptProgressed(replica, leader),
      stepDown,
    );
    this.logRepair = new LogRepair(context, this.copies);
    this.catchUp = new CatchUp(context, this.applier);
    this.logReceiver = new LogReceiver(context, this.applier, this.catchUp, stepDown);
    this.fencing = new Fencing(context, this.logReceiver);
    this.handover = new Handover(context);
    this.ringChange = new RingChange(context, this.leadership, new ReplicaRemoval(context));
    this.peerDispatch = new PeerDispatch(context, this);
    this.peerConnections = new PeerConnections(
      context,
      this.catchUp,
      this.copies,
      this.heartbeat,
      this.access,
    );
    this.controllerRequests = new ControllerRequests(
      context,
      this.fencing,
      this.leadership,
      this.handover,
      this.ringChange,
      this.heartbeat,
      this.writeHold,
      this.access,
    );
  }
}
