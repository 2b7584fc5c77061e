/**
 * Timer-driven work of the replica state machine: deadlines, lease renewals, retries and heartbeats. Most
 * ticks skip idle replicas.
 */
import type { ReplicaComponents } from './replica-components.js';
import { isIdle, type Replica } from './state/replica.js';
import { TickPlan, type TickScope } from './tick-plan.js';

export class ReplicaTimers {
  private readonly plan = new TickPlan();

  constructor(private readonly components: ReplicaComponents) {}

  /** Records activity, so that the next tick checks every replica. */
  wake(): void {
    this.plan.isActive = true;
  }

  /** True if nothing has happened since the last tick and no work is waiting for a retry. */
  get isIdle(): boolean {
    const { context, applier, writeBarrier } = this.components;
    const isWorking = applier.isFinishing || writeBarrier.isBusy;
    return !this.plan.isActive && !context.diskPressure.isHigh && !isWorking;
  }

  /**
   * Returns the work that this tick must cover. Call this before the tick's step starts, because every step
   * counts as activity.
   */
  scope(now: number): TickScope {
    return this.plan.begin(now, this.components.context.limits.readLeaseRenewIntervalMs);
  }

  tick(scope: TickScope): void {
    const { context, applier, fencing, heartbeat, logSender, writeBarrier } = this.components;
    writeBarrier.tick();
    if (scope.isDue) this.tickReplicas(scope);
    else this.plan.isActive = false;
    if (context.diskPressure.needsProbe && scope.isReview) this.probeDisk();
    context.submitUnwritten();
    context.diskPressure.tick();
    fencing.settle();
    if (fencing.isWaiting) this.plan.isActive = true;
    for (const peer of context.peers.values()) logSender.resumeSending(peer);
    if (scope.isDue) applier.measureLag();
    applier.run();
    heartbeat.tick();
    this.components.access.tick();
  }

  private tickReplicas({ isReview, renewsLeases }: TickScope): void {
    const { replicas } = this.components.context;
    for (const replica of replicas.values()) {
      if (isReview || !isIdle(replica)) this.tickReplica(replica, isReview);
    }
    let isActive = false;
    for (const replica of replicas.values()) {
      const idle = isIdle(replica);
      if (!idle) isActive = true;
      if (replica.leader !== null && !replica.stalled && (renewsLeases || !idle)) {
        this.components.logSender.tick(replica, replica.leader);
      }
    }
    this.plan.isActive = isActive;
  }

  private tickReplica(replica: Replica, isReview: boolean): void {
    const { reads, handover, logReceiver, catchUp, ringReconciler } = this.components;
    const { leader } = replica;
    if (leader !== null) {
      reads.expire(leader);
      handover.tick(replica, leader);
    }
    logReceiver.tick(replica);
    if (replica.receiver !== null) catchUp.tick(replica);
    if (replica.unresolved.length > 0 || leader?.active === false || isReview) ringReconciler.review(replica);
  }

  /** Attempts a small write. Success shows that the disk is writable again. */
  private probeDisk(): void {
    const { context } = this.components;
    context.submit({ type: 'lease', leaseMs: context.limits.readLeaseDurationMs });
  }
}
