/**
 * Stores and evicts idempotency records. A record holds the result of a write that had an idempotency key, so
 * that a retry of the write gets the same result.
 *
 * The oldest records are evicted first. A record's age is measured in the partition's log time, not with
 * the wall clock. The retention period depends on how many records the partition has.
 */
import type Database from 'better-sqlite3';
import type { EntryContent } from '../../../core/protocol/wire/log-entry.js';
import {
  idempotencyRetentionMs,
  type IdempotencyLimits,
} from '../../../core/replication/state/partition-clock.js';
import { catchCorruption } from '../storage-error.js';
import {
  addToDigest,
  encodeIdempotencyBlock,
  headerColumnsSql,
  parseBlockHeader,
  type HeaderColumns,
  type IdempotencyRow,
} from './idempotency-blocks.js';
import type { TableReplica, StagedSnapshot } from './table-slots.js';

/**
 * Maximum number of idempotency records per stored block. A snapshot transfer sends whole blocks, so each
 * must fit into one peer message.
 */
const maxRecordsPerBlock = 1_000;
const maxResultBytesPerBlock = 1024 * 1024;
/** SQL for the size of a block, which does not read its content. */
const blockBytesSql = 'length(hashes) + octet_length(replies)';

/**
 * Builds the idempotency record for a log entry, so that a retry of the write gets the same response.
 *
 * @param result - The encoded result if the write is a transaction or changed nothing; otherwise null.
 */
export function toIdempotencyRow(
  content: EntryContent,
  logTime: number,
  result: Uint8Array | null,
): IdempotencyRow {
  const { idempotencyKey, created } = content;
  const kind = content.kind === 'delete' ? 'delete' : 'put';
  const { epoch, seq } = content.version;
  const record = { idempotencyKey, epoch, seq, kind, created, logTime } as const;
  return result === null ? record : { ...record, result: Buffer.from(result).toString('latin1') };
}

export class IdempotencyRecords {
  private readonly insert;
  private readonly selectOldest;
  private readonly remove;
  private readonly removeSome;
  private readonly sumBytes;
  /** The total size of all blocks, or NaN until it is measured. */
  private knownBytes = NaN;
  /**
   * For each partition, the timestamp of its oldest block of idempotency records. It is cached so that
   * eviction can be skipped without a query while nothing has expired.
   */
  private readonly oldest = new Map<number, number>();

  constructor(
    database: Database.Database,
    private readonly limits: IdempotencyLimits,
    private readonly onCorruption?: (partition: number) => void,
  ) {
    this.insert = database.prepare<[number, ...HeaderColumns, string, number]>(
      `INSERT OR REPLACE INTO reply_blocks (slot, ${headerColumnsSql}, replies, checksum)
       VALUES (?, ?, ?, ?, ?, ?, ?)`,
    );
    this.selectOldest = database
      .prepare<[number], [id: number, ...HeaderColumns]>(
        `SELECT id, ${headerColumnsSql} FROM reply_blocks WHERE slot = ? ORDER BY last_seq LIMIT 1`,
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

  /**
   * Stores idempotency records for a partition. They come either from log entries that are being applied or
   * from a snapshot that is being received. `owner` is the replica or the snapshot that they belong to.
   * They must be in log order, and newer than all records already stored.
   */
  add(owner: TableReplica | StagedSnapshot, records: readonly IdempotencyRow[]): void {
    let block: IdempotencyRow[] = [];
    let resultBytes = 0;
    for (const record of records) {
      block.push(record);
      resultBytes += record.result?.length ?? 0;
      if (block.length < maxRecordsPerBlock && resultBytes < maxResultBytesPerBlock) continue;
      this.addBlock(owner, block);
      block = [];
      resultBytes = 0;
    }
    this.addBlock(owner, block);
  }

  private addBlock(owner: TableReplica | StagedSnapshot, records: readonly IdempotencyRow[]): void {
    const last = records.at(-1);
    if (last === undefined) return;
    const { hashes, headerChecksum, json, checksum } = encodeIdempotencyBlock(owner.partition, last, records);
    this.insert.run(owner.slot, last.seq, last.logTime, hashes, headerChecksum, json, checksum);
    this.knownBytes += hashes.length + json.length;
    owner.idempotencyCount += records.length;
    owner.idempotencyDigest = addToDigest(owner.idempotencyDigest, headerChecksum);
  }

  /** The total size of all blocks. */
  get bytes(): number {
    if (Number.isNaN(this.knownBytes)) this.knownBytes = this.sumBytes.get() ?? 0;
    return this.knownBytes;
  }

  /** Returns whether a record may have expired at the log time `now`. */
  isDue({ partition, idempotencyCount }: TableReplica, now: number, partitionCount: number): boolean {
    const retentionMs = idempotencyRetentionMs(idempotencyCount, this.limits, partitionCount);
    return idempotencyCount > 0 && now - (this.oldest.get(partition) ?? 0) > retentionMs;
  }

  /**
   * Deletes a partition's expired blocks of idempotency records, oldest first. A block is deleted only when
   * its newest record has expired. A corrupt header is reported and ends the eviction, but does not fail the write.
   */
  prune(replica: TableReplica, now: number, partitionCount: number): void {
    if (!this.isDue(replica, now, partitionCount)) return;
    const { partition, slot } = replica;
    for (let block = this.selectOldest.get(slot); block !== undefined; block = this.selectOldest.get(slot)) {
      const [id, ...columns] = block;
      const header = catchCorruption(() => parseBlockHeader(partition, columns));
      if (header === 'corrupt') {
        // Postpones the next attempt.
        this.oldest.set(partition, now);
        return this.onCorruption?.(partition);
      }
      const { logTime, hashes, checksum } = header;
      this.oldest.set(partition, logTime);
      // The rank of the block's newest record. The partition's newest record has rank 1.
      const rank = replica.idempotencyCount - hashes.length + 1;
      if (now - logTime <= idempotencyRetentionMs(rank, this.limits, partitionCount)) return;
      this.knownBytes -= this.remove.get(id) ?? 0;
      replica.idempotencyCount -= hashes.length;
      replica.idempotencyDigest = addToDigest(replica.idempotencyDigest, -checksum);
    }
    this.oldest.delete(partition);
  }

  /**
   * Discards the cached timestamp of a partition's oldest idempotency record. Call it after the partition's
   * data has been replaced or dropped.
   */
  invalidate(partition: number): void {
    this.oldest.delete(partition);
  }

  /** Clears all cached state after a transaction was rolled back. */
  clearCache(): void {
    this.oldest.clear();
    this.knownBytes = NaN;
  }

  /**
   * Deletes some of the idempotency records that a dropped or replaced partition has left behind. Records are
   * stored in groups (blocks), and the result is the number of blocks deleted.
   *
   * @param slot - The ID of the obsolete copy of the partition.
   */
  reclaim(slot: number, maxRows: number): number {
    const sizes = this.removeSome.all(slot, Math.ceil(maxRows / 100));
    for (const bytes of sizes) this.knownBytes -= bytes;
    return sizes.length;
  }
}
