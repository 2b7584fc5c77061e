/**
 * Detects clock anomalies that make read leases unsafe. If the wall clock and the monotonic clock diverge by
 * more than drift explains, one of them is wrong, and all read leases are dropped.
 *
 * When a host is suspended, its monotonic clock stops, so it considers its leases valid for longer than the
 * followers that granted them do. The lease margin must cover this as well as drift. Leases are therefore
 * dropped at a much smaller divergence than the metrics count as a clock jump. The cost is that a slewing
 * wall clock occasionally forces a quorum round for the next reads.
 *
 * If both local clocks were paused, the timestamps of other workers can reveal the pause.
 */
import { isRuleEnabled } from '../../safety-rules.js';
import type { ReplicaContext, ClockReading } from '../state/replica-context.js';
import type { PeerClock } from './peer-clocks.js';
import { dropReadLeases } from './read-lease.js';

/** Drops read leases when the local clocks diverge from each other or fall behind a peer's clock. */
export class ClockJumpDetector {
  /**
   * Baseline offset between the wall clock and the monotonic clock, in milliseconds. If the current offset
   * deviates too far from it, read leases are dropped and the baseline is reset. Null before the first
   * measurement.
   */
  private gapMs: number | null = null;
  /**
   * Baseline offset between the wall clock and the monotonic clock for the `clockJumps` metric, in
   * milliseconds. If the current offset deviates too far from it, a jump is counted and the baseline is
   * reset.
   */
  private countedGapMs = 0;

  constructor(private readonly context: ReplicaContext) {}

  /**
   * Drops all read leases if the offset between the wall clock and the monotonic clock has changed by more
   * than half of `readLeaseMarginMs`. Called at the start of each step of the replica state machine.
   */
  compare(at: ClockReading): void {
    const { readLeaseDurationMs, readLeaseMarginMs } = this.context.limits;
    const gap = at.wall - at.now;
    const known = this.gapMs;
    if (known !== null && Math.abs(gap - known) <= readLeaseMarginMs / 2) return;
    this.gapMs = gap;
    if (known === null) {
      this.countedGapMs = gap;
      return;
    }
    if (isRuleEnabled('clock-jump-drops-leases')) dropReadLeases(this.context);
    if (Math.abs(gap - this.countedGapMs) <= readLeaseDurationMs / 4) return;
    this.countedGapMs = gap;
    this.context.stats.clockJumps += 1;
  }

  /**
   * Drops all read leases if a peer's clock has advanced significantly more than the local clock, which
   * suggests that this host was paused. `sentAt` is the time at which the peer sent a message, on the peer's
   * clock.
   */
  observePeerTime(clock: PeerClock, sentAt: number): void {
    const { now, limits } = this.context;
    const behindMs = clock.observe(sentAt, now);
    if (behindMs <= limits.readLeaseMarginMs / 2 || !isRuleEnabled('clock-lag-drops-leases')) return;
    dropReadLeases(this.context);
    this.context.logThrottled('dropped read leases after a possible host pause', {
      forMs: Math.round(behindMs),
    });
  }
}
