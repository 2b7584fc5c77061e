/**
 * Stores idempotency records (the saved results of requests, used to recognize retries) in the table file.
 * The records that one transaction adds to a partition normally share one database row, called a block. This
 * keeps the cost per request low.
 *
 * A block is stored as JSON, so that it can be inspected manually or through the SQL view
 * `remembered_replies`. The row also contains the hashes of the block's idempotency keys. A primary keeps
 * only those hashes in memory (see `idempotency-index.ts`).
 */
import { crc32 } from 'node:zlib';
import type Database from 'better-sqlite3';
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
 * Maximum number of idempotency records per stored block. A snapshot transfer sends whole blocks, so each
 * must fit into one peer message.
 */
const maxRecordsPerBlock = 1_000;
const maxResultBytesPerBlock = 1024 * 1024;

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
  if (!isValidIdempotencyBlock(partition, lastSeq, records, checksum))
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

export function isValidIdempotencyBlock(
  partition: number,
  lastSeq: number,
  records: string,
  checksum: number,
): boolean {
  return blockChecksum(partition, lastSeq, records) === checksum;
}

/** SQL for the size of a block, which does not read its content. */
const blockBytesSql = 'length(hashes) + octet_length(replies)';

/** Adds and deletes blocks of idempotency records. */
export class IdempotencyBlockWriter {
  private readonly insert;
  private readonly oldest;
  private readonly remove;
  private readonly removeSome;
  private readonly sumBytes;
  /** The total size of all blocks, or NaN until it is measured. */
  private knownBytes = NaN;

  constructor(database: Database.Database) {
    this.insert = database.prepare<[number, number, number, number, Uint8Array, string, number]>(
      `INSERT OR REPLACE INTO reply_blocks (slot, last_seq, log_time, reply_count, hashes, replies, checksum)
       VALUES (?, ?, ?, ?, ?, ?, ?)`,
    );
    this.oldest = database
      .prepare<[number], [id: number, logTime: number, count: number]>(
        'SELECT id, log_time, reply_count FROM reply_blocks WHERE slot = ? ORDER BY last_seq LIMIT 1',
      )
      .raw();
    const remove = (condition: string) =>
      database
        .prepare<number[], number>(`DELETE FROM reply_blocks WHERE ${condition} RETURNING ${blockBytesSql}`)
        .pluck();
    this.remove = remove('id = ?');
    this.removeSome = remove('id IN (SELECT id FROM reply_blocks WHERE slot = ? LIMIT ?)');
    this.sumBytes = database.prepare<[], number>(`SELECT total(${blockBytesSql}) FROM reply_blocks`).pluck();
  }

  /** The total size of all blocks. */
  get bytes(): number {
    if (Number.isNaN(this.knownBytes)) this.knownBytes = this.sumBytes.get() ?? 0;
    return this.knownBytes;
  }

  /** Discards the total after a transaction was rolled back. */
  clearCache(): void {
    this.knownBytes = NaN;
  }

  /**
   * Stores idempotency records for a partition. They must be in log order, and newer than all records already
   * stored. `slot` is the ID under which the table file stores the partition's data.
   */
  add(partition: number, slot: number, records: readonly IdempotencyRow[]): void {
    let block: IdempotencyRow[] = [];
    let resultBytes = 0;
    for (const record of records) {
      block.push(record);
      resultBytes += record.result?.length ?? 0;
      if (block.length < maxRecordsPerBlock && resultBytes < maxResultBytesPerBlock) continue;
      this.addBlock(partition, slot, block);
      block = [];
      resultBytes = 0;
    }
    this.addBlock(partition, slot, block);
  }

  private addBlock(partition: number, slot: number, records: readonly IdempotencyRow[]): void {
    const last = records.at(-1);
    if (last === undefined) return;
    const hashes = new Int32Array(records.length);
    const fields = records.map((record, at): BlockFields => {
      hashes[at] = hashIdempotencyRecordId(record.idempotencyKey);
      const { idempotencyKey, epoch, seq, kind, created, logTime, result } = record;
      const row: BlockFields = [idempotencyKey, epoch, seq, kind, created ? 1 : 0, logTime];
      if (result !== undefined) row.push(Buffer.from(result, 'latin1').toString('base64'));
      return row;
    });
    const text = JSON.stringify(fields);
    const checksum = blockChecksum(partition, last.seq, text);
    const hashBytes = new Uint8Array(hashes.buffer);
    this.insert.run(slot, last.seq, last.logTime, records.length, hashBytes, text, checksum);
    this.knownBytes += hashBytes.length + text.length;
  }

  /**
   * Deletes a partition's expired blocks of idempotency records, oldest first. A block is deleted only when
   * its newest record has expired.
   *
   * @param slot - The ID under which the table file stores the partition's data.
   * @param count - The current number of records.
   * @param isDue - Returns whether a record has expired. It receives the record's timestamp, and its rank
   *   counted from the newest record, which has rank 1.
   * @returns The remaining number of records, and the timestamp of the oldest remaining block.
   */
  prune(
    slot: number,
    count: number,
    isDue: (logTime: number, remaining: number) => boolean,
  ): { count: number; oldest: number } {
    let remaining = count;
    for (;;) {
      const block = this.oldest.get(slot);
      if (block === undefined) return { count: remaining, oldest: Number.POSITIVE_INFINITY };
      const [id, logTime, records] = block;
      if (!isDue(logTime, remaining - records + 1)) return { count: remaining, oldest: logTime };
      this.knownBytes -= this.remove.get(id) ?? 0;
      remaining -= records;
    }
  }

  /**
   * Deletes the idempotency records of a replica that has been dropped or replaced, up to `maxBlocks` blocks
   * (database rows) per call. Returns the number of blocks deleted.
   * @param slot - The ID under which the table file stored that replica's data.
   */
  reclaim(slot: number, maxBlocks: number): number {
    const sizes = this.removeSome.all(slot, maxBlocks);
    for (const bytes of sizes) this.knownBytes -= bytes;
    return sizes.length;
  }
}
