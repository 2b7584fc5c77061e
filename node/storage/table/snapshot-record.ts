/** The encoding of rows and idempotency records in a snapshot transfer. */
import {
  ascii,
  bytes,
  safeIntegerCodec,
  Reader,
  struct,
  taggedUnion,
  timeCodec,
  u32,
  stringEnum,
  WireError,
  boolean,
  type CodecValue,
} from '../../../core/protocol/wire/wire.js';
import { maxStoredResultBytes } from '../../../core/protocol/wire/log-entry-changes.js';
import {
  idempotencyRecordChecksum,
  rowChecksum,
  type StoredIdempotencyRecord,
} from '../../../platform/row-checksum.js';
import type { IdempotencyRow } from './idempotency-blocks.js';
import { metadataCodec } from '../../../core/protocol/model/row-metadata.js';

const maxKeyBytes = 0xffff;
const maxValueBytes = 0x4000_0000;

const idempotencyFields = {
  idempotencyKey: ascii(255),
  epoch: safeIntegerCodec,
  seq: safeIntegerCodec,
  kind: stringEnum(['put', 'delete']),
  created: boolean,
  logTime: timeCodec,
  checksum: u32,
};

export const snapshotRecordCodec = taggedUnion({
  row: struct({
    key: bytes(maxKeyBytes),
    epoch: safeIntegerCodec,
    seq: safeIntegerCodec,
    contentType: ascii(255),
    metadata: metadataCodec,
    value: bytes(maxValueBytes),
    checksum: u32,
  }),
  reply: struct(idempotencyFields),
  transactionReply: struct({ ...idempotencyFields, result: bytes(maxStoredResultBytes) }),
});

/** One record of a snapshot transfer. A chunk is a concatenation of records. */
export type SnapshotRecord = CodecValue<typeof snapshotRecordCodec>;

/** Converts a snapshot record that is not a row to an idempotency record. */
export function toIdempotencyRecord(
  record: Exclude<SnapshotRecord, { type: 'row' }>,
): StoredIdempotencyRecord {
  if (record.type === 'reply') return record;
  return { ...record, result: Buffer.from(record.result).toString('latin1') };
}

/** Converts an idempotency record to a snapshot record, and computes its checksum. */
export function toSnapshotRecord(partition: number, source: IdempotencyRow): SnapshotRecord {
  const { result, ...fields } = source;
  const checksum = idempotencyRecordChecksum(partition, source);
  if (result === undefined) return { type: 'reply', ...fields, checksum };
  return { type: 'transactionReply', ...fields, checksum, result: Buffer.from(result, 'latin1') };
}

/**
 * Returns a placeholder record that tells the receiver of a snapshot the timestamp (`logTime`) of the
 * partition's latest log entry. The placeholder is encoded as an idempotency record with an empty idempotency
 * key.
 */
export function createLogTimestampRecord(partition: number, seq: number, logTime: number): SnapshotRecord {
  const request = { idempotencyKey: '', kind: 'delete', created: false } as const;
  return toSnapshotRecord(partition, { ...request, epoch: 0, seq, logTime });
}

/**
 * Parses a chunk of a partition snapshot into records. Returns null if any record is malformed, fails its
 * checksum, or has a sequence number above `atSeq`, the log position at which the snapshot was taken.
 */
export function parseSnapshotChunk(
  partition: number,
  atSeq: number,
  rows: Uint8Array,
): SnapshotRecord[] | null {
  try {
    const reader = new Reader(rows);
    const records: SnapshotRecord[] = [];
    while (reader.left > 0) {
      const record = snapshotRecordCodec.read(reader);
      const storedChecksum =
        record.type === 'row'
          ? rowChecksum(partition, record, record.value)
          : idempotencyRecordChecksum(partition, toIdempotencyRecord(record));
      if (storedChecksum !== record.checksum || record.seq > atSeq) return null;
      records.push(record);
    }
    return records;
  } catch (error) {
    if (error instanceof WireError) return null;
    throw error;
  }
}
