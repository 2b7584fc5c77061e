/**
 * What one transaction of the log writes, row by row: gathered in memory while its commands run, then written
 * in one go by whoever commits it, on this thread or on another. Plain data that can be posted; no decisions.
 */
import { oldestFormat } from '../../../core/ring/data-format.js';
import type { PeerColumns, ReplicaColumns, StoreColumns } from './log-columns.js';
import type { OwnerColumns, RunColumns } from './log-owner.js';

/** A slot that is new, or one that is written over. */
export interface SlotRow {
  slot: number;
  isNew: boolean;
  block: Uint8Array;
}

export interface LogRows {
  /** The newest of the entries in its slots, and what the ring in it allows. */
  dataFormat: number;
  /** In the order of writing: a slot may be written more than once. */
  slots: SlotRow[];
  /** Partitions whose replicas are removed; before those that are saved. */
  gone: number[];
  replicas: ReplicaColumns[];
  peerRuns: PeerColumns[];
  store: StoreColumns | null;
  owner: OwnerColumns | null;
  /** The run that begins. */
  run: RunColumns | null;
}

export function noRows(): LogRows {
  const lists = { slots: [], gone: [], replicas: [], peerRuns: [] };
  return { dataFormat: oldestFormat, ...lists, store: null, owner: null, run: null };
}

/** There is nothing to commit. */
export function isEmpty({ slots, gone, replicas, peerRuns, store, owner, run }: LogRows): boolean {
  const rows = slots.length + gone.length + replicas.length + peerRuns.length;
  return rows === 0 && store === null && owner === null && run === null;
}
