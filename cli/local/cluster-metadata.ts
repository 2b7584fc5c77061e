/**
 * Defines the metadata that a local cluster stores in its data directory, such as the partition count and the
 * replication factor. At each start, the stored values are combined with the command-line options.
 *
 * Unless the user has set the replication factor, it follows the number of workers, up to three.
 */
import { defaultPartitionCount } from '../../core/ring/partition-count.js';
import { desiredReplicationFactor } from '../../core/ring/replication-factor.js';
import { StartupError } from '../../platform/startup-error.js';

/** Version of `cluster.json`. A lower version identifies a directory in an unsupported data format. */
export const metadataFormatVersion = 2;

/** The contents of `cluster.json`. */
export interface ClusterMetadata {
  formatVersion: typeof metadataFormatVersion;
  clusterId: string;
  /** The number of partitions. It cannot change once the directory contains data. */
  partitions: number;
  /** The replication factor of the last start. */
  replicationFactor: number;
  /** Whether the user set `replicationFactor` explicitly. */
  replicationFactorChosen: boolean;
}

/** The topology requested by the user. Null means that the option was not given. */
export interface RequestedTopology {
  partitions: number | null;
  /** The number of replicas per partition. 0 selects the default: the number of workers, up to three. */
  replicationFactor: number | null;
  workers: number;
}

export interface DataDirectoryState {
  directory: string;
  /** The stored metadata; null for a new directory. */
  found: ClusterMetadata | null;
  /** Whether the directory contains cluster data, which fixes the partition count. */
  hasData: boolean;
  newId: () => string;
}

/** Combines the stored metadata with the requested topology. Throws a `StartupError` if they conflict. */
export function resolveTopology(state: DataDirectoryState, requested: RequestedTopology): ClusterMetadata {
  const { directory, found, hasData } = state;
  const before = hasData ? found : null;
  const partitions = requested.partitions ?? before?.partitions ?? defaultPartitionCount(requested.workers);
  if (before !== null && partitions !== before.partitions) {
    const reason =
      `${directory} contains a cluster with ${before.partitions} partitions, which cannot be changed to ${partitions}: ` +
      `omit --partitions, or choose another directory with --data-dir`;
    throw new StartupError(reason);
  }
  const { workers } = requested;
  const chosen = explicitFactor(requested.replicationFactor, found);
  const previousFactor = before?.replicationFactor ?? 0;
  const replicationFactor = desiredReplicationFactor({ chosen, workers, before: previousFactor });
  if (replicationFactor > workers) {
    const origin =
      (requested.replicationFactor ?? 0) > 0
        ? '--replication-factor requires'
        : `the cluster in ${directory} requires`;
    const reason =
      `${origin} ${replicationFactor} replicas, but --workers is ${workers}: ` +
      `increase --workers or decrease --replication-factor`;
    throw new StartupError(reason);
  }
  return {
    formatVersion: metadataFormatVersion,
    clusterId: found?.clusterId ?? state.newId(),
    partitions,
    replicationFactor,
    replicationFactorChosen: chosen !== null,
  };
}

/**
 * Returns the replication factor that the user set, either now or at an earlier start. Returns null if the
 * default applies, which depends on the number of workers.
 */
function explicitFactor(requested: number | null, found: ClusterMetadata | null): number | null {
  if (requested !== null) return requested === 0 ? null : requested;
  return found?.replicationFactorChosen === true ? found.replicationFactor : null;
}
