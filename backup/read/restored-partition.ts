/**
 * Reconstructs one partition as of a consistent cut, by applying the committed entries in the tail to rows
 * that were read at one or more earlier positions. For each key the highest position wins, whether it is a
 * row, a later put or a deletion.
 */
import Database from 'better-sqlite3';
import type { CutPosition } from '../../core/backup/consistent-cut.js';
import { keyspaceEnd, type KeyRange } from '../../core/protocol/model/key-range.js';
import {
  idempotencyRecordChecksum,
  rowChecksum,
  type StoredIdempotencyRecord,
  type StoredRow,
} from '../../platform/row-checksum.js';
import { CorruptBackupError } from './downloaded-files.js';
import { hasValidChecksum, BulkRowReader } from '../format/bulk-row-reader.js';

type ChangeColumns = [
  key: Uint8Array,
  epoch: number,
  seq: number,
  contentType: string,
  value: Uint8Array,
  kind: 'put' | 'delete',
];
type ReplyColumns = [
  seq: number,
  epoch: number,
  idempotencyKey: string,
  kind: 'put' | 'delete',
  created: number,
  digest: number,
  logTime: number,
  result: Uint8Array | null,
];

/** The range of all keys, including internal keys, which start with a zero byte. */
const allNames: KeyRange = { start: Uint8Array.of(0), end: null };
const replyColumns = 'seq, epoch, idempotency_key, kind, created, digest, log_time, result';

export class RestoredPartition {
  readonly partition: number;
  readonly epoch: number;
  readonly seq: number;
  /** Log time of the latest entry. */
  readonly logTime: number;
  /** The latest change of each key that was written after `baseSeq`. */
  private readonly newest: Database.Database;
  /** Position at which the first file was read. The tail contains every entry after it. */
  private readonly baseSeq: number;

  /**
   * @param parts - The partition's row files, in order.
   * @param tails - The tail files of all workers that archived the partition.
   * @param closed - Called by `close` to release the row files.
   * @throws CorruptBackupError if entries between the rows and the cut are missing.
   */
  constructor(
    { partition, epoch, seq }: CutPosition,
    private readonly parts: readonly Database.Database[],
    private readonly tails: readonly Database.Database[],
    private readonly closed: () => void,
  ) {
    this.partition = partition;
    this.epoch = epoch;
    this.seq = seq;
    const positions = parts.map((part) => this.about(part));
    const [first] = positions;
    if (first === undefined || positions.some((position) => position.seq > seq))
      throw new CorruptBackupError(
        `The rows of partition ${partition} are missing, or newer than the backup.`,
      );
    this.baseSeq = first.seq;
    this.proveWhole();
    // An unnamed SQLite database spills to disk when it grows, and is deleted when it is closed.
    this.newest = new Database('');
    this.newest.pragma('journal_mode = OFF');
    this.newest.pragma('synchronous = OFF');
    this.logTime = Math.max(first.logTime, this.gatherNewest());
  }

  private about(part: Database.Database): { seq: number; logTime: number } {
    const found = part
      .prepare<[], [partition: number, seq: number, logTime: number]>(
        'SELECT partition, seq, log_time FROM about',
      )
      .raw()
      .get();
    if (found?.[0] !== this.partition)
      throw new CorruptBackupError(`A file of partition ${this.partition} holds another partition.`);
    return { seq: found[1], logTime: found[2] };
  }

  /** Verifies that the tails contain every entry between `baseSeq` and the cut. */
  private proveWhole(): void {
    const sql = 'SELECT after_seq, through_seq FROM ranges WHERE partition = ?';
    const ranges = this.tails.flatMap((tail) =>
      tail.prepare<[number], [after: number, through: number]>(sql).raw().all(this.partition),
    );
    ranges.sort((a, b) => a[0] - b[0]);
    let through = this.baseSeq;
    for (const [after, last] of ranges) if (after <= through) through = Math.max(through, last);
    if (through < this.seq) {
      const missing = `${through + 1} to ${this.seq}`;
      throw new CorruptBackupError(`Of partition ${this.partition} the positions ${missing} are missing.`);
    }
  }

