/**
 * Commit latency over the last ten minutes, as one histogram per time slot in fixed-size memory. Each worker
 * keeps its own history, at the cost of one addition per write. Quantiles are computed on demand across all
 * workers.
 */
import { assert } from '../assert.js';
import type { LatencyTimeSlot } from './cluster-snapshot.js';

export const latencySlotMs = 5_000;
export const maxLatencySlots = 120;

/**
 * Upper bound of the first bucket, in milliseconds. Each further bound is 2^(1/4) times the previous one, so
 * quantiles are accurate to about 10%.
 */
const firstBucketMs = 0.0625;
const bucketsPerOctave = 4;
/** Number of buckets. The last one also counts all latencies above its bound of about 19 seconds. */
export const latencyBucketCount = 74;

/** The counts of one worker for one time slot. */
export interface LatencySlotCounts {
  /** Index of the time slot: the wall-clock time divided by `latencySlotMs`, rounded down. */
  slot: number;
  /** Number of requests of any kind that failed with a 5xx status, such as no quorum or unknown outcome. */
  failed: number;
  /** The number of writes in each non-empty bucket. */
  counts: [bucket: number, writes: number][];
}

export function latencySlotIndexAt(wallMs: number): number {
  return Math.floor(wallMs / latencySlotMs);
}

export function latencyBucketIndex(latencyMs: number): number {
  if (latencyMs <= firstBucketMs) return 0;
  const bucket = Math.ceil(Math.log2(latencyMs / firstBucketMs) * bucketsPerOctave);
  return Math.min(bucket, latencyBucketCount - 1);
}

/** Returns the upper bound of a bucket, in milliseconds. */
function bucketEndMs(bucket: number): number {
  return firstBucketMs * 2 ** (bucket / bucketsPerOctave);
}

export class LatencyHistory {
  private readonly slots = new Float64Array(maxLatencySlots).fill(-1);
  private readonly failures = new Float64Array(maxLatencySlots);
  private readonly writes = new Float64Array(maxLatencySlots * latencyBucketCount);

  acknowledged(wallMs: number, latencyMs: number): void {
    const at = this.rowOf(wallMs) * latencyBucketCount + latencyBucketIndex(latencyMs);
    this.writes[at] = (this.writes[at] ?? 0) + 1;
  }

  failed(wallMs: number): void {
    const row = this.rowOf(wallMs);
    this.failures[row] = (this.failures[row] ?? 0) + 1;
  }

  /** Returns the latency counts of the retained time slots whose index is at least `since`, oldest first. */
  from(since: number, wallMs: number): LatencySlotCounts[] {
    const newest = latencySlotIndexAt(wallMs);
    const slots: LatencySlotCounts[] = [];
    for (let slot = Math.max(since, newest - maxLatencySlots + 1); slot <= newest; slot += 1) {
      const row = slot % maxLatencySlots;
      if (this.slots[row] !== slot) continue;
      const counts = this.writes.subarray(row * latencyBucketCount, (row + 1) * latencyBucketCount);
      const pairs = [...counts.entries()].filter(([, writes]) => writes > 0);
      slots.push({ slot, failed: this.failures[row] ?? 0, counts: pairs });
    }
    return slots;
  }

  private rowOf(wallMs: number): number {
    const slot = latencySlotIndexAt(wallMs);
    const row = slot % maxLatencySlots;
    if (this.slots[row] !== slot) {
      this.slots[row] = slot;
      this.failures[row] = 0;
      this.writes.fill(0, row * latencyBucketCount, (row + 1) * latencyBucketCount);
    }
    return row;
  }
}

/** Merges the counts of several workers for one slot, and computes the quantiles. */
export function mergeLatencySlots(slot: number, parts: readonly LatencySlotCounts[]): LatencyTimeSlot {
  const totals = new Float64Array(latencyBucketCount);
  let failed = 0;
  let writes = 0;
  for (const part of parts) {
    assert(part.slot === slot, 'merged counts must belong to the same slot');
    failed += part.failed;
    for (const [bucket, count] of part.counts) {
      totals[bucket] = (totals[bucket] ?? 0) + count;
      writes += count;
    }
  }
  return { slot, writes, failed, p50: quantile(totals, writes, 0.5), p99: quantile(totals, writes, 0.99) };
}

/** Returns a quantile in milliseconds with three significant digits, or null if there were no writes. */
function quantile(counts: Float64Array, total: number, share: number): number | null {
  if (total === 0) return null;
  const rank = share * total;
  let below = 0;
  for (const [bucket, count] of counts.entries()) {
    if (below + count >= rank && count > 0) {
      const start = bucket === 0 ? 0 : bucketEndMs(bucket - 1);
      const within = start + ((bucketEndMs(bucket) - start) * (rank - below)) / count;
      return Number(within.toPrecision(3));
    }
    below += count;
  }
  return null;
}
