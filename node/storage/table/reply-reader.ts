/** Looks up the reply to an idempotency key, in blocks and in the rows that were written before them. */
import type Database from 'better-sqlite3';
import { isScoped, scopeOf } from '../../../core/protocol/idempotency.js';
import type { RememberedReply } from '../../ports.js';
import { StorageFailure } from '../storage-error.js';
import { hasBlocks, hashOf, parseBlock } from './reply-blocks.js';
import type { Reply } from './reply-blocks.js';
import { ReplyIndex } from './reply-index.js';
import { replyChecksum } from './table-row.js';

type RowColumns = [
  idempotencyKey: string,
  epoch: number,
  seq: number,
  kind: 'put' | 'delete',
  created: number,
  digest: number,
  logTime: number,
  checksum: number,
];

export class ReplyReader {
  private readonly rowStatement;
  private readonly anyRowStatement;
  private blocks: { index: ReplyIndex; read: Database.Statement<[number, number], [string, number]> } | null =
    null;
  /** Some were written before there were blocks, and are not forgotten yet. */
  private hasRows = true;
  private isUpToDate = false;

  constructor(private readonly database: Database.Database) {
    this.rowStatement = database
      .prepare<[number, string, string], RowColumns>(
        `SELECT idempotency_key, epoch, seq, kind, created, digest, log_time, checksum FROM replies
         WHERE slot = (SELECT slot FROM replicas WHERE partition = ?) AND idempotency_key BETWEEN ? AND ?
         ORDER BY +seq DESC LIMIT 1`,
      )
      .raw();
    this.anyRowStatement = database.prepare<[], number>('SELECT 1 FROM replies LIMIT 1').pluck();
  }

  /** The table was written to. */
  changed(): void {
    this.isUpToDate = false;
    this.blocks?.index.changed();
  }

  /**
   * Returns the newest record that has the same scope as `recordId`.
   *
   * @throws StorageFailure if the reply is corrupt: taking it for forgotten would apply a write twice, so the
   * process ends and another replica answers
   */
  get(partition: number, recordId: string): RememberedReply | null {
    if (!this.isUpToDate) this.update();
    const scope = scopeOf(recordId);
    const reply = this.inBlocks(partition, scope) ?? this.inRows(partition, scope);
    if (reply === null) return null;
    const { idempotencyKey, epoch, seq, created, kind, digest, result } = reply;
    const found = { idempotencyKey, version: { epoch, seq }, created, kind, digest };
    return result === undefined ? found : { ...found, result };
  }

  private inBlocks(partition: number, scope: string): Reply | null {
    if (this.blocks === null) return null;
    const { index, read } = this.blocks;
    // Of two replies to one key the newer counts: the older is of a request that was forgotten.
    const { slot, lastSeqs } = index.find(partition, hashOf(scope));
    for (const lastSeq of lastSeqs.toReversed()) {
      const block = read.get(slot, lastSeq);
      const replies = block === undefined ? [] : parseBlock(partition, lastSeq, ...block);
      const found = replies.findLast((reply) => scopeOf(reply.idempotencyKey) === scope);
      if (found !== undefined) return found;
    }
    return null;
  }

  private update(): void {
    this.isUpToDate = true;
    if (this.blocks !== null && this.hasRows) this.hasRows = this.anyRowStatement.get() !== undefined;
    if (this.blocks !== null || !hasBlocks(this.database)) return;
    const sql = 'SELECT replies, checksum FROM reply_blocks WHERE slot = ? AND last_seq = ?';
    const read = this.database.prepare<[number, number], [string, number]>(sql).raw();
    this.blocks = { index: new ReplyIndex(this.database), read };
  }

  private inRows(partition: number, scope: string): Reply | null {
    // DEL sorts after every character of a fingerprint.
    const last = isScoped(scope) ? `${scope}\x7f` : scope;
    const found = this.hasRows ? this.rowStatement.get(partition, scope, last) : undefined;
    if (found === undefined) return null;
    const [idempotencyKey, epoch, seq, kind, createdNumber, digest, logTime, checksum] = found;
    const reply = { idempotencyKey, epoch, seq, kind, created: createdNumber === 1, digest, logTime };
    if (replyChecksum(partition, reply) === checksum) return reply;
    throw new StorageFailure(`a remembered reply of partition ${partition} is damaged in the table`);
  }
}
