/**
 * Encodes idempotency records (the saved results of requests, used to recognize retries) for the table file.
 * The records that one transaction adds to a partition normally share one database row, called a block. This
 * keeps the cost per request low.
 *
 * A block is stored as JSON, so that it can be inspected manually or through the SQL view
 * `remembered_replies`. The row also contains the hashes of the block's idempotency keys. A primary keeps
 * only those hashes in memory (see `idempotency-index.ts`).
 *
 * An overlooked record would let a retry be applied twice, so readers do not trust SQLite's pages or indexes. A
 * block's header and its records each have a checksum. The header checksums of the blocks that a reader finds must
 * add up, modulo 2^32, to the digest in the partition's row of `replicas`. Every mismatch throws an error that
 * satisfies `isCorruptionError`.
 */
import type Database from 'better-sqlite3';
import { crc32 } from 'node:zlib';
import { idempotencyLookupId } from '../../../core/protocol/model/idempotency.js';
import { corruptionError, decodeStoredRows } from '../storage-error.js';
import type { TableReplica } from './table-slots.js';
import type { StoredIdempotencyRecord } from '../../../platform/row-checksum.js';

export type IdempotencyRow = Omit<StoredIdempotencyRecord, 'checksum'>;

/** The part of a block that lookups and eviction read without loading its records. */
export interface BlockHeader {
  /** Log position of the last record. */
  lastSeq: number;
  /** Log time of the last record, in milliseconds. */
  logTime: number;
  /** One hash per record. See {@link hashIdempotencyRecordId}. */
  hashes: Int32Array;
  checksum: number;
}

/** SQL that selects {@link HeaderColumns} from `reply_blocks`. */
export const headerColumnsSql = 'last_seq, log_time, hashes, header_checksum';
export type HeaderColumns = [lastSeq: number, logTime: number, hashes: Uint8Array, checksum: number];

/** SQL that selects {@link RecordColumns} from `reply_blocks`. */
export const recordColumnsSql = 'last_seq, replies, checksum';
export type RecordColumns = [lastSeq: number, json: string, checksum: number];

const nextBlockSql = `SELECT header_checksum, ${recordColumnsSql} FROM main.reply_blocks
  WHERE slot = ? AND last_seq > ? ORDER BY last_seq LIMIT 1`;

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

/** Returns the checksum of a part of a block. It includes the position, so that a misplaced block is detected. */
function blockChecksum(position: readonly number[], content: string | Uint8Array): number {
  return decodeStoredRows(() => crc32(content, crc32(position.join(' '))));
}

/** Returns the digest after adding a block's header checksum, or a negated one to remove the block. */
export function addToDigest(digest: number, checksum: number): number {
  return (digest + checksum) >>> 0;
}

/** Throws a corruption error unless `isIntact`. */
export function assertIntactRecords(isIntact: boolean, partition: number): asserts isIntact {
  if (!isIntact) throw corruptionError(`idempotency records of partition ${partition} are corrupt`);
}

/** Verifies and decodes the header of a stored block. */
export function parseBlockHeader(
  partition: number,
  [lastSeq, logTime, hashes, checksum]: HeaderColumns,
): BlockHeader {
  assertIntactRecords(blockChecksum([partition, lastSeq, logTime], hashes) === checksum, partition);
  return { lastSeq, logTime, hashes: new Int32Array(new Uint8Array(hashes).buffer), checksum };
}

/** Verifies and decodes the records of a stored block. */
export function parseBlockRecords(
  partition: number,
  [lastSeq, json, checksum]: RecordColumns,
): IdempotencyRow[] {
  assertIntactRecords(blockChecksum([partition, lastSeq], json) === checksum, partition);
  return (JSON.parse(json) as BlockFields[]).map(
    ([idempotencyKey, epoch, seq, kind, created, logTime, result]) => {
      const record = { idempotencyKey, epoch, seq, kind, created: created === 1, logTime };
      return result === undefined
        ? record
        : { ...record, result: Buffer.from(result, 'base64').toString('latin1') };
    },
  );
}

/**
 * Yields all records of a partition in log order, one block at a time, because transaction results can make the
 * blocks large. `database` must stay in one read transaction until the last record has been read.
 */
export function* readAllIdempotencyRecords(
  database: Database.Database,
  { partition, slot, idempotencyDigest }: TableReplica,
): Generator<IdempotencyRow[], void> {
  const next = database
    .prepare<[number, number], [headerChecksum: number, ...RecordColumns]>(nextBlockSql)
    .raw();
  let digest = 0;
  let afterSeq = 0;
  for (let block = next.get(slot, afterSeq); block !== undefined; block = next.get(slot, afterSeq)) {
    const [headerChecksum, ...columns] = block;
    // A corrupt index can return a block repeatedly.
    assertIntactRecords(columns[0] > afterSeq, partition);
    afterSeq = columns[0];
    digest = addToDigest(digest, headerChecksum);
    yield parseBlockRecords(partition, columns);
  }
  assertIntactRecords(digest === idempotencyDigest, partition);
}

/** Encodes idempotency records as the columns of a block. `last` is the last of them. */
export function encodeIdempotencyBlock(
  partition: number,
  last: IdempotencyRow,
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
  const json = JSON.stringify(fields);
  const hashBytes = new Uint8Array(hashes.buffer);
  return {
    hashes: hashBytes,
    headerChecksum: blockChecksum([partition, last.seq, last.logTime], hashBytes),
    json,
    checksum: blockChecksum([partition, last.seq], json),
  };
}
