/**
 * Metadata that is stored with the ring record. It is discarded if it is corrupt, so nothing may depend on its
 * presence: the controller recovers missing metadata from the workers.
 */
import type { StoreId, WorkerId } from './ring-record.js';

/** The newest run of a store, and the durable position of its log that was heard last. */
export interface KnownStore {
  id: WorkerId;
  storeId: StoreId;
  bootCount: number;
  runId: string;
  position: number;
}

export interface RingNotes {
  /** New with each ring that is made or rebuilt, and in each new home. */
  life: string;
  /** What was synced in no later epoch is from an earlier cluster; 0 where the ring was rebuilt. */
  epochsAbove: number;
  /** Places that this document has had, the present one last. */
  homes: string[];
  stores: KnownStore[];
  /** Partitions that began anew: what is missing since may come back with a disk that was away. */
  losses?: AcceptedLoss[];
}

export interface AcceptedLoss {
  partition: number;
  /** By which it was accepted. */
  code: string;
  /** No replica was synced in a later one before. */
  epoch: number;
}

const storesMax = 4_096;
const homesMax = 64;
export const lossesMax = 4_096;

/** Null for anything that is not whole: it is as if there were none. */
export function ringNotesOf(value: unknown): RingNotes | null {
  if (typeof value !== 'object' || value === null) return null;
  const { life, epochsAbove, homes, stores, losses = [] } = value as Record<string, unknown>;
  if (typeof life !== 'string' || typeof epochsAbove !== 'number') return null;
  if (!Number.isSafeInteger(epochsAbove) || epochsAbove < 0) return null;
  if (!Array.isArray(homes) || !Array.isArray(stores) || !Array.isArray(losses)) return null;
  if (homes.length > homesMax || stores.length > storesMax || losses.length > lossesMax) return null;
  const areTexts = homes.every((home) => typeof home === 'string');
  if (!areTexts || !stores.every(isKnownStore) || !losses.every(isLoss)) return null;
  const notes = { life, epochsAbove, homes, stores };
  return losses.length > 0 ? { ...notes, losses } : notes;
}

function isKnownStore(value: unknown): value is KnownStore {
  if (typeof value !== 'object' || value === null) return false;
  const { id, storeId, runId, bootCount, position } = value as Record<string, unknown>;
  const areTexts = [id, storeId, runId].every((field) => typeof field === 'string');
  return areTexts && Number.isSafeInteger(bootCount) && Number.isSafeInteger(position);
}

function isLoss(value: unknown): value is AcceptedLoss {
  if (typeof value !== 'object' || value === null) return false;
  const { partition, code, epoch } = value as Record<string, unknown>;
  return typeof code === 'string' && Number.isSafeInteger(partition) && Number.isSafeInteger(epoch);
}
