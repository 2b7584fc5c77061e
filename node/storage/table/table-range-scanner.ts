/**
 * Scans key ranges in the table file.
 *
 * Rows are indexed by partition and key, so the first keys of a range are spread over all partitions. To find
 * them, the scanner estimates from a sample of the partitions at which key the page ends, reads the keys before
 * that bound from every partition in one statement, and sorts them. A poor estimate only yields a shorter page.
 *
 * There is deliberately no index on the key alone: a snapshot transfer would rewrite most of it for every
 * partition. See `docs/internals/storage.md`.
 */
import type Database from 'better-sqlite3';
import {
  keyspaceEnd,
  rangeBoundAfterKey,
  readKeyRange,
  type KeyRange,
} from '../../../core/protocol/model/key-range.js';
import {
  sortRangeRows,
  truncateRangeChunk,
  type PartitionRangeRead,
  type RangeChunk,
  type RangeRow,
  type TableRangeResult,
} from '../../../core/protocol/messages/range-read.js';
import { getUint32 } from '../../../core/protocol/wire/big-endian.js';
import { assert } from '../../../core/assert.js';
import { isIntactRow } from '../../../platform/row-checksum.js';
import type { ReplicaPositions } from './replica-positions.js';
import { parseRowColumns, rowColumnsSql, type TableRowColumns } from './table-schema.js';
import { createMetadata } from '../../../core/protocol/model/row-metadata.js';

/** `slots` is one slot number or a JSON array of them, depending on the statement. */
type RangeValues = [slots: number | string, start: Uint8Array, end: Uint8Array, limit: number];
/** The concatenated keys, and a JSON array for each other column. This is much faster than separate rows. */
type KeyColumns = [
  keys: Uint8Array | null,
  lengths: string,
  epochs: string,
  seqs: string,
  types: string,
  expiries: string,
];

const noValue = new Uint8Array(0);
/**
 * Scales the sample from which the end of a page is estimated. A page of `n` keys samples the fraction
 * `sqrt(sampleFactor / n)` of the partitions, which balances the cost of the sample against its error.
 */
const sampleFactor = 3;

const inRange = 'rows.key >= ? AND rows.key < ?';
const inSlot = `rows WHERE slot = ? AND ${inRange}`;
// With a bare parameter as its limit, SQLite would compile a statement again for every execution.
const limitParameter = '? + 0';

const countSql = `SELECT count(*) FROM (SELECT 1 FROM ${inSlot} LIMIT ${limitParameter})`;
const nextUncountedSql = `SELECT key FROM ${inSlot} ORDER BY key LIMIT 1 OFFSET ${limitParameter}`;
const rowsSql = (order: string) => `SELECT ${rowColumnsSql}
  FROM ${inSlot} ORDER BY key ${order} LIMIT ${limitParameter}`;
// SQLite leaves each slot at its first key that sorts after the result so far, so this reads few keys.
const keyAtOffsetSql = (order: string) => `SELECT key FROM rows
  WHERE slot IN (SELECT value FROM json_each(?)) AND ${inRange}
  ORDER BY key ${order} LIMIT 1 OFFSET ${limitParameter}`;
const keysSql = (source: string) => `SELECT CAST(group_concat(key, '') AS BLOB),
    json_group_array(length(key)), json_group_array(epoch), json_group_array(seq), json_group_array(content_type),
    json_group_array(expires_at)
  FROM (SELECT rows.key AS key, epoch, seq, content_type, expires_at FROM ${source} LIMIT ${limitParameter})`;
const slotKeysSql = (order: string) => keysSql(`${inSlot} ORDER BY key ${order}`);
const unsortedKeysSql = keysSql(`json_each(?) AS slots CROSS JOIN rows ON slot = slots.value AND ${inRange}`);

export class TableRangeScanner {
  private readonly countStatement;
  private readonly nextUncountedStatement;
  private readonly rowsStatement;
  private readonly keyAtOffsetStatement;
  private readonly slotKeysStatement;
  private readonly unsortedKeysStatement;

  constructor(
    database: Database.Database,
    private readonly positions: ReplicaPositions,
  ) {
    const prepare = <Columns>(sql: string): Database.Statement<RangeValues, Columns> =>
      database.prepare<RangeValues, Columns>(sql).raw();
    const inBothOrders = <Columns>(sql: (order: string) => string) => {
      const [forward, reverse] = [prepare<Columns>(sql('ASC')), prepare<Columns>(sql('DESC'))];
      return (isReverse: boolean) => (isReverse ? reverse : forward);
    };
    this.countStatement = prepare<[number]>(countSql);
    this.nextUncountedStatement = prepare<[Uint8Array]>(nextUncountedSql);
    this.rowsStatement = inBothOrders<TableRowColumns>(rowsSql);
    this.keyAtOffsetStatement = inBothOrders<[Uint8Array]>(keyAtOffsetSql);
    this.slotKeysStatement = inBothOrders<KeyColumns>(slotKeysSql);
    this.unsortedKeysStatement = prepare<KeyColumns>(unsortedKeysSql);
  }

  /** Implements `KeyValueTable.readRange`. Must be called inside a read transaction. */
  read(partitions: readonly number[], read: PartitionRangeRead): TableRangeResult | 'corrupt' {
    const positions = this.positions.of(partitions);
    const slots = positions.map(({ slot }) => slot);
    const chunk = this.readSlots(partitions, slots, read);
    if (chunk === 'corrupt') return chunk;
    const { rows, count, next } = chunk;
    return { rows, count, next, appliedSeqs: positions.map(({ appliedSeq }) => appliedSeq) };
  }

