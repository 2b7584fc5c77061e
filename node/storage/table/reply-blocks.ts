/**
 * Remembered replies in blocks: all that one transaction remembers of a partition is one row, so that a
 * request with an idempotency key costs the table hardly more than one without.
 *
 * A block is plain JSON, for people and for the view `remembered_replies`. Beside it stand the hashes of its
 * idempotency keys: they are all that a primary keeps in memory (`reply-index.ts`).
 */
import { crc32 } from 'node:zlib';
import type Database from 'better-sqlite3';
import { scopeOf } from '../../../core/protocol/idempotency.js';
import { StorageFailure } from '../storage-error.js';
import type { StoredReply } from './table-row.js';

export type Reply = Omit<StoredReply, 'checksum'>;

type BlockFields = [
  idempotencyKey: string,
  epoch: number,
  seq: number,
  kind: 'put' | 'delete',
  created: 0 | 1,
  digest: number,
  logTime: number,
  /** Of a transaction alone. */
  result?: string,
];

/** Limits of a block. A table copy sends whole blocks, so each must fit into a peer message. */
const repliesPerBlock = 1_000;
const resultBytesPerBlock = 1024 * 1024;

/** Returns the index hash of a record ID. IDs with the same scope have the same hash. */
export function hashOf(recordId: string): number {
  return crc32(scopeOf(recordId)) | 0;
}

/** Of partition and position too, so that a block in the wrong place does not pass for sound. */
function checksumOf(partition: number, lastSeq: number, replies: string): number {
  return crc32(replies, crc32(`${partition} ${lastSeq}`));
}

/** @throws StorageFailure if it is corrupt: what it remembers must not be taken for forgotten */
export function parseBlock(partition: number, lastSeq: number, replies: string, checksum: number): Reply[] {
  if (!isSoundBlock(partition, lastSeq, replies, checksum))
    throw new StorageFailure(`remembered replies of partition ${partition} are damaged in the table`);
  return (JSON.parse(replies) as BlockFields[]).map(
    ([idempotencyKey, epoch, seq, kind, created, digest, logTime, result]) => {
      const reply = { idempotencyKey, epoch, seq, kind, created: created === 1, digest, logTime };
      return result === undefined ? reply : { ...reply, result };
    },
  );
}

export function isSoundBlock(partition: number, lastSeq: number, replies: string, checksum: number): boolean {
  return checksumOf(partition, lastSeq, replies) === checksum;
}

/** The statements that add and remove blocks. */
export class ReplyBlocks {
  private readonly insert;
  private readonly oldest;
  private readonly remove;
  private readonly removeSome;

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
    this.remove = database.prepare<[number]>('DELETE FROM reply_blocks WHERE id = ?');
    this.removeSome = database.prepare<[number, number]>(
      'DELETE FROM reply_blocks WHERE id IN (SELECT id FROM reply_blocks WHERE slot = ? LIMIT ?)',
    );
  }

  /** In the order of their positions, all newer than those there are. */
  add(partition: number, slot: number, replies: readonly Reply[]): void {
    let block: Reply[] = [];
    let resultBytes = 0;
    for (const reply of replies) {
      block.push(reply);
      resultBytes += reply.result?.length ?? 0;
      if (block.length < repliesPerBlock && resultBytes < resultBytesPerBlock) continue;
      this.addBlock(partition, slot, block);
      block = [];
      resultBytes = 0;
    }
    this.addBlock(partition, slot, block);
  }

  private addBlock(partition: number, slot: number, replies: readonly Reply[]): void {
    const last = replies.at(-1);
    if (last === undefined) return;
    const hashes = new Int32Array(replies.length);
    const fields = replies.map((reply, at): BlockFields => {
      hashes[at] = hashOf(reply.idempotencyKey);
      const { idempotencyKey, epoch, seq, kind, created, digest, logTime, result } = reply;
      const fixed = [idempotencyKey, epoch, seq, kind, created ? 1 : 0, digest, logTime] as const;
      return result === undefined ? [...fixed] : [...fixed, result];
    });
    const text = JSON.stringify(fields);
    const checksum = checksumOf(partition, last.seq, text);
    const hashBytes = new Uint8Array(hashes.buffer);
    this.insert.run(slot, last.seq, last.logTime, replies.length, hashBytes, text, checksum);
  }

  /**
   * Forgets whole blocks, the oldest first, once the newest reply in one is due: `isDue` answers that by its
   * log time and by how many there are from it on. Answers how many are left of `count`, and the log time of
   * the oldest block.
   */
  prune(
    slot: number,
    count: number,
    isDue: (logTime: number, left: number) => boolean,
  ): { count: number; oldest: number } {
    let left = count;
    for (;;) {
      const block = this.oldest.get(slot);
      if (block === undefined) return { count: left, oldest: Number.POSITIVE_INFINITY };
      const [id, logTime, replies] = block;
      if (!isDue(logTime, left - replies + 1)) return { count: left, oldest: logTime };
      this.remove.run(id);
      left -= replies;
    }
  }

  /** Removes some blocks of a slot that nothing points to; answers how many. */
  reclaim(slot: number, blocksMax: number): number {
    return this.removeSome.run(slot, blocksMax).changes;
  }
}
