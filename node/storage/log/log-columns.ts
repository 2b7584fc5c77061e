/**
 * Converts the log file's metadata rows between objects and column tuples. The last column of each row is a
 * checksum of the others.
 */
import type {
  AcknowledgedPosition,
  EpochStart,
  PeerBoot,
} from '../../../core/protocol/messages/log-command.js';
import { checksumOfFields } from '../../../platform/checksum.js';
import { DataLossError } from '../storage-error.js';

/** The single row that describes the local store. */
export interface LocalStoreMetadataRow {
  storeId: string;
  clusterId: string;
  bootCount: number;
  leaseMs: number;
  endedCleanly: boolean;
  ringVersion: number;
  ring: Uint8Array | null;
}

export interface ReplicaRow {
  partition: number;
  promisedEpoch: number;
  syncedEpoch: number;
  epochStarts: EpochStart[];
  baseSeq: number;
  commitSeq: number;
  snapshotNumber: number;
  firstRecord: number;
  lostLog: boolean;
  acks: AcknowledgedPosition[];
}

type StoreFields = [string, string, number, number, number, number, Uint8Array | null];
type ReplicaFields = [number, number, number, string, number, number, number, number, number, string];
type PeerFields = [string, string, number, string];

export type StoreColumns = [...StoreFields, number];
export type ReplicaColumns = [...ReplicaFields, number];
export type PeerColumns = [...PeerFields, number];

function assertIntact(isIntact: boolean, name: string, subject: string): void {
  if (!isIntact) throw new DataLossError(`${name}: the metadata row of ${subject} is corrupt`);
}

function storeChecksum(fields: StoreFields | StoreColumns): number {
  return checksumOfFields(fields.slice(0, 6) as (string | number)[], fields[6]);
}

export function encodeStoreRow(row: LocalStoreMetadataRow): StoreColumns {
  const { storeId, clusterId, bootCount, leaseMs, ringVersion, ring } = row;
  const clean = row.endedCleanly ? 1 : 0;
  const fields: StoreFields = [storeId, clusterId, bootCount, leaseMs, clean, ringVersion, ring];
  return [...fields, storeChecksum(fields)];
}

/** Verifies and decodes the store row. `name` is the file name for errors. @throws DataLossError */
export function decodeStoreRow(columns: StoreColumns, name: string): LocalStoreMetadataRow {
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

export function encodePeerBootRow({ id, storeId, bootCount, runId }: PeerBoot): PeerColumns {
  return [id, storeId, bootCount, runId, checksumOfFields([id, storeId, bootCount, runId])];
}

/**
 * Verifies and decodes a row that records the latest known process start of another worker.
 *
 * @param name - The file name for the error message.
 * @throws DataLossError if the row is corrupt.
 */
export function decodePeerBootRow(
  [id, storeId, bootCount, runId, storedChecksum]: PeerColumns,
  name: string,
): PeerBoot {
  assertIntact(storedChecksum === checksumOfFields([id, storeId, bootCount, runId]), name, `worker ${id}`);
  return { id, storeId, bootCount, runId };
}
