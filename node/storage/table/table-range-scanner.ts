/** Scans ranges of a partition's keys in the table file, in key order. */
import { Buffer } from 'node:buffer';
import type Database from 'better-sqlite3';
import { rangeBoundAfterKey, keyspaceEnd } from '../../../core/protocol/model/key-range.js';
import type {
  PartitionRangeRead,
  RangeRow,
  TableRangeResult,
} from '../../../core/protocol/messages/range-read.js';
import { rowChecksum } from '../../../platform/row-checksum.js';
import type { TableRowColumns } from './snapshot-record.js';

type MultiPartitionColumns = [partition: number, appliedSeq: number, keys: string];
type KeyColumns = [hex: string, epoch: number, seq: number, contentType: string];

const noValue = new Uint8Array(0);
const inRange = 'slot = ? AND key >= ? AND key < ?';
type RangeValues = [slot: number, start: Uint8Array, end: Uint8Array, limit: number];
type MultiPartitionValues = [start: Uint8Array, end: Uint8Array, limit: number, partitions: string];

const slotSql = 'SELECT slot, applied_seq FROM replicas WHERE partition = ?';
const countSql = `SELECT count(*) FROM (SELECT 1 FROM rows WHERE ${inRange} ORDER BY key LIMIT ?)`;
const keyAtOffsetSql = `SELECT key FROM rows WHERE ${inRange} ORDER BY key LIMIT 1 OFFSET ?`;
const rowsSql = (order: string) => `SELECT key, epoch, seq, content_type, checksum, value FROM rows
  WHERE ${inRange} ORDER BY key ${order} LIMIT ?`;
// Scans several partitions in one statement, because running a statement costs more than finding a few keys.
const multiPartitionSql = (order: string) => `SELECT partition, applied_seq, (
    SELECT json_group_array(json_array(hex(key), epoch, seq, content_type)) FROM (
      SELECT key, epoch, seq, content_type FROM rows
      WHERE replicas.slot > 0 AND slot = replicas.slot AND key >= ? AND key < ?
      ORDER BY key ${order} LIMIT ?))
  FROM replicas WHERE partition IN (SELECT value FROM json_each(?))`;

export class TableRangeScanner {
  private readonly slotStatement;
  private readonly rowStatements;
  private readonly countStatement;
  private readonly keyStatement;
  private readonly multiPartitionStatements;
  /**
   * Cache for key range scans. One SQL statement scans several partitions at once, and the results wait here
   * until the caller asks for each partition. Each result is removed once it has been returned.
   */
  private cachedScan: { read: PartitionRangeRead; found: Map<number, TableRangeResult> } | null = null;

  constructor(database: Database.Database) {
    const inBothOrders = <Values extends unknown[], Columns>(
      sql: (order: string) => string,
    ): Record<'forward' | 'reverse', Database.Statement<Values, Columns>> => ({
      forward: database.prepare<Values, Columns>(sql('ASC')).raw(),
      reverse: database.prepare<Values, Columns>(sql('DESC')).raw(),
    });
    this.slotStatement = database.prepare<[number], [number, number]>(slotSql).raw();
    this.rowStatements = inBothOrders<RangeValues, TableRowColumns>(rowsSql);
    this.countStatement = database.prepare<RangeValues, number>(countSql).pluck();
    this.keyStatement = database.prepare<RangeValues, Uint8Array>(keyAtOffsetSql).pluck();
    this.multiPartitionStatements = inBothOrders<MultiPartitionValues, MultiPartitionColumns>(
      multiPartitionSql,
    );
  }

  /**
   * Discards the cached results of key range scans. Call it when the read transaction ends, because the table
   * may change after that.
   */
  clearScanCache(): void {
    this.cachedScan = null;
  }

  /** Reads a key range of a partition. Must be called inside a read transaction. */
  read(partition: number, read: PartitionRangeRead): TableRangeResult | 'corrupt' {
    return read.wanted === 'keys' ? this.readKeys(partition, read) : this.readPartition(partition, read);
  }

  private readKeys(partition: number, read: PartitionRangeRead): TableRangeResult {
    const partitions = read.together ?? [partition];
    if (this.cachedScan?.read !== read || !this.cachedScan.found.has(partition))
      this.cachedScan = { read, found: this.readMultiPartition(read, JSON.stringify(partitions)) };
    const { found } = this.cachedScan;
    const table = found.get(partition) ?? { rows: [], count: 0, next: null, appliedSeq: 0 };
    found.delete(partition);
    return table;
  }

  private readMultiPartition(read: PartitionRangeRead, partitions: string): Map<number, TableRangeResult> {
    const { range, limit, isReverse } = read;
    const statement = this.multiPartitionStatements[isReverse ? 'reverse' : 'forward'];
    const found = new Map<number, TableRangeResult>();
    const all = statement.all(range.start, range.end ?? keyspaceEnd, limit, partitions);
    for (const [partition, appliedSeq, keys] of all) {
      const rows = (JSON.parse(keys) as KeyColumns[]).map(([hex, epoch, seq, contentType]) => {
        return { key: Buffer.from(hex, 'hex'), version: { epoch, seq }, contentType, value: noValue };
      });
      found.set(partition, { rows, count: 0, next: continuationKey(rows, limit, isReverse), appliedSeq });
    }
    return found;
  }

  private readPartition(partition: number, read: PartitionRangeRead): TableRangeResult | 'corrupt' {
    const [slot, appliedSeq] = this.slotStatement.get(partition) ?? [0, 0];
    const empty: TableRangeResult = { rows: [], count: 0, next: null, appliedSeq };
    if (slot === 0) return empty;
    const { start, end } = read.range;
    const values: RangeValues = [slot, start, end ?? keyspaceEnd, read.limit];
    if (read.wanted === 'count') {
      const count = this.countStatement.get(...values) ?? 0;
      const next = count < read.limit ? null : (this.keyStatement.get(...values) ?? null);
      return { ...empty, count, next };
    }
    const rows: RangeRow[] = [];
    let bytes = 0;
    for (const columns of this.rowStatements[read.isReverse ? 'reverse' : 'forward'].iterate(...values)) {
      const [key, epoch, seq, contentType, checksum, value] = columns;
      if (rowChecksum(partition, { key, epoch, seq, contentType, value }) !== checksum) return 'corrupt';
      rows.push({ key, version: { epoch, seq }, contentType, value });
      bytes += value.length;
      // The size limit ends the scan early, whatever the number of rows.
      if (bytes >= read.bytesMax) return { ...empty, rows, next: continuationKey(rows, 1, read.isReverse) };
    }
    return { ...empty, rows, next: continuationKey(rows, read.limit, read.isReverse) };
  }
}

/** Returns the key from which to continue the scan, or null if fewer than `limit` rows were found. */
function continuationKey(rows: readonly RangeRow[], limit: number, isReverse: boolean): Uint8Array | null {
  const last = rows.at(-1)?.key;
  if (last === undefined || rows.length < limit) return null;
  return isReverse ? last : rangeBoundAfterKey(last);
}
