/**
 * Encodes idempotency records (the saved results of requests, used to recognize retries) for the table file.
 * The records that one transaction adds to a partition normally share one database row, called a block. This
 * keeps the cost per request low.
 *
 * A block is stored as JSON, so that it can be inspected manually or through the SQL view
 * `remembered_replies`. The row also contains the hashes of the block's idempotency keys. A primary keeps
 * only those hashes in memory (see `idempotency-index.ts`).
 */
import { crc32 } from 'node:zlib';
import { idempotencyLookupId } from '../../../core/protocol/model/idempotency.js';
import { StorageError } from '../storage-error.js';
import type { StoredIdempotencyRecord } from '../../../platform/row-checksum.js';

export type IdempotencyRow = Omit<StoredIdempotencyRecord, 'checksum'>;

type BlockFields = [
  idempotencyKey: string,
  epoch: number,
  seq: number,
  kind: 'put' | 'delete',
  created: 0 | 1,
  logTime: number,
  /** The result of the request, in Base64. Present only for a transaction or a write that changed nothing. */
  result?: string,
];

/**
 * Returns the 32-bit hash under which an idempotency record is indexed. Only the part of `recordId` that is
 * derived from the request's idempotency key and data key is hashed, because records are looked up by that
 * part alone.
 */
export function hashIdempotencyRecordId(recordId: string): number {
  return crc32(idempotencyLookupId(recordId)) | 0;
}

/**
 * Computes the checksum of a block of idempotency records. It includes the partition and log position, so
 * that a misplaced block is detected.
 */
function blockChecksum(partition: number, lastSeq: number, records: string): number {
  return crc32(records, crc32(`${partition} ${lastSeq}`));
}

/**
 * Verifies the checksum of a stored block of idempotency records, and decodes the records.
 * @throws StorageError if the block is corrupt. Ignoring its records instead could cause a retried write to
 *   be applied twice.
 */
export function parseIdempotencyBlock(
  partition: number,
  lastSeq: number,
  records: string,
  checksum: number,
): IdempotencyRow[] {
  if (blockChecksum(partition, lastSeq, records) !== checksum)
    throw new StorageError(`idempotency records of partition ${partition} are corrupt in the table`);
  return (JSON.parse(records) as BlockFields[]).map(
    ([idempotencyKey, epoch, seq, kind, created, logTime, result]) => {
      const record = { idempotencyKey, epoch, seq, kind, created: created === 1, logTime };
      return result === undefined
        ? record
        : { ...record, result: Buffer.from(result, 'base64').toString('latin1') };
    },
  );
}

/** Verifies the checksum of a stored block, and its hashes, which the checksum does not cover. */
export function isIntactIdempotencyBlock(
  partition: number,
  lastSeq: number,
  records: string,
  checksum: number,
  hashes: Uint8Array,
): boolean {
  if (blockChecksum(partition, lastSeq, records) !== checksum) return false;
  const expected = Int32Array.from(JSON.parse(records) as BlockFields[], ([id]) =>
    hashIdempotencyRecordId(id),
  );
  return Buffer.from(expected.buffer).equals(hashes);
}

/** Encodes idempotency records as a block. `lastSeq` is the log position of the last record. */
export function encodeIdempotencyBlock(
  partition: number,
  lastSeq: number,
  records: readonly IdempotencyRow[],
) {
  const hashes = new Int32Array(records.length);
  const fields = records.map((record, at): BlockFields => {
    hashes[at] = hashIdempotencyRecordId(record.idempotencyKey);
    const { idempotencyKey, epoch, seq, kind, created, logTime, result } = record;
    const row: BlockFields = [idempotencyKey, epoch, seq, kind, created ? 1 : 0, logTime];
    if (result !== undefined) row.push(Buffer.from(result, 'latin1').toString('base64'));
    return row;
  });
  const text = JSON.stringify(fields);
  return { hashes: new Uint8Array(hashes.buffer), text, checksum: blockChecksum(partition, lastSeq, text) };
}
