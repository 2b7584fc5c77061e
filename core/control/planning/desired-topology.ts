/** The desired cluster topology: the configured values, with defaults derived from the number of workers. */
import { defaultPartitionCount } from '../../ring/partition-count.js';
import { desiredReplicationFactor } from '../../ring/replication-factor.js';
import type { ClusterTopology } from '../ring/ring-bootstrap.js';
import type { RingUpdater } from '../ring/ring-updater.js';
import type { WorkerDirectory } from '../workers/worker-directory.js';

export interface ConfiguredTopology {
  clusterId: string;
  /** Partition count of a new cluster, or null to derive it from the number of workers. */
  partitionCount: number | null;
  /**
   * Desired replication factor. A change is first recorded in the ring configuration, and partitions then add
   * or remove one voter at a time. Null selects the default: the number of workers, up to three.
   */
  replicationFactor: number | null;
}

export class DesiredTopology implements ClusterTopology {
  readonly clusterId: string;

  constructor(
    private readonly configured: ConfiguredTopology,
    private readonly updater: Pick<RingUpdater, 'record'>,
    private readonly workers: WorkerDirectory,
  ) {
    this.clusterId = configured.clusterId;
  }

  /** The partition count. Once the ring records it, neither the configuration nor the workers affect it. */
  get partitionCount(): number {
    const fixed = this.updater.record?.partitionCount ?? this.configured.partitionCount;
    return fixed ?? defaultPartitionCount(this.stayingWorkers);
  }

  /** The current desired replication factor. It can change as workers are added or removed. */
  get replicationFactor(): number {
    return desiredReplicationFactor({
      chosen: this.configured.replicationFactor,
      workers: this.stayingWorkers,
      before: this.updater.record?.replicationFactor ?? 0,
    });
  }

  private get stayingWorkers(): number {
    return this.workers
      .all()
      .filter(({ expected }) => expected !== null && expected.desiredState !== 'remove').length;
  }
}
