/**
 * Detects a pause of the local host from the clocks of other workers. When a hypervisor pauses a VM, both of
 * its clocks stop, so the pause cannot be detected locally. The clocks of other workers keep running, and
 * every `append` carries its send time.
 *
 * This is a mitigation, not a guarantee: a read served after the pause but before the first such message can
 * still be stale.
 */
import type { WorkerId } from '../../ring/ring-record.js';

/**
 * Length of the time window over which the offset of a peer's clock is tracked, in milliseconds. A sudden
 * rise of that offset indicates that the local clock has paused. Only the current and previous windows are
 * compared, so that slow clock drift is not mistaken for a pause.
 */
const windowMs = 10_000;
const clocksMax = 1_000;

/** Tracks the offset of one peer's monotonic clock from the local one. */
export class PeerClock {
  /**
   * Largest offset of the peer's clock from the local clock in the current observation window, in
   * milliseconds.
   */
  private aheadMs = -Infinity;
  private aheadBeforeMs = -Infinity;
  private windowEndsAt = -Infinity;

  /**
   * Records a message's send time. Returns how many milliseconds the local clock has fallen behind the
   * peer's, or a value of at most 0 if there is no sign of that.
   */
  observe(sentAt: number, now: number): number {
    const aheadMs = sentAt - now;
    const knownMs = Math.max(this.aheadMs, this.aheadBeforeMs);
    if (now >= this.windowEndsAt) {
      this.aheadBeforeMs = this.aheadMs;
      this.aheadMs = aheadMs;
      this.windowEndsAt = now + windowMs;
    } else if (aheadMs > this.aheadMs) {
      this.aheadMs = aheadMs;
    }
    return knownMs === -Infinity ? 0 : aheadMs - knownMs;
  }
}

/** The clocks of all peers. An entry survives reconnections and is reset when the peer restarts. */
export class PeerClocks {
  private readonly clocks = new Map<WorkerId, { bootId: string; clock: PeerClock }>();

  of({ id, bootId }: { id: WorkerId; bootId: string }): PeerClock {
    const known = this.clocks.get(id);
    if (known?.bootId === bootId) return known.clock;
    const clock = new PeerClock();
    // The offsets are only hints and are quickly relearned.
    if (this.clocks.size >= clocksMax) this.clocks.clear();
    this.clocks.set(id, { bootId, clock });
    return clock;
  }
}
