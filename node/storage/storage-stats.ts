/**
 * Storage stats for metrics. They are in memory shared between the storage threads and the main thread, so
 * recording a value needs no message. Each value is written by only one thread.
 */
import { batchSizeBuckets, BucketHistogram, latencyBuckets } from '../../core/histogram.js';

const totalNames = ['scrubRows', 'scrubRounds', 'scrubLastWallMs', 'locked'] as const;
type TotalName = (typeof totalNames)[number];

export class StorageStats {
  /** Histogram of the number of log entries per transaction. */
  readonly commitEntries: BucketHistogram;
  readonly commitSeconds: BucketHistogram;
  readonly applySeconds: BucketHistogram;
  private readonly totals: Float64Array;

  constructor(readonly memory = new SharedArrayBuffer(totalBytes())) {
    let offset = 0;
    const allocate = (bounds: readonly number[]) => {
      const histogram = new BucketHistogram(bounds, memory, offset);
      offset += BucketHistogram.bytesFor(bounds);
      return histogram;
    };
    this.commitEntries = allocate(batchSizeBuckets);
    this.commitSeconds = allocate(latencyBuckets);
    this.applySeconds = allocate(latencyBuckets);
    this.totals = new Float64Array(memory, offset, totalNames.length);
  }

  get(name: TotalName): number {
    return this.totals[totalNames.indexOf(name)] ?? 0;
  }

  set(name: TotalName, value: number): void {
    this.totals[totalNames.indexOf(name)] = value;
  }
}

function totalBytes(): number {
  const histogramBytes =
    BucketHistogram.bytesFor(batchSizeBuckets) + 2 * BucketHistogram.bytesFor(latencyBuckets);
  return histogramBytes + totalNames.length * Float64Array.BYTES_PER_ELEMENT;
}
