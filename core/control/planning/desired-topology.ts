/** The desired cluster topology: the configured values, with defaults derived from the number of workers. */
import type { Limits } from '../../limits.js';
import { desiredReplicationFactor } from '../../ring/replication-factor.js';
import type { ClusterTopology } from '../ring/ring-bootstrap.js';
import type { RingUpdater } from '../ring/ring-updater.js';
import type { WorkerDirectory } from '../workers/worker-directory.js';

export interface ConfiguredTopology extends Omit<ClusterTopology, 'replicationFactor'> {
  /** Configured replication factor, or null to follow the number of workers, up to three. */
  replicationFactor: number | null;
  limits: Limits;
}

export class DesiredTopology implements ClusterTopology {
  readonly clusterId: string;
  readonly partitionCount: number;
  readonly limits: Limits;

  constructor(
    private readonly chosen: ConfiguredTopology,
    private readonly updater: Pick<RingUpdater, 'record'>,
    private readonly workers: WorkerDirectory,
  ) {
    this.clusterId = chosen.clusterId;
    this.partitionCount = chosen.partitionCount;
    this.limits = chosen.limits;
  }

  /** The current desired replication factor. It can change as workers are added or removed. */
  get replicationFactor(): number {
    const staying = this.workers
      .all()
      .filter(({ expected }) => expected !== null && expected.desiredState !== 'remove');
    return desiredReplicationFactor({
      chosen: this.chosen.replicationFactor,
      workers: staying.length,
      before: this.updater.record?.replicationFactor ?? 0,
    });
  }
}
