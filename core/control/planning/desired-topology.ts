/** The desired cluster topology: the configured values, with defaults derived from the number of workers. */
import { desiredReplicationFactor } from '../../ring/replication-factor.js';
import type { ClusterTopology } from '../ring/ring-bootstrap.js';
import type { RingUpdater } from '../ring/ring-updater.js';
import type { WorkerDirectory } from '../workers/worker-directory.js';

export interface ConfiguredTopology extends Omit<ClusterTopology, 'replicationFactor'> {
  /** Configured replication factor, or null to follow the number of workers, up to three. */
  replicationFactor: number | null;
}

export class DesiredTopology implements ClusterTopology {
  readonly clusterId: string;
  readonly partitionCount: number;

  constructor(
    private readonly configured: ConfiguredTopology,
    private readonly updater: Pick<RingUpdater, 'record'>,
    private readonly workers: WorkerDirectory,
  ) {
    this.clusterId = configured.clusterId;
    this.partitionCount = configured.partitionCount;
  }

  /** The current desired replication factor. It can change as workers are added or removed. */
  get replicationFactor(): number {
    const staying = this.workers
      .all()
      .filter(({ expected }) => expected !== null && expected.desiredState !== 'remove');
    return desiredReplicationFactor({
      chosen: this.configured.replicationFactor,
      workers: staying.length,
      before: this.updater.record?.replicationFactor ?? 0,
    });
  }
}
