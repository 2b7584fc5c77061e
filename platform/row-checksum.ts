/**
 * Types and checksums of the two kinds of records in the database and in backups: key-value rows, and
 * idempotency records (saved write results, used to recognize retries). The partition number is part of each
 * checksum, so that a record stored in the wrong partition is detected.
 */
import { crc32 } from 'node:zlib';
import { continueChecksum } from './checksum.js';

export interface StoredRow {
  key: Uint8Array;
  epoch: number;
  seq: number;
  contentType: string;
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

type RowHead = Pick<StoredRow, 'epoch' | 'seq' | 'contentType'>;

function headChecksum(partition: number, { epoch, seq, contentType }: RowHead, keyBytes: number): number {
  const start = startChecksum(partition, epoch, seq, keyBytes);
  return contentType === '' ? start : crc32(contentType, start);
}

export function rowChecksum(partition: number, row: Omit<StoredRow, 'checksum'>): number {
  return continueChecksum(row.value, continueChecksum(row.key, headChecksum(partition, row, row.key.length)));
}

/** Like {@link rowChecksum}, for a row whose key and value are concatenated in one buffer. */
export function contiguousRowChecksum(
  partition: number,
  head: RowHead,
  keyBytes: number,
  keyAndValue: Uint8Array,
): number {
  return continueChecksum(keyAndValue, headChecksum(partition, head, keyBytes));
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
