/**
 * Metadata that is stored with the ring record. It is discarded if it is corrupt, so nothing may depend on its
 * presence: the controller recovers missing metadata from the workers.
 */
import type { LocalStoreId, WorkerId } from './ring-record.js';

/**
 * The last known state of a worker's disk: the worker's latest process start, and the write counter
 * (`position`) that it last reported. It is used to detect a disk that was rolled back.
 */
export interface WorkerDiskRecord {
  id: WorkerId;
  storeId: LocalStoreId;
  bootCount: number;
  bootId: string;
  position: number;
}

export interface RingMetadata {
  /**
   * ID of the cluster incarnation. It changes when the ring configuration is created or recovered, or is
   * moved to a new deployment.
   */
  life: string;
  /**
   * All epochs of this cluster are greater than this number. A replica whose log was last synced in an epoch
   * up to this number is therefore left over from an earlier cluster. It is 0 (unknown) if the ring
   * configuration was recovered from the workers.
   */
  epochsAbove: number;
  /** IDs of the deployments (installations) in which this cluster has run, ending with the current one. */
  homes: string[];
  stores: WorkerDiskRecord[];
  /**
   * Partitions reinitialized after a confirmed data loss. A disk that was down may still have the lost data.
   */
  losses?: ConfirmedDataLoss[];
}

export interface ConfirmedDataLoss {
  partition: number;
  /** The confirmation token with which an administrator accepted the data loss. */
  code: string;
  /**
   * Upper bound on the epochs of the partition's data from before the loss. A replica whose log was last
   * synced in this epoch or earlier may still hold lost entries.
   */
  epoch: number;
  /** Synced epoch of the replica from which the partition resumed, or 0 if it restarted empty. */
  syncedEpoch: number;
  /** Last log position of that replica. */
  lastSeq: number;
}

const storesMax = 4_096;
const homesMax = 64;
export const maxRecordedDataLosses = 4_096;

/** Validates parsed ring metadata. Returns null if any part is invalid, which is treated as no metadata. */
export function parseRingMetadata(value: unknown): RingMetadata | null {
  if (typeof value !== 'object' || value === null) return null;
  const { life, epochsAbove, homes, stores, losses = [] } = value as Record<string, unknown>;
  if (typeof life !== 'string' || typeof epochsAbove !== 'number') return null;
  if (!Number.isSafeInteger(epochsAbove) || epochsAbove < 0) return null;
  if (!Array.isArray(homes) || !Array.isArray(stores) || !Array.isArray(losses)) return null;
  if (homes.length > homesMax || stores.length > storesMax || losses.length > maxRecordedDataLosses)
    return null;
  const areStrings = homes.every((home) => typeof home === 'string');
  if (!areStrings || !stores.every(isKnownStore) || !losses.every(isLoss)) return null;
  const metadata = { life, epochsAbove, homes, stores };
  return losses.length > 0 ? { ...metadata, losses } : metadata;
}

function isKnownStore(value: unknown): value is WorkerDiskRecord {
  if (typeof value !== 'object' || value === null) return false;
  const { id, storeId, bootId, bootCount, position } = value as Record<string, unknown>;
  const areStrings = [id, storeId, bootId].every((field) => typeof field === 'string');
  return areStrings && Number.isSafeInteger(bootCount) && Number.isSafeInteger(position);
}

function isLoss(value: unknown): value is ConfirmedDataLoss {
  if (typeof value !== 'object' || value === null) return false;
  const { partition, code, epoch, syncedEpoch, lastSeq } = value as Record<string, unknown>;
  return typeof code === 'string' && [partition, epoch, syncedEpoch, lastSeq].every(Number.isSafeInteger);
}
