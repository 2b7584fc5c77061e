/**
 * Decides how much work a tick does. Idle replicas are checked only at lease renewal times, which all
 * partitions share, so that a worker does not scan hundreds of them on every tick. Every `reviewTicks` ticks,
 * all replicas are also reconciled with the ring.
 */

const reviewTicks = 20;

export interface TickScope {
  /** True if every replica, idle or not, must be reconciled with the ring. */
  isReview: boolean;
  /** True if idle leaders may have to send heartbeats. */
  renewsLeases: boolean;
  /** True if the replicas must be scanned at all. */
  isDue: boolean;
}

export class TickPlan {
  /** True if an event has occurred since the last tick, or that tick found a replica that is not idle. */
  isActive = true;
  private ticks = 0;
  private tickedAt = -Infinity;

  begin(now: number, beatMs: number): TickScope {
    this.ticks += 1;
    const isReview = this.ticks % reviewTicks === 0;
    const renewsLeases = Math.floor(now / beatMs) > Math.floor(this.tickedAt / beatMs);
    this.tickedAt = now;
    const isDue = this.isActive || isReview || renewsLeases;
    this.isActive = false;
    return { isReview, renewsLeases, isDue };
  }
}
