/**
 * Converts the log file's metadata rows between objects and column tuples. The last column of each row is a
 * checksum of the others.
 */
import type {
  AcknowledgedPosition,
  BootRecord,
  PeerBootRecord,
  RecoveredReplica,
} from '../../../core/protocol/messages/log-writer-command.js';
import { checksumOfFields } from '../../../platform/checksum.js';
import { DataLossError } from '../storage-error.js';

/**
 * The log file's single row of worker-wide metadata, such as the cluster ID, the number of process starts and
 * the saved ring configuration.
 */
export interface LocalStoreMetadataRow {
  storeId: string;
  clusterId: string;
  bootCount: number;
  leaseMs: number;
  endedCleanly: boolean;
  ringVersion: number;
  ring: Uint8Array | null;
}

/** The log file's single metadata row that records which worker and which deployment the file belongs to. */
export interface LocalStoreOwnerRow {
  /** ID of the worker that owns the local store, or '' if no worker has started on it yet. */
  worker: string;
  /**
   * ID of the installation (deployment) whose controller last confirmed that these database files belong to
   * it, or '' if no controller has done so.
   */
  deploymentId: string;
  /**
   * Number of transactions that have changed a replica's `promisedEpoch` or `syncedEpoch`. It is added to
   * `LogState.position`, a counter that reveals when the log file has been replaced by a stale copy.
   */
  changes: number;
}

/** The fields of a recovered replica that are computed at startup instead of being stored in its row. */
type ComputedField = 'lastSeq' | 'appliedSeq' | 'appliedLogTime' | 'tail' | 'leftSeq' | 'logBytes';

export interface ReplicaRow extends Omit<RecoveredReplica, ComputedField> {
  snapshotNumber: number;
  firstRecord: number;
}

type StoreFields = [string, string, number, number, number, number, Uint8Array | null];
type ReplicaFields = [number, number, number, string, number, number, number, number, number, string];

export type StoreMetadataColumns = [...StoreFields, number];
export type ReplicaColumns = [...ReplicaFields, number];
/** The row that records the latest known process start of another worker. */
export type PeerBootColumns = [
  id: string,
  storeId: string,
  bootCount: number,
  bootId: string,
  checksum: number,
];
export type StoreOwnershipColumns = [worker: string, home: string, changes: number, checksum: number];
export type BootRecordColumns = [bootCount: number, bootId: string, startPosition: number, checksum: number];

/** SQL that selects the {@link StoreMetadataColumns}. */
export const storeMetadataQuerySql = `SELECT store_id, cluster_id, boot_count, lease_ms, ended_cleanly, ring_version,
  ring, checksum FROM store`;

function assertIntact(isIntact: boolean, name: string, subject: string): void {
  if (!isIntact) throw new DataLossError(`${name}: the metadata row of ${subject} is corrupt`);
}

function storeChecksum(fields: StoreFields | StoreMetadataColumns): number {
  return checksumOfFields(fields.slice(0, 6) as (string | number)[], fields[6]);
}

export function encodeStoreMetadataRow(row: LocalStoreMetadataRow): StoreMetadataColumns {
  const { storeId, clusterId, bootCount, leaseMs, ringVersion, ring } = row;
  const clean = row.endedCleanly ? 1 : 0;
  const fields: StoreFields = [storeId, clusterId, bootCount, leaseMs, clean, ringVersion, ring];
  return [...fields, storeChecksum(fields)];
}

/**
 * Decodes the log file's row of worker-wide metadata, such as the cluster ID, and verifies its checksum.
 * @param name - The file name for the error message.
 * @throws DataLossError if the row is corrupt.
 */
export function decodeStoreMetadataRow(columns: StoreMetadataColumns, name: string): LocalStoreMetadataRow {
  const [storeId, clusterId, bootCount, leaseMs, clean, ringVersion, ring, storedChecksum] = columns;
  assertIntact(storedChecksum === storeChecksum(columns), name, 'the store');
  return { storeId, clusterId, bootCount, leaseMs, endedCleanly: clean === 1, ringVersion, ring };
}

