/**
 * Tracks how long each pending reconfiguration has lasted, according to the rings that this worker has
 * received. A partition is unavailable between two configurations: its old primary is fenced, and the new one
 * is waiting for the ring.
 */
import type { RingRecord } from '../../../core/ring/ring-record.js';

export class PendingReconfigurations {
  /** Pending reconfigurations by partition. `epoch` is that of the configuration being replaced. */
  private readonly open = new Map<number, { epoch: number; since: number }>();

  ringChanged({ partitions }: RingRecord, now: number): void {
    partitions.forEach(({ epoch, attempt }, partition) => {
      if (attempt <= epoch) this.open.delete(partition);
      else if (this.open.get(partition)?.epoch !== epoch) this.open.set(partition, { epoch, since: now });
    });
  }

  /** Returns the age of a partition's pending reconfiguration in milliseconds, or 0 if there is none. */
  ageMs(partition: number, now: number): number {
    return now - (this.open.get(partition)?.since ?? now);
  }
}
