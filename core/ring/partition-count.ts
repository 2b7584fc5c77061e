/**
 * Chooses the partition count of a new cluster. With fewer partitions, writes are batched better and listings
 * merge fewer sources. With more, the load can be spread over more workers.
 */

const partitionsPerWorker = 8;
const smallestDefault = 32;
/** With more partitions, a cursor would be too long to watch a prefix without a hash tag. */
const largestDefault = 2_048;

/**
 * Returns the default partition count for a cluster that is created with `workers` workers: the power of two
 * that is closest to eight per worker, from 32 to 2,048.
 */
export function defaultPartitionCount(workers: number): number {
  const closest = 2 ** Math.round(Math.log2(partitionsPerWorker * workers));
  return Math.min(largestDefault, Math.max(smallestDefault, closest));
}
