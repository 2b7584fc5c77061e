/**
 * In-memory index from the hash of an idempotency key to the blocks that may contain its record. Almost every
 * key is new, which the index establishes without reading the table. It is built on the first lookup in a
 * partition, so normally only on its primary, and is updated lazily after the table has changed.
 */
import type Database from 'better-sqlite3';
import { idempotencyLookupId } from '../../../core/protocol/model/idempotency.js';
import type { IdempotencyRecord } from '../../ports.js';
import { hashIdempotencyRecordId, parseIdempotencyBlock } from './idempotency-blocks.js';

interface PartitionIndex {
  /** ID under which the table file stores the partition's rows, or 0 if it has none. */
  slot: number;
  /**
   * The value of the table's write counter when this index was last updated. The index is outdated once the
   * counter has advanced.
   */
  upToDateAt: number;
  /** The indexed blocks of idempotency records, in log order. `lastSeq` is a block's last log position. */
  blocks: { lastSeq: number; hashes: Int32Array }[];
  /**
   * Maps the hash of an idempotency key to the blocks that contain that hash, each identified by its
   * `lastSeq`. There is almost always just one block.
   */
  blocksByHash: Map<number, number | number[]>;
}

/**
 * How long a partition's in-memory index is kept without being used for a lookup, measured in writes to the
 * table file.
 */
const maxIdleChanges = 256;

const slotSql = 'SELECT slot FROM replicas WHERE partition = ?';
const newerSql =
  'SELECT last_seq, hashes FROM reply_blocks WHERE slot = ? AND last_seq > ? ORDER BY last_seq';
const oldestSql = 'SELECT min(last_seq) FROM reply_blocks WHERE slot = ?';
const blockSql = 'SELECT replies, checksum FROM reply_blocks WHERE slot = ? AND last_seq = ?';

/** Looks up the idempotency record of a request. */
export class IdempotencyReader {
  private readonly partitions = new Map<number, PartitionIndex>();
  private changes = 1;
  private readonly slotStatement;
  private readonly newerStatement;
  private readonly oldestStatement;
  private readonly blockStatement;

  constructor(database: Database.Database) {
    this.slotStatement = database.prepare<[number], number>(slotSql).pluck();
    this.newerStatement = database.prepare<[number, number], [number, Uint8Array]>(newerSql).raw();
    this.oldestStatement = database.prepare<[number], number | null>(oldestSql).pluck();
    this.blockStatement = database.prepare<[number, number], [string, number]>(blockSql).raw();
  }

  /** Marks the in-memory indexes as outdated. Call it after each write to the table file. */
  changed(): void {
    this.changes += 1;
    if (this.changes % maxIdleChanges !== 0) return;
    for (const [partition, { upToDateAt }] of this.partitions)
      if (upToDateAt <= this.changes - maxIdleChanges) this.partitions.delete(partition);
  }

  /**
   * Returns the latest idempotency record whose ID matches `recordId`, or null if there is none. IDs are
   * compared by the part that `idempotencyLookupId` returns.
   *
   * @throws StorageError if the record is corrupt. Treating it as evicted could apply a write twice, so the
   *   process exits and another replica takes over.
   */
  get(partition: number, recordId: string): IdempotencyRecord | null {
    const scope = idempotencyLookupId(recordId);
    const { slot, blocksByHash } = this.refresh(partition);
    // If a key has two records, the later one applies. The earlier one belongs to an expired request.
    for (const lastSeq of blocksOf(blocksByHash, hashIdempotencyRecordId(scope)).toReversed()) {
      const block = this.blockStatement.get(slot, lastSeq);
      const records = block === undefined ? [] : parseIdempotencyBlock(partition, lastSeq, ...block);
      const record = records.findLast((candidate) => idempotencyLookupId(candidate.idempotencyKey) === scope);
      if (record === undefined) continue;
      const { idempotencyKey, epoch, seq, created, kind, digest, result } = record;
      const found = { idempotencyKey, version: { epoch, seq }, created, kind, digest };
      return result === undefined ? found : { ...found, result };
    }
    return null;
  }

  private refresh(partition: number): PartitionIndex {
    const known = this.partitions.get(partition);
    if (known?.upToDateAt === this.changes) return known;
    const slot = this.slotStatement.get(partition) ?? 0;
    const index = known?.slot === slot ? known : { slot, upToDateAt: 0, blocks: [], blocksByHash: new Map() };
    this.update(index);
    this.partitions.set(partition, index);
    return index;
  }

  private update(index: PartitionIndex): void {
    const { slot, blocks, blocksByHash } = index;
    index.upToDateAt = this.changes;
    for (const [lastSeq, bytes] of this.newerStatement.all(slot, blocks.at(-1)?.lastSeq ?? 0)) {
      const hashes = new Int32Array(new Uint8Array(bytes).buffer);
      blocks.push({ lastSeq, hashes });
      for (const hash of hashes) addBlock(blocksByHash, hash, lastSeq);
    }
    const oldest = this.oldestStatement.get(slot) ?? Infinity;
    const evicted = blocks.findIndex(({ lastSeq }) => lastSeq >= oldest);
    for (const { lastSeq, hashes } of blocks.splice(0, evicted < 0 ? blocks.length : evicted))
      for (const hash of hashes) removeBlock(blocksByHash, hash, lastSeq);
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
