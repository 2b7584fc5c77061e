/** Options of a `FakeCluster`: topology, limits and clocks. */
import type { Limits } from '../../../core/limits.js';

export interface FakeClusterOptions {
  workers?: number;
  reservedEpochs?: number;
  partitionCount?: number;
  /** Null leaves the replication factor unspecified, so that the controller picks it. */
  replicationFactor?: number | null;
  limits?: Partial<Limits>;
  zones?: string[];
  /** The node of each worker, in order of creation. By default, each worker has its own. */
  nodes?: string[];
  /** The latest data format that workers support, until they are restarted with another. */
  readsFormat?: number;
  /**
   * Initial wall clock time, in milliseconds since the Unix epoch. If omitted, clocks are unset and start at
   * 0.
   */
  clockSetAt?: number;
}
