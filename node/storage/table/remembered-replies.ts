/**
 * The answers that requests with an idempotency key got, so that a repeat gets the same one. Forgotten by age
 * in log time and by count, the oldest first: for as long as every replica has to remember, each does,
 * whatever its batches were.
 */
import type Database from 'better-sqlite3';
import type { EntryContent } from '../../../core/protocol/entry.js';
import { rememberedMs } from '../../../core/replication/state/log-time.js';
import type { RememberedLimits } from '../../../core/replication/state/log-time.js';
import { ReplyBlocks } from './reply-blocks.js';
import type { Reply } from './reply-blocks.js';
import type { TableReplica, TableStage } from './table-slots.js';

/** `result`: of a transaction, which counts as a put. */
export function replyOf(content: EntryContent, logTime: number, result: Uint8Array | null): Reply {
  const { idempotencyKey, created, digest } = content;
  const kind = content.kind === 'delete' ? 'delete' : 'put';
  const { epoch, seq } = content.version;
  const reply = { idempotencyKey, epoch, seq, kind, created, digest, logTime } as const;
  return result === null ? reply : { ...reply, result: Buffer.from(result).toString('latin1') };
}

export class RememberedReplies {
  private readonly blocks: ReplyBlocks;
  /** By partition: log time before which none is due to be forgotten. */
  private readonly oldest = new Map<number, number>();

  constructor(
    database: Database.Database,
    private readonly limits: RememberedLimits,
  ) {
    this.blocks = new ReplyBlocks(database);
  }

  /** Of entries that follow each other and are being applied, or of a copy that is being staged. */
  add(owner: TableReplica | TableStage, replies: readonly Reply[]): void {
    if (replies.length === 0) return;
    const { partition, slot } = owner;
    this.blocks.add(partition, slot, replies);
    owner.replyCount += replies.length;
  }

  prune(replica: TableReplica): void {
    const { partition, slot, replyCount, appliedLogTime } = replica;
    if (replyCount === 0) return;
    const isDue = (logTime: number, left: number) =>
      appliedLogTime - logTime > rememberedMs(left, this.limits);
    if (!isDue(this.oldest.get(partition) ?? 0, replyCount)) return;
    const left = this.blocks.prune(slot, replyCount, isDue);
    replica.replyCount = left.count;
    this.oldest.set(partition, left.oldest);
    if (left.count === 0) this.oldest.delete(partition);
  }

  /** The partition's table is another one from now on. */
  replaced(partition: number): void {
    this.oldest.delete(partition);
  }

  /** A transaction was taken back. */
  takenBack(): void {
    this.oldest.clear();
  }

  /** Removes some of a slot that nothing points to; answers how many. */
  reclaim(slot: number, rowsMax: number): number {
    return this.blocks.reclaim(slot, Math.ceil(rowsMax / 100));
  }
}
