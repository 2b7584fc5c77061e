/**
 * Periodic replication work: request deadlines, read lease renewals, retries and heartbeats.
 *
 * A worker may have hundreds of replicas, so most timer ticks skip the idle ones. Idle replicas are visited
 * only when read leases are due for renewal, and every `reviewTicks` ticks to compare their roles with the
 * ring configuration.
 */
import type { ReplicaComponents } from './replica-components.js';
import { isReplicaIdle, type Replica } from './state/replica.js';

const reviewTicks = 20;

interface TickScope {
  /** True if this tick must reconcile every replica with the ring configuration, even the idle ones. */
  isReview: boolean;
  /**
   * True if read leases are due for renewal in this timer tick. Even the leaders of idle partitions must then
   * check whether to send a heartbeat to their followers.
   */
  renewsLeases: boolean;
  /** True if this tick must iterate over the replicas. False if it can skip them all. */
  isDue: boolean;
}

export class ReplicaTimers {
  /**
   * True if the next tick may have work: an event has occurred since the last tick, or the last tick found a
   * replica that is not idle.
   */
  private isActive = true;
  private ticks = 0;
  private tickedAt = -Infinity;

  constructor(private readonly components: ReplicaComponents) {}

  /** Records activity, so that the next tick checks every replica. */
  wake(): void {
    this.isActive = true;
  }

  /** True if nothing has happened since the last tick and no work is waiting for a retry. */
  get isIdle(): boolean {
    const { context, applier, writeBarrier, transactions } = this.components;
    const isWorking = applier.isFinishing || writeBarrier.isBusy || !transactions.isIdle;
    return !this.isActive && !context.diskPressure.isHigh && !isWorking;
  }

  /**
   * Determines which periodic work is due in this tick. Call this before the state machine starts to process
   * the tick, because processing any event counts as activity.
   */
  scope(now: number): TickScope {
    const intervalMs = this.components.context.limits.readLeaseRenewIntervalMs;
    this.ticks += 1;
    const isReview = this.ticks % reviewTicks === 0;
    const renewsLeases = Math.floor(now / intervalMs) > Math.floor(this.tickedAt / intervalMs);
    this.tickedAt = now;
    const isDue = this.isActive || isReview || renewsLeases;
    this.isActive = false;
    return { isReview, renewsLeases, isDue };
  }

  tick(scope: TickScope): void {
    const { context, applier, fencing, heartbeat, logSender, writeBarrier } = this.components;
    writeBarrier.tick();
    this.components.transactions.tick();
    if (scope.isDue) this.tickReplicas(scope);
    else this.isActive = false;
    if (context.diskPressure.needsProbe && scope.isReview) context.probeDisk();
    context.submitUnwritten();
    context.diskPressure.tick();
    fencing.settle();
    if (fencing.isWaiting) this.isActive = true;
    for (const peer of context.peers.values()) logSender.resumeSending(peer);
    if (scope.isDue) applier.measureLag();
    applier.run();
    if (scope.isReview) applier.cleanUp();
    if (this.components.health.tick()) heartbeat.sendSoon();
    heartbeat.tick();
    this.components.access.tick();
  }

  private tickReplicas({ isReview, renewsLeases }: TickScope): void {
    const { replicas } = this.components.context;
    for (const replica of replicas.values()) {
      if (isReview || !isReplicaIdle(replica)) this.tickReplica(replica, isReview);
    }
    let isActive = false;
    for (const replica of replicas.values()) {
      const idle = isReplicaIdle(replica);
      if (!idle) isActive = true;
      if (replica.leader !== null && !replica.stalled && (renewsLeases || !idle)) {
        this.components.logSender.tick(replica, replica.leader);
      }
    }
    this.isActive = isActive;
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
}
