/**
 * The rows that one log transaction writes. They are collected in memory while its commands execute, and then
 * written together on the main thread or the writer thread. They are plain data that can be posted between
 * threads.
 */
import { oldestDataFormat } from '../../../core/ring/data-format.js';
import type {
  BootRecordColumns,
  StoreOwnershipColumns,
  PeerBootColumns,
  ReplicaColumns,
  StoreMetadataColumns,
} from './metadata-row-codecs.js';

/**
 * A fixed-size block of log entries, and the row number (`slot`) of the `log` table to insert it at or
 * overwrite.
 */
export interface LogBlockWrite {
  slot: number;
  isNew: boolean;
  block: Uint8Array;
}

/** One step that shortens the `log` table: the needed blocks at its end are moved, and its last rows deleted. */
export interface LogShrinkPlan {
  moves: [fromSlot: number, toSlot: number][];
  /** Number of rows that remain. */
  slotCount: number;
  /** Number of rows that are deleted. */
  removed: number;
}

export interface LogTransactionRows {
  /**
   * The data format version that is needed to read this transaction's log entries and ring configuration. If
   * they need different versions, it is the highest.
   */
  dataFormat: number;
  /** The log blocks to write, in order. The same row of the `log` table may be written more than once. */
  slots: LogBlockWrite[];
  /**
   * Partitions whose replica metadata this transaction deletes from the log file. The deletions run before
   * the rows in `replicas` are written.
   */
  deletedPartitions: number[];
  replicas: ReplicaColumns[];
  peerBoots: PeerBootColumns[];
  store: StoreMetadataColumns | null;
  owner: StoreOwnershipColumns | null;
  /** The row that records this start of the worker process. Null except in the transaction at startup. */
  boot: BootRecordColumns | null;
}

export function emptyLogTransactionRows(): LogTransactionRows {
  return {
    dataFormat: oldestDataFormat,
    slots: [],
    deletedPartitions: [],
    replicas: [],
    peerBoots: [],
    store: null,
    owner: null,
    boot: null,
  };
}

/** Returns whether a log transaction has no rows to write. */
export function isEmptyLogTransaction(rows: LogTransactionRows): boolean {
  const { slots, deletedPartitions, replicas, peerBoots, store, owner, boot } = rows;
  const count = slots.length + deletedPartitions.length + replicas.length + peerBoots.length;
  return count === 0 && store === null && owner === null && boot === null;
}