  private readSlots(partitions: readonly number[], slots: number[], read: PartitionRangeRead) {
    const { range, wanted, limit, isReverse } = read;
    if (slots.length > 1) {
      assert(wanted === 'keys', 'only keys can be read from several partitions at once');
      return this.mergeKeys(slots, read);
    }
    const [[partition = 0], [slot = 0]] = [partitions, slots];
    if (wanted === 'values') return this.readRows(partition, slot, read);
    if (wanted === 'count') return this.count(slot, read);
    // The extra key shows whether the range continues.
    const found = this.slotKeysStatement(isReverse).get(...rangeValues(slot, range, limit + 1));
    return sortedPage(parseKeyColumns(found), null, read);
  }

  private mergeKeys(slots: number[], read: PartitionRangeRead): RangeChunk {
    const { range, limit, isReverse } = read;
    const all = JSON.stringify(slots);
    const rowsMax = 2 * limit + 64;
    const keysBefore = (bound: Uint8Array | null) => {
      const values = rangeValues(all, readKeyRange(range, bound, isReverse), rowsMax);
      return presort(parseKeyColumns(this.unsortedKeysStatement.get(...values)));
    };
    const estimate = this.estimateBound(slots, read);
    const rows = keysBefore(estimate);
    if (rows.length < rowsMax) return sortedPage(rows, estimate, read);
    // A partition outside the sample has far more keys than the others, so `rows` is incomplete.
    const exact = this.boundAfter(limit, all, read);
    return sortedPage(keysBefore(exact), exact, read);
  }

  /** Returns a bound that probably follows slightly more than `read.limit` keys, or null for the whole range. */
  private estimateBound(slots: number[], read: PartitionRangeRead): Uint8Array | null {
    const sample = slots.slice(0, Math.ceil(slots.length * Math.sqrt(sampleFactor / read.limit)));
    const share = sample.length / slots.length;
    const expected = read.limit * share;
    const deviation = Math.sqrt(expected * (1 - share));
    return this.boundAfter(Math.ceil(expected + deviation), JSON.stringify(sample), read);
  }

  /** Returns the bound that follows the first `count` keys of `slots`, or null if they have no more keys. */
  private boundAfter(count: number, slots: string, read: PartitionRangeRead): Uint8Array | null {
    const [key] =
      this.keyAtOffsetStatement(read.isReverse).get(...rangeValues(slots, read.range, count)) ?? [];
    if (key === undefined) return null;
    return read.isReverse ? rangeBoundAfterKey(key) : key;
  }

  private count(slot: number, { range, limit }: PartitionRangeRead): RangeChunk {
    const values = rangeValues(slot, range, limit);
    const [count] = this.countStatement.get(...values) ?? [0];
    const next = count < limit ? null : (this.nextUncountedStatement.get(...values)?.[0] ?? null);
    return { rows: [], count, next };
  }

  private readRows(partition: number, slot: number, read: PartitionRangeRead): RangeChunk | 'corrupt' {
    const { range, limit, bytesMax, isReverse } = read;
    const rows: RangeRow[] = [];
    let bytes = 0;
    for (const columns of this.rowsStatement(isReverse).iterate(...rangeValues(slot, range, limit))) {
      const row = parseRowColumns(columns);
      if (!isIntactRow(partition, row)) return 'corrupt';
      const { key, epoch, seq, contentType, value, metadata } = row;
      rows.push({ key, version: { epoch, seq }, contentType, value, metadata });
      bytes += value.length;
      if (bytes >= bytesMax || rows.length >= limit)
        return { rows, count: 0, next: isReverse ? key : rangeBoundAfterKey(key) };
    }
    return { rows, count: 0, next: null };
  }
}

function rangeValues(slots: number | string, { start, end }: KeyRange, limit: number): RangeValues {
  return [slots, start, end ?? keyspaceEnd, limit];
}

function parseKeyColumns(columns: KeyColumns | undefined): RangeRow[] {
  if (columns === undefined) return [];
  const [keys, lengthsJson, epochsJson, seqsJson, typesJson, expiriesJson] = columns;
  if (keys === null) return [];
  const epochs = JSON.parse(epochsJson) as number[];
  const seqs = JSON.parse(seqsJson) as number[];
  const types = JSON.parse(typesJson) as string[];
  const expiries = JSON.parse(expiriesJson) as number[];
  const { buffer } = keys;
  let offset = keys.byteOffset;
  return (JSON.parse(lengthsJson) as number[]).map((length, at) => {
    const key = new Uint8Array(buffer, offset, length);
    offset += length;
    const version = { epoch: epochs[at] ?? 0, seq: seqs[at] ?? 0 };
    return {
      key,
      version,
      contentType: types[at] ?? '',
      value: noValue,
      metadata: createMetadata(expiries[at]),
    };
  });
}

/**
 * Orders rows by the first bytes in which their keys differ. A typed array is sorted without callbacks, and the
 * exact sort then needs about one comparison per row.
 */
function presort(rows: RangeRow[]): RangeRow[] {
  const first = rows[0]?.key ?? noValue;
  let shared = first.length;
  for (const { key } of rows) {
    let at = 0;
    while (at < shared && key[at] === first[at]) at += 1;
    shared = at;
  }
  const ranks = new Float64Array(rows.length);
  rows.forEach(({ key }, at) => (ranks[at] = getUint32(key, shared) * rows.length + at));
  const sorted: RangeRow[] = [];
  for (const rank of ranks.sort()) {
    const row = rows[rank % rows.length];
    if (row !== undefined) sorted.push(row);
  }
  return sorted;
}

/** Returns the first `read.limit` of `rows`, which must be all rows before `next`. */
function sortedPage(rows: RangeRow[], next: Uint8Array | null, read: PartitionRangeRead): RangeChunk {
  const { limit, isReverse } = read;
  return truncateRangeChunk({ rows: sortRangeRows(rows, isReverse), count: 0, next }, limit, 0, isReverse);
}
