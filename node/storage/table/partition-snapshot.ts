/**
 * Reads a consistent snapshot of one partition in chunks, for a snapshot transfer. It uses one read
 * transaction on its own connection, so writes to the table continue.
 *
 * The rows come first, in key order, followed by the idempotency records in log order. The last record
 * conveys the table's log time. If the latest entry has no idempotency record, a placeholder with an empty
 * key is sent.
 */
import Database from 'better-sqlite3';
import { Writer } from '../../../core/protocol/wire/wire.js';
import { toStorageError } from '../storage-error.js';
import { parseBlock } from './idempotency-blocks.js';
import { snapshotRecordCodec, type SnapshotRecord } from './table-row.js';
import { idempotencyRecordChecksum, type StoredIdempotencyRecord } from '../../../platform/row-checksum.js';

type RowColumns = [Uint8Array, number, number, string, Uint8Array, number];

export interface SnapshotChunk {
  rows: Uint8Array;
  last: boolean;
}

const rowsSql = `SELECT key, epoch, seq, content_type, value, checksum FROM rows
  WHERE slot = ? AND key > ? ORDER BY key`;
const blocksSql = `SELECT last_seq, replies, checksum FROM reply_blocks
  WHERE slot = ? AND last_seq > ? ORDER BY last_seq`;

export class PartitionSnapshotReader {
  readonly atSeq: number;
  private readonly connection: Database.Database;
  private readonly rowStatement;
  private readonly blockStatement;
  private readonly slot: number;
  private readonly logTime: number;
  private lastKey: Uint8Array = new Uint8Array(0);
  private lastReplySeq = 0;
  private rowsDone = false;

  /** An in-memory database cannot have a second connection, so the snapshot is a serialized copy of it. */
  constructor(
    source: Database.Database,
    private readonly partition: number,
  ) {
    this.connection = source.memory
      ? new Database(source.serialize())
      : new Database(source.name, { readonly: true, fileMustExist: true });
    this.connection.pragma('cache_size = -1024');
    this.connection.exec('BEGIN');
    const found = this.connection
      .prepare<[number], [slot: number, appliedSeq: number, logTime: number]>(
        'SELECT slot, applied_seq, applied_log_time FROM replicas WHERE partition = ?',
      )
      .raw()
      .get(partition);
    [this.slot, this.atSeq, this.logTime] = found ?? [0, 0, 0];
    this.rowStatement = this.connection.prepare<[number, Uint8Array], RowColumns>(rowsSql).raw();
    this.blockStatement = this.connection
      .prepare<[number, number], [number, string, number]>(blocksSql)
      .raw();
  }

  /** Returns the next chunk of about `bytesMax` bytes, with at least one record. @throws StorageError */
  read(bytesMax: number): SnapshotChunk {
    const writer = new Writer(Math.min(bytesMax, 1 << 20) + 4_096);
    try {
      const last = this.readRows(writer, bytesMax) && this.readReplies(writer, bytesMax);
      return { rows: writer.take(), last };
    } catch (error) {
      throw toStorageError('reading a copy', error);
    }
  }

  private readRows(writer: Writer, bytesMax: number): boolean {
    if (this.rowsDone) return true;
    for (const [key, epoch, seq, contentType, value, checksum] of this.rowStatement.iterate(
      this.slot,
      this.lastKey,
    )) {
      const record: SnapshotRecord = { type: 'row', key, epoch, seq, contentType, value, checksum };
      snapshotRecordCodec.write(writer, record);
      this.lastKey = key;
      if (writer.at >= bytesMax) return false;
    }
    this.rowsDone = true;
    return true;
  }

  private readReplies(writer: Writer, bytesMax: number): boolean {
    if (!this.readBlocks(writer, bytesMax)) return false;
    if (this.lastReplySeq < this.atSeq) this.writeLogTime(writer);
    return true;
  }

  /** Writes each idempotency record separately, so that the receiver does not depend on the block format. */
  private readBlocks(writer: Writer, bytesMax: number): boolean {
    const blocks = this.blockStatement.iterate(this.slot, this.lastReplySeq);
    for (const [lastSeq, text, sum] of blocks) {
      for (const reply of parseBlock(this.partition, lastSeq, text, sum)) {
        const checksum = idempotencyRecordChecksum(this.partition, reply);
        snapshotRecordCodec.write(writer, recordOf({ ...reply, checksum }));
      }
      this.lastReplySeq = lastSeq;
      if (writer.at >= bytesMax) return false;
    }
    return true;
  }

  private writeLogTime(writer: Writer): void {
    const { partition, atSeq, logTime } = this;
    const request = { idempotencyKey: '', kind: 'delete', created: false, digest: 0 } as const;
    const reply = { ...request, epoch: 0, seq: atSeq, logTime };
    snapshotRecordCodec.write(writer, {
      type: 'reply',
      ...reply,
      checksum: idempotencyRecordChecksum(partition, reply),
    });
  }

  close(): void {
    this.connection.close();
  }
}

function recordOf({ result, ...reply }: StoredIdempotencyRecord): SnapshotRecord {
  if (result === undefined) return { type: 'reply', ...reply };
  return { type: 'transactionReply', ...reply, result: Buffer.from(result, 'latin1') };
}
