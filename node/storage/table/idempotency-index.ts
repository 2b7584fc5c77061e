/**
 * In-memory index for looking up idempotency records. It maps the hash of an idempotency key to the stored
 * blocks of records that may contain that key. Most requests are not retries, and the index shows this
 * without a read from the table file.
 *
 * A partition's index is built on its first lookup, so normally only the primary has one. After the table
 * file has changed, the next lookup updates the index.
 */
import type Database from 'better-sqlite3';
import { idempotencyLookupId } from '../../../core/protocol/model/idempotency.js';
import type { IdempotencyRecord } from '../../ports.js';
import {
  addToDigest,
  assertIntactRecords,
  hashIdempotencyRecordId,
  headerColumnsSql,
  parseBlockHeader,
  parseBlockRecords,
  recordColumnsSql,
  type BlockHeader,
  type HeaderColumns,
  type IdempotencyRow,
  type RecordColumns,
} from './idempotency-blocks.js';
import type { ReplicaPositions } from './replica-positions.js';

interface PartitionIndex {
  /** ID under which the table file stores the partition's rows, or 0 if it has none. */
  slot: number;
  /**
   * The number of writes to the table file that had occurred when this index was last updated. If more have
   * occurred since, the index must be updated before it is used.
   */
  upToDateAt: number;
  /** The indexed blocks of idempotency records, in log order. */
  blocks: BlockHeader[];
  /** The digest of `blocks`. */
  digest: number;
  /**
   * Maps the hash of an idempotency key to the blocks that contain that hash, each identified by its
   * `lastSeq`. There is almost always just one block.
   */
  blocksByHash: Map<number, number | number[]>;
}

/**
 * A partition's in-memory index of idempotency records may be discarded once this many writes to the table
 * file have occurred since its last lookup.
 */
const maxIdleChanges = 256;

const newerSql = `SELECT ${headerColumnsSql} FROM reply_blocks WHERE slot = ? AND last_seq > ? ORDER BY last_seq`;
const oldestSql = 'SELECT min(last_seq) FROM reply_blocks WHERE slot = ?';
const blockSql = `SELECT ${recordColumnsSql} FROM reply_blocks WHERE slot = ? AND last_seq = ?`;

/** Looks up the idempotency record of a request. */
export class IdempotencyReader {
  private readonly partitions = new Map<number, PartitionIndex>();
  private changes = 1;
  /** The block that was read last. A retried batch finds many of its records in the same block. */
  private lastBlock: { slot: number; lastSeq: number; records: Map<string, IdempotencyRow> } | null = null;
  private readonly newerStatement;
  private readonly oldestStatement;
  private readonly blockStatement;

  constructor(
    database: Database.Database,
    private readonly positions: ReplicaPositions,
  ) {
    this.newerStatement = database.prepare<[number, number], HeaderColumns>(newerSql).raw();
    this.oldestStatement = database.prepare<[number], number | null>(oldestSql).pluck();
    this.blockStatement = database.prepare<[number, number], RecordColumns>(blockSql).raw();
  }

  /** Marks the in-memory indexes as outdated. Call it after each write to the table file. */
  changed(): void {
    this.changes += 1;
    this.lastBlock = null;
    if (this.changes % maxIdleChanges !== 0) return;
    for (const [partition, { upToDateAt }] of this.partitions)
      if (upToDateAt <= this.changes - maxIdleChanges) this.partitions.delete(partition);
  }

