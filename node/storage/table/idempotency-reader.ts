/** Looks up the idempotency record of a request. */
import type Database from 'better-sqlite3';
import { recordIdScope } from '../../../core/protocol/model/idempotency.js';
import type { IdempotencyRecord } from '../../ports.js';
import { hashRecordId, parseBlock, type IdempotencyRow } from './idempotency-blocks.js';
import { IdempotencyIndex } from './idempotency-index.js';

export class IdempotencyReader {
  private readonly index: IdempotencyIndex;
  private readonly read;

  constructor(database: Database.Database) {
    this.index = new IdempotencyIndex(database);
    const sql = 'SELECT replies, checksum FROM reply_blocks WHERE slot = ? AND last_seq = ?';
    this.read = database.prepare<[number, number], [string, number]>(sql).raw();
  }

  /** Records that the table has been written to. */
  changed(): void {
    this.index.changed();
  }

  /**
   * Returns the latest record that has the same scope as `recordId`, or null if there is none.
   *
   * @throws StorageError if the record is corrupt. Treating it as evicted could apply a write twice, so the
   *   process exits and another replica takes over.
   */
  get(partition: number, recordId: string): IdempotencyRecord | null {
    const scope = recordIdScope(recordId);
    const record = this.findRecord(partition, scope);
    if (record === null) return null;
    const { idempotencyKey, epoch, seq, created, kind, digest, result } = record;
    const found = { idempotencyKey, version: { epoch, seq }, created, kind, digest };
    return result === undefined ? found : { ...found, result };
  }

  private findRecord(partition: number, scope: string): IdempotencyRow | null {
    // If a key has two records, the later one applies. The earlier one belongs to an expired request.
    const { slot, lastSeqs } = this.index.find(partition, hashRecordId(scope));
    for (const lastSeq of lastSeqs.toReversed()) {
      const block = this.read.get(slot, lastSeq);
      const records = block === undefined ? [] : parseBlock(partition, lastSeq, ...block);
      const found = records.findLast((record) => recordIdScope(record.idempotencyKey) === scope);
      if (found !== undefined) return found;
    }
    return null;
  }
}
