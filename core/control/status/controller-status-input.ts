/**
 * The controller's state at one moment, as input for the status endpoint, metrics and the status page. It
 * references live controller objects, so it must be read immediately and never modified.
 */
import type { RestoreFailure } from '../../backup/restore-message.js';
import type { RingRecord } from '../../ring/ring-record.js';
import type { UnconfirmedDataLoss } from '../planning/unsafe-recovery.js';
import type { PlannerInput } from '../planning/planner-input.js';
import type { Reconfiguration } from '../reconfiguration/reconfiguration.js';
import type { WorkerDirectory } from '../workers/worker-directory.js';

export interface RingStoreStatus {
  /** Whether the controller cannot read the ring store, or cannot record elections or reserve epochs in it. */
  isFailing: boolean;
  /** Number of partitions whose current primary the ring store has not recorded yet. */
  unrecordedPartitions: number;
  /** Number of further failovers per partition that the controller can run without the ring store. */
  reservedEpochs: number;
}

export interface ControllerStatusInput {
  now: number;
  /**
   * The configured cluster ID, partition count and replication factor. The status reports these values until
   * a ring configuration exists.
   */
  topology: { clusterId: string; partitionCount: number; replicationFactor: number };
  record: RingRecord | null;
  /** Whether the ring store is known to have no ring. */
  isAbsent: boolean;
  /**
   * ID of the cluster incarnation, which changes whenever the ring configuration is created or recovered. ''
   * if none is recorded. See `core/ring/ring-metadata.ts`.
   */
  life: string;
  /**
   * Timeline number of the cluster's data. It starts at 0 and increases whenever an administrator confirms a
   * data loss. Point-in-time recovery uses it to avoid mixing writes from before and after the loss.
   */
  branch: number;
  /**
   * The cluster state on which the controller bases its decisions, or null if it has no usable ring
   * configuration.
   */
  view: PlannerInput | null;
  workers: WorkerDirectory;
  ringStore: () => RingStoreStatus;
  /** Reason why the controller has halted until an administrator intervenes, or '' if it is running. */
  halted: string;
  /**
   * Status text that describes what the controller is waiting for, while it has no ring configuration yet.
   */
  waitingFor: string;
  /** The error that prevents restoring the cluster from a backup, if any. */
  restoreFailure?: RestoreFailure;
  /** The data loss that an administrator can confirm to recover the ring, or null if there is none. */
  loss: UnconfirmedDataLoss | null;
  batches: readonly Reconfiguration[];
}