  /**
   * Looks up the stored result of an earlier write (its idempotency record), to detect a retry. Returns the
   * latest matching record, or null if there is none. Two IDs match if `idempotencyLookupId` returns the same
   * value for both.
   *
   * @throws An error that satisfies `isCorruptionError` if the record is corrupt or may have been overlooked.
   */
  get(partition: number, recordId: string): IdempotencyRecord | null {
    const scope = idempotencyLookupId(recordId);
    const hash = hashIdempotencyRecordId(scope);
    const known = this.partitions.get(partition);
    if (known?.upToDateAt === this.changes && !known.blocksByHash.has(hash)) return null;
    // An eviction is visible before the writer thread reports it, and must not look like a lost block.
    const { slot, blocksByHash } = this.update(partition);
    // If a key has two records, the later one applies. The earlier one belongs to an expired request.
    for (const lastSeq of blocksOf(blocksByHash, hash).toReversed()) {
      const record = this.readBlock(partition, slot, lastSeq).get(scope);
      if (record === undefined) continue;
      const { idempotencyKey, epoch, seq, created, kind, result } = record;
      const found = { idempotencyKey, version: { epoch, seq }, created, kind };
      return result === undefined ? found : { ...found, result };
    }
    return null;
  }

  /** Returns the latest record of a block for each lookup ID. */
  private readBlock(partition: number, slot: number, lastSeq: number): Map<string, IdempotencyRow> {
    if (this.lastBlock?.slot === slot && this.lastBlock.lastSeq === lastSeq) return this.lastBlock.records;
    const block = this.blockStatement.get(slot, lastSeq);
    assertIntactRecords(block?.[0] === lastSeq, partition);
    const rows = parseBlockRecords(partition, block);
    const records = new Map(rows.map((row) => [idempotencyLookupId(row.idempotencyKey), row]));
    this.lastBlock = { slot, lastSeq, records };
    return records;
  }

  private update(partition: number): PartitionIndex {
    const { slot, idempotencyDigest } = this.positions.get(partition);
    const known = this.partitions.get(partition);
    const index: PartitionIndex =
      known?.slot === slot ? known : { slot, upToDateAt: 0, blocks: [], digest: 0, blocksByHash: new Map() };
    const { blocks, blocksByHash } = index;
    // An index that fails verification must not be used again.
    this.partitions.delete(partition);
    for (const columns of this.newerStatement.all(slot, blocks.at(-1)?.lastSeq ?? 0)) {
      const header = parseBlockHeader(partition, columns);
      assertIntactRecords(header.lastSeq > (blocks.at(-1)?.lastSeq ?? 0), partition);
      blocks.push(header);
      index.digest = addToDigest(index.digest, header.checksum);
      for (const hash of header.hashes) addBlock(blocksByHash, hash, header.lastSeq);
    }
    const oldest = this.oldestStatement.get(slot) ?? Infinity;
    const evicted = blocks.findIndex(({ lastSeq }) => lastSeq >= oldest);
    for (const { lastSeq, hashes, checksum } of blocks.splice(0, evicted < 0 ? blocks.length : evicted)) {
      index.digest = addToDigest(index.digest, -checksum);
      for (const hash of hashes) removeBlock(blocksByHash, hash, lastSeq);
    }
    assertIntactRecords(index.digest === idempotencyDigest, partition);
    index.upToDateAt = this.changes;
    this.partitions.set(partition, index);
    return index;
  }
}

function blocksOf(blocksByHash: PartitionIndex['blocksByHash'], hash: number): number[] {
  const found = blocksByHash.get(hash) ?? [];
  return typeof found === 'number' ? [found] : found;
}

function addBlock(blocksByHash: PartitionIndex['blocksByHash'], hash: number, lastSeq: number): void {
  if (!blocksByHash.has(hash)) blocksByHash.set(hash, lastSeq);
  else blocksByHash.set(hash, [...new Set([...blocksOf(blocksByHash, hash), lastSeq])]);
}

function removeBlock(blocksByHash: PartitionIndex['blocksByHash'], hash: number, lastSeq: number): void {
  const remaining = blocksOf(blocksByHash, hash).filter((other) => other !== lastSeq);
  const [only] = remaining;
  if (only === undefined) blocksByHash.delete(hash);
  else blocksByHash.set(hash, remaining.length === 1 ? only : remaining);
}
