/**
 * Checksums of table rows and idempotency records, and their encoding in a snapshot transfer. Each checksum
 * includes the partition, so that a misplaced row is detected.
 */
import { crc32 } from 'node:zlib';
import {
  ascii,
  bytes,
  position,
  Reader,
  struct,
  tagged,
  time,
  u32,
  word,
  WireError,
  boolean,
} from '../../../core/protocol/wire.js';
import { resultBytesMax } from '../../../core/protocol/entry-changes.js';
import type { Codec, Decoded } from '../../../core/protocol/wire.js';
import { checksumOn } from '../checksum.js';

export interface StoredRow {
  key: Uint8Array;
  epoch: number;
  seq: number;
  contentType: string;
  value: Uint8Array;
  checksum: number;
}

/** The result of selecting key, epoch, seq, content_type, checksum and value. */
export type RowColumns = [
  key: Uint8Array,
  epoch: number,
  seq: number,
  contentType: string,
  checksum: number,
  value: Uint8Array,
];

export interface StoredReply {
  idempotencyKey: string;
  epoch: number;
  seq: number;
  kind: 'put' | 'delete';
  created: boolean;
  digest: number;
  logTime: number;
  /** The encoded result of a transaction, as a string with one character per byte. */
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
  return checksumOn(row.value, checksumOn(row.key, headChecksum(partition, row, row.key.length)));
}

/** Like {@link rowChecksum}, for a row whose key and value are concatenated in one buffer. */
export function joinedRowChecksum(
  partition: number,
  head: RowHead,
  keyBytes: number,
  keyAndValue: Uint8Array,
): number {
  return checksumOn(keyAndValue, headChecksum(partition, head, keyBytes));
}

export function replyChecksum(partition: number, reply: Omit<StoredReply, 'checksum'>): number {
  const start = startChecksum(partition, reply.epoch, reply.seq, reply.created ? 1 : 0);
  const result = reply.result === undefined ? '' : ` ${reply.result}`;
  const text = `${reply.kind} ${reply.digest} ${reply.logTime} ${reply.idempotencyKey}${result}`;
  return crc32(text, start);
}

const keyBytesMax = 0xffff;
const valueBytesMax = 0x4000_0000;

const replyFields = {
  idempotencyKey: ascii(255),
  epoch: position,
  seq: position,
  kind: word(['put', 'delete']),
  created: boolean,
  digest: u32,
  logTime: time,
  checksum: u32,
};

const record = tagged({
  row: struct({
    key: bytes(keyBytesMax),
    epoch: position,
    seq: position,
    contentType: ascii(255),
    value: bytes(valueBytesMax),
    checksum: u32,
  }),
  reply: struct(replyFields),
  transactionReply: struct({ ...replyFields, result: bytes(resultBytesMax) }),
});

/** One record of a snapshot transfer. A chunk is a concatenation of records. */
export type CopyRecord = Decoded<typeof record>;
export const copyRecordCodec: Codec<CopyRecord> = record;

/** Converts a snapshot record that is not a row to an idempotency record. */
export function replyIn(record: Exclude<CopyRecord, { type: 'row' }>): StoredReply {
  if (record.type === 'reply') return record;
  return { ...record, result: Buffer.from(record.result).toString('latin1') };
}

/** Parses a snapshot chunk. Returns null if any record is malformed, corrupt or newer than `atSeq`. */
export function parseChunk(partition: number, atSeq: number, rows: Uint8Array): CopyRecord[] | null {
  try {
    const reader = new Reader(rows);
    const records: CopyRecord[] = [];
    while (reader.left > 0) {
      const record = copyRecordCodec.read(reader);
      const sum =
        record.type === 'row' ? rowChecksum(partition, record) : replyChecksum(partition, replyIn(record));
      if (sum !== record.checksum || record.seq > atSeq) return null;
      records.push(record);
    }
    return records;
  } catch (error) {
    if (error instanceof WireError) return null;
    throw error;
  }
}
