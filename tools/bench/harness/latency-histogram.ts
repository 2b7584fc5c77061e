/** Latency histogram with logarithmic buckets 1% apart. Uses constant memory and records in constant time. */
const perBucket = Math.log(1.01);
/** Number of buckets, enough for latencies of just over a minute. */
const buckets = 1_820;

export class LatencyHistogram {
  private readonly counts = new Uint32Array(buckets);
  private total = 0;

  get count(): number {
    return this.total;
  }

  add(ms: number): void {
    const micros = Math.max(1, ms * 1_000);
    const bucket = Math.min(buckets - 1, Math.round(Math.log(micros) / perBucket));
    this.counts[bucket] = (this.counts[bucket] ?? 0) + 1;
    this.total += 1;
  }

  addAll(other: LatencyHistogram): void {
    for (const [bucket, count] of other.counts.entries())
      this.counts[bucket] = (this.counts[bucket] ?? 0) + count;
    this.total += other.total;
  }

  /** Returns a quantile (0.99 for p99) in milliseconds, accurate to 1%, or 0 if the histogram is empty. */
  quantileMs(quantile: number): number {
    let remaining = Math.max(1, Math.ceil(quantile * this.total));
    for (let bucket = 0; bucket < buckets && this.total > 0; bucket += 1) {
      remaining -= this.counts[bucket] ?? 0;
      if (remaining <= 0) return Math.exp(bucket * perBucket) / 1_000;
    }
    return 0;
  }
}
