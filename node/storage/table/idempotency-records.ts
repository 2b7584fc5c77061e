/**
 * Idempotency records: the results of requests with an idempotency key, stored so that a retry gets the same
 * result. They are evicted oldest first, by age in log time and by count. Every replica retains a record for
 * at least the required time, regardless of how it batched its entries.
 */
import type Database from 'better-sqlite3';
import type { EntryContent } from '../../../core/protocol/wire/entry.js';
import { idempotencyRetentionMs, type IdempotencyLimits } from '../../../core/replication/state/log-time.js';
import { IdempotencyBlocks, type IdempotencyRow } from './idempotency-blocks.js';
import type { TableReplica, TableStage } from './table-slots.js';

/**
 * Builds the idempotency record of an entry. `result` is set for a transaction, which is recorded as a put.
 */
export function toIdempotencyRow(
  content: EntryContent,
  logTime: number,
  result: Uint8Array | null,
): IdempotencyRow {
  const { idempotencyKey, created, digest } = content;
  const kind = content.kind === 'delete' ? 'delete' : 'put';
  const { epoch, seq } = content.version;
  const reply = { idempotencyKey, epoch, seq, kind, created, digest, logTime } as const;
  return result === null ? reply : { ...reply, result: Buffer.from(result).toString('latin1') };
}

export class IdempotencyRecords {
  private readonly blocks: IdempotencyBlocks;
  /** For each partition, the log time of its oldest block, cached to skip pruning when nothing is due. */
  private readonly oldest = new Map<number, number>();

  constructor(
    database: Database.Database,
    private readonly limits: IdempotencyLimits,
  ) {
    this.blocks = new IdempotencyBlocks(database);
  }

  /**
   * Adds the records of consecutive entries that are being applied, or of a snapshot that is being staged.
   */
  add(owner: TableReplica | TableStage, replies: readonly IdempotencyRow[]): void {
    if (replies.length === 0) return;
    const { partition, slot } = owner;
    this.blocks.add(partition, slot, replies);
    owner.replyCount += replies.length;
  }

  prune(replica: TableReplica): void {
    const { partition, slot, replyCount, appliedLogTime } = replica;
    if (replyCount === 0) return;
    const isDue = (logTime: number, left: number) =>
      appliedLogTime - logTime > idempotencyRetentionMs(left, this.limits);
    if (!isDue(this.oldest.get(partition) ?? 0, replyCount)) return;
    const left = this.blocks.prune(slot, replyCount, isDue);
    replica.replyCount = left.count;
    this.oldest.set(partition, left.oldest);
    if (left.count === 0) this.oldest.delete(partition);
  }

  /** Clears the cached state of a partition whose table has been replaced or dropped. */
  replaced(partition: number): void {
    this.oldest.delete(partition);
  }

  /** Clears all cached state after a transaction was rolled back. */
  takenBack(): void {
    this.oldest.clear();
  }

  /** Deletes some blocks of a discarded slot, and returns how many. */
  reclaim(slot: number, rowsMax: number): number {
    return this.blocks.reclaim(slot, Math.ceil(rowsMax / 100));
  }
}
