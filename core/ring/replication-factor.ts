/**
 * Determines the replication factor. A configured value always applies. Otherwise it grows with the number of
 * workers, so that a cluster that started with one worker does not stay at a single replica.
 */

/**
 * Lowest replication factor that tolerates the failure of a worker. With two replicas, writes stop if one
 * worker is down. With one, a disk failure loses data.
 */
export const safeReplicationFactor = 3;

export interface ReplicationFactorInput {
  /** The configured replication factor, or null if none is set. */
  chosen: number | null;
  /** Number of workers that are not being removed. */
  workers: number;
  /** The replication factor in the current ring configuration, or 0 if the cluster has none yet. */
  before: number;
}

/**
 * Returns the configured replication factor. If none is configured, returns the number of workers, up to
 * three. That default does not decrease when workers are removed.
 */
export function desiredReplicationFactor({ chosen, workers, before }: ReplicationFactorInput): number {
  return chosen ?? Math.max(1, Math.min(safeReplicationFactor, Math.max(workers, before)));
}
