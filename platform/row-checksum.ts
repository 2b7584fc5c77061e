/**
 * Types and checksums of the two kinds of records in the database and in backups: key-value rows, and
 * idempotency records (saved write results, used to recognize retries). The partition number is part of each
 * checksum, so that a record stored in the wrong partition is detected.
 */
import { crc32 } from 'node:zlib';
import { continueChecksum } from './checksum.js';
import type { RowHead } from './row-columns.js';
import { setFloat64 } from '../core/protocol/wire/big-endian.js';

export interface StoredRow extends RowHead {
  value: Uint8Array;
  checksum: number;
}

export interface StoredIdempotencyRecord {
  idempotencyKey: string;
  epoch: number;
  seq: number;
  kind: 'put' | 'delete';
  created: boolean;
  logTime: number;
  /**
   * The binary-encoded result of the write, if the write was a transaction. Each character of the string
   * represents one byte.
   */
  result?: string;
  checksum: number;
}

const head = new Uint8Array(20);
const headView = new DataView(head.buffer);

function startChecksum(partition: number, epoch: number, seq: number, extra: number): number {
  headView.setUint16(0, partition);
  headView.setFloat64(2, epoch);
  headView.setFloat64(10, seq);
  headView.setUint16(18, extra);
  return crc32(head);
}

const times = new Uint8Array(16);

/** Returns the checksum of everything in a row except its value. */
function headChecksum(partition: number, { key, epoch, seq, contentType, metadata }: RowHead): number {
  let sum = startChecksum(partition, epoch, seq, key.length);
  if (metadata !== undefined) {
    setFloat64(times, 0, metadata.expiresAt);
    setFloat64(times, 8, metadata.releaseAt);
    sum = continueChecksum(metadata.job, crc32(times, sum));
  }
  return continueChecksum(key, contentType === '' ? sum : crc32(contentType, sum));
}

/**
 * Converts the checksum of a row's value to that of the whole row, or the reverse. The two differ by an
 * exclusive or with the checksum of the head, so the head can be verified or replaced without the value.
 */
export function xorHeadChecksum(partition: number, row: RowHead, checksum: number): number {
  return (headChecksum(partition, row) ^ checksum) >>> 0;
}

export function rowChecksum(partition: number, row: RowHead, value: Uint8Array): number {
  return xorHeadChecksum(partition, row, crc32(value));
}

/** Returns whether a row matches its checksum. */
export function isIntactRow(partition: number, row: StoredRow): boolean {
  return rowChecksum(partition, row, row.value) === row.checksum;
}

export function idempotencyRecordChecksum(
  partition: number,
  record: Omit<StoredIdempotencyRecord, 'checksum'>,
): number {
  const start = startChecksum(partition, record.epoch, record.seq, record.created ? 1 : 0);
  const result = record.result === undefined ? '' : ` ${record.result}`;
  const text = `${record.kind} ${record.logTime} ${record.idempotencyKey}${result}`;
  return crc32(text, start);
}
