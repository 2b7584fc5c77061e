/** Looks up the reply to an idempotency key. */
import type Database from 'better-sqlite3';
import { scopeOf } from '../../../core/protocol/idempotency.js';
import type { RememberedReply } from '../../ports.js';
import { hashOf, parseBlock } from './reply-blocks.js';
import type { Reply } from './reply-blocks.js';
import { ReplyIndex } from './reply-index.js';

export class ReplyReader {
  private readonly index: ReplyIndex;
  private readonly read;

  constructor(database: Database.Database) {
    this.index = new ReplyIndex(database);
    const sql = 'SELECT replies, checksum FROM reply_blocks WHERE slot = ? AND last_seq = ?';
    this.read = database.prepare<[number, number], [string, number]>(sql).raw();
  }

  /** The table was written to. */
  changed(): void {
    this.index.changed();
  }

  /**
   * Returns the newest record that has the same scope as `recordId`.
   *
   * @throws StorageFailure if the reply is corrupt: taking it for forgotten would apply a write twice, so the
   * process ends and another replica answers
   */
  get(partition: number, recordId: string): RememberedReply | null {
    const scope = scopeOf(recordId);
    const reply = this.inBlocks(partition, scope);
    if (reply === null) return null;
    const { idempotencyKey, epoch, seq, created, kind, digest, result } = reply;
    const found = { idempotencyKey, version: { epoch, seq }, created, kind, digest };
    return result === undefined ? found : { ...found, result };
  }

  private inBlocks(partition: number, scope: string): Reply | null {
    // Of two replies to one key the newer counts: the older is of a request that was forgotten.
    const { slot, lastSeqs } = this.index.find(partition, hashOf(scope));
    for (const lastSeq of lastSeqs.toReversed()) {
      const block = this.read.get(slot, lastSeq);
      const replies = block === undefined ? [] : parseBlock(partition, lastSeq, ...block);
      const found = replies.findLast((reply) => scopeOf(reply.idempotencyKey) === scope);
      if (found !== undefined) return found;
    }
    return null;
  }
}
