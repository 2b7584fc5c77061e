/** How many workers, partitions and copies a fake cluster has, and what its clocks show. */
import type { Limits } from '../../../core/limits.js';

export interface FakeClusterOptions {
  workers?: number;
  partitionCount?: number;
  /** Null: nobody has chosen one. */
  replicationFactor?: number | null;
  limits?: Partial<Limits>;
  zones?: string[];
  /** The latest data format that workers read, until they are restarted with another. */
  readsFormat?: number;
  /** What wall clocks show at the beginning; they are not set if it is left out. */
  clockSetAt?: number;
}
