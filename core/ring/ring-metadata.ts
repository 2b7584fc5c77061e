/**
 * Metadata that is stored with the ring record. It is discarded if it is corrupt, so nothing may depend on its
 * presence: the controller recovers missing metadata from the workers.
 */
import type { LocalStoreId, WorkerId } from './ring-record.js';

/** The latest boot of a local store, and the last durable log position reported for it. */
export interface WorkerDiskRecord {
  id: WorkerId;
  storeId: LocalStoreId;
  bootCount: number;
  runId: string;
  position: number;
}

export interface RingMetadata {
  /**
   * ID of the cluster incarnation. It changes when the ring configuration is created or recovered, or is
   * moved to a new deployment.
   */
  life: string;
  /**
   * The highest epoch that predates this cluster. A replica that last synced in this epoch or earlier is left
   * over from another cluster. 0 (unknown) if the ring configuration was recovered from the workers.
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
  /** Upper bound of the epochs in which any replica of the partition was synced before the data loss. */
  epoch: number;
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
  const { id, storeId, runId, bootCount, position } = value as Record<string, unknown>;
  const areStrings = [id, storeId, runId].every((field) => typeof field === 'string');
  return areStrings && Number.isSafeInteger(bootCount) && Number.isSafeInteger(position);
}

function isLoss(value: unknown): value is ConfirmedDataLoss {
  if (typeof value !== 'object' || value === null) return false;
  const { partition, code, epoch } = value as Record<string, unknown>;
  return typeof code === 'string' && Number.isSafeInteger(partition) && Number.isSafeInteger(epoch);
}