export function encodeReplicaRow(row: ReplicaRow): ReplicaColumns {
  const { partition, promisedEpoch, syncedEpoch, baseSeq, commitSeq, snapshotNumber, firstRecord } = row;
  const starts = JSON.stringify(row.epochStarts.map(({ epoch, firstSeq }) => [epoch, firstSeq]));
  const acks = JSON.stringify(row.acks);
  const fields: ReplicaFields = [
    partition,
    promisedEpoch,
    syncedEpoch,
    starts,
    baseSeq,
    commitSeq,
    snapshotNumber,
    firstRecord,
    row.lostLog ? 1 : 0,
    acks,
  ];
  return [...fields, checksumOfFields(fields)];
}

/** Verifies and decodes a replica row. `name` is the file name for errors. @throws DataLossError */
export function decodeReplicaRow(columns: ReplicaColumns, name: string): ReplicaRow {
  const [partition, promisedEpoch, syncedEpoch, starts, baseSeq, ...rest] = columns;
  const [commitSeq, snapshotNumber, firstRecord, lostLog, acks, storedChecksum] = rest;
  assertIntact(storedChecksum === checksumOfFields(columns.slice(0, -1)), name, `partition ${partition}`);
  return {
    partition,
    promisedEpoch,
    syncedEpoch,
    epochStarts: (JSON.parse(starts) as [number, number][]).map(([epoch, firstSeq]) => ({ epoch, firstSeq })),
    baseSeq,
    commitSeq,
    snapshotNumber,
    firstRecord,
    lostLog: lostLog === 1,
    acks: JSON.parse(acks) as AcknowledgedPosition[],
  };
}

export function encodePeerBootRow({ id, storeId, bootCount, bootId }: PeerBootRecord): PeerBootColumns {
  return [id, storeId, bootCount, bootId, checksumOfFields([id, storeId, bootCount, bootId])];
}

/**
 * Verifies and decodes a row that records the latest known process start of another worker.
 *
 * @param name - The file name for the error message.
 * @throws DataLossError if the row is corrupt.
 */
export function decodePeerBootRow(columns: PeerBootColumns, name: string): PeerBootRecord {
  const [id, storeId, bootCount, bootId, storedChecksum] = columns;
  assertIntact(storedChecksum === checksumOfFields([id, storeId, bootCount, bootId]), name, `worker ${id}`);
  return { id, storeId, bootCount, bootId };
}

export function encodeStoreOwnershipRow(row: LocalStoreOwnerRow): StoreOwnershipColumns {
  const { worker, deploymentId, changes } = row;
  return [worker, deploymentId, changes, checksumOfFields([worker, deploymentId, changes])];
}

/**
 * Decodes the metadata row that records which worker and deployment the log file belongs to, and verifies its
 * checksum.
 * @param name - The file name for the error message.
 * @throws DataLossError if the row is corrupt.
 */
export function decodeStoreOwnershipRow(columns: StoreOwnershipColumns, name: string): LocalStoreOwnerRow {
  const [worker, deploymentId, changes, storedChecksum] = columns;
  assertIntact(storedChecksum === checksumOfFields([worker, deploymentId, changes]), name, 'the owner');
  return { worker, deploymentId, changes };
}

export function encodeBootRecordRow({ bootCount, bootId, startPosition }: BootRecord): BootRecordColumns {
  return [bootCount, bootId, startPosition, checksumOfFields([bootCount, bootId, startPosition])];
}

/** Decodes a row that records one start of this worker's process. Returns null if the row is corrupt. */
export function decodeBootRecordRow(columns: BootRecordColumns): BootRecord | null {
  const [bootCount, bootId, startPosition, checksum] = columns;
  const isIntact = checksum === checksumOfFields([bootCount, bootId, startPosition]);
  return isIntact ? { bootCount, bootId, startPosition } : null;
}
