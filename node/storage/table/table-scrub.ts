/**
 * Background scrub, which continuously scans the table for corruption in small steps. It verifies every
 * checksum, and looks up every row in its indexes, because a corrupt index could hide an intact row.
 */
import type Database from 'better-sqlite3';
import { catchCorruption, decodeStoredRows, isCorruptionError, toStorageError } from '../storage-error.js';
import {
  headerColumnsSql,
  parseBlockHeader,
  parseBlockRecords,
  type HeaderColumns,
} from './idempotency-blocks.js';
import { matchesJobIndex, prepareJobReads } from './job-index.js';
import { isIntactRow } from '../../../platform/row-checksum.js';
import { parseRowColumns, rowColumnsSql, type TableRowColumns } from './table-schema.js';
import { prepareReplicaReads } from './table-slots.js';

/** The columns that the check reads for one row. `isIndexed` is 1 unless an index fails to find the row. */
type ScrubColumns = [
  id: number,
  slot: number,
  partition: number | null,
  isIndexed: number | null,
  ...row: TableRowColumns,
];
type BlockColumns = [id: number, partition: number | null, json: string, checksum: number, ...HeaderColumns];

const isFoundBy = (index: string, condition = 'TRUE') => `rows.id = (SELECT id FROM rows AS same
  INDEXED BY ${index} WHERE same.slot = rows.slot AND same.key = rows.key AND ${condition})`;
const rowsSql = `
SELECT id, slot, (SELECT partition FROM replicas WHERE replicas.slot = rows.slot),
  ${isFoundBy('sqlite_autoindex_rows_1')}
    AND (due_at = 0 OR ${isFoundBy('rows_by_deadline', 'same.due_at <> 0 AND same.due_at = rows.due_at')}),
  ${rowColumnsSql}
FROM rows WHERE id > ? ORDER BY id LIMIT ?`;

/**
 * SQL that scans the key index for corruption. It also selects a column that is not in the index, which makes
 * SQLite detect index entries without a row.
 */
const keysSql = `
SELECT slot, key, epoch FROM rows INDEXED BY sqlite_autoindex_rows_1
WHERE (slot, key) > (?, ?) ORDER BY slot, key LIMIT ?`;

/**
 * Target duration of one complete integrity check of the table, in seconds. The scan rate is derived from it.
 */
const roundSeconds = 600;
const minRowsPerSecond = 20;
const maxRowsPerSecond = 200;

const blocksSql = `
SELECT found.id, replicas.partition, found.replies, found.checksum, ${headerColumnsSql}
FROM (SELECT * FROM reply_blocks WHERE id > ? ORDER BY id LIMIT ?) AS found
LEFT JOIN replicas ON replicas.slot = found.slot`;

const digestSql = 'SELECT total(header_checksum) % 0x100000000 FROM reply_blocks WHERE slot = ?';

const nextPhase = { rows: 'keys', keys: 'blocks', blocks: 'rows' } as const;
type Phase = keyof typeof nextPhase;

export class TableScrubber {
  private readonly rowStatement;
  private readonly keyStatement;
  private readonly blockStatement;
  private readonly replicas;
  private readonly digestStatement;
  private readonly largestStatement;
  private readonly jobsOf;
  /** Total number of rows scanned, over all rounds. */
  rows = 0;
  /** Number of completed passes over the entire table. */
  rounds = 0;
  private phase: Phase = 'rows';
  private lastId = 0;
  private lastKey: [slot: number, key: Uint8Array] = [0, new Uint8Array(0)];

  constructor(database: Database.Database) {
    this.jobsOf = prepareJobReads(database);
    this.rowStatement = database.prepare<[number, number], ScrubColumns>(rowsSql).raw();
    this.keyStatement = database
      .prepare<[number, Uint8Array, number], [slot: number, key: Uint8Array, epoch: number]>(keysSql)
      .raw();
    this.replicas = prepareReplicaReads(database);
    this.digestStatement = database.prepare<[number], number>(digestSql).pluck();
    this.largestStatement = database.prepare<[], number | null>('SELECT max(id) FROM rows').pluck();
    this.blockStatement = database.prepare<[number, number], BlockColumns>(blocksSql).raw();
  }

  /**
   * Default number of rows to check for corruption per second. It scales with the table size, so that a small
   * table is not scanned too often.
   */
  get rowsPerSecond(): number {
    const rows = this.largestStatement.get() ?? 0;
    return Math.min(maxRowsPerSecond, Math.max(minRowsPerSecond, Math.ceil(rows / roundSeconds)));
  }

  /**
   * Runs one step of the background corruption check of the table file.
   *
   * @param maxRows - The number of rows or index entries to check. Null selects the default, `rowsPerSecond`.
   * @returns The partitions that have corrupt rows. The set contains null if SQLite's internal structures are
   *   corrupt.
   * @throws StorageError if the file cannot be read.
   */
  step(maxRows: number | null): Set<number | null> {
    try {
      const limit = maxRows ?? this.rowsPerSecond;
      return decodeStoredRows(() => {
        if (this.phase === 'rows') return this.stepRows(limit);
        if (this.phase === 'keys') return this.stepKeys(limit);
        return this.stepBlocks(Math.ceil(limit / 10));
      });
    } catch (error) {
      if (!isCorruptionError(error))
        throw toStorageError('cannot check the table file for corruption', error);
      this.startPhase(nextPhase[this.phase]);
      return new Set([null]);
    }
  }

  private startPhase(phase: Phase): void {
    this.phase = phase;
    this.lastId = 0;
    this.lastKey = [0, new Uint8Array(0)];
  }

  private stepRows(maxRows: number): Set<number | null> {
    const corrupt = new Set<number | null>();
    const rows = this.rowStatement.all(this.lastId, maxRows);
    for (const [id, slot, partition, isIndexed, ...columns] of rows) {
      this.lastId = id;
      // Skip the rows of staged and discarded slots.
      if (partition === null) continue;
      const row = parseRowColumns(columns);
      if (isIndexed !== 1 || !isIntactRow(partition, row) || !matchesJobIndex(this.jobsOf(slot), row))
        corrupt.add(partition);
    }
    this.rows += rows.length;
    if (rows.length < maxRows) this.startPhase('keys');
    return corrupt;
  }

  private stepKeys(maxRows: number): Set<number | null> {
    const rows = this.keyStatement.all(...this.lastKey, maxRows);
    const last = rows.at(-1);
    if (last !== undefined) this.lastKey = [last[0], last[1]];
    if (rows.length < maxRows) this.startPhase('blocks');
    return new Set();
  }

  private stepBlocks(maxBlocks: number): Set<number | null> {
    const corrupt = new Set<number | null>();
    const blocks = this.blockStatement.all(this.lastId, maxBlocks);
    for (const [id, partition, json, checksum, ...header] of blocks) {
      this.lastId = id;
      if (partition === null) continue;
      const parse = () =>
        parseBlockRecords(partition, [parseBlockHeader(partition, header).lastSeq, json, checksum]);
      if (catchCorruption(parse) === 'corrupt') corrupt.add(partition);
    }
    if (blocks.length < maxBlocks) {
      for (const { partition, slot, idempotencyDigest } of this.replicas.all())
        if (this.digestStatement.get(slot) !== idempotencyDigest) corrupt.add(partition);
      this.rounds += 1;
      this.startPhase('rows');
    }
    return corrupt;
  }
}
