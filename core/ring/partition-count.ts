/**
 * The default partition count, and the limits that depend on the count. With fewer partitions, writes are
 * batched better and listings merge fewer sources. With more, the load can be spread over more workers.
 */

const partitionsPerWorker = 8;
const smallestDefault = 32;

/**
 * Returns the default partition count for a cluster that is created with `workers` workers: the power of two
 * that is closest to eight per worker, and at least 32.
 */
export function defaultPartitionCount(workers: number): number {
  const closest = 2 ** Math.round(Math.log2(partitionsPerWorker * workers));
  return Math.max(smallestDefault, closest);
}

/**
 * Returns the share of a retention limit that applies to each partition. Up to 32 partitions, that is the whole
 * limit. From there to 256, the cluster's total stays the same, so that more partitions need no more memory or
 * disk space. Beyond 256, it stays at one eighth.
 */
export function retentionPerPartition(limit: number, partitionCount: number): number {
  return limit / Math.min(8, Math.max(1, partitionCount / smallestDefault));
}

/**
 * Returns a warning if there are fewer than two partitions per worker, and otherwise null. Some workers then
 * have twice as many primaries as others, or none at all.
 */
export function describeTooFewPartitions(partitionCount: number, workers: number): string | null {
  if (workers === 1 || partitionCount >= 2 * workers) return null;
  const guide = "see 'Migrate to more partitions' in docs/how-to/scaling.md";
  return `the partition count (${partitionCount}) is too low for ${workers} workers: ${guide}`;
}
