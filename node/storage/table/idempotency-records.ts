/**
 * Idempotency records: the results of requests with an idempotency key, stored so that a retry gets the same
 * result. They are evicted oldest first, by age in log time and by count. Every replica retains a record for
 * at least the required time, regardless of how it batched its entries.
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
  const record = { idempotencyKey, epoch, seq, kind, created, digest, logTime } as const;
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
   * Adds the records of consecutive entries that are being applied, or of a snapshot that is being staged.
   */
  add(owner: TableReplica | StagedSnapshot, records: readonly IdempotencyRow[]): void {
    if (records.length === 0) return;
    const { partition, slot } = owner;
    this.blocks.add(partition, slot, records);
    owner.idempotencyCount += records.length;
  }

  prune(replica: TableReplica): void {
    const { partition, slot, idempotencyCount, appliedLogTime } = replica;
    if (idempotencyCount === 0) return;
    const isDue = (logTime: number, remaining: number) =>
      appliedLogTime - logTime > idempotencyRetentionMs(remaining, this.limits);
    if (!isDue(this.oldest.get(partition) ?? 0, idempotencyCount)) return;
    const remaining = this.blocks.prune(slot, idempotencyCount, isDue);
    replica.idempotencyCount = remaining.count;
    this.oldest.set(partition, remaining.oldest);
    if (remaining.count === 0) this.oldest.delete(partition);
  }

  /** Clears the cached eviction state of a partition whose rows have been replaced or dropped. */
  invalidate(partition: number): void {
    this.oldest.delete(partition);
  }

  /** Clears all cached state after a transaction was rolled back. */
  clearCache(): void {
    this.oldest.clear();
  }

  /**
   * Deletes a batch of idempotency records that belong to a dropped or replaced copy of a partition (`slot`).
   * Returns the number of deleted blocks of records.
   */
  reclaim(slot: number, maxRows: number): number {
    return this.blocks.reclaim(slot, Math.ceil(maxRows / 100));
  }
}
