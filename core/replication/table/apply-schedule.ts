/**
 * Staggers the times at which workers apply log entries to their tables. Applying slows a worker down. With
 * three replicas, a write needs only one of the two followers, so it stays fast if they apply at different
 * times.
 *
 * Each worker gets its own time slot within a period of `applyDelayMs`, based on the wall clock. Clock skew
 * can make slots overlap, which affects only latency.
 */
import type { RingRecord, WorkerId } from '../../ring/ring-record.js';

export class LogApplySchedule {
  private ring: RingRecord | null = null;
  private place = 0;

  constructor(
    private readonly id: WorkerId,
    private readonly everyMs: number,
  ) {}

  /**
   * Returns a counter that increases once per period, at the time when it is this worker's turn to apply log
   * entries.
   */
  at(wall: number, ring: RingRecord | null): number {
    if (ring !== this.ring) this.take(ring);
    return Math.floor(wall / this.everyMs + this.place);
  }

  private take(ring: RingRecord | null): void {
    this.ring = ring;
    const members = Object.keys(ring?.members ?? {}).sort();
    this.place = Math.max(0, members.indexOf(this.id)) / Math.max(1, members.length);
  }
}
