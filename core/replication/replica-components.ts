/**
 * Creates and connects the components of the replica state machine. They share their state through one
 * `ReplicaContext`.
 */
import { PolicyReplicator } from './policy-replicator.js';
import { FollowerCatchUp } from './follower/catch-up.js';
import { LogReceiver } from './follower/log-receiver.js';
import { HealthMonitor } from './health/health-monitor.js';
import { Heartbeat } from './heartbeat.js';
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
import { PrimaryHandover } from './roles/handover.js';
import { Leadership } from './roles/leadership.js';
import { RingReconciler } from './roles/ring-reconciler.js';
import type { ReplicaContext } from './state/replica-context.js';
import { LogEntryApplier } from './table/log-entry-applier.js';
import { TransactionProtocol } from './transactions/transaction-protocol.js';
import type { TransactionHost } from './transactions/transaction-runtime.js';

export type ReplicaComponents = Readonly<ReturnType<typeof createReplicaComponents>>;

export function createReplicaComponents(context: ReplicaContext, host: TransactionHost) {
  const applier = new LogEntryApplier(context);
  const snapshots = new SnapshotSender(context);
  const reads = new ReadHandler(context);
  const writes = new WriteHandler(context, applier, reads);
  const writeBarrier = new WriteBarrier(context, reads);
  const transactions = new TransactionProtocol({ context, host, reads, writes, writeBarrier });
  const leadership = new Leadership(context, applier, snapshots, transactions);
  const catchUp = new FollowerCatchUp(context, applier);
  const logReceiver = new LogReceiver(context, applier, catchUp, leadership);
  const health = new HealthMonitor(context);
  return {
    context,
    applier,
    clocks: new ClockJumpDetector(context),
    health,
    heartbeat: new Heartbeat(context, health),
    access: new PolicyReplicator(context),

    // The primary role
    reads,
    rangeReads: new RangeReader(context, reads),
    changeReads: new ChangeFeedReader(context, reads),
    writes,
    writeBarrier,
    transactions,
    snapshots,
    logSender: new LogSender(context, writes, snapshots, leadership),
    logReconciler: new LogReconciler(context, snapshots),

    // The follower and learner roles
    catchUp,
    logReceiver,

    // Role transitions
    leadership,
    fencing: new Fencing(context, logReceiver),
    handover: new PrimaryHandover(context),
    ringReconciler: new RingReconciler(context, leadership),
  };
}