  /** Fills `newest` from the tails, and returns the highest log time found. */
  private gatherNewest(): number {
    this.newest.exec(
      'CREATE TABLE newest (key BLOB PRIMARY KEY, epoch INTEGER, seq INTEGER, content_type TEXT, value BLOB, kind TEXT)',
    );
    const put = this.newest.prepare(
      `INSERT INTO newest VALUES (?, ?, ?, ?, ?, ?) ON CONFLICT (key) DO UPDATE
       SET epoch = excluded.epoch, seq = excluded.seq, content_type = excluded.content_type,
         value = excluded.value, kind = excluded.kind
       WHERE excluded.seq > newest.seq`,
    );
    let logTime = 0;
    this.newest.exec('BEGIN');
    for (const tail of this.tails) {
      const changes = tail
        .prepare<[number, number, number], [...ChangeColumns, number]>(
          `SELECT key, epoch, seq, content_type, value, kind, log_time FROM changes
           WHERE partition = ? AND seq > ? AND seq <= ?`,
        )
        .raw();
      for (const [key, epoch, seq, contentType, value, kind, time] of changes.iterate(
        this.partition,
        this.baseSeq,
        this.seq,
      )) {
        put.run(key, epoch, seq, contentType, value, kind);
        logTime = Math.max(logTime, time);
      }
    }
    this.newest.exec('COMMIT');
    return logTime;
  }

  /**
   * Yields each key in the range once: by default all keys, including internal ones. @throws CorruptBackupError
   */
  *rows({ start, end }: KeyRange = allNames): Iterable<StoredRow> {
    const { partition } = this;
    const range = [start, end ?? keyspaceEnd] as const;
    const isChanged = this.newest.prepare<[Uint8Array]>('SELECT 1 FROM newest WHERE key = ?');
    const hasChanges = this.newest.prepare('SELECT 1 FROM newest LIMIT 1').get() !== undefined;
    for (const part of this.parts) {
      for (const found of new BulkRowReader(part).range({ start, end })) {
        const { epoch, seq, contentType, checksum, keyBytes, content } = found;
        const key = content.subarray(0, keyBytes);
        if (hasChanges && isChanged.get(key) !== undefined) continue;
        if (!hasValidChecksum(partition, found))
          throw new CorruptBackupError(`A row of partition ${partition} does not match its checksum.`);
        yield { key, epoch, seq, contentType, value: content.subarray(keyBytes), checksum };
      }
    }
    const changes = this.newest
      .prepare<[Uint8Array, Uint8Array], ChangeColumns>(
        `SELECT key, epoch, seq, content_type, value, kind FROM newest
         WHERE kind = 'put' AND key >= ? AND key < ? ORDER BY key`,
      )
      .raw();
    for (const [key, epoch, seq, contentType, value] of changes.iterate(...range)) {
      const row = { key, epoch, seq, contentType, value };
      yield { ...row, checksum: rowChecksum(partition, row) };
    }
  }

  /** Yields the idempotency records, including expired ones, which the table evicts later. */
  *replies(): Iterable<StoredIdempotencyRecord> {
    const [first] = this.parts;
    const before = first?.prepare<[], ReplyColumns>(`SELECT ${replyColumns} FROM replies ORDER BY seq`).raw();
    let lastSeq = 0;
    for (const columns of before?.iterate() ?? []) {
      lastSeq = columns[0];
      yield this.replyOf(columns);
    }
    const later = this.tails.flatMap((tail) =>
      tail
        .prepare<[number, number, number], ReplyColumns>(
          `SELECT ${replyColumns} FROM replies WHERE partition = ? AND seq > ? AND seq <= ? ORDER BY seq`,
        )
        .raw()
        .all(this.partition, this.baseSeq, this.seq),
    );
    for (const columns of later.sort((a, b) => a[0] - b[0])) {
      // Files from two workers can contain the same record.
      if (columns[0] <= lastSeq) continue;
      lastSeq = columns[0];
      yield this.replyOf(columns);
    }
  }

  private replyOf(columns: ReplyColumns): StoredIdempotencyRecord {
    const [seq, epoch, idempotencyKey, kind, created, digest, logTime, result] = columns;
    const plain = { idempotencyKey, epoch, seq, kind, created: created === 1, digest, logTime };
    const reply = result === null ? plain : { ...plain, result: Buffer.from(result).toString('latin1') };
    return { ...reply, checksum: idempotencyRecordChecksum(this.partition, reply) };
  }

  close(): void {
    this.newest.close();
    this.closed();
  }
}
