/**
 * Looks through the table for corruption, a few rows at a time, round and round: every checksum proved, and
 * every row looked up through the index by its key, since a corrupt index would hide a row that is sound
 * itself.
 */
import type Database from 'better-sqlite3';
import { isCorrupt, storageFailure } from '../storage-error.js';
import { isSoundBlock } from './reply-blocks.js';
import { rowChecksum } from './table-row.js';

type RowColumns = [
  id: number,
  partition: number | null,
  key: Uint8Array,
  epoch: number,
  seq: number,
  contentType: string,
  value: Uint8Array,
  checksum: number,
  idByKey: number | null,
];
type BlockColumns = [
  id: number,
  partition: number | null,
  lastSeq: number,
  replies: string,
  checksum: number,
];

const rowsSql = `
SELECT found.id, replicas.partition, found.key, found.epoch, found.seq, found.content_type, found.value,
  found.checksum, (SELECT id FROM rows AS same INDEXED BY sqlite_autoindex_rows_1
    WHERE same.slot = found.slot AND same.key = found.key)
FROM (SELECT * FROM rows WHERE id > ? ORDER BY id LIMIT ?) AS found
LEFT JOIN replicas ON replicas.slot = found.slot`;

/** Asks for a column that the index lacks, so that an entry without its row is met. */
const keysSql = `
SELECT slot, key, epoch FROM rows INDEXED BY sqlite_autoindex_rows_1
WHERE (slot, key) > (?, ?) ORDER BY slot, key LIMIT ?`;

/**
 * Walking over all rows, and once more over their keys, takes so long each, where that is not slower than the
 * least pace.
 */
const roundSeconds = 600;
const rowsPerSecondMin = 20;
const rowsPerSecondMax = 200;

const blocksSql = `
SELECT found.id, replicas.partition, found.last_seq, found.replies, found.checksum
FROM (SELECT * FROM reply_blocks WHERE id > ? ORDER BY id LIMIT ?) AS found
LEFT JOIN replicas ON replicas.slot = found.slot`;

const nextPhase = { rows: 'keys', keys: 'blocks', blocks: 'rows' } as const;
type Phase = keyof typeof nextPhase;

export class TableScrub {
  private readonly rowStatement;
  private readonly keyStatement;
  private readonly blockStatement;
  private readonly largestStatement;
  /** Proved so far, again and again. */
  rows = 0;
  /** Times that all was looked through. */
  rounds = 0;
  private phase: Phase = 'rows';
  private lastId = 0;
  private lastKey: [slot: number, key: Uint8Array] = [0, new Uint8Array(0)];

  constructor(database: Database.Database) {
    this.rowStatement = database.prepare<[number, number], RowColumns>(rowsSql).raw();
    this.keyStatement = database
      .prepare<[number, Uint8Array, number], [slot: number, key: Uint8Array, epoch: number]>(keysSql)
      .raw();
    this.largestStatement = database.prepare<[], number | null>('SELECT max(id) FROM rows').pluck();
    this.blockStatement = database.prepare<[number, number], BlockColumns>(blocksSql).raw();
  }

  /** How many to look at in a second: a small table is not looked through again and again. */
  get rowsPerSecond(): number {
    const rows = this.largestStatement.get() ?? 0;
    return Math.min(rowsPerSecondMax, Math.max(rowsPerSecondMin, Math.ceil(rows / roundSeconds)));
  }

  /**
   * Looks at the next `rowsMax` rows or replies, at a second's share of its pace if that is null. Answers the
   * partitions in which something is corrupt; `null` among them if SQLite's own structure is, which belongs
   * to no partition. @throws StorageFailure if the file cannot be read
   */
  step(rowsMax: number | null): Set<number | null> {
    try {
      const most = rowsMax ?? this.rowsPerSecond;
      if (this.phase === 'rows') return this.stepRows(most);
      if (this.phase === 'keys') return this.stepKeys(most);
      return this.stepBlocks(Math.ceil(most / 10));
    } catch (error) {
      if (!isCorrupt(error)) throw storageFailure('scrubbing the table', error);
      this.begin(nextPhase[this.phase]);
      return new Set([null]);
    }
  }

  private begin(phase: Phase): void {
    this.phase = phase;
    this.lastId = 0;
    this.lastKey = [0, new Uint8Array(0)];
  }

  private stepRows(rowsMax: number): Set<number | null> {
    const corrupt = new Set<number | null>();
    const rows = this.rowStatement.all(this.lastId, rowsMax);
    for (const [id, partition, key, epoch, seq, contentType, value, checksum, idByKey] of rows) {
      this.lastId = id;
      // Rows of a slot that nothing points to: staged, or waiting to be removed.
      if (partition === null) continue;
      const sum = rowChecksum(partition, { key, epoch, seq, contentType, value });
      if (sum !== checksum || idByKey !== id) corrupt.add(partition);
    }
    this.rows += rows.length;
    if (rows.length < rowsMax) this.begin('keys');
    return corrupt;
  }

  private stepKeys(rowsMax: number): Set<number | null> {
    const rows = this.keyStatement.all(...this.lastKey, rowsMax);
    const last = rows.at(-1);
    if (last !== undefined) this.lastKey = [last[0], last[1]];
    if (rows.length < rowsMax) this.begin('blocks');
    return new Set();
  }

  private stepBlocks(blocksMax: number): Set<number | null> {
    const corrupt = new Set<number | null>();
    const blocks = this.blockStatement.all(this.lastId, blocksMax);
    for (const [id, partition, lastSeq, replies, checksum] of blocks) {
      this.lastId = id;
      if (partition !== null && !isSoundBlock(partition, lastSeq, replies, checksum)) corrupt.add(partition);
    }
    if (blocks.length < blocksMax) {
      this.rounds += 1;
      this.begin('rows');
    }
    return corrupt;
  }
}
