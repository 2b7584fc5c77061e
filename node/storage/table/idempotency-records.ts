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
import { IdempotencyBlockWriter, type IdempotencyRow } from './idempotency-blocks.js';
import type { TableReplica, StagedSnapshot } from './table-slots.js';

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
  private readonly blocks: IdempotencyBlockWriter;
  /**
   * For each partition, the timestamp of its oldest block of idempotency records. It is cached so that
   * eviction can be skipped without a query while nothing has expired.
   */
  private readonly oldest = new Map<number, number>();

  constructor(
    database: Database.Database,
    private readonly limits: IdempotencyLimits,
  ) {
    this.blocks = new IdempotencyBlockWriter(database);
  }

  /**
   * Stores idempotency records for a partition. They come either from log entries that are being applied or
   * from a snapshot that is being received. `owner` is the replica or the snapshot that they belong to.
   */
  add(owner: TableReplica | StagedSnapshot, records: readonly IdempotencyRow[]): void {
    if (records.length === 0) return;
    const { partition, slot } = owner;
    this.blocks.add(partition, slot, records);
    owner.idempotencyCount += records.length;
  }

  get bytes(): number {
    return this.blocks.bytes;
  }

  /** Returns whether a record may have expired at the log time `now`. */
  isDue({ partition, idempotencyCount }: TableReplica, now: number, partitionCount: number): boolean {
    const retentionMs = idempotencyRetentionMs(idempotencyCount, this.limits, partitionCount);
    return idempotencyCount > 0 && now - (this.oldest.get(partition) ?? 0) > retentionMs;
  }

  prune(replica: TableReplica, now: number, partitionCount: number): void {
    if (!this.isDue(replica, now, partitionCount)) return;
    const { partition, slot, idempotencyCount } = replica;
    const isDue = (logTime: number, remaining: number) =>
      now - logTime > idempotencyRetentionMs(remaining, this.limits, partitionCount);
    const remaining = this.blocks.prune(slot, idempotencyCount, isDue);
    replica.idempotencyCount = remaining.count;
    this.oldest.set(partition, remaining.oldest);
    if (remaining.count === 0) this.oldest.delete(partition);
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
    this.blocks.clearCache();
  }

  /**
   * Deletes some of the idempotency records that a dropped or replaced partition has left behind. Records are
   * stored in groups (blocks), and the result is the number of blocks deleted.
   *
   * @param slot - The ID of the obsolete copy of the partition.
   */
  reclaim(slot: number, maxRows: number): number {
    return this.blocks.reclaim(slot, Math.ceil(maxRows / 100));
  }
}
